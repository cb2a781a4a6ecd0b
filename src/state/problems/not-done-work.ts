import { instanceNames } from '../jobs/instances/instance-reads.ts';
import { notDoneParts, type PlanSample } from '../runs/not-done/long-lists.ts';
import type { NotDoneRun } from '../runs/not-done/records.ts';
import { isPlannedWork } from '../runs/not-done/undone-plans.ts';
import { kindOf } from './causes.ts';
import type { ProblemReads } from './problem-reads.ts';
import type { AffectedJob, Problem } from './records.ts';

/** Whether all planned runs that its job hasn't done belong to the problem. */
export const includesPlans = ({ cause }: Problem): boolean => kindOf(cause) === 'planned';

/**
 * Returns those of a job's runs that are not done that belong to a problem, also after the problem has ended. If the job
 * was already failing, those earlier runs belong to the same incident.
 */
export function notDoneInProblem(
  problem: Problem,
  affected: AffectedJob,
  runs: readonly NotDoneRun[],
): readonly NotDoneRun[] {
  if (includesPlans(problem)) return affected.end === null ? runs.filter(({ purpose }) => isPlannedWork(purpose)) : [];
  const { openedMs } = problem;
  const { totals, failingSinceMs = openedMs, end } = affected;
  if (totals.failed + totals.missed === 0) return [];
  const fromMs = Math.min(openedMs, failingSinceMs);
  return runs.filter(
    ({ recordedMs, atMs }) => recordedMs >= fromMs && Math.min(recordedMs, atMs) <= (end?.atMs ?? recordedMs),
  );
}

/** Yields `notDoneParts` for these jobs and their instances. */
export function* partsOfAffected(
  reads: ProblemReads,
  jobs: readonly AffectedJob[],
  sample?: PlanSample,
): Generator<readonly NotDoneRun[]> {
  for (const { job, totals, plans } of jobs) {
    if (totals.failed + totals.missed === 0 && plans === undefined) continue;
    for (const name of [job, ...instanceNames(reads, job)]) yield* notDoneParts(reads, name, sample);
  }
}

export function hasNotDoneInProblem(reads: ProblemReads, problem: Problem, affected: AffectedJob): boolean {
  for (const part of partsOfAffected(reads, [affected]))
    if (notDoneInProblem(problem, affected, part).length > 0) return true;
  return false;
}
