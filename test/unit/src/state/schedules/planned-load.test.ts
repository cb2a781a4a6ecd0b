import { describe, expect, it } from 'vitest';
import { runToCompletion } from '../../../../../src/common/time-slices.ts';
import { jobName } from '../../../../../src/common/units.ts';
import {
  findSlowdown,
  type PlannedChain,
  PlannedLoad,
  type Start,
  spreadChains,
} from '../../../../../src/state/schedules/planned-load.ts';

const minute = 60_000;

const chain = (starts: readonly Start[], ...durations: readonly number[]): PlannedChain => {
  let afterMs = 0;
  const jobs = durations.map((durationMs, at) => {
    const job = { job: jobName(`job${at}`), durationMs, nodes: 1, place: 'all', pool: 'db', afterMs };
    afterMs += durationMs;
    return job;
  });
  return { starts, jobs };
};

describe('the planned load', () => {
  it('counts the active executions of each minute, including jobs that run after others', () => {
    const load = new PlannedLoad(8);
    load.add(chain([[1, 1]], 2 * minute, 3 * minute));
    load.add(chain([[2, 1]], 500));
    expect([...load.executions()]).toEqual([0, 1, 2, 1, 1, 1, 0, 0]);
    expect([...(load.pools().get('db') ?? [])]).toEqual([0, 1, 2, 1, 1, 1, 0, 0]);
    load.add(chain([[2, 1]], 500), -1);
    expect([...load.executions()]).toEqual([0, 1, 1, 1, 1, 1, 0, 0]);
  });

  it('counts frequent starts of a job only as often as they overlap', () => {
    const load = new PlannedLoad(3);
    load.add(chain([[0, 6]], 2_000));
    load.add(chain([[1, 6]], 20_000));
    load.add(chain([[2, 2]], 2 * minute));
    expect([...load.executions()]).toEqual([1, 2, 2]);
  });

  it('has at most as many busy nodes as there are', () => {
    const load = new PlannedLoad(1);
    for (let at = 0; at < 5; at += 1) load.add(chain([[0, 1]], minute));
    expect([...load.busyNodes(() => 3, 9)]).toEqual([3]);
    expect([...load.busyNodes(() => 3, 2)]).toEqual([2]);
  });

  it('spreads runs so that they overlap as little as possible', () => {
    const others = new Float64Array(60);
    others.fill(1, 0, 10);
    const chains = [5, 20, 5].map((minutes) => chain([[0, 1]], minutes * minute));
    const moves = runToCompletion(spreadChains(chains, others, 30));
    expect(moves).toEqual([30, 10, 0]);
    const load = new PlannedLoad(60);
    for (const [at, one] of chains.entries()) load.add(one, 1, moves[at]);
    const peak = Math.max(...load.executions().map((active, at) => active + (others[at] ?? 0)));
    expect(peak).toBe(2);
  });
});

describe('a job that is getting slower', () => {
  const earlier = Array.from({ length: 10 }, () => 10 * minute);

  it('is found if all of its latest runs took longer', () => {
    expect(findSlowdown([18, 17, 16, 15].map((one) => one * minute).concat(earlier))).toEqual({
      beforeMs: 10 * minute,
      nowMs: 17 * minute,
    });
  });

  it.each([
    ['a single run was slow', [40 * minute, ...earlier]],
    ['there are only a few runs', [20, 20, 10, 10].map((one) => one * minute)],
    ['the difference is a few seconds', [9, 9, 9, 9, 3, 3, 3, 3, 3].map((one) => one * 1_000)],
    ['it has become faster', [5, 5, 5, 5].map((one) => one * minute).concat(earlier)],
  ])('is not reported if %s', (_, durations) => expect(findSlowdown(durations)).toBeNull());
});
