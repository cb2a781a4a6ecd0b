import { assert, assertNever } from '../../../common/assert.ts';
import { type NodeName, stamp, type WallMs, wallMs, wallMsOf, wallNs } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import { isUpgradingFrom013 } from '../../machine/command-levels.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { absenceOf } from '../../nodes/absence.ts';
import { cancelRunAfterPause } from '../../pauses/run-after-pause.ts';
import { isWholeRollout } from '../../reruns/run-series.ts';
import { scheduleLimits } from '../../schedules/limits.ts';
import { withDebt } from '../absences/absences.ts';
import { awaitsAll, childrenOf } from '../chains/after.ts';
import type { ChildStart, WorkEnd } from '../chains/apply-after.ts';
import { dropBlockedCycle, dropManualResults, passOn } from '../chains/apply-after.ts';
import { runsFor } from '../chains/parent-nodes.ts';
import { passOnParts, withParentParts } from '../chains/parent-parts.ts';
import { listPartlyDone, partsEnded } from '../chains/partly-done-steps.ts';
import { copyRepairedParts } from '../chains/passed-results.ts';
import type { DueTimes } from '../history/outcome-ranges.ts';
import {
  belated,
  currentGapMs,
  forDueTime,
  isPart,
  isRepair,
  purposeOf,
  sourceOf,
  wholeOf,
} from '../launch/purposes.ts';
import { recordOfDueTimes } from '../not-done/due-times.ts';
import { needsEachNode, onlyNodeOf } from '../not-done/each-node.ts';
import { laterWorkIn } from '../not-done/later-work.ts';
import { eachCounts, isBeforeSuccess, needsOnlyLatest } from '../not-done/latest-only.ts';
import { addNotDone, countUnlisted, takeNotDone } from '../not-done/not-done-ledger.ts';
import { findNotDone, mayBeCounted, visitListsFrom } from '../not-done/not-done-reads.ts';
import { isBesideUndoneWork } from '../not-done/overridden-params.ts';
import { notDoneOf } from '../not-done/record-of-run.ts';
import type { NotDoneRun } from '../not-done/records.ts';
import { settleEarlierParts, settleOtherWork } from '../not-done/settle-work.ts';
import { planSettled } from '../planned/plan-events.ts';
import { isNotDone } from '../reasons/reason-rows.ts';
import type { Reason } from '../reasons/reasons.ts';
import { because } from '../reasons/reasons.ts';
import type { EndedRun, Run, RunPurpose, RunResult } from '../records.ts';
import { isRepetition, isTrialRun } from '../runs.ts';
import { excuseWork, recordDecision, recordOmission } from '../verdict/decisions.ts';
import { afterFailure, afterSuccess, isForPast, withLongestRow, withoutLoss } from './job-health.ts';
import { noteLastSuccess, withdrawSuccess } from './last-success.ts';
import {
  hadNothingToDo,
  hasSucceeded,
  isFailedResult,
  isRunResult,
  isStoppedResult,
  reasonOfParts,
  statusOfResult,
} from './run-results.ts';

/*
 * What follows from the result of a run: whether its job works, which work remains to be done, and which children start.
 * All three depend on what the run was for, and not on the order in which runs end.
 */

/** A run that has ended, with what is known about its work. */
interface Ended {
  readonly job: JobRecord;
  readonly run: EndedRun;
  readonly purpose: RunPurpose;
  /** The record of the same work in the list of what is not done. */
  readonly listed: NotDoneRun | undefined;
  /** The run as it was recorded, if a late report has corrected its result. */
  readonly lost: Run | undefined;
  readonly stop: WorkEnd['stop'];
  readonly nowMs: WallMs;
}

type Conclusion =
  /** Nothing has started, and nothing is owed. */
  | 'skipped'
  /** A user or a newer run has ended it. */
  | 'stopped'
  /** A run that should complete the work on some nodes was stopped or skipped. */
  | 'part_stopped'
  | 'done'
  /** It has succeeded, but the work is still missing on other nodes. */
  | 'part_done'
  /** A late report has corrected a node, but the run remains a failure. */
  | 'still_failed'
  /** A late report has turned a success into a failure. */
  | 'overturned'
  /** A later run has succeeded before this one got its retry, or before the end of a heartbeat's start arrived. */
  | 'abandoned'
  | 'failed'
  | 'missed';

function classify({ job, run, purpose, listed, lost, stop }: Ended): Conclusion {
  const { result } = run;
  if (run.reason?.code === 'marked_done') return 'abandoned';
  const isForSomeNodes = isPart(purpose) || (run.series !== undefined && !isWholeRollout(run));
  if (result === 'skipped' && stop === undefined) return isForSomeNodes ? 'part_stopped' : 'skipped';
  if (isStoppedResult(result) || stop !== undefined) return isForSomeNodes ? 'part_stopped' : 'stopped';
  if (result === 'succeeded')
    return isPart(purpose) && missingNodes(run, purpose, listed)?.length !== 0 ? 'part_done' : 'done';
  if (lost !== undefined) return lost.result === 'succeeded' ? 'overturned' : 'still_failed';
  if (isAbandoned(job, run)) return 'abandoned';
  return isFailedResult(result) ? 'failed' : 'missed';
}

/** Returns the children that have to start. If a late report corrects the result, `lost` is the run before that. */
export function concludeRun(
  ledger: Ledger,
  run: EndedRun,
  nowMs: WallMs,
  out: Change[],
  lost?: Run,
): readonly ChildStart[] {
  assert(run.pending <= 0, 'a run must not end while it has attempts');
  assert(lost === undefined || lost.result !== null, 'only a result can be corrected');
  const job = ledger.job(run.job);
  const given = purposeOf(run);
  if (job === undefined || given === null) return [];
  const purpose = lost === undefined ? given : belated(given);
  const listed = findNotDone(ledger.runs.reads, job, purpose);
  const ended: Ended = { job, run, purpose, listed, lost, nowMs, stop: stopOfOwedWork(ledger, job, run) };
  const outcome = conclude(ledger, ended);
  if (run.result === 'succeeded') noteLastSuccess(ledger, job, run);
  else if (lost?.result === 'succeeded') withdrawSuccess(ledger, run);
  countReplacements(ledger, ended);
  noteDecision(ledger, ended, outcome);
  const current = ledger.job(run.job);
  if (current?.notDone != null && run.succeeded > 0) settleOtherWork(ledger, current, run, purpose, nowMs);
  settleEarlierParts(ledger, job, run, purpose);
  if (job.latestOnly === false && isUpgradingFrom013(ledger)) listSkipsBehind(ledger, ended, out);
  copyRepairedParts(ledger, job, run);
  if (listed?.wasDone !== true) return tellChildren(ledger, ended, outcome, out);
  // The children have already run, so they only get the missing parts, unless a backfill starts them again.
  const isBackfill = given.isBackfill === true && given.type === 'repetition' && lost === undefined;
  const whole = isBackfill && outcome === 'success' ? tellChildren(ledger, ended, outcome, out) : [];
  const parts = passOnParts(ledger, job, run, listed, nowMs, out);
  return [...whole, ...parts.filter((part) => whole.every((start) => start.job !== part.job))];
}

/** Leaves evidence for the verdict if the work ends here on purpose, for the job or for its children. */
function noteDecision(ledger: Ledger, ended: Ended, outcome: WorkEnd['outcome'] | null): void {
  const { job, run, purpose, listed } = ended;
  if (run.result === 'stopped' && run.reason?.code !== 'cancelled')
    recordDecision(ledger, job.name, 'stopped', purpose);
  else if (run.result === 'skipped' && run.reason !== undefined) recordOmission(ledger, job.name, run.reason, purpose);
  else if (run.result === 'replaced' || run.startedBy?.how === 'done') excuseWork(ledger, job.name, purpose.forMs);
  if (outcome !== null && (listed?.wasDone === true || isRedundant(ended)))
    for (const child of childrenOf(ledger, job)) excuseWork(ledger, child.name, purpose.forMs);
}

/** Upgrading from 0.13: that release only lists the due times that were skipped for a run that has done nothing. */
function listSkipsBehind(ledger: Ledger, { job, run, purpose, lost, nowMs }: Ended, out: Change[]): void {
  if (job.notesKept === 0 || lost !== undefined || (run.result !== 'lost' && run.result !== 'missed')) return;
  const beganMs = wallMsOf(wallNs(run.runStamp));
  const skippedMs: WallMs[] = [];
  ledger.runs.visitAbsences(job.name, ({ reason, result, cause, scheduledAtMs }) => {
    if (reason?.code === 'overlap' && result === 'skipped' && cause === 'schedule' && scheduledAtMs > beganMs)
      skippedMs.push(scheduledAtMs);
    return true;
  });
  if (skippedMs.length === 0) return;
  const gapMs = purpose.gapMs || currentGapMs(job);
  for (const atMs of skippedMs)
    concludeAbsence(
      ledger,
      {
        job: job.name,
        purpose: forDueTime(atMs, atMs + gapMs),
        atMs,
        recordedMs: nowMs,
        reason: because('never_began'),
      },
      out,
    );
}

/** Undefined unless the run was stopped, and its work is still needed. */
function stopOfOwedWork(ledger: Ledger, job: JobRecord, { result, reason, purpose }: Run): WorkEnd['stop'] {
  const isStopped =
    result === 'stopped' ? reason?.code !== 'cancelled' : reason?.code === 'run_stopped' && result === 'skipped';
  if (!isStopped || !isNeededAfterStop(ledger, job, purpose)) return undefined;
  return result === 'stopped' ? 'running' : 'waiting';
}

/**
 * Whoever stops a step of a chain usually does so because it hangs, and the night still needs its work. No later run takes
 * the place of a delivery, a planned run, or a run of a job with `latest_only: false` either.
 */
export function isNeededAfterStop(ledger: Ledger, job: JobRecord, purpose: RunPurpose | undefined): boolean {
  if (job.parentJob !== '' || childrenOf(ledger, job).length > 0) return true;
  const isUnique = purpose !== undefined && ['plan', 'delivery'].includes(sourceOf(purpose));
  return isUnique || eachCounts(job, purpose ?? {});
}

function tellChildren(
  ledger: Ledger,
  ended: Ended,
  outcome: WorkEnd['outcome'] | null,
  out: Change[],
): readonly ChildStart[] {
  const { job, run, lost, nowMs } = ended;
  if (outcome === null || job.dependentJobs === null || isRedundant(ended)) return [];
  // If the job had no children when the run began, the length of its cycle wasn't stored.
  const lacksGap = run.purpose === undefined;
  const purpose = lacksGap ? { ...ended.purpose, gapMs: currentGapMs(job) } : ended.purpose;
  // If a failed run completes the work with a late report, only the latest rerun leads the children to all its nodes.
  const isRepaired = outcome === 'success' && run.result !== 'succeeded';
  const last = isRepaired ? runsFor(ledger.reads, job, purpose).at(-1) : undefined;
  const end = {
    purpose,
    outcome,
    runStamp: (last ?? run).runStamp,
    endedAtMs: nowMs,
    isCorrection: lost !== undefined,
    stop: ended.stop,
  };
  return passOn(ledger, job, end, out);
}

/** Updates the health of the job and the list. Returns what the children are told, or null if they are told nothing. */
function conclude(ledger: Ledger, ended: Ended): WorkEnd['outcome'] | null {
  const { run, purpose } = ended;
  const conclusion = classify(ended);
  switch (conclusion) {
    case 'skipped':
      // Later joins wait for a repetition from its beginning.
      return purpose.type === 'repetition' && ended.listed === undefined ? 'unchanged' : null;
    case 'abandoned':
      return outcomeOfAbandoned(ended);
    case 'stopped':
      listStoppedWork(ledger, ended);
      return 'stopped';
    case 'part_stopped':
      keepRemainingNodes(ledger, ended);
      return null;
    case 'done':
      noteSuccess(ledger, ended, wholeOf(purpose));
      markDone(ledger, ended);
      if (isPart(purpose)) ledger.runs.put({ ...run, completesWork: true });
      listAbsentParts(ledger, ended);
      listPartlyDone(ledger, ended, ended.nowMs);
      // A backfill can do the work of a run that waits for the end of a pause.
      if (!isPart(purpose)) cancelRunAfterPause(ledger, run.job, purpose);
      return hadNothingToDo(run) ? 'idle' : 'success';
    case 'part_done':
      noteSuccess(ledger, ended, purpose);
      updateListed(ledger, ended, {});
      return null;
    case 'still_failed':
      return correctFailure(ledger, ended);
    case 'overturned':
      assert(isFailedResult(run.result), 'a failure must have such a result');
      noteFailure(ledger, ended, run.result);
      listOverturned(ledger, ended);
      return null;
    case 'failed':
      assert(isFailedResult(run.result), 'a failure must have such a result');
      noteFailure(ledger, ended, run.result);
      listWork(ledger, ended);
      return isPart(purpose) && !repeatsStoppedWork(ended) ? null : statusOfResult(run.result);
    case 'missed':
      // If the work has failed before, it stays listed as failed, because its error is more useful than this miss.
      if (ended.listed === undefined || ended.listed.state === 'blocked') listWork(ledger, ended);
      return isPart(purpose) ? null : 'absent';
    default:
      return assertNever(conclusion);
  }
}

/** Like a replaced run, one that a newer success has overtaken has ended, but blocks nothing. */
const outcomeOfAbandoned = ({ run, purpose }: Ended): 'stopped' | null =>
  run.reason?.code === 'overtaken' && !isPart(purpose) ? 'stopped' : null;

/** If two runs repeat the same work, or if a lost run succeeds after its repetition, only the first one counts. */
function isRedundant({ job, purpose, listed, lost }: Ended): boolean {
  const wasListed = isRepair(purpose) || lost !== undefined;
  return wasListed && listed === undefined && !mayBeCounted(job, purpose.forMs);
}

/** Whether `concurrency: replace` has ended a delivery or a cycle, whose work is then not done. */
export const isCutShort = (ledger: Ledger, run: Run): boolean =>
  run.result === 'replaced' && !isTrialRun(run) && isNotDone(withDebt(ledger, run, because('cut_short'), true));

function listStoppedWork(ledger: Ledger, ended: Ended): void {
  const { run, listed, stop } = ended;
  // If a repetition is stopped while it waits for its turn, the work stays listed with its failure.
  if (stop === 'waiting' && run.turn !== undefined && listed !== undefined && listed.state !== 'blocked') return;
  if (isCutShort(ledger, run) || isStoppedButOwed(ended) || stop !== undefined) listWork(ledger, ended);
  else if (run.succeeded > 0 && listed?.nodes === undefined) updateListed(ledger, ended, {});
}

const isStoppedButOwed = ({ job, run, purpose }: Ended): boolean =>
  run.result === 'stopped' && run.reason?.code !== 'cancelled' && eachCounts(job, purpose);

/** A run that was replaced hasn't blocked its children. If its rerun fails, they must be blocked then. */
const repeatsStoppedWork = ({ listed }: Ended): boolean =>
  (listed?.reason?.code === 'stopped_unfinished' || listed?.reason?.code === 'cut_short') && listed.wasDone !== true;

function noteSuccess(ledger: Ledger, { job, run, lost, nowMs }: Ended, purpose: RunPurpose): void {
  if (isBesideUndoneWork(ledger, run)) {
    // The parent may count this cycle as its latest work, and the step would then have no evidence for it.
    if (run.cause === 'parent') excuseWork(ledger, job.name, purpose.forMs);
    return;
  }
  const before = lost !== undefined ? { ...job, failure: withLongestRow(job) } : job;
  const health = lost === undefined ? job : withoutLoss(before, lost, countLaterFailures(ledger, job, purpose));
  const changed = ledger.changeProgress(job, afterSuccess(health, purpose, hadNothingToDo(run), nowMs));
  // No real success would reach a decision that was recorded while the clock was ahead.
  if ((job.lastDecision?.forMs ?? 0) > nowMs + scheduleLimits.clockAheadMs)
    ledger.changeProgress(changed, { lastDecision: null, excusedUntilMs: nowMs });
}

function noteFailure(ledger: Ledger, { job, run, purpose, nowMs }: Ended, result: RunResult): void {
  const health = afterFailure(job, purpose, { result, runStamp: run.runStamp }, nowMs);
  // A backfill of earlier days must not pause today's schedule.
  const isLatest = purpose.forMs === Math.max(job.highWaterMs, job.lastDone?.forMs ?? 0);
  // A step has no due times of its own, so only its list shows that a later cycle has begun.
  const laterMs = job.parentJob !== '' ? (job.notDone?.latestMs ?? 0) : 0;
  const extendsRow =
    isLatest || !isForPast({ ...job, highWaterMs: wallMs(Math.max(job.highWaterMs, laterMs)) }, purpose);
  ledger.changeProgress(job, extendsRow ? health : { ...health, failuresInRow: job.failuresInRow });
}

function correctFailure(ledger: Ledger, ended: Ended): 'success' | null {
  const { result } = ended.run;
  assert(isFailedResult(result), 'a failure must have such a result');
  const nodes = isUpgradingFrom013(ledger) ? undefined : nodesAfterCorrection(ended);
  if (nodes?.length === 0) {
    noteSuccess(ledger, ended, wholeOf(ended.purpose));
    markDone(ledger, ended);
    ledger.runs.put({ ...ended.run, completesWork: true });
    return 'success';
  }
  updateListed(ledger, ended, { state: result, ...(nodes && { nodes }) });
  const job = ledger.job(ended.job.name);
  if (job?.failure?.forMs === ended.purpose.forMs) ledger.changeProgress(job, { status: statusOfResult(result) });
  return null;
}

/** Reruns may have repaired other nodes of the run since, so a late report only changes what its own node owes. */
function nodesAfterCorrection({ run, lost, listed }: Ended): readonly NodeName[] | undefined {
  if (listed?.nodes === undefined || lost?.failedNodes === undefined || run.failedNodes === undefined) return undefined;
  const before = new Set(lost.failedNodes);
  const after = new Set(run.failedNodes);
  const remaining = listed.nodes.filter((node) => after.has(node) || !before.has(node));
  const added = run.failedNodes.filter((node) => !before.has(node));
  return [...new Set([...remaining, ...added])].sort();
}

/** The children have already started after the supposed success, so a rerun must not start them again. */
function listOverturned(ledger: Ledger, { run, purpose, nowMs }: Ended): void {
  const nodes = run.failedNodes;
  addNotDone(ledger, { ...notDoneOf(run, purpose, nowMs), ...(nodes && { nodes }), wasDone: true });
}

/** Absent nodes don't block the children, so these have run when the parts are repeated. */
function listAbsentParts(ledger: Ledger, { job, run, purpose, nowMs }: Ended): void {
  if (run.absentNodes === undefined) return;
  const later = laterWorkIn(ledger, job, purpose, nowMs);
  const nodes = run.absentNodes.filter((node) => !later.hasSucceededOn(node));
  if (nodes.length === 0) return;
  const reason = reasonOfParts(run, nodes, absenceOf(ledger, nodes[0]));
  addNotDone(ledger, withParentParts(ledger, { ...notDoneOf(run, purpose, nowMs), reason, nodes, wasDone: true }));
}

export function isAbandoned(job: JobRecord, run: Run): boolean {
  if (run.reason?.code === 'marked_done') return true;
  const isUnfinished =
    job.heartbeat === null ? isFailedResult(run.result) && run.reason?.code === 'overtaken' : run.result === 'lost';
  const purpose = isUnfinished ? purposeOf(run) : null;
  return purpose !== null && isBeforeSuccess(job, purpose);
}

/** Stores on which nodes listed work is still missing. */
function updateListed(ledger: Ledger, { run, purpose, listed }: Ended, changes: Partial<NotDoneRun>): void {
  const nodes = missingNodes(run, purpose, listed);
  if (listed !== undefined)
    addNotDone(ledger, withParentParts(ledger, { ...listed, ...(nodes && { nodes }), ...changes }));
}

/** The nodes that have succeeded before the stop have done their part. */
function keepRemainingNodes(ledger: Ledger, { run, listed }: Ended): void {
  const successes = ledger.runs.attemptsOfRun(run).filter(hasSucceeded);
  const done = new Set(successes.map(({ node }) => node));
  const nodes = listed?.nodes?.filter((node) => !done.has(node)) ?? [];
  if (listed !== undefined && nodes.length > 0) addNotDone(ledger, withParentParts(ledger, { ...listed, nodes }));
}

function listWork(ledger: Ledger, ended: Ended): void {
  const { job, run, purpose, listed, nowMs } = ended;
  // A slow run can fail after a later one has succeeded.
  const isOvertaken = needsOnlyLatest(job) && isBeforeSuccess(job, purpose) && listed === undefined;
  const nodes = isOvertaken ? nodesWithoutLaterSuccess(ledger, ended) : missingNodes(run, purpose, listed);
  if (isRedundant(ended) || (isOvertaken && nodes?.length === 0)) return;
  const wasDone = listed === undefined ? isPart(purpose) : listed.wasDone;
  // If a user has limited this run to one node, a rerun must still reach the others.
  const keepsInput = listed !== undefined && isPart(purpose);
  const { input: own, ...notDone } = notDoneOf(run, purpose, nowMs);
  const input = keepsInput ? listed.input : own;
  const onlyNode = nodes === undefined ? onlyNodeOf(ledger, job, run) : undefined;
  addNotDone(ledger, {
    ...notDone,
    ...(input && { input }),
    ...(run.result === 'replaced' && { state: 'failed', reason: because('cut_short') }),
    ...(run.result === 'stopped' && { state: 'failed', reason: because('stopped_unfinished') }),
    ...(listed && { atMs: listed.atMs }),
    ...(nodes && { nodes }),
    ...(onlyNode && { onlyNode }),
    ...(wasDone && { wasDone: true }),
  });
}

/** The later run may have left out a node, for example because it was cordoned. That node still owes its part. */
function nodesWithoutLaterSuccess(ledger: Ledger, { job, run, purpose, nowMs }: Ended): readonly NodeName[] {
  if (!needsEachNode(ledger, job)) return [];
  const later = laterWorkIn(ledger, job, purpose, nowMs);
  const onlyNode = onlyNodeOf(ledger, job, run);
  const nodes = missingNodes(run, purpose, undefined) ?? (onlyNode === undefined ? [] : [onlyNode.node]);
  return nodes.filter((node) => !later.hasSucceededOn(node));
}

/** If each run is replaced by the next one, the job never gets anything done, although no run fails. */
function countReplacements(ledger: Ledger, { job: { name }, run, purpose }: Ended): void {
  const job = ledger.job(name);
  if (job === undefined || !isRunResult(run.result)) return;
  if (run.result === 'replaced' && sourceOf(purpose) === 'due_time')
    ledger.changeProgress(job, { replacedInRow: job.replacedInRow + 1 });
  else if (run.result !== 'replaced' && job.replacedInRow > 0) ledger.changeProgress(job, { replacedInRow: 0 });
}

/** A job can owe a million planned runs, so this only reads the later ones, and no more than can be in its row of failures. */
function countLaterFailures({ runs }: Ledger, { name, failuresInRow }: JobRecord, { forMs }: RunPurpose): number {
  let count = 0;
  const add = ({ state, purpose }: NotDoneRun): boolean => {
    if (state !== 'missed' && state !== 'blocked' && purpose.forMs > forMs) count += 1;
    return count < failuresInRow;
  };
  visitListsFrom(runs.reads, name, forMs, add);
  return count;
}

/** Returns the nodes on which the work is missing after this run. Undefined if it isn't divided into nodes. */
function missingNodes(
  run: EndedRun,
  purpose: RunPurpose,
  listed: NotDoneRun | undefined,
): readonly NodeName[] | undefined {
  if (!isPart(purpose)) return run.failedNodes;
  const { nodes } = purpose;
  const own = run.result === 'succeeded' ? (run.absentNodes ?? []) : (run.failedNodes ?? nodes);
  if (listed === undefined) return own.length > 0 ? own : undefined;
  return listed.nodes && [...listed.nodes.filter((node) => !nodes.includes(node)), ...own].sort();
}

function markDone(ledger: Ledger, { job, run, purpose, nowMs }: Ended): void {
  if (job.notDone === null) return;
  const taken = takeNotDone(ledger, job.name, purpose);
  if (taken?.wasDone === true) partsEnded(ledger, job, purpose, 'done');
  if (taken === undefined && isRepair(purpose) && mayBeCounted(job, purpose.forMs))
    countUnlisted(ledger, { job: job.name, purpose, recordedMs: nowMs }, -1, purpose.forMs);
  // If a lost run succeeds late, it has only corrected itself. A lost rerun has also repaired the run that failed first.
  if (taken === undefined || (taken.runStamp === run.runStamp && !isRepetition(run))) return;
  planSettled(ledger.runs, job.name, purpose, nowMs, run.runStamp);
  if (!isRepetition(run) || isPart(purpose)) ledger.runs.history.markRepeated(job.name, taken.atMs);
  if (run.cause !== 'manual' || !awaitsAll(job)) return;
  dropBlockedCycle(ledger, job, purpose, nowMs);
  dropManualResults(ledger, job, taken, run);
}

/** Lists runs that should have begun and didn't. The children of their job are then blocked. */
export function concludeAbsence(
  ledger: Ledger,
  run: Omit<NotDoneRun, 'state'> & { readonly reason: Reason },
  out: Change[],
): void {
  const job = ledger.job(run.job);
  const { purpose, reason, laterMs, recordedMs: endedAtMs } = run;
  if (job === undefined || !isNotDone(reason)) return;
  addNotDone(ledger, { ...run, state: 'missed' });
  if (job.dependentJobs !== null)
    passOn(ledger, job, { purpose, outcome: 'absent', runStamp: stamp(0n), endedAtMs, laterMs }, out);
}

/** Lists due times that no leader has launched. `nextMs`: the due time after them. */
export function concludeMissed(
  ledger: Ledger,
  of: Pick<NotDoneRun, 'job' | 'recordedMs'> & { readonly reason: Reason },
  due: DueTimes,
  { nextMs, gapBeforeMs }: { readonly nextMs: number; readonly gapBeforeMs?: number | undefined },
  out: Change[],
): void {
  const { purpose, ...work } = recordOfDueTimes(ledger, of, due, nextMs);
  const before =
    gapBeforeMs === undefined ? {} : { gapBeforeMs: purpose.forMs === due.fromMs ? gapBeforeMs : purpose.gapMs };
  concludeAbsence(ledger, { ...work, purpose: { ...purpose, ...before } }, out);
}
