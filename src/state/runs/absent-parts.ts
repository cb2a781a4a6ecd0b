import { type NodeName, type WallMs, type WallNs, wallMsOf } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import { maxNodesOf, neededTags, UNLIMITED } from '../nodes/targets.ts';
import { recordAbsence, skippedAt } from './absences.ts';
import { awaitsNode, boundToNode, isFirstAttempt } from './launch-rules.ts';
import { type Opening, openUnplacedWork } from './open-attempt.ts';
import { isPart } from './purposes.ts';
import { reasonOfAbsence } from './reasons.ts';
import type { EndedRun, Run, UnplacedWork } from './records.ts';
import { isRunResult } from './run-results.ts';

/*
 * A run for all matching nodes has one part for each of them, including those that are away. Such a part waits for its
 * node, and the dispatcher decides for how long. If it gives up, the part is listed as not done.
 */

export const runsOnEachNode = (ledger: Ledger, job: JobRecord): boolean =>
  job.placement !== 'parent' && maxNodesOf(neededTags(job), ledger.untagged ?? 'all') === UNLIMITED;

/** Opens a part for each of these nodes. The run must already count them as pending. */
export function openParts(
  ledger: Ledger,
  job: JobRecord,
  opening: Opening,
  nodes: readonly NodeName[],
  nowNs: WallNs,
  out: Change[],
): void {
  const part = { ...opening, reason: 'start', dueAtMs: wallMsOf(nowNs), waits: null, isPart: true } as const;
  for (const node of nodes) openUnplacedWork(ledger, { ...part, stamp: ledger.allotStamp(nowNs), node }, job, out);
}

/**
 * Gives up work whose node is away, if it is one of several parts of its run. The caller must then settle the run. Returns
 * false for other work, and for the last part of a run that hasn't started anywhere, which is missed as a whole.
 */
export function giveUpPart(ledger: Ledger, job: JobRecord, work: UnplacedWork): boolean {
  const run = ledger.runs.open(work);
  const { node } = work;
  if (run === undefined || node === null || !isFirstAttempt(work.reason)) return false;
  const hasOtherParts = run.pending + run.succeeded + run.failed > 1;
  if (!hasOtherParts || boundToNode(job, work, run).needsItsNode !== true) return false;
  ledger.deleteWork(work);
  ledger.runs.put({ ...run, pending: run.pending - 1, absentNodes: [...(run.absentNodes ?? []), node].sort() });
  return true;
}

/** Returns the parts of each run that only waits for absent nodes. Such a run must not keep the next one from starting. */
export function findIdleRuns(ledger: Ledger, job: JobRecord, nowMs: WallMs): readonly (readonly UnplacedWork[])[] {
  const byRun = new Map<Run['runStamp'], UnplacedWork[]>();
  ledger.visitWork(job.name, (work) => {
    if (work.isPart !== true || !awaitsNode(work, nowMs)) return true;
    const parts = byRun.get(work.runStamp) ?? [];
    byRun.set(work.runStamp, parts);
    return parts.push(work) > 0;
  });
  return [...byRun]
    .filter(([runStamp, parts]) => ledger.runs.open({ job: job.name, runStamp })?.pending === parts.length)
    .map(([, parts]) => parts);
}

/** One record stands for all absent nodes of a run, so that hundreds of them cause one problem and one message. */
export function recordAbsentNodes(ledger: Ledger, run: EndedRun, out: Change[]): void {
  const { job, scheduledAtMs, absentNodes, result, purpose, cause } = run;
  // The parts that a rerun repeats were reported when they were first missed.
  if (absentNodes === undefined || !isRunResult(result) || isPart(purpose)) return;
  recordAbsence(ledger, { ...skippedAt(job, scheduledAtMs, reasonOfAbsence(absentNodes), cause), isDue: false }, out);
}
