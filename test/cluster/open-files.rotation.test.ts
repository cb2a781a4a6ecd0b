import { copyFileSync, mkdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { withNode } from '../support/processes/node-process.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { DkronClient } from './support/dkron-client.ts';

const repository = path.resolve(import.meta.dirname, '../..');
const folder = new TemporaryFolder();
afterAll(() => folder.remove());

/** Installs the command as a package does. Unlike in a clone of the repository, it then doesn't compile anything. */
function install(): string {
  const program = path.join(folder.path, 'bin/carillon.cjs');
  mkdirSync(path.dirname(program));
  copyFileSync(path.join(repository, 'bin/carillon.cjs'), program);
  symlinkSync(path.join(repository, 'dist'), path.join(folder.path, 'dist'));
  return program;
}

it('jobs get the open-file limit that the node was started with', async () => {
  // `shift` removes the path of Node.js, because the command finds Node.js by itself.
  const startedBy = ['sh', '-c', 'ulimit -Sn 777; shift; exec sh "$@"', 'sh'];
  await withNode({ startedBy, program: install() }, async (node) => {
    const dkron = new DkronClient(node);
    const command = 'ulimit -Sn; env | grep FIRST_OPEN';
    await dkron.create({ name: 'forked-ahead', executor_config: { command } });
    await dkron.create({ name: 'spawned', executor_config: { command, payload: 'aW5wdXQ=' } });
    for (const name of ['forked-ahead', 'spawned']) {
      await dkron.run(name, '?wait');
      expect(await dkron.executions(name)).toMatchObject([{ output: 'exit status 1\n777\n' }]);
    }
    expect(node.log).not.toContain('CARILLON_FIRST_OPEN_FILES');
  });
});
