import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { runToCompletion } from '../../../../../src/common/time-slices.ts';
import { type Instant, jobName, wallMs, ZERO_INSTANT } from '../../../../../src/common/units.ts';
import type { JobRecord } from '../../../../../src/state/jobs/records.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

const second = 1_800_000_000;
const write = fc.record({
  name: fc.constantFrom('a', 'b', 'c', 'd'),
  deletes: fc.boolean(),
  schedule: fc.constantFrom('@hourly', '@daily'),
  /** Jobs that won't run again have the zero time. */
  next: fc.constantFrom<Instant>(ZERO_INSTANT, [second - 1, 0], [second, 5], [second, 999_000_000], [second + 1, 0]),
});

describe('jobs due before an instant', () => {
  it('are returned in order of their next runs after any sequence of job changes', () => {
    fc.assert(
      fc.property(fc.array(write, { maxLength: 12 }), (writes) => {
        const harness = new StateHarness();
        for (const { name, deletes, schedule, next } of writes) {
          if (deletes) harness.apply({ type: 'deleteJob', name: jobName(name) });
          else harness.setJob(name, { schedule }, next);
        }
        const jobs: JobRecord[] = [];
        harness.reader.eachJob((job) => jobs.push(job));
        const expected = jobs.filter(({ next: [at] }) => at > 0 && at <= second).sort((a, b) => a.next[0] - b.next[0]);
        const due = runToCompletion(harness.reader.namesDueBefore(wallMs(second * 1_000), 10));
        expect(due).toEqual(expected.map(({ name }) => name));
      }),
    );
  });
});
