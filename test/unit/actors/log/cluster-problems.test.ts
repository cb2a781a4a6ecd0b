import { describe, expect, it } from 'vitest';
import { clusterProblem } from '../../../../actors/log/core/cluster-problems.ts';
import { voterId } from '../../../../src/common/servers.ts';

/**
 * Parses a list of servers. `s1:3` has no cluster yet and expects three servers, and `s1=c` belongs to the cluster `c`.
 */
const serversOf = (text: string) =>
  text.split(' ').map((each) => {
    const [node = '', expects, clusterId] = each
      .split(/[:=]/)
      .flatMap((part, at) => (each.includes('=') && at === 1 ? ['0', part] : [part]));
    return { node, storeId: voterId(node), expect: Number(expects), clusterId: clusterId ?? null };
  });

describe('clusterProblem for a server without a cluster', () => {
  it.each([
    ['s1:3 s2:3', /^no cluster was created yet, .*requires 3 servers, .*: s1, s2\. Start the others, or .*expect=2$/],
    [
      's1:3 s2:5 s3:3',
      /different values for --bootstrap-expect: 3 on s1, s3; 5 on s2\. Start all of them with the same value$/,
    ],
    ['s1:0 s2:0', /^there is no cluster to join yet\. .*--bootstrap-expect/],
    ['s1:3 s2:0', /^no cluster was created yet, .*requires 3 servers, .*: s1\./],
  ])('explains how to form a cluster: %s', (live, problem) =>
    expect(clusterProblem(null, serversOf(live))).toMatch(problem),
  );

  it.each(['s1:1', 's1:3 s2:3 s3:3', 's1:3 s2:3 s3:3 s4:5', 's1:3 s2=c'])(
    'returns null while the server is forming or joining a cluster: %s',
    (live) => expect(clusterProblem(null, serversOf(live))).toBeNull(),
  );
});

/** The cluster `c` with these voters. */
const of = (...voters: readonly string[]) => ({
  clusterId: 'c',
  servers: voters.map((name) => ({ id: voterId(name), name, votes: true })),
});

it.each([
  ['s1=c', /^no leader can be elected, .*: s2, s3\. Start these servers\. .*recover --alone/],
  ['s1=c s4:3 s5:3', /: s2, s3\. /],
  ['s1=c s2=c', null],
])(
  'clusterProblem names the missing servers and the way to recover only if there is no majority: %s',
  (live, problem) => {
    const found = clusterProblem(of('s1', 's2', 's3'), serversOf(live));
    if (problem === null) expect(found).toBeNull();
    else expect(found).toMatch(problem);
  },
);

it('clusterProblem names the servers of another cluster, and how to rejoin them', () => {
  expect(clusterProblem(of('s1'), serversOf('s1=c s2=d s3=d s4:3'))).toMatch(
    /another cluster: s2, s3\. .*recover --rejoin/,
  );
  expect(clusterProblem(of('s1', 's2'), serversOf('s1=c s2=c s4:3'))).toBeNull();
});
