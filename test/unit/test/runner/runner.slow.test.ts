import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, unlinkSync } from 'node:fs';
import path from 'node:path';
import fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { moduleCacheFolder } from '../../../runner/module-cache.mjs';
import { listProcesses } from '../../../runner/processes.mjs';
import { row } from '../../../runner/results.mjs';
import { lastMinute } from '../../../runner/rotation.mjs';
import { mutantFolder } from '../../../runner/test-files.mjs';
import { repository } from '../../../support/repository/source-tree.ts';
import { runSeed } from '../../../support/seed.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';
import { waitUntil } from '../../../support/wait-until.ts';

/** A small project with a copy of the runner. It has nothing to install or compile. */
let project: TemporaryFolder;

beforeEach(() => {
  project = new TemporaryFolder();
  cpSync(path.join(repository, 'test/runner'), path.join(project.path, 'test/runner'), { recursive: true });
  symlinkSync(path.join(repository, 'node_modules'), path.join(project.path, 'node_modules'));
  project.write('src/packaging/build/ensure.mjs', 'export async function ensure() {}');
  project.write('vitest.config.mjs', "export default { cacheDir: 'cache', test: { globals: true } };");
});
afterEach(() => project.remove());

function run(script: string, ...args: readonly string[]) {
  const { status, stdout } = spawnSync(process.execPath, [`test/runner/${script}.mjs`, ...args], {
    cwd: project.path,
    env: { PATH: process.env.PATH, NO_COLOR: '1' },
    encoding: 'utf8',
  });
  return { status, stdout, total: stdout.trimEnd().split('\n').at(-1) };
}
const npmTest = (...args: readonly string[]) => run('main', '--no-checks', '--tier', 'full', ...args);

/** Writes a test that fails in its first attempts. Returns a function that lists the seed of each attempt. */
function writeTest(file: string, failures: number, error = 'attempt '): () => string[] {
  const log = path.join(project.path, `${file}.log`);
  project.write(
    file,
    `import { appendFileSync, readFileSync } from 'node:fs';
    it('works', () => {
      appendFileSync(${JSON.stringify(log)}, process.env.TEST_SEED + ' ');
      const attempt = readFileSync(${JSON.stringify(log)}, 'utf8').trim().split(' ').length;
      if (attempt <= ${failures}) throw new Error('${error}' + attempt);
    });`,
  );
  return () => readFileSync(log, 'utf8').trim().split(' ');
}

/** Gives the project its own `node_modules`, to which a test can add files. */
function installOnlyVitest(): void {
  const modules = path.join(project.path, 'node_modules');
  unlinkSync(modules);
  mkdirSync(modules);
  symlinkSync(path.join(repository, 'node_modules/vitest'), path.join(modules, 'vitest'));
}

const unhandled = `it('forgets a promise', async () => {
  Promise.reject(new Error('forgotten'));
  await new Promise((resolve) => setImmediate(resolve));
});`;

describe('npm test', { timeout: 120_000 }, () => {
  it('fails if a unit test fails once and would then pass, and prints the seed that it has drawn', () => {
    const seeds = writeTest('test/unit/a.test.ts', 1);
    const { status, stdout, total } = npmTest();
    expect([status, total]).toEqual([1, '0 passed, 1 failed']);
    expect(seeds()).toEqual([/^seed (\d+),/.exec(stdout)?.[1]]);
    expect(stdout).toContain(`npm test -- --seed ${seeds()[0]} `);
  });

  it('runs a file with real processes again with the given seed, and shows its first error', () => {
    const seeds = writeTest('test/cluster/a.test.ts', 1);
    const { status, stdout, total } = npmTest('--seed', '42');
    expect([status, total, seeds()]).toEqual([0, '1 passed, 0 failed', ['42', '42']]);
    expect(stdout).toContain('run again: test/cluster/a.test.ts. Its first error was:\n    works: attempt 1\n');
  });

  it('runs such a file again only once', () => {
    writeTest('test/cluster/a.test.ts', 2);
    expect(npmTest()).toMatchObject({ status: 1, total: '0 passed, 1 failed' });
  });

  it('fails after an unhandled error', () => {
    project.write('test/unit/a.test.ts', unhandled);
    expect(npmTest()).toMatchObject({ status: 1, total: '1 passed, 1 failed' });
  });

  it('fails after an unhandled error, even if another file is run again and passes', () => {
    project.write('test/cluster/a.test.ts', unhandled);
    writeTest('test/cluster/b.test.ts', 1);
    const { status, stdout, total } = npmTest();
    expect([status, total]).toEqual([1, '2 passed, 1 failed']);
    expect(stdout).toContain('failed: unhandled error in test/cluster/a.test.ts\n    forgotten\n');
  });

  it('fails if a test leaves a process behind, names the file, and ends the process', () => {
    const setupFiles = "setupFiles: ['test/runner/mark-processes.mjs']";
    project.write('vitest.config.mjs', `export default { cacheDir: 'cache', test: { globals: true, ${setupFiles} } };`);
    const starting = (code: string): string => `import { spawn } from 'node:child_process';
      const { TEST_PROCESS_MARK, PATH } = process.env;
      const options = { detached: true, stdio: 'ignore', env: { TEST_PROCESS_MARK, PATH } };
      it('works', () => spawn(process.execPath, ['-e', '${code}'], options).unref());`;
    project.write('test/unit/leaves.test.ts', starting('setTimeout(Date, 100000)'));
    project.write('test/unit/ends.test.ts', starting('setTimeout(Date, 1000)'));
    const { status, stdout, total } = npmTest();
    expect([status, total]).toEqual([1, '2 passed, 1 failed']);
    const [, pid] = /failed: test\/unit\/leaves.test.ts\n +left processes behind:\n +(\d+) .*100000/.exec(stdout) ?? [];
    expect([pid, listProcesses().find((one) => one.pid === Number(pid))]).toEqual([expect.any(String), undefined]);
  });

  it('excludes the linter from the processes that are killed when the tests end', () => {
    installOnlyVitest();
    writeTest('test/unit/a.test.ts', 0);
    const waitForTest = "setInterval(() => require('fs').existsSync('test/unit/a.test.ts.log') && process.exit(), 20)";
    project.write('node_modules/typescript/bin/tsc', waitForTest);
    project.write('node_modules/@biomejs/biome/bin/biome', "process.exit('TEST_PROCESS_MARK' in process.env ? 1 : 0)");
    expect(run('main')).toMatchObject({ status: 0, total: '1 passed, 0 failed' });
  });

  it('only runs the checks if no path is given, and then runs a sample of the fast tests', () => {
    installOnlyVitest();
    project.write('node_modules/typescript/bin/tsc', '');
    project.write('node_modules/@biomejs/biome/bin/biome', 'process.exit(1)');
    project.write('test/unit/a.test.ts', "it('is a sample', () => expect(process.env.TESTS).toBe('sample'));");
    project.write('test/unit/b.slow.test.ts', "it('is complete', () => expect(process.env.TESTS).toBe('all'));");
    const { total, stdout } = run('main');
    expect([total, stdout]).toEqual(['1 passed, 1 failed', expect.stringContaining('failed: format and lint')]);
    expect(run('main', 'test/unit/b.slow.test.ts')).toMatchObject({ status: 0, total: '1 passed, 0 failed' });
  });

  it('rejects a seed that is not a number', () => {
    expect(npmTest('--seed', 'x')).toMatchObject({ status: 1, stdout: expect.stringContaining("digits, not 'x'") });
  });

  it('does not delete the module cache of another test run when the installed packages change', () => {
    installOnlyVitest();
    project.write(
      'vitest.config.mjs',
      `import { moduleCacheFolder } from './test/runner/module-cache.mjs';
      const experimental = { fsModuleCache: true, fsModuleCachePath: moduleCacheFolder(import.meta.dirname) };
      export default { test: { globals: true, experimental } };`,
    );
    writeTest('test/unit/a.test.ts', 0);
    project.write('node_modules/.package-lock.json', '{"packages":{}}');
    expect(npmTest().status).toBe(0);
    const folder = moduleCacheFolder(project.path);
    const cached = readdirSync(folder);
    project.write('node_modules/.package-lock.json', '{"packages":{"other":{}}}');
    expect([npmTest().status, readdirSync(folder)]).toEqual([0, cached]);
  });

  it('only runs the test of a guarantee again after a timeout', () => {
    const violated = writeTest('test/cluster/a.guarantee.test.ts', 1, 'started twice');
    const late = writeTest('test/cluster/b.guarantee.test.ts', 1, 'Waited 20 ms in vain');
    expect(npmTest()).toMatchObject({ status: 1, total: '1 passed, 1 failed' });
    expect([violated().length, late().length]).toEqual([1, 2]);
  });

  it('gives its seed to all properties', () => {
    expect(fc.check(fc.property(fc.nat(), () => true)).seed).toBe(runSeed);
  });
});

describe('npm run test:watch', { timeout: 120_000 }, () => {
  it('runs a test again when a file that it imports changes', async () => {
    project.write('src/word.ts', "export const word = 'first';");
    project.write(
      'test/unit/a.test.ts',
      "import { word } from '../../src/word.ts'; it('works', () => assert.fail(word));",
    );
    const env = { PATH: process.env.PATH, NO_COLOR: '1' };
    const watcher = spawn(process.execPath, ['test/runner/watch.mjs'], { cwd: project.path, env });
    const ended = once(watcher, 'exit');
    let output = '';
    for (const stream of [watcher.stdout, watcher.stderr]) stream.on('data', (chunk) => (output += chunk));
    const printed = (text: string) =>
      waitUntil(() => output.includes(text), { what: text, deadlineMs: 50_000, seen: () => output });
    try {
      await printed('Watching for file changes');
      expect(output).toContain('AssertionError: first');
      project.write('src/word.ts', "export const word = 'second';");
      await printed('AssertionError: second');
    } finally {
      watcher.kill();
      await ended;
    }
  });
});

describe('the last part of .ci/run', { timeout: 240_000 }, () => {
  beforeEach(() => {
    appendFileSync(
      path.join(project.path, 'test/runner/ci-items.mjs'),
      'inStandIn.always = inStandIn.inRotation = {};',
    );
    writeTest('test/cluster/a.guarantee.test.ts', 0);
    project.write(`${mutantFolder}/undetected.patch`, '');
    project.write('test/campaigns/sim-mutants.mjs', 'process.exitCode = 1;');
    project.write('earlier', [row('test/unit/a.test.ts', { passed: 10 })]);
  });

  it('adds the guarantees and the rotation to the earlier results', () => {
    writeTest('test/web/b.rotation.test.ts', 0);
    // The first part has already run this file.
    writeTest('test/web/c.test.ts', 1);
    const { status, stdout, total } = run('ci', 'earlier');
    expect([status, total]).toEqual([1, '12 passed, 1 failed']);
    expect(stdout).toContain('failed: mutant undetected\n');
  });

  it.each([
    ['fails', 1, '11 passed, 1 failed, 1 skipped', 'failed: macOS\n    the reason'],
    ['cannot be created', 77, '11 passed, 0 failed, 2 skipped', 'skipped: macOS, because the reason'],
  ])('reports that the stand-in for macOS %s, even if it is late', (_, code, total, line) => {
    appendFileSync(
      path.join(project.path, 'test/runner/ci-items.mjs'),
      "inStandIn.always = { macOS: ['test/macos/run'] };",
    );
    project.write('test/macos/run', `echo the reason >&2; exit ${code}`);
    const result = run('ci', '--spent-seconds', String(lastMinute.starting * 60), 'earlier');
    expect(result).toMatchObject({ total, stdout: expect.stringContaining(line) });
  });

  it('only runs the guarantees if it is late, and names what it leaves out', () => {
    const { status, stdout, total } = run('ci', '--spent-seconds', String(lastMinute.starting * 60), 'earlier');
    expect([status, total]).toEqual([0, '11 passed, 0 failed, 1 skipped']);
    expect(stdout).toMatch(/^no time for 1 of 1 mutants: undetected$/m);
  });

  it('counts a stopped guarantee, a missing report and a wrong version of Node.js as failures', () => {
    const result = run('ci', '--spent-seconds', String(lastMinute.running * 60), '--node', '1', 'earlier', 'missing');
    expect(result).toMatchObject({ status: 1, total: '10 passed, 3 failed, 1 skipped' });
  });
});
