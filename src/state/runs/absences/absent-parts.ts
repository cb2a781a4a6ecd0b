import { type NodeName, type WallMs, type WallNs, wallMsOf } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { absenceOf } from '../../nodes/absence.ts';
import { ignoresPauses } from '../../pauses/pause-rules.ts';
import { type Opening, openUnplacedWork } from '../attempts/open-attempt.ts';
import type { AssignItem } from '../command-fields.ts';
import type { StartRequest } from '../entrance/requests.ts';
import { awaitsNode, boundToNode, isFirstAttempt } from '../launch/launch-rules.ts';
import { isPart, isSameWork, partOf, purposeOf, repairing, wholeOf } from '../launch/purposes.ts';
import { laterWorkIn } from '../not-done/later-work.ts';
import { because, type Reason, reasonOfAbsence } from '../reasons/reasons.ts';
import type { EndedRun, Run, RunRef, UnplacedWork, WorkRef } from '../records.ts';
import { isRunResult, isStoppedResult, newlyAbsentNodes } from '../results/run-results.ts';
import { isRequestedRun } from '../runs.ts';
import { dropWork } from '../waiting/drop-work.ts';
import { recordAbsence, skippedAt } from './absences.ts';

/*
 * A run for all matching nodes has one part for each of them, including those that are away. Such a part waits for its
 * node, and the dispatcher decides for how long. If it gives up, the part is listed as not done.
 */

/** Opens a part for each of these nodes. The run must already count them as pending. */
export function openParts(
  ledger: Ledger,
  job: JobRecord,
  opening: Opening & Pick<UnplacedWork, 'isCatchUp'>,
  nodes: readonly NodeName[],
  nowNs: WallNs,
  out: Change[],
): void {
  // Nearly all runs have no absent node, and the spread below took 3 % of the time for applying a burst.
  if (nodes.length === 0) return;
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
  const { job, scheduledAtMs, result, purpose, cause } = run;
  const absentNodes = newlyAbsentNodes(run);
  // The parts that a rerun repeats were reported when they were first missed.
  if (absentNodes.length === 0 || !isRunResult(result) || isPart(purpose)) return;
  const stored = ledger.job(job);
  const later = stored && laterWorkIn(ledger, stored, purposeOf(run), run.endedAtMs);
  if (absentNodes.every((node) => later?.hasStartedOn(node))) return;
  recordAbsence(
    ledger,
    {
      ...skippedAt(job, scheduledAtMs, reasonOfAbsence(absentNodes, absenceOf(ledger, absentNodes[0])), cause),
      isDue: false,
      absentNodes,
    },
    out,
  );
}

/** Drops a part that nobody needs. Only if nothing else is left of its run, that is recorded with the reason. */
export function withdrawPart(ledger: Ledger, work: UnplacedWork, reason: Reason, nowNs: WallNs, out: Change[]): void {
  const run = ledger.runs.open(work);
  const isAll = run !== undefined && run.pending + run.succeeded + run.failed === 1;
  dropWork(ledger, work, isAll ? reason : null, nowNs, out);
}

/** Like `giveUpPart`, but the part goes on waiting in a run of its own when this one has ended. */
export function postponePart(ledger: Ledger, job: JobRecord, work: UnplacedWork): boolean {
  const { node } = work;
  if (node === null || !giveUpPart(ledger, job, work)) return false;
  ledger.runs.change(work, (run) => ({ ...run, catchUpNodes: [...(run.catchUpNodes ?? []), node].sort() }));
  return true;
}

/** Returns the nodes whose parts of this work wait or run in separate runs. */
export const nodesUnderWay = (ledger: Ledger, job: JobRecord, work: WorkRef): readonly NodeName[] =>
  ledger.runs
    .openRunsOf(job)
    .flatMap(({ purpose }) => (isPart(purpose) && isSameWork(purpose, work) ? purpose.nodes : []));

/** Returns the request for the postponed parts of a run that has ended. */
export function catchUpOf(ledger: Ledger, job: JobRecord, run: EndedRun, nowNs: WallNs): readonly StartRequest[] {
  const { scheduledAtMs, input, catchUpNodes, result } = run;
  const work = catchUpNodes === undefined ? null : purposeOf(run);
  if (catchUpNodes === undefined || work === null || !isRunResult(result) || isStoppedResult(result)) return [];
  // After a backfill, the part of the original run may still be waiting for the same node.
  const underWay = nodesUnderWay(ledger, job, work);
  const nodes = catchUpNodes.filter((node) => !underWay.includes(node));
  if (nodes.length === 0) return [];
  const parents = run.startedBy?.parents;
  const startedBy = {
    how: 'failed_nodes',
    who: '',
    ...(parents && { parents }),
    ...(isRequestedRun(run) && { repeats: run.runStamp }),
  } as const;
  const purpose = partOf(wholeOf(repairing(work)), nodes);
  const request = {
    job: job.name,
    cause: 'manual',
    scheduledAtMs,
    nowNs,
    input,
    purpose,
    startedBy,
    ignoresPauses: ignoresPauses(run),
    windowMs: run.windowMs,
    runnable: run.runnable,
  } as const;
  return [{ origin: { type: 'absent_parts' }, run: request }];
}

/** A run doesn't wait for dead nodes, but they still owe their parts. A manual run is only for the nodes that are there. */
export function noteDeadNodes(ledger: Ledger, run: RunRef, { deadNodes }: Pick<AssignItem, 'deadNodes'>): void {
  if (deadNodes === undefined) return;
  const { count, first, names } = deadNodes;
  const withParts = (open: Run): Run =>
    names === undefined || open.startedBy?.how === 'request' || isPart(open.purpose)
      ? open
      : { ...open, deadNodes: names, absentNodes: [...new Set([...(open.absentNodes ?? []), ...names])].sort() };
  ledger.runs.change(run, (open) => ({ ...withParts(open), reason: because('nodes_long_away', count, first) }));
}
