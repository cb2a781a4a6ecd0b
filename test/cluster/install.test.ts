import { execFile } from 'node:child_process';
import { cpSync, existsSync, readFileSync, realpathSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, describe, expect, it } from 'vitest';
import { errorsWithoutSettings } from '../support/api/client-calls.ts';
import { withNode } from '../support/processes/node-process.ts';
import { onlyInFull } from '../support/sample.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { DkronClient } from './support/dkron-client.ts';

const run = promisify(execFile);
const repository = path.resolve(import.meta.dirname, '../..');
const manifest: { readonly version: string } = JSON.parse(readFileSync(path.join(repository, 'package.json'), 'utf8'));
/** The files and folders of the repository from which the package is built. */
const sources = /^(?:actors|bench|bin|src|package(?:-lock)?\.json|tsconfig.*\.json|README\.md|\.npmrc|\.gitignore)$/;
const folder = new TemporaryFolder();
afterAll(() => folder.remove());

/** Runs npm as a user with an empty home directory, but with the existing package cache of this machine. */
async function npm(directory: string, ...args: readonly string[]): Promise<string> {
  const { stdout: cache } = await run('npm', ['config', 'get', 'cache']);
  const env = { ...process.env, HOME: path.join(folder.path, 'home') };
  const settings = [`--cache=${cache.trim()}`, '--prefer-offline', '--no-update-notifier'];
  const { stdout } = await run('npm', [...args, ...settings], { cwd: path.join(folder.path, directory), env });
  return stdout;
}

/** Checks that an installed program can run a command and a node. The program must not be in this repository. */
async function expectToWork(carillon: string): Promise<void> {
  expect(realpathSync(carillon).startsWith(folder.path)).toBe(true);
  const version = await run(carillon, ['version']);
  // The build replaces the last number, depending on the number of commits.
  const release = manifest.version.replace(/\d+$/, '');
  expect(version).toMatchObject({ stdout: expect.stringContaining(`Version: ${release}`), stderr: '' });
  await withNode({ program: realpathSync(carillon) }, async (node) => {
    const dkron = new DkronClient(node);
    await dkron.create({ name: 'hello', executor_config: { command: 'echo installed' } });
    const command = ['jobs', 'run', 'hello', '--wait'];
    await run(carillon, command, { env: { ...process.env, CARILLON_API: node.url } });
    expect(await dkron.executions('hello')).toMatchObject([{ success: true, output: 'installed\n' }]);
    for (const [executor, error] of Object.entries(errorsWithoutSettings)) {
      await dkron.create({ name: executor, executor, executor_config: {} });
      const ended = run(carillon, ['jobs', 'run', executor, '--wait'], {
        env: { ...process.env, CARILLON_API: node.url },
      });
      await expect(ended).rejects.toThrow();
      expect(await dkron.executions(executor)).toMatchObject([{ output: expect.stringContaining(error) }]);
    }
    expect((await node.request({ method: 'GET', path: '/ui/' })).text).toContain('<div id="root">');
  });
}

describe('the npm package', { timeout: 600_000 }, () => {
  const archive = path.join(folder.path, `carillon-${manifest.version}.tgz`);
  folder.write('home/.keep', '');

  it('the npm package contains everything that is needed at run time, and nothing else', async () => {
    folder.write('packed/package.json', {});
    const [packed] = JSON.parse(await npm('packed', 'pack', repository, '--json', `--pack-destination=${folder.path}`));
    const names: readonly string[] = packed.files.map((file: { readonly path: string }) => file.path);
    const others = names.filter(
      (name) =>
        !/^(?:dist\/(?:actors|bundle|src|web)\/(?!code\/|\.)|docs\/(?!images\/))/.test(name) &&
        !/^src\/packaging\/(?:ansible|kubernetes|macos|observability)\//.test(name),
    );
    expect(others.sort()).toEqual(['README.md', 'bin/carillon.cjs', 'package.json']);
    expect(names).toEqual(expect.arrayContaining(['dist/bundle/actors/main.js', 'docs/api/jobs.md']));
    // Plugins run in processes that load modules, not the bundle.
    expect(names).toContain('dist/src/executors/plugins/module-host.js');
  });

  it('the npm package works for all users if it is installed globally', onlyInFull, async () => {
    await npm('.', 'install', '--global', `--prefix=${path.join(folder.path, 'global')}`, archive);
    await expectToWork(path.join(folder.path, 'global/bin/carillon'));
  });

  // Not tested by default, because it installs and compiles everything. `src/packaging/build/ensure.mjs` does the same in each new
  // clone, so the only difference is that npm starts it.
  it.runIf(process.env.INSTALL === 'git')('npm builds the package if it is installed from a git clone', async () => {
    const clone = path.join(folder.path, 'clone');
    cpSync(repository, clone, {
      recursive: true,
      filter: (file) => file === repository || sources.test(path.relative(repository, file).split(path.sep)[0] ?? ''),
    });
    const author = ['-c', 'user.name=test', '-c', 'user.email=test@localhost'];
    for (const args of [
      ['init', '--quiet'],
      ['add', '.'],
      [...author, 'commit', '--quiet', '--message=All'],
    ])
      await run('git', args, { cwd: clone });
    folder.write('from-git/package.json', {});
    await npm('from-git', 'install', `git+file://${clone}`);
    await expectToWork(path.join(folder.path, 'from-git/node_modules/.bin/carillon'));
    expect(existsSync(path.join(folder.path, 'from-git/node_modules/carillon/src'))).toBe(false);
  });
});
