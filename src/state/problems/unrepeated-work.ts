import { instanceNames } from '../jobs/instances/instance-reads.ts';
import { type PlanSample, unrepeatedParts } from '../runs/unrepeated/long-lists.ts';
import type { UnrepeatedRun } from '../runs/unrepeated/records.ts';
import { isPlannedWork } from '../runs/unrepeated/undone-plans.ts';
import { kindOf } from './causes.ts';
import type { ProblemReads } from './problem-reads.ts';
import type { AffectedJob, Problem } from './records.ts';

/** Whether all planned runs that its job hasn't done belong to the problem. */
export const includesPlans = ({ cause }: Problem): boolean => kindOf(cause) === 'planned';

/**
 * Returns those of a job's unrepeated runs that belong to a problem, also after the problem has ended. If the job
 * was already failing, those earlier runs belong to the same incident.
 */
export function unrepeatedInProblem(
  problem: Problem,
  affected: AffectedJob,
  runs: readonly UnrepeatedRun[],
): readonly UnrepeatedRun[] {
  if (includesPlans(problem)) return affected.end === null ? runs.filter(({ purpose }) => isPlannedWork(purpose)) : [];
  const { openedMs } = problem;
  const { totals, failingSinceMs = openedMs, end } = affected;
  if (totals.failed + totals.missed === 0) return [];
  const fromMs = Math.min(openedMs, failingSinceMs);
  return runs.filter(
    ({ recordedMs, atMs }) => recordedMs >= fromMs && Math.min(recordedMs, atMs) <= (end?.atMs ?? recordedMs),
  );
}

/** Yields `unrepeatedParts` for these jobs and their instances. */
export function* partsOfAffected(
  reads: ProblemReads,
  jobs: readonly AffectedJob[],
  sample?: PlanSample,
): Generator<readonly UnrepeatedRun[]> {
  for (const { job, totals, plans } of jobs) {
    if (totals.failed + totals.missed === 0 && plans === undefined) continue;
    for (const name of [job, ...instanceNames(reads, job)]) yield* unrepeatedParts(reads, name, sample);
  }
}

export function hasUnrepeatedInProblem(reads: ProblemReads, problem: Problem, affected: AffectedJob): boolean {
  for (const part of partsOfAffected(reads, [affected]))
    if (unrepeatedInProblem(problem, affected, part).length > 0) return true;
  return false;
}
