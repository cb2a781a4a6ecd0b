import { describe, expect, it, vi } from 'vitest';
import { Cluster } from '../actions/harness/cluster.ts';
import { MINUTE_MS } from '../actions/harness/starts.ts';

vi.setConfig({ testTimeout: 300_000 });

const tags = { region: 'global:1' };
const first = { name: 'first', schedule: '* * * * *', command: 'first', tags };
const second = { name: 'second', after: 'first', command: 'second', tags };

const nodesOf = ({ starts }: Cluster, name: string): readonly string[] =>
  starts.filter(({ job }) => job === name).map(({ node }) => node);

describe('a command for one node of the region', () => {
  it('stays on its node while others join, and moves when that one is away', async () => {
    const cluster = await Cluster.start({ agents: 4 });
    for (const node of ['s1', 'a2', 'a3', 'a4']) await cluster.must(`nodes cordon ${node}`);
    await cluster.apply(first);
    await cluster.runTo(1.5 * MINUTE_MS);
    for (const node of ['s1', 'a2', 'a3', 'a4']) await cluster.must(`nodes uncordon ${node}`);
    await cluster.runTo(8.5 * MINUTE_MS);
    expect(nodesOf(cluster, 'first')).toEqual(Array(8).fill('a1'));
    cluster.crashHost('a1');
    await cluster.runTo(16.5 * MINUTE_MS);
    const later = nodesOf(cluster, 'first').slice(8);
    expect(later).toEqual(Array(8).fill(later[0]));
    expect(later).not.toContain('a1');
  });

  it('runs on the node of such a parent, even if it has run elsewhere before', async () => {
    const cluster = await Cluster.start({ agents: 3 });
    await cluster.apply({
      jobs: [
        { ...first, tags: { node: 'a1' } },
        { ...second, tags: { node: 'a2' } },
      ],
    });
    await cluster.runTo(1.5 * MINUTE_MS);
    await cluster.apply({ jobs: [first, second] });
    await cluster.runTo(6.5 * MINUTE_MS);
    expect(nodesOf(cluster, 'second')).toEqual(['a2', ...Array(5).fill('a1')]);
  });

  it("waits for its parent's node", async () => {
    const cluster = await Cluster.start({ agents: 3 });
    await cluster.apply({ jobs: [{ ...first, schedule: '1 0 * * *' }, second] });
    cluster.script = () => ({ runMs: 10_000 });
    await cluster.runUntil(() => cluster.starts.length === 1);
    const [node] = nodesOf(cluster, 'first');
    await cluster.must(`nodes cordon ${node}`);
    await cluster.runTo(3 * MINUTE_MS);
    expect(nodesOf(cluster, 'second')).toEqual([]);
    await cluster.must(`nodes uncordon ${node}`);
    await cluster.runTo(4 * MINUTE_MS);
    expect(nodesOf(cluster, 'second')).toEqual([node]);
  });
});
