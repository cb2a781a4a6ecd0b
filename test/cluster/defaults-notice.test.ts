import { expect, it, onTestFinished } from 'vitest';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';

const notice = /this cluster has Dkron's defaults: .*/g;

async function start(...flags: readonly string[]): Promise<NodeProcess> {
  const node = await NodeProcess.start({ flags: [fewThreads, ...flags] });
  onTestFinished(() => node.dispose());
  return node;
}

/** A run only starts after the leader has stored the defaults. Stopping the node makes its log complete. */
async function runJobAndStop(node: NodeProcess): Promise<void> {
  const job = { name: 'a', schedule: '@manually', executor: 'shell', executor_config: { command: 'true' } };
  await node.request({ method: 'POST', path: '/v1/jobs', body: JSON.stringify(job) });
  await node.request({ method: 'POST', path: '/v1/jobs/a/run?wait' });
  await node.stop();
}

it("the log names Dkron's defaults when the cluster is created, and not after a restart", async () => {
  const node = await start('--clock-change=once');
  await runJobAndStop(node);
  const effects = 'jobs without tags run on every node; a run that is over a minute late is missed. To change them';
  expect(node.log.match(notice)).toEqual([expect.stringContaining(effects)]);
  const before = node.log.length;
  await node.boot();
  await runJobAndStop(node);
  expect(node.log.slice(before).match(notice)).toBeNull();
});

it('the log has no such line with the recommended defaults', async () => {
  const node = await start('--untagged-jobs=one', '--clock-change=once', '--catchup-window=half_interval');
  await runJobAndStop(node);
  expect(node.log.match(notice)).toBeNull();
});
