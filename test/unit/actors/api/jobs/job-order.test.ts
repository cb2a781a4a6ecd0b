import { describe, expect, it } from 'vitest';
import { JobIndex, JobOrder } from '../../../../../actors/api/jobs/job-index/job-index.ts';
import { jobName } from '../../../../../src/common/units.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

const count = 3_000;

describe('a sorted list of jobs', () => {
  it('the list of jobs stays sorted after any number of changes, even if it is not read between them', () => {
    const values = Array.from({ length: count }, (_, slot) => (slot * 7_919) % count);
    const isAlive = Array.from({ length: count }, (_, slot) => slot % 10 !== 0);
    const placeOf = (slot: number): number => values[slot] ?? -1;
    const compare = (a: number, b: number): number => placeOf(a) - placeOf(b) || a - b;
    const order = new JobOrder(
      compare,
      () => values.length,
      (slot) => isAlive[slot] === true,
    );
    const expectSorted = (): void => {
      const sorted = values.map((_, slot) => slot).filter((slot) => isAlive[slot]);
      expect([...order.slots()]).toEqual(sorted.sort(compare));
    };
    const change = (changed: number, factor: number): void => {
      for (let slot = 0; slot < changed; slot += 1) {
        values[slot] = (slot * factor) % count;
        isAlive[slot] = slot % 7 !== 0;
        order.touch(slot);
      }
      values.push(count);
      isAlive.push(true);
      order.touch(values.length - 1);
    };
    change(20, 31);
    expectSorted();
    for (const [changed, factor] of [
      [20, 37],
      [1_400, 41],
      [2_900, 43],
      [2_900, 47],
      [5, 53],
    ] as const) {
      change(changed, factor);
      expectSorted();
    }
  });
});

it('the jobs that ended last are found for a team, even if many jobs of other teams ended later', () => {
  const state = new StateHarness();
  const index = new JobIndex();
  for (const [at, name] of ['a.old', 'a.new', 'b.old', 'b.new'].entries()) {
    state.setJob(name, { lastSuccess: [1_800_000_000 + at, 0] });
    const job = state.reader.listedJob(jobName(name));
    if (job !== undefined) index.put(job);
  }
  const ended = index.latestEnded('last_run', 1, (name) => name.startsWith('a.'));
  expect(ended).toEqual([{ name: 'a.new', at: 1_800_000_001 }]);
});
