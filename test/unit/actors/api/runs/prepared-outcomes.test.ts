import { expect, it } from 'vitest';
import { JobListing } from '../../../../../actors/api/jobs/job-index/listing.ts';
import { limits, PreparedOutcomes } from '../../../../../actors/api/runs/report/prepared-outcomes.ts';
import { jobName, wallMs } from '../../../../../src/common/units.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

it('the results of many jobs are read in advance once a burst is over, and forgotten when a job runs again', () => {
  const state = new StateHarness();
  const names = Array.from({ length: limits.preparedJobs }, (_, at) => jobName(`job-${at}`));
  for (const name of names) state.setJob(name, { successCount: limits.preparedRuns });
  const turns: (() => void)[] = [];
  const listing: JobListing = new JobListing(state.reader, () => turns.push(() => listing.readNextSlice()));
  const after = (_: number, turn: () => void): (() => void) => {
    turns.push(turn);
    return () => undefined;
  };
  const prepared = new PreparedOutcomes({ state: state.reader, jobs: listing, nowMs: () => state.nowMs, after });
  const known = (): number => names.filter((name) => prepared.cache.has(name, wallMs(state.nowMs))).length;
  prepared.changed(names);
  prepared.changed(names);
  turns.shift()?.();
  expect([known(), turns.length], 'it waits again, because the burst went on').toEqual([0, 1]);
  while (turns.length > 0) turns.shift()?.();
  expect(known()).toBe(names.length);
  prepared.changed(names.slice(0, 1));
  expect([known(), turns.length]).toEqual([names.length - 1, 0]);
});
