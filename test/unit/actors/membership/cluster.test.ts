import { describe, expect, it } from 'vitest';
import { isLive } from '../../../../actors/membership/core/member-table.ts';
import { minSuspicionMs, swimProfiles } from '../../../../actors/membership/core/profile.ts';
import { nodeName } from '../../../../src/common/units.ts';
import { SwimCluster, type SwimNode } from '../../../support/cluster/swim-cluster.ts';

function clusterOf(seed: number, count: number): SwimCluster {
  const cluster = new SwimCluster(seed);
  for (let at = 1; at <= count; at += 1) cluster.add(`n${at}`);
  const [first, ...others] = cluster.nodes;
  for (const node of others) cluster.join(node, first!);
  expect(cluster.runUntil(() => cluster.isAgreed, 10_000)).toBe(true);
  return cluster;
}

const statusOf = (seer: SwimNode, name: string): string => {
  const state = seer.core.member(nodeName(name));
  return state === undefined ? 'unknown' : `${state.announcement.stage} ${state.health}`;
};

describe('cluster nodes', () => {
  it('nodes that have all joined the same node find each other, and then send little traffic', () => {
    const cluster = clusterOf(1, 10);
    cluster.runFor(60_000);
    expect(cluster.isAgreed).toBe(true);
    const before = cluster.datagrams;
    cluster.runFor(10_000);
    // Each node sends one probe per second, and receives one response.
    expect(cluster.datagrams - before).toBeLessThanOrEqual(10 * 11 * 2);
  });

  it('nodes detect that another node has failed, and that it has returned', () => {
    const cluster = clusterOf(2, 5);
    const dead = cluster.node('n3');
    dead.isDown = true;
    expect(cluster.runUntil(() => cluster.isAgreed, 30_000)).toBe(true);
    cluster.runFor(20_000);
    dead.isDown = false;
    expect(cluster.runUntil(() => cluster.isAgreed, 30_000)).toBe(true);
  });

  it('two nodes together send only one probe per second, and still detect failures in time', () => {
    const { probeIntervalMs } = swimProfiles.lan;
    for (const dead of ['n1', 'n2']) {
      const cluster = clusterOf(12, 2);
      cluster.runFor(60_000);
      const before = cluster.datagrams;
      cluster.runFor(20_000);
      expect(cluster.datagrams - before).toBeLessThanOrEqual(21 * 2);
      cluster.node(dead).isDown = true;
      const withinMs = 2.5 * probeIntervalMs + minSuspicionMs(swimProfiles.lan, 2);
      expect(cluster.runUntil(() => cluster.isAgreed, withinMs)).toBe(true);
    }
  });

  it('nodes find each other again after a partition', () => {
    const cluster = clusterOf(3, 6);
    cluster.net.part(['n1', 'n2'], ['n3', 'n4', 'n5', 'n6']);
    cluster.runFor(60_000);
    expect(cluster.seenLive(cluster.node('n1'))).toEqual(['n1', 'n2']);
    expect(cluster.seenLive(cluster.node('n4'))).toEqual(['n3', 'n4', 'n5', 'n6']);
    cluster.net.heal();
    expect(cluster.runUntil(() => cluster.isAgreed, 30_000)).toBe(true);
  });

  it("don't consider a node dead if only one other node cannot reach it", () => {
    const cluster = clusterOf(4, 6);
    cluster.net.part(['n1'], ['n2']);
    for (let second = 0; second < 120; second += 1) {
      cluster.runFor(1_000);
      expect(cluster.isAgreed).toBe(true);
    }
  });

  it('nodes learn immediately, and not after a timeout, that another node leaves or stops', () => {
    const cluster = clusterOf(5, 5);
    const [gone, stopped] = [cluster.node('n2'), cluster.node('n3')];
    cluster.announce(gone, 'left');
    cluster.announce(stopped, 'stopped');
    expect(cluster.runUntil(() => gone.hasSpread && stopped.hasSpread, 2_000)).toBe(true);
    gone.isDown = true;
    stopped.isDown = true;
    expect(cluster.runUntil(() => cluster.isAgreed, 500)).toBe(true);
    expect(statusOf(cluster.node('n1'), 'n2')).toBe('left alive');
    expect(statusOf(cluster.node('n5'), 'n3')).toBe('stopped alive');
  });

  it("don't consider other nodes dead after they were suspended", () => {
    const cluster = clusterOf(6, 5);
    const frozen = cluster.node('n2');
    frozen.isDown = true;
    cluster.runFor(45_000);
    frozen.isDown = false;
    cluster.step(frozen, (out) => frozen.core.tick(cluster.now, out));
    expect(cluster.seenLive(frozen)).toHaveLength(5);
    expect(cluster.runUntil(() => cluster.isAgreed, 20_000)).toBe(true);
  });
});

describe('a node name', () => {
  it('a second live node with the same name is rejected, and never listed by other nodes', () => {
    const cluster = clusterOf(7, 3);
    const second = cluster.add('n2');
    const first = cluster.nodes[1]!;
    cluster.join(second, cluster.node('n1'));
    cluster.runFor(5_000);
    expect(second.nameTakenBy).toMatchObject(first.at);
    for (const { core } of cluster.nodes.slice(0, 3)) {
      expect(core.member(nodeName('n2'))?.announcement.generation).toBe(first.core.self.generation);
    }
  });

  it('the name of a killed node can be used by a node at a different address', () => {
    const cluster = clusterOf(8, 3);
    cluster.node('n2').isDown = true;
    const next = cluster.add('n2');
    cluster.join(next, cluster.node('n1'));
    const hasNext = ({ core }: SwimNode): boolean => {
      const state = core.member(nodeName('n2'));
      return state !== undefined && isLive(state) && state.announcement.address === next.at.address;
    };
    expect(cluster.runUntil(() => cluster.nodes.filter(({ isDown }) => !isDown).every(hasNext), 5_000)).toBe(true);
    cluster.runFor(30_000);
    expect(next.nameTakenBy).toBeNull();
    expect(cluster.nodes.filter(({ isDown }) => !isDown).every(hasNext)).toBe(true);
  });

  it('a node keeps its name after its clock was set back', () => {
    const cluster = clusterOf(9, 3);
    const { at } = cluster.node('n2');
    cluster.node('n2').isDown = true;
    const next = cluster.add('n2', { ...at, generation: 1 });
    cluster.join(next, cluster.node('n1'));
    expect(cluster.runUntil(() => cluster.isAgreed && next.core.self.generation > 2, 5_000)).toBe(true);
  });

  it('if two nodes have used the same name in separate partitions, only one of them keeps it after the partitions merge', () => {
    const cluster = new SwimCluster(10);
    const names = ['n1', 'n2', 'same', 'n3', 'n4'];
    for (const name of names) cluster.add(name);
    const other = cluster.add('same');
    const [n1, n2, same, n3, n4] = cluster.nodes;
    cluster.join(n2!, n1!);
    cluster.join(same!, n1!);
    cluster.join(n4!, n3!);
    cluster.join(other, n3!);
    cluster.runFor(5_000);
    cluster.join(n4!, n1!);
    // The node that lost its name isn't notified. It finds out when it exchanges its member list with another node.
    cluster.runFor(60_000);
    expect([same!, other].filter(({ nameTakenBy }) => nameTakenBy !== null)).toEqual([same]);
    expect(cluster.isAgreed).toBe(true);
  });
});

/** With `SWIM_NODES=1000`, the test takes 20 times as long. */
const count = Number(process.env.SWIM_NODES ?? 200);

describe(`a cluster of ${count} nodes`, () => {
  it('a failure is detected within the calculated time', () => {
    const profile = swimProfiles.lan;
    const cluster = new SwimCluster(11, profile, () => 300);
    for (let at = 1; at <= count; at += 1) cluster.add(`n${at}`);
    cluster.acquaint();
    const dead = nodeName('n50');
    cluster.node(dead).isDown = true;
    const diedAt = cluster.now;
    // In each interval, a node is probed with a probability of 1 - 1/e. So after five intervals, all but one in 150
    // nodes have been probed. The sixth interval is the time to respond.
    const noticedMs = 6 * profile.probeIntervalMs;
    // After 3 * ln(count) rounds of gossip, an update has reached all but one in count² nodes.
    const spreadMs = 3 * Math.log(count) * profile.gossipIntervalMs;
    const knows = ({ core, isDown }: SwimNode): boolean => isDown || core.member(dead)?.health === 'failed';
    const withinMs = noticedMs + minSuspicionMs(profile, count) + spreadMs;
    expect(cluster.runUntil(() => cluster.nodes.every(knows), withinMs)).toBe(true);
    // No node is declared failed before it has had time to refute the suspicion.
    expect(cluster.now - diedAt).toBeGreaterThan(minSuspicionMs(profile, count));
    expect(
      cluster.nodes.every(({ core, isDown }) => isDown || core.members().filter(isLive).length === count - 1),
    ).toBe(true);
  }, 120_000);
});
