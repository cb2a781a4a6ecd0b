import { describe, expect, it, vi } from 'vitest';
import { Cluster } from '../actions/harness/cluster.ts';
import { MINUTE_MS } from '../actions/harness/starts.ts';
import { OnCall } from './on-call.ts';

vi.setConfig({ testTimeout: 300_000 });

const dump = { name: 'dump', schedule: '*/10 * * * *', command: 'dump', tags: { kind: 'agent' } };

async function start(options: { readonly areShortLived?: boolean } = {}): Promise<Cluster> {
  const cluster = await Cluster.start({ agents: 2, startMs: 7 * MINUTE_MS, ...options });
  await cluster.apply(dump);
  await cluster.runTo(9 * MINUTE_MS);
  return cluster;
}

const nodesOf = ({ starts }: Cluster): readonly string[] => starts.map(({ node }) => node);
const owedNodes = async (cluster: Cluster) => (await cluster.notDone()).map(({ nodes }) => nodes);

describe('an agent that has joined with gossip', () => {
  it.each(['crashHost', 'stopHost'] as const)('does its part after a reboot: %s', async (switchOff) => {
    const cluster = await start();
    cluster[switchOff]('a2');
    await cluster.runTo(12 * MINUTE_MS);
    cluster.startHost('a2');
    await cluster.runTo(13 * MINUTE_MS);
    expect([nodesOf(cluster), await cluster.notDone()]).toEqual([['a1', 'a2'], []]);
  });

  it('owes each run while it is dead, also after a restart of the server, until it is removed', async () => {
    const cluster = await start();
    cluster.crashHost('a2');
    await cluster.runTo(17 * MINUTE_MS);
    expect(await owedNodes(cluster)).toEqual([['a2']]);
    cluster.crashHost('s1');
    cluster.startHost('s1');
    await cluster.runTo(27 * MINUTE_MS);
    expect(await owedNodes(cluster)).toEqual([['a2'], ['a2']]);
    await cluster.must('nodes remove a2 --yes');
    await cluster.runTo(31 * MINUTE_MS);
    expect([nodesOf(cluster), await cluster.notDone()]).toEqual([['a1', 'a1', 'a1'], []]);
  });

  it('is still expected by a cluster that was restored from a backup', async () => {
    const cluster = await start();
    await cluster.restoreIntoNewCluster(await cluster.backup());
    cluster.crashHost('a2');
    await cluster.runTo(17 * MINUTE_MS);
    expect(await owedNodes(cluster)).toEqual([['a2']]);
  });
});

describe('an agent with --short-lived', () => {
  it('owes nothing once it is away, and pages nobody', async () => {
    const cluster = await start({ areShortLived: true });
    const onCall = await OnCall.add(cluster);
    cluster.crashHost('a2');
    await cluster.runTo(17 * MINUTE_MS);
    expect([nodesOf(cluster), await cluster.notDone(), onCall.events]).toEqual([['a1'], [], []]);
  });

  it('causes an incident if the job has no other node', async () => {
    const cluster = await start({ areShortLived: true });
    const onCall = await OnCall.add(cluster);
    for (const node of cluster.agents) cluster.crashHost(node);
    await cluster.runTo(17 * MINUTE_MS);
    expect([(await cluster.notDone()).length, onCall.incidents]).toEqual([1, { opened: 1, open: 1 }]);
  });
});
