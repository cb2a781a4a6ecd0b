import { execFile } from 'node:child_process';
import { readFileSync, realpathSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, describe, expect, it } from 'vitest';
import { errorsWithoutSettings } from '../support/api/client-calls.ts';
import { withNode } from '../support/processes/node-process.ts';
import { onlyInFull } from '../support/sample.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { DkronClient } from './support/dkron-client.ts';
import { npmIn } from './support/npm.ts';

const run = promisify(execFile);
const repository = path.resolve(import.meta.dirname, '../..');
const manifest: { readonly version: string } = JSON.parse(readFileSync(path.join(repository, 'package.json'), 'utf8'));
const folder = new TemporaryFolder();
afterAll(() => folder.remove());
const npm = npmIn(folder);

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

  it('the npm package contains everything that is needed at run time, and nothing else', async () => {
    folder.write('packed/package.json', {});
    const [packed] = JSON.parse(await npm('packed', 'pack', repository, '--json', `--pack-destination=${folder.path}`));
    const names: readonly string[] = packed.files.map((file: { readonly path: string }) => file.path);
    const others = names.filter(
      (name) =>
        !/^(?:dist\/(?:actors|bundle|src|web)\/(?!code\/|\.)|docs\/(?!images\/))/.test(name) &&
        !/^src\/packaging\/(?:ansible|kubernetes|macos|observability)\//.test(name),
    );
    expect(others.sort()).toEqual([
      'CHANGELOG.md',
      'README.md',
      'bin/carillon.cjs',
      'dist/NOTICES.txt',
      'package.json',
    ]);
    expect(names).toEqual(expect.arrayContaining(['dist/bundle/actors/main.js', 'docs/api/jobs.md']));
    // Plugins run in processes that load modules, not the bundle.
    expect(names).toContain('dist/src/executors/plugins/module-host.js');
  });

  it('the npm package works for all users if it is installed globally', onlyInFull, async () => {
    await npm('.', 'install', '--global', `--prefix=${path.join(folder.path, 'global')}`, archive);
    await expectToWork(path.join(folder.path, 'global/bin/carillon'));
  });
});
