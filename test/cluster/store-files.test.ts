import { describe, expect, it } from 'vitest';
import { withNode } from '../support/processes/node-process.ts';
import { listInheritedFiles } from '../support/processes/shell-jobs.ts';
import { DkronClient } from './support/dkron-client.ts';

describe('the jobs of a node that has just started', () => {
  it('jobs do not inherit the open database files of the node', { timeout: 60_000 }, async () => {
    await withNode({}, async (node) => {
      const dkron = new DkronClient(node);
      const config = { command: listInheritedFiles };
      await dkron.create({ name: 'by-shell', executor_config: config });
      // Jobs with an input don't run in a pre-forked shell. The node spawns them itself, as it does for jobs of another
      // user.
      await dkron.create({ name: 'spawned', executor_config: { ...config, payload: 'eA==' } });
      for (const name of ['by-shell', 'spawned']) {
        await dkron.run(name, '?wait');
        const [attempt] = await dkron.untilEnded(name, 1);
        expect(attempt?.output).toBe('no store files\n');
      }
    });
  });
});
