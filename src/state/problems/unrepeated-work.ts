import { instanceNames } from '../jobs/instances/instance-reads.ts';
import type { UnrepeatedRun } from '../runs/unrepeated/records.ts';
import { unrepeatedRuns } from '../runs/unrepeated/unrepeated-reads.ts';
import type { ProblemReads } from './problem-reads.ts';
import type { AffectedJob, Problem } from './records.ts';

/**
 * Returns the runs of a job that belong to a problem and weren't repeated, also after the problem has ended. If the job
 * was already failing, those earlier runs belong to the same incident. `ofJob`: all unrepeated runs of the job, if
 * the caller has read them.
 */
export function unrepeatedInProblem(
  reads: ProblemReads,
  { openedMs }: Problem,
  affected: AffectedJob,
  ofJob?: readonly UnrepeatedRun[],
): readonly UnrepeatedRun[] {
  const { job, totals, failingSinceMs = openedMs, end } = affected;
  if (totals.failed + totals.missed === 0) return [];
  const fromMs = Math.min(openedMs, failingSinceMs);
  return (ofJob ?? [job, ...instanceNames(reads, job)].flatMap((name) => unrepeatedRuns(reads, name))).filter(
    ({ recordedMs, atMs }) => recordedMs >= fromMs && Math.min(recordedMs, atMs) <= (end?.atMs ?? recordedMs),
  );
}
