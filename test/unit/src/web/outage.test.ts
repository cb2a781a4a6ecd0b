import { describe, expect, it } from 'vitest';
import { noLossWords, outageAdvice } from '../../../../src/web/format/outage.ts';

describe('the advice while there is no leader', () => {
  it.each([
    [['a', 'b'], ['c'], 5_000, 'Enough servers are up. They will elect a leader within seconds.'],
    [
      ['a', 'b'],
      ['c'],
      30_000,
      "Enough servers are up, but they can't elect a leader. Check the network between them and, if the cluster uses it, etcd.",
    ],
    [['a'], ['b', 'c'], 60_000, 'Electing a leader takes 2 of 3 servers, and only a is up. Restart b or c.'],
    [['a', 'b'], ['c', 'd', 'e'], 60_000, 'Electing a leader takes 3 of 5 servers, and 2 are up. Restart c or d or e.'],
    [['a'], ['b'], 60_000, 'Electing a leader takes 2 of 2 servers, and only a is up. Restart b.'],
  ])('with %j up and %j down for %i ms is: %s', (up, down, leaderlessMs, advice) => {
    expect(outageAdvice(up, down, leaderlessMs)).toBe(advice);
  });
});

it.each([
  [5_000, true, 'No lost runs recorded yet.'],
  [60_000, true, 'No runs were lost.'],
  [60_000, false, 'No lost runs recorded yet.'],
  [null, true, 'No runs were lost.'],
])('a node without lost runs, down for %s ms, with a leader: %s, is described as "%s"', (downMs, hasLeader, words) => {
  expect(noLossWords(downMs, hasLeader)).toBe(words);
});
