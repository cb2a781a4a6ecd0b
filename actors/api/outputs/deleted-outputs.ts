import type { TimeSliced } from '../../../src/common/time-slices.ts';
import { type JobName, type Stamp, wallMsOf, wallNs } from '../../../src/common/units.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { limits as minuteLimits, minuteOf } from '../../../src/state/runs/history/attempt-counts.ts';
import { type Run, startedRuns } from '../../../src/state/runs/records.ts';
import { hasSucceeded } from '../../../src/state/runs/results/run-results.ts';

export const limits = {
  /** Maximum number of jobs with deleted outputs that a search names. It doesn't look for further ones. */
  incompleteJobs: 10,
} as const;

/** Number of jobs to check in one slice, which takes a few milliseconds. */
const JOBS_PER_SLICE = 25;

interface Period {
  readonly since: Stamp;
  readonly before: Stamp;
}

/** Returns the first of these jobs for which retention has deleted attempts of the period, and their outputs with them. */
export function* findIncompleteJobs(
  state: StateReads,
  jobs: readonly JobName[],
  period: Period,
): TimeSliced<readonly JobName[]> {
  const found: JobName[] = [];
  for (const [at, job] of jobs.entries()) {
    if (!isKnownComplete(state, job, period) && hasDeletedAttempts(state, job, period)) found.push(job);
    if (found.length === limits.incompleteJobs) break;
    if (at % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
  }
  return found;
}

/**
 * Retention deletes the oldest successes first, unless a child needs them. So a stored success from before the period proves
 * that the period is complete. This is five times as fast as `hasDeletedAttempts`, which takes 3.5 s for 20,000 jobs.
 */
function isKnownComplete(state: StateReads, job: JobName, { since }: Period): boolean {
  let hasEarlierSuccess = false;
  state.scan('runs', startedRuns(job), (_: string, { runStamp, result, attempts }: Run) => {
    hasEarlierSuccess = runStamp < since && result === 'succeeded' && attempts.some(hasSucceeded);
    return runStamp < since && !hasEarlierSuccess;
  });
  return hasEarlierSuccess && !hasChildren(state, job);
}

/** A deleted child may still need results too, because its deletion can be undone. */
const hasChildren = (state: StateReads, job: JobName): boolean =>
  state.job(job)?.dependentJobs != null || state.list('keptResults', `${state.get('jobIds', job)}\0`).length > 0;

/** Only the latest minutes with deleted attempts are stored. */
function hasDeletedAttempts(state: StateReads, job: JobName, { since, before }: Period): boolean {
  const minutes = state.get('deletedMinutes', job) ?? [];
  const [first, last] = [minuteOf(wallMsOf(wallNs(since))), minuteOf(wallMsOf(wallNs(before)))];
  const oldest = minutes[0] ?? Number.POSITIVE_INFINITY;
  if (minutes.length === minuteLimits.deletedMinutesPerJob && oldest >= first) return true;
  return oldest <= last && minutes.some((minute) => minute >= first);
}
