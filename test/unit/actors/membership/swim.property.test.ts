import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { count, type Fault, FaultyCluster } from '../../../simulation/support/membership-storm.ts';
import { SwimCluster } from '../../../support/cluster/swim-cluster.ts';

const node = fc.nat(count - 1);
const fault: fc.Arbitrary<Fault> = fc.oneof(
  fc.record({ type: fc.constantFrom('die' as const, 'return' as const, 'restart' as const), node }),
  fc.record({ type: fc.constant('cut' as const), node, other: node }),
  fc.record({ type: fc.constant('part' as const), node }),
  fc.record({ type: fc.constant('heal' as const) }),
);

describe('membership', () => {
  it('all nodes agree on the members if two nodes restart together and find only each other', () => {
    const faulty = new FaultyCluster(0);
    for (const node of [0, 1]) faulty.strike({ type: 'restart', node });
    faulty.cluster.runFor(20);
    faulty.recover();
    expect(faulty.agrees()).toBe(true);
  });

  it('two nodes find each other again if both have announced themselves anew while the network was split', () => {
    const cluster = new SwimCluster(1);
    const nodes = ['a', 'b'].map((name) => cluster.add(name));
    cluster.acquaint();
    cluster.net.part(['a'], ['b']);
    cluster.runFor(60_000);
    for (const node of nodes) cluster.announce(node, 'alive');
    cluster.runFor(60_000);
    expect(nodes.map((node) => cluster.seenLive(node))).toEqual([['a'], ['b']]);
    cluster.net.heal();
    expect(cluster.runUntil(() => cluster.isAgreed, 60_000)).toBe(true);
  });

  it.each([1, 2, 3, 4, 5])(
    'servers that return at once with empty disks soon know the agents, with seed %i',
    (seed) => {
      const cluster = new SwimCluster(seed);
      const names = ['s1', 's2', 's3'];
      for (const name of [...names, 'a1', 'a2']) cluster.add(name);
      cluster.acquaint();
      for (const name of names) cluster.node(name).isDown = true;
      const servers = names.map((name) => cluster.add(name, cluster.node(name).at));
      for (const server of servers.slice(1)) cluster.join(server, cluster.node('s1'));
      expect(cluster.runUntil(() => cluster.isAgreed, 5_000)).toBe(true);
    },
  );

  it('all nodes agree on the members after any sequence of faults', () => {
    const faults = fc.array(fc.tuple(fault, fc.integer({ min: 0, max: 20_000 })), { maxLength: 12 });
    fc.assert(
      fc.property(fc.nat(), faults, (seed, strikes) => {
        const faulty = new FaultyCluster(seed);
        for (const [struck, pauseMs] of strikes) {
          faulty.strike(struck);
          faulty.cluster.runFor(pauseMs);
        }
        faulty.recover();
        expect(faulty.agrees()).toBe(true);
      }),
      { numRuns: Number(process.env.SWIM_RUNS ?? 40) },
    );
  });
});
