import { instanceNames } from '../jobs/instances/instance-reads.ts';
import { unrepeatedParts } from '../runs/unrepeated/long-lists.ts';
import type { UnrepeatedRun } from '../runs/unrepeated/records.ts';
import type { ProblemReads } from './problem-reads.ts';
import type { AffectedJob, Problem } from './records.ts';

/**
 * Returns those of a job's unrepeated runs that belong to a problem, also after the problem has ended. If the job
 * was already failing, those earlier runs belong to the same incident.
 */
export function unrepeatedInProblem(
  { openedMs }: Problem,
  affected: AffectedJob,
  runs: readonly UnrepeatedRun[],
): readonly UnrepeatedRun[] {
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
): Generator<readonly UnrepeatedRun[]> {
  for (const { job, totals } of jobs) {
    if (totals.failed + totals.missed === 0) continue;
    for (const name of [job, ...instanceNames(reads, job)]) yield* unrepeatedParts(reads, name);
  }
}

export function hasUnrepeatedInProblem(reads: ProblemReads, problem: Problem, affected: AffectedJob): boolean {
  for (const part of partsOfAffected(reads, [affected]))
    if (unrepeatedInProblem(problem, affected, part).length > 0) return true;
  return false;
}
