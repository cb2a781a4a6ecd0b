import { type NodeName, type WallNs, wallMsOf } from '../../../common/units.ts';
import { withFields } from '../../../common/with-fields.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import { type CommandResult, DONE } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { giveUpPart, noteDeadNodes, openParts, postponePart } from '../absences/absent-parts.ts';
import { attemptStart } from '../attempts/attempt-start.ts';
import { openAttempt, openOrQueue, openUnplacedWork } from '../attempts/open-attempt.ts';
import { followsParentNodes, unknownParentNode } from '../chains/parent-nodes.ts';
import { nodesOfChild } from '../chains/parent-parts.ts';
import type { Assign, AssignItem, Reassign, ReassignItem } from '../command-fields.ts';
import { settleRun } from '../entrance/enter-run.ts';
import { release } from '../entrance/release.ts';
import { forgetAttempt } from '../history/deleted-runs.ts';
import {
  isCapacityWait,
  isFirstAttempt,
  isStartedLate,
  isWorkDisabled,
  keepsItsNodes,
  missingNodeReason,
} from '../launch/launch-rules.ts';
import { planKeyOf } from '../launch/purposes.ts';
import { cancelAttemptAheadOfSweep } from '../planned/cancel-prefix.ts';
import { holdPlannedAttempt } from '../planned/plan-holds.ts';
import { because, type Reason } from '../reasons/reasons.ts';
import type { AttemptRecord, LateStartCause, Run, Target, UnplacedWork, WorkWait } from '../records.ts';
import { hasAnyAttempt, isQueued, releasedMsOf, withoutHold } from '../timing/held-work.ts';
import { joinLine } from '../turns/join-line.ts';
import { queueFull, waitOf } from './capacity.ts';
import { checkWaiting, withLatestWorkFirst } from './check-waiting.ts';
import { dropWork, hasStarted, leaveOutNodes } from './drop-work.ts';
import { awaitsTurnAfterHold, countActiveRuns, findHeldRuns, holdWork } from './hold-work.ts';

/**
 * Assigns nodes to waiting attempts. If an attempt has no node and doesn't wait for one, or if its job was disabled,
 * the attempt is recorded as skipped, and its run may end. Only retries of a disabled job are dropped without a record.
 */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
export function applyAssign(ledger: Ledger, command: Assign, out: Change[]): CommandResult {
  for (const given of withLatestWorkFirst(ledger, command.items)) {
    const isKnown = ledger.work(given.job, given.stamp) !== undefined;
    const item = isKnown ? given : (ledger.renamed(given) ?? given);
    const work = ledger.work(item.job, item.stamp);
    const job = ledger.job(item.job);
    if (work === undefined || job === undefined) continue;
    if (work.stamp <= (ledger.rollback?.stamp ?? 0n)) {
      dropUnplaced(ledger, work, because('rolled_back'), command.nowNs, out);
      continue;
    }
    if (cancelAttemptAheadOfSweep(ledger, work, out) || holdPlannedAttempt(ledger, job, work)) continue;
    if (applyTiming(ledger, job, work, item, command.nowNs, out)) continue;
    if (item.refusingHost !== undefined) {
      missForHost(ledger, work, item.refusingHost, command.nowNs, out);
      continue;
    }
    const stops = isWorkDisabled(job, work);
    if (!stops && followsParentNodes(job) && work.node === null) {
      bindToParentNodes(ledger, work, job, command.nowNs, out);
      continue;
    }
    if (!stops && item.followsParent === true) {
      // The job was changed in the meantime, so the dispatcher has to choose after all.
      openUnplacedWork(ledger, work, job, out);
      continue;
    }
    if (!stops && item.awaitsNode === true) {
      // While the attempt waits for its node, it gives up its capacity and its place in the queue, so that it doesn't
      // block other attempts.
      const isHeld = isQueued(ledger.runs.open(work) ?? {}) && isFirstAttempt(work.reason);
      openUnplacedWork(ledger, { ...work, waits: null, ...(isHeld && { awaits: 'node' }) }, job, out);
      continue;
    }
    const isUnmatched = item.isUnmatched === true;
    const absent = item.absentNodes ?? [];
    if (!stops && (item.targets.length + absent.length > 0 || isUnmatched)) {
      place(ledger, work, job, item, command.nowNs, out);
      continue;
    }
    if (stops && isFirstAttempt(work.reason) && endDisabledRun(ledger, work, command.nowNs, out)) continue;
    const needsParentNode = followsParentNodes(job) || ledger.runs.open(work)?.impliedNode !== undefined;
    if (!stops && needsParentNode && work.node !== null && isFirstAttempt(work.reason)) {
      missParentNode(ledger, work, work.node, item, command.nowNs, out);
      continue;
    }
    const giveUp = item.catchesUp === true ? postponePart : giveUpPart;
    if (!stops && giveUp(ledger, job, work)) {
      settleRun(ledger, work, command.nowNs, out);
      continue;
    }
    const reason = stops ? because('disabled') : missingNodeReason(job.name, item);
    dropUnplaced(ledger, work, !stops || isFirstAttempt(work.reason) ? reason : null, command.nowNs, out);
  }
  return DONE;
}

/** Returns true if the leader has found that the work may not start now, or not any more. */
function applyTiming(
  ledger: Ledger,
  job: JobRecord,
  work: UnplacedWork,
  { hold, isOver }: AssignItem,
  nowNs: WallNs,
  out: Change[],
): boolean {
  if (hold !== undefined) holdWork(ledger, job, work, hold, out);
  else if (isOver === 'queue' && work.isPart === true && giveUpPart(ledger, job, work))
    settleRun(ledger, work, nowNs, out);
  else if (isOver === 'queue') dropUnplaced(ledger, work, because('queue_expired'), nowNs, out);
  else if (isOver === 'hours') endWithHours(ledger, job, work, nowNs, out);
  return (hold ?? isOver) !== undefined;
}

function endWithHours(ledger: Ledger, job: JobRecord, work: UnplacedWork, nowNs: WallNs, out: Change[]): void {
  const run = ledger.runs.open(work);
  if (!isFirstAttempt(work.reason)) {
    ledger.runs.change(work, (open) => ({ ...open, reason: because('not_retried') }));
    dropWork(ledger, work, null, nowNs, out);
  } else if (run === undefined || !hasAnyAttempt(run)) dropWork(ledger, work, because('hours_ended'), nowNs, out);
  // A node that is away hasn't failed.
  else if (work.isPart !== true || !giveUpPart(ledger, job, work))
    leaveOutNodes(ledger, run, (nodes) => because('hours_ended_during_run', nodes), out);
  settleRun(ledger, work, nowNs, out);
}

/**
 * Called when a node could start a run, but the job was disabled. If the run has already started on other nodes, it
 * leaves out the remaining ones. Returns false if it hasn't started yet.
 */
function endDisabledRun(ledger: Ledger, work: UnplacedWork, nowNs: WallNs, out: Change[]): boolean {
  const run = ledger.runs.open(work);
  // A job can have a thousand waiting runs, which needn't be searched for the only attempt of this one.
  if (run === undefined || !hasStarted(ledger, run, run.pending === 1 ? [work] : undefined)) return false;
  leaveOutNodes(ledger, run, (nodes) => because('disabled_during_run', nodes), out);
  settleRun(ledger, work, nowNs, out);
  return true;
}

/** Replaces work that has no node by one piece of work for each node on which the parent ran. */
function bindToParentNodes(ledger: Ledger, work: UnplacedWork, job: JobRecord, nowNs: WallNs, out: Change[]): void {
  const run = ledger.runs.open(work);
  if (run === undefined) {
    ledger.deleteWork(work);
    return;
  }
  if (work.waits !== null && !isItsTurn(ledger, job, work.waits)) {
    openUnplacedWork(ledger, work, job, out);
    return;
  }
  const { nodes, absent, deadNodes } = nodesOfChild(ledger, job, run);
  if (nodes.length === 0) {
    dropUnplaced(ledger, work, unknownParentNode(job), nowNs, out);
    return;
  }
  ledger.deleteWork(work);
  ledger.runs.put({
    ...run,
    pending: run.pending + nodes.length - 1,
    ...(absent.length > 0 && { absentNodes: absent }),
    ...(deadNodes && { deadNodes }),
  });
  const waits = isCapacityWait(work.waits?.for) ? work.waits : null;
  for (const [at, node] of nodes.entries()) {
    const stamp = at === 0 ? work.stamp : ledger.allotStamp(nowNs);
    openUnplacedWork(ledger, { ...work, stamp, node, waits }, job, out);
  }
}

function missForHost(ledger: Ledger, work: UnplacedWork, host: string, nowNs: WallNs, out: Change[]): void {
  const { node } = work;
  const reason = because('host_refusing', host);
  if (node !== null) noteMissedNode(ledger, work, node, reason);
  dropUnplaced(ledger, work, reason, nowNs, out);
}

/** A run on several nodes must not succeed without this one. Without the reason, messages would blame a node that has succeeded. */
function noteMissedNode(ledger: Ledger, work: UnplacedWork, node: NodeName, reason: Reason): void {
  ledger.runs.change(work, (run) => ({ ...run, reason, missedNodes: [...(run.missedNodes ?? []), node] }));
}

function missParentNode(
  ledger: Ledger,
  work: UnplacedWork,
  node: NodeName,
  { cordonedNode }: AssignItem,
  nowNs: WallNs,
  out: Change[],
): void {
  const reason = because(cordonedNode === undefined ? 'parent_node_away' : 'node_cordoned', node);
  noteMissedNode(ledger, work, node, reason);
  dropUnplaced(ledger, work, reason, nowNs, out);
}

/** Drops a waiting attempt and records the reason. If `reason` is null, nothing is recorded. */
export function dropUnplaced(
  ledger: Ledger,
  work: UnplacedWork,
  reason: Reason | null,
  nowNs: WallNs,
  out: Change[],
): void {
  dropWork(ledger, work, reason, nowNs, out);
  settleRun(ledger, work, nowNs, out);
}

/** Starts a waiting attempt on its nodes, or lets it continue to wait. The dispatcher is notified in both cases. */
function place(
  ledger: Ledger,
  given: UnplacedWork,
  job: JobRecord,
  item: AssignItem,
  nowNs: WallNs,
  out: Change[],
): void {
  const open = ledger.runs.open(given);
  if (open === undefined) {
    ledger.deleteWork(given);
    return;
  }
  const run = joinLine(ledger, job, open, given);
  if (awaitsTurnAfterHold(ledger, { job, run, work: given }, nowNs, out)) return;
  const work = withoutHold(given);
  const { waits } = work;
  if (waits !== null && !isItsTurn(ledger, job, waits)) {
    openUnplacedWork(ledger, work, job, out);
    return;
  }
  const absent = item.absentNodes ?? [];
  const targets = checkWaiting(ledger, { job, run, work, nowNs }, item, out);
  if (targets === null || !release(ledger, { job, run, work }, out)) {
    settleRun(ledger, work, nowNs, out);
    return;
  }
  // A run that has begun on other nodes isn't limited by the queue, so its remaining parts always find space.
  const hasBegun = (keepsItsNodes(job) && work.node !== null) || work.isPart === true;
  // Planned runs and their reruns are only opened when it is their turn, so their number is already limited.
  // Held work was accepted long ago.
  const isPaced = planKeyOf(run) !== undefined || (given.awaits ?? run.turn) !== undefined;
  const full = hasBegun || isPaced || isCapacityWait(waits?.for) ? null : queueFull(ledger, job, targets);
  if (full !== null) {
    dropUnplaced(ledger, work, full, nowNs, out);
    return;
  }
  ledger.deleteWork(work);
  const { reason, dueAtMs, node, waits: waited, isPart: _, ...opening } = work;
  noteOpening(ledger, work, item, nowNs);
  const current = ledger.runs.open(work) ?? run;
  const pending = run.pending + targets.length + absent.length - 1;
  const placed = pending === current.pending ? current : { ...current, pending };
  const waitedFor = findCauseOfDelay(run, work, nowNs);
  if (waitedFor !== null) ledger.runs.put(withFields(placed, { waitedFor }));
  else if (placed !== current) ledger.runs.put(placed);
  const [only, ...others] = targets;
  if (only !== undefined && others.length === 0) placeOne(ledger, work, only, nowNs, out);
  else for (const target of targets) openOrQueue(ledger, opening, target, nowNs, out);
  openParts(ledger, job, opening, absent, nowNs, out);
  noteDeadNodes(ledger, work, item);
}

/** Null if the attempt isn't a late start, or if its run already names the cause. */
function findCauseOfDelay(run: Run, work: UnplacedWork, nowNs: WallNs): LateStartCause | null {
  const { reason, cause, waits, dueAtMs, scheduledAtMs } = work;
  if (!isFirstAttempt(reason) || cause !== 'schedule' || !isStartedLate(releasedMsOf(work), nowNs)) return null;
  if (waits === null && hasWaitedAfterOpening(run, work)) return null;
  // After an outage, many runs start together and wait briefly for each other. The longer delay is the reason.
  const launchedMs = waits?.sinceMs ?? dueAtMs;
  const wasLaunchedLate = run.waitedFor === 'launch' && launchedMs - scheduledAtMs >= wallMsOf(nowNs) - launchedMs;
  return wasLaunchedLate ? null : (waits?.for ?? 'nodes');
}

function hasWaitedAfterOpening({ heldUntilMs, turn }: Run, { waits, dueAtMs }: UnplacedWork): boolean {
  if (heldUntilMs === undefined) return false;
  return waits === null ? turn !== undefined && dueAtMs > heldUntilMs : (waits.isTurn ?? waits.for === 'queue');
}

/** Runs that have waited for the same opening take turns by design, so that isn't a delay either. */
function noteOpening(ledger: Ledger, work: UnplacedWork, { closing }: AssignItem, nowNs: WallNs): void {
  const run = ledger.runs.open(work);
  if (run === undefined || (closing ?? run.closing ?? run.heldUntilMs) === undefined) return;
  const { closing: _, ...rest } = run;
  const hasHadTurn = !hasAnyAttempt(run) && hasWaitedAfterOpening(run, work);
  ledger.runs.put({ ...rest, ...(closing && { closing }), ...(hasHadTurn && { heldUntilMs: wallMsOf(nowNs) }) });
}

/** Assigns the attempt to one node. If it still has to wait, it keeps its position in the queue. */
function placeOne(ledger: Ledger, work: UnplacedWork, target: Target, nowNs: WallNs, out: Change[]): void {
  const job = ledger.job(work.job);
  if (job === undefined) return;
  const { reason, dueAtMs, node, waits, isPart: _, ...opening } = work;
  const waitsFor = waitOf(ledger, job, target, work, nowNs);
  if (waitsFor === null) {
    openAttempt(ledger, opening, target, nowNs, out);
    return;
  }
  const sinceMs = waits?.sinceMs ?? wallMsOf(nowNs);
  openUnplacedWork(ledger, { ...work, node: target.node, waits: { ...waitsFor, sinceMs } }, job, out);
}

/**
 * Whether a waiting attempt may be able to start now. If it waits for other runs of the job, it can start if all
 * unfinished runs are waiting, or if the job's `concurrency` was changed to `allow`.
 */
function isItsTurn(ledger: Ledger, job: JobRecord, waits: WorkWait): boolean {
  if (isCapacityWait(waits.for)) return true;
  const active =
    waits.for === 'replace' ? job.openRuns - findHeldRuns(ledger, job.name).length : countActiveRuns(ledger, job);
  return job.concurrency === 'allow' || job.concurrency === '' || active === job.runsWaiting;
}

/** If a node was restarted before it began an attempt, the attempt is assigned to the node's new epoch. */
export function applyReassign(ledger: Ledger, command: Reassign, out: Change[]): CommandResult {
  for (const item of command.items) reassignOne(ledger, item, command.nowNs, out);
  return DONE;
}

function reassignOne(ledger: Ledger, item: ReassignItem, nowNs: WallNs, out: Change[]): void {
  const record = ledger.runs.attempt(item.job, item.stamp, item.node);
  const job = ledger.job(item.job);
  if (record === undefined) {
    const renamed = ledger.renamed(item);
    if (renamed !== null) reassignOne(ledger, renamed, nowNs, out);
    return;
  }
  if (record.state.result !== 'running' || record.epoch >= item.epoch) return;
  if (job === undefined) {
    forgetAttempt(ledger, record, nowNs, out);
    return;
  }
  const moved: AttemptRecord = { ...record, epoch: item.epoch, startedAtNs: nowNs };
  ledger.runs.putAttempt(moved);
  out.push({
    type: 'attemptOpened',
    start: attemptStart(job, moved, ledger.pools.of(job), ledger.runs, ledger),
    isMoved: true,
  });
}
