import { describe, expect, it } from 'vitest';
import { runToCompletion } from '../../../../../src/common/time-slices.ts';
import { jobName } from '../../../../../src/common/units.ts';
import {
  busyNodes,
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
  it('averages the active attempts of each minute, including jobs that run after others', () => {
    const load = new PlannedLoad(8);
    load.add(chain([[1, 1]], 2.5 * minute, 3 * minute));
    load.add(chain([[2, 1]], 15_000));
    expect([...load.expected().attempts]).toEqual([0, 1, 1.25, 1, 1, 1, 0.5, 0]);
    load.add(chain([[2, 1]], 15_000), -1);
    expect([...load.expected().attempts]).toEqual([0, 1, 1, 1, 1, 1, 0.5, 0]);
  });

  it('weights frequent starts by their duration, and counts a job without a known one once', () => {
    const load = new PlannedLoad(3);
    load.add(chain([[0, 6]], 5_000));
    load.add(chain([[1, 6]], 20_000));
    load.add(chain([[2, 6]], 0));
    expect([...load.expected().attempts]).toEqual([0.5, 2, 1]);
  });

  it('delays the work that exceeds a pool', () => {
    const load = new PlannedLoad(5);
    for (let at = 0; at < 7; at += 1) load.add(chain([[0, 1]], minute));
    const { attempts, pools } = load.expected(new Map([['db', 2]]));
    expect([...attempts].map(Math.round)).toEqual([2, 2, 2, 1, 0]);
    expect([...(pools.get('db')?.waiting ?? [])]).toEqual([5, 0, 0, 0, 0]);
  });

  it('counts a node once, even if it matches the tags of several jobs', () => {
    const nodes: Readonly<Record<string, readonly number[]>> = { batch: [0, 2], eu: [0, 2], gpu: [0] };
    const places = new Map(Object.keys(nodes).map((place) => [place, Float64Array.of(5, 0.25)]));
    const load = { attempts: Float64Array.of(15, 0.75), places, pools: new Map() };
    expect(busyNodes(load, (place) => nodes[place] ?? [])).toEqual({ matching: 2, busy: Float64Array.of(2, 0.75) });
  });

  it('spreads runs so that they overlap as little as possible', () => {
    const others = new Float64Array(60);
    others.fill(1, 0, 10);
    const chains = [5, 20, 5].map((minutes) => chain([[0, 1]], minutes * minute));
    const moves = runToCompletion(spreadChains(chains, others, 30));
    expect(moves).toEqual([30, 10, 0]);
    const load = new PlannedLoad(60);
    for (const [at, one] of chains.entries()) load.add(one, 1, moves[at]);
    const peak = Math.max(...load.expected().attempts.map((active, at) => active + (others[at] ?? 0)));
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
