import { expect, it, onTestFinished } from 'vitest';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';

const notice = /it has Dkron's defaults: .*/g;

async function start(...flags: readonly string[]): Promise<NodeProcess> {
  const node = await NodeProcess.start({ flags: [fewThreads, ...flags] });
  onTestFinished(() => node.dispose());
  return node;
}

it("the log names Dkron's defaults when the cluster is created, and not after a restart", async () => {
  const node = await start('--clock-change=once');
  await node.stop();
  const effects = 'jobs without tags run on every node; a run that is over a minute late is missed. To change them';
  expect(node.log.match(notice)).toEqual([expect.stringContaining(effects)]);
  const before = node.log.length;
  await node.boot();
  await node.stop();
  expect(node.log.slice(before).match(notice)).toBeNull();
});

it('the log has no such line with the recommended defaults', async () => {
  const node = await start('--untagged-jobs=one', '--clock-change=once', '--catchup-window=half_interval');
  await node.stop();
  expect(node.log.match(notice)).toBeNull();
});
