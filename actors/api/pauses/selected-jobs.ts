import { findNearest } from '../../../src/common/nearest-word.ts';
import type { TimeSliced } from '../../../src/common/time-slices.ts';
import type { JobSelector } from '../../../src/state/jobs/job-selector.ts';
import { describeSelector, selectsEveryJob, selectsJob } from '../../../src/state/jobs/job-selector.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { scanInSlices } from '../../../src/state/machine/table-slices.ts';
import { reject } from '../server/refusals.ts';

/** Reading this many jobs takes a few milliseconds. */
const JOBS_PER_SLICE = 200;

/** Counts the jobs of a pause, up to `most`. A pause of none would be announced as active while all runs go on. */
export function* countSelectedJobs(state: StateReads, selector: JobSelector, most: number): TimeSliced<number> {
  const named = selector.names.flatMap((name) => state.job(name) ?? []);
  const slices = selector.names.length > 0 ? [named] : scanInSlices(state, 'jobs', selector.jobs, JOBS_PER_SLICE);
  const owners = new Set<string>();
  let count = 0;
  for (const jobs of slices) {
    count += jobs.filter((job) => selectsJob(selector, job)).length;
    if (count >= most) return most;
    for (const { owner } of jobs) owners.add(owner);
    yield;
  }
  if (count > 0 || selectsEveryJob(selector)) return count;
  const nearest =
    selector.owner === '' || owners.has(selector.owner) ? undefined : findNearest(selector.owner, [...owners]);
  const advice = nearest === undefined ? '' : `: did you mean the owner ${nearest}?`;
  return reject('selector', `the selection (${describeSelector(selector)}) matches no job${advice}`);
}
