import { readdirSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { acceptsNodes, type NodeProcess, withNode } from '../support/processes/node-process.ts';
import { needsProc } from '../support/processes/programs.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';

const threadsOf = ({ pid }: NodeProcess): number => readdirSync(`/proc/${pid}/task`).length;

/** Most tests with real nodes use `--threads=compact`. */
describe('a node with --threads=grouped', { timeout: 90_000 }, () => {
  const flags = ['--threads=grouped'];

  it('a node whose actors share threads keeps its jobs and attempts after a stop and after kill -9', async () => {
    await withNode({ flags }, async (node) => {
      const dkron = new DkronClient(node);
      await dkron.create({ name: 'tick', schedule: '@every 1s', executor_config: { command: 'date' } });
      await dkron.create({
        name: 'once',
        executor_config: { command: 'echo "$CARILLON_JOB_NAME"', shell: 'true' },
        processors: { log: { forward: 'true' } },
      });
      await dkron.run('once', '?wait');
      const first = await dkron.untilEnded('tick', 2);
      expect((await dkron.executions('once')).map(({ success, output }) => [success, output])).toEqual([
        [true, 'once\n'],
      ]);

      expect((await node.stop()).code).toBe(0);
      await node.boot();
      await dkron.run('once', '?wait');
      await node.kill();
      await node.boot();
      expect(await dkron.executions('once')).toHaveLength(2);
      const later = await dkron.untilEnded('tick', first.length + 2);
      const known = later.map(({ id }) => id);
      for (const { id } of first) expect(known).toContain(id);
      expect((await dkron.job('once')).success_count).toBe(2);
      expect((await node.stop()).code).toBe(0);
    });
  });

  it('an agent whose actors share threads runs jobs', async () => {
    await withNode({ flags: [...flags, acceptsNodes, '--profile=local'] }, async (server) => {
      const join = `--retry-join=${server.gossipAddress}`;
      const agent = { name: 'a1', isAgent: true, flags: [...flags, '--profile=local', join] };
      await withNode(agent, async () => {
        const dkron = new DkronClient(server);
        await dkron.create({ name: 'everywhere', executor_config: { command: 'true' } });
        const hasRunThere = async (): Promise<boolean> => {
          await dkron.run('everywhere', '?wait');
          return (await dkron.executions('everywhere')).some(({ id, success }) => success && id.endsWith('-a1'));
        };
        await waitUntil(hasRunThere, { what: 'the agent has run the job', deadlineMs: 60_000 });
      });
    });
  });
});

it('a node with one thread per actor has more threads than a compact or grouped one', {
  ...needsProc,
  timeout: 90_000,
}, async () => {
  const threads = { compact: 0, grouped: 0, actors: 0 };
  for (const kind of ['compact', 'grouped', 'actors'] as const) {
    const flags = kind === 'actors' ? [] : [`--threads=${kind}`];
    await withNode({ flags }, async (node) => {
      threads[kind] = threadsOf(node);
    });
  }
  expect(threads.actors).toBeGreaterThanOrEqual(Math.max(threads.compact, threads.grouped) + 6);
});
