import { type JobName, jobName, wallMsOfInstant } from '../../../src/common/units.ts';
import type { JobRecord, Progress } from '../../../src/state/jobs/records.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { parentsOf } from '../../../src/state/runs/chains/after.ts';
import { purposeOf } from '../../../src/state/runs/launch/purposes.ts';

const limits = {
  /** Number of jobs that are read to find a stopped ancestor. Lists do this for each child. */
  searchedAncestors: 20,
} as const;

/**
 * Returns the job whose latest run a user has stopped, so that this job hasn't done its latest work: the job itself, or one
 * before it in its chain. A stop doesn't change the status of either.
 */
export function findStoppedJob(
  state: StateReads,
  name: JobName,
  progress: Progress,
  hasParents: boolean,
): JobName | undefined {
  if (progress.failure !== null || progress.blocked !== null || progress.openRuns > 0) return undefined;
  const doneMs = progress.lastDone?.forMs ?? 0;
  if (wasStoppedAfter(state, name, progress, doneMs)) return name;
  // The loop also visits the jobs that it adds to the set.
  const ancestors = new Set(hasParents ? neededParentsOf(state.job(name)) : []);
  for (const ancestor of ancestors) {
    const job = state.job(ancestor);
    if (job !== undefined && wasStoppedAfter(state, ancestor, job, doneMs)) return ancestor;
    if (ancestors.size < limits.searchedAncestors) for (const parent of neededParentsOf(job)) ancestors.add(parent);
  }
  return undefined;
}

function neededParentsOf(job: JobRecord | undefined): readonly JobName[] {
  if (job === undefined || (job.after?.on ?? 'success') !== 'success') return [];
  const parents = parentsOf(job).map(jobName);
  return job.after?.when === 'any' && parents.length > 1 ? [] : parents;
}

function wasStoppedAfter(state: StateReads, job: JobName, { lastError, latestRun }: Progress, doneMs: number): boolean {
  // A stopped attempt counts as an error, so the runs of most jobs needn't be read.
  if (lastError === null || wallMsOfInstant(lastError) < doneMs) return false;
  const run = state.run({ job, runStamp: latestRun });
  return run?.result === 'stopped' && (purposeOf(run)?.forMs ?? 0) > doneMs;
}
