import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { statSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import path from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { type NodeProcess, withNode } from '../support/processes/node-process.ts';
import { needsProc } from '../support/processes/programs.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient, isRunning } from './support/dkron-client.ts';
import { endProcesses, processesWith } from './support/marked-processes.ts';

/** This limit is sufficient for the node itself and some dozens of jobs. */
const fewFiles = ['prlimit', '--nofile=320:320'];
const runs = 150;

/** Opens idle connections until the node has no file descriptors left and closes one. */
async function takeAllFiles(node: NodeProcess): Promise<readonly Socket[]> {
  const clients: Socket[] = [];
  let isRefused = false;
  while (!isRefused) {
    const client = connect(node.httpPort, '127.0.0.1');
    client
      .on('error', () => undefined)
      .once('close', () => {
        isRefused = true;
      });
    clients.push(client);
    await once(client, 'connect');
  }
  return clients;
}

/** Waits until the journal has had more than this number of sizes. */
async function untilJournalContinues(node: NodeProcess, sizes: number): Promise<void> {
  const seen = new Set<number>();
  const look = (): boolean => {
    seen.add(statSync(path.join(node.dataDir, 'data/work/journal')).size);
    return !node.running || seen.size > sizes;
  };
  await waitUntil(look, { what: 'the journal grows', deadlineMs: 60_000, seen: () => [...seen].join() });
}

describe('a node with a low limit of open files', needsProc, () => {
  const marker = `CARILLON_TEST_FEW_FILES=${randomUUID()}`;
  afterAll(() => endProcesses(processesWith(marker)));

  it('a node with too few file descriptors fails only the jobs for which it has none left', {
    timeout: 120_000,
  }, async () => {
    await withNode({ startedBy: fewFiles }, async (node) => {
      const dkron = new DkronClient(node);
      const retention = { count: 1_000 };
      const config = { command: 'sleep 1000', mem_limit: '1gb', env: marker };
      await dkron.create({ name: 'long', executor_config: config, retention });
      for (let run = 0; run < runs; run += 1) await dkron.run('long');
      await dkron.untilEnded('long', 1);

      // While clients take the remaining file descriptors, further jobs are started and fail. Their records must still
      // be written.
      await dkron.create({ name: 'beat', schedule: '@every 1s', executor_config: { command: 'echo rung' }, retention });
      const clients = await takeAllFiles(node);
      await untilJournalContinues(node, 6);
      for (const client of clients) client.destroy();
      // The node closes new connections until it has noticed that the clients are gone.
      const responds = () =>
        node.request({ method: 'GET', path: '/health' }).then(
          () => true,
          () => false,
        );
      await waitUntil(responds, { what: 'the node accepts connections again' });

      const attempts = await dkron.executions('long');
      const outputs = attempts.flatMap((one) => (isRunning(one) ? [] : [one.output ?? '']));
      expect(runs - outputs.length).toBeGreaterThan(20);
      expect(outputs.filter((output) => !/^fork\/exec \S+: too many open files\n$/.test(output))).toEqual([]);
    });
  });
});
