import { type JobName, type WallMs, wallMs, wallMsOf, wallNs } from '../../../common/units.ts';
import { jobOfInstance } from '../../jobs/instances/names.ts';
import { changedJob } from '../../jobs/job-fields.ts';
import { selectsJob } from '../../jobs/job-selector.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { StateReads } from '../../machine/state-reader.ts';
import { runsAfterPause } from '../../pauses/run-after-pause.ts';
import { awaitsAll, parentRecordsOf } from '../chains/after.ts';
import { purposeOf, sourceOf } from '../launch/purposes.ts';
import type { NodeRow } from '../node-rows/records.ts';
import { isFailing } from '../node-rows/spread.ts';
import { isBeforeSuccess, isEarlierRun } from '../not-done/latest-only.ts';
import { eachRunOf, listsOfJob } from '../not-done/not-done-reads.ts';
import type { NotDoneRun } from '../not-done/records.ts';
import { lastUndonePlans } from '../not-done/undone-plans.ts';
import { countSleepers } from '../planned/plan-counts.ts';
import { isStop } from '../reasons/reasons.ts';
import { keyOfRun, type Run } from '../records.ts';
import { type DueWork, findDueWork, firstUnlaunchedTime, isNodeExpected, type VerdictReads } from './due-work.ts';
import type { Verdict, VerdictState } from './verdict-states.ts';

/* Reads what is known about the work of a job, or of one of the nodes that share its runs. */

export interface Evidence {
  readonly due: DueWork;
  /** The success for the latest time. */
  readonly success: { readonly forMs: WallMs; readonly atMs: WallMs } | null;
  /** The listed work that no later success stands for, oldest first. */
  readonly listed: readonly NotDoneRun[];
  readonly stateOf: (listed: NotDoneRun) => VerdictState;
  /** A failure that no success has ended, even if its work is no longer listed. */
  readonly failure: Verdict | undefined;
  /** A decision that no success has followed. */
  readonly decision: Verdict | undefined;
  readonly findOpenWork: () => Verdict | undefined;
}

export function evidenceOfJob(reads: VerdictReads, job: JobRecord): Evidence {
  const due = findDueWork(reads, job);
  const isWaiting = (): boolean => waitsWithoutRun(reads.state, job);
  return {
    due,
    success: job.lastDone,
    listed: withoutEarlier(job, readListed(reads.state, job, Math.min(due.forMs, job.lastDone?.forMs ?? 0)), due),
    stateOf: stateOfListed,
    failure: failureOfJob(reads.state, job),
    decision: findDecision(reads, job),
    findOpenWork: () => findOpenWork(reads, job, oldestOpenRun(reads.state, job), job.lastDone, isWaiting),
  };
}

/** Returns a function for the rows of a job whose nodes share its runs. What is the same for all of them is only read once. */
export function evidenceOfNodes(reads: VerdictReads, job: JobRecord): (row: NodeRow) => Evidence {
  const { state } = reads;
  const due = findDueWork(reads, job);
  const all = readListed(state, job, 0).map((run) => ({ run, nodes: run.nodes && new Set(run.nodes) }));
  const open = oldestOpenRun(state, job);
  const waits = waitsWithoutRun(state, job);
  const isWaiting = (): boolean => waits;
  const inherited = findDecision(reads, { ...job, lastDecision: null });
  const decidedNodes = job.lastDecision?.nodes && new Set(job.lastDecision.nodes);
  // Work that a person has marked as done has run on no node.
  const marked = state.get('runs', keyOfRun(job.name, job.latestRun))?.startedBy?.how === 'done' ? job.lastDone : null;
  return (row) => {
    const success =
      latestOf<NonNullable<Evidence['success']>>(marked ?? undefined, row.lastSuccess ?? undefined) ?? null;
    const doneMs = success?.forMs ?? 0;
    const failure = failureOfRow(row);
    const stateOf = (run: NotDoneRun): VerdictState => stateOfPart(run, failure);
    const own = all.flatMap(({ run, nodes }) => (nodes?.has(row.node) === false ? [] : run));
    const decision = latestOf(decidedNodes?.has(row.node) === false ? undefined : ownDecision(reads, job), inherited);
    const isExcused = due.status === 'owed' && doneMs < due.forMs && !isNodeExpected(state, job, row.node, due.forMs);
    return {
      due: isExcused ? { ...due, status: 'excused' } : due,
      success,
      listed:
        own.length === 0
          ? own
          : withoutEarlier(
              changedJob(job, { lastDone: success && { ...success, realForMs: success.forMs } }),
              own,
              due,
            ),
      stateOf,
      failure,
      decision: decision !== undefined && decision.forMs > doneMs ? decision : undefined,
      findOpenWork: () => findOpenWork(reads, job, open, success, isWaiting),
    };
  };
}

/** Of two for the same time, returns the first. */
export const latestOf = <Some extends { readonly forMs: number }>(
  first: Some | undefined,
  second: Some | undefined,
): Some | undefined => (first === undefined || (second !== undefined && second.forMs > first.forMs) ? second : first);

/** Number of records that are read from the end of each list of a job. */
const EXAMINED_RECORDS = 10;

function readListed(state: StateReads, { name, notDone }: JobRecord, fromMs: number): readonly NotDoneRun[] {
  if (notDone === null) return [];
  const plans = (notDone.planRecords ?? 0) > 0 ? lastUndonePlans(state, name, 1) : [];
  const lists = notDone.latestMs < fromMs ? [] : listsOfJob(name);
  const keys = lists.flatMap((list) => state.lastKeys('notDone', list, EXAMINED_RECORDS));
  const records = keys.flatMap((key) => state.get('notDone', key) ?? []);
  const runs = records.flatMap((record) => eachRunOf(record).slice(-1));
  return [...runs, ...plans].sort((a, b) => a.purpose.forMs - b.purpose.forMs);
}

/** If each run counts, a manual success doesn't stand for the latest due time. It never stands for a planned run. */
function withoutEarlier(job: JobRecord, listed: readonly NotDoneRun[], due: DueWork): readonly NotDoneRun[] {
  return listed.filter(({ purpose }) => {
    if (!isBeforeSuccess(job, purpose) || sourceOf(purpose) === 'plan') return true;
    const isLatestDue = purpose.forMs === due.forMs || (purpose.forMs > due.forMs && sourceOf(purpose) === 'due_time');
    return isLatestDue && !isEarlierRun(job, purpose);
  });
}

function stateOfListed({ state, reason, wasDone, nodes }: NotDoneRun): VerdictState {
  if (reason?.code === 'unaccounted') return 'unaccounted';
  if (isStop(reason) || reason?.code === 'run_stopped') return 'stopped';
  return state === 'partially_failed' || (wasDone === true && nodes !== undefined) ? 'partly_done' : state;
}

/** If a node without a failure of its own owes a part of a failed run, the run hasn't reached it. */
function stateOfPart(run: NotDoneRun, failure: Verdict | undefined): VerdictState {
  if (failure !== undefined && failure.forMs >= run.purpose.forMs) return failure.state;
  if ((run.blockedBy ?? []).length > 0) return 'blocked';
  const state = stateOfListed(run);
  return run.lacks === undefined && (state === 'failed' || state === 'partly_done') ? 'missed' : state;
}

function failureOfJob(state: StateReads, { name, failure, status }: JobRecord): Verdict | undefined {
  if (failure === null) return undefined;
  const { forMs, sinceMs, runStamp } = failure;
  if (status === 'partially_failed') return { state: 'partly_done', detail: 'failures', forMs, sinceMs };
  return { state: state.get('runs', keyOfRun(name, runStamp))?.result === 'lost' ? 'lost' : 'failed', forMs, sinceMs };
}

export function failureOfRow(row: NodeRow): Verdict | undefined {
  if (row.failuresInRow === 0) return undefined;
  return {
    state: isFailing(row) ? 'failed' : 'lost',
    forMs: row.lastFailure?.forMs ?? wallMs(0),
    sinceMs: row.failingSinceMs,
  };
}

/** A pause that has ended without a run has skipped the work. */
function isStillPaused({ state }: VerdictReads, job: JobRecord): boolean {
  const pauses = state.list('schedulePauses');
  return pauses.some(({ selector }) => selectsJob(selector, job)) || runsAfterPause(state, pauses, job.name);
}

function ownDecision(reads: VerdictReads, job: JobRecord): Verdict | undefined {
  const { lastDecision, lastDone, parentJob } = job;
  if (lastDecision === null) return undefined;
  const { kind, forMs, atMs } = lastDecision;
  // A run succeeds without its absent nodes, whose parts can then be dismissed.
  const isOfPart = kind === 'dismissed' && forMs === lastDone?.forMs && atMs >= lastDone.atMs;
  if (forMs <= (lastDone?.forMs ?? 0) && !isOfPart) return undefined;
  if (kind === 'paused' && !isStillPaused(reads, job)) return { state: 'skipped', forMs, sinceMs: atMs };
  if (kind !== 'unmatched') return { state: kind, forMs, sinceMs: atMs };
  return { state: parentJob === '' ? 'missed' : 'blocked', detail: 'no_node', forMs, sinceMs: forMs };
}

/** A step gets no record if its parents didn't run, so it shares their decision. `known`: many paths can lead to a job. */
export function findDecision(
  reads: VerdictReads,
  job: JobRecord,
  known?: Map<JobName, Verdict | undefined>,
): Verdict | undefined {
  if (job.parentJob === '') {
    const forMs = job.disabled ? firstUnlaunchedTime(reads, job) : undefined;
    return forMs === undefined ? ownDecision(reads, job) : { state: 'disabled', forMs, sinceMs: forMs };
  }
  if (job.after?.on === 'failure' || (known?.size ?? 0) > SEARCHED_ANCESTORS) return ownDecision(reads, job);
  const seen = known ?? new Map<JobName, Verdict | undefined>();
  const doneMs = job.lastDone?.forMs ?? job.effectiveFromMs;
  const ofParents: Verdict[] = [];
  for (const parent of parentRecordsOf(reads, job)) {
    if (!seen.has(parent.name)) seen.set(parent.name, undefined).set(parent.name, findDecision(reads, parent, seen));
    const decision = seen.get(parent.name);
    const isOfWhole = decision?.decidedFor !== undefined || parent.lastDecision?.nodes === undefined || parent.disabled;
    if (decision !== undefined && isOfWhole) ofParents.push({ decidedFor: jobOfInstance(parent.name), ...decision });
    // A join would have been due if its other parents have ended since its last success.
    else if (!awaitsAll(job) || endedMsOf(parent) <= doneMs) return ownDecision(reads, job);
  }
  const inherited = ofParents.find(({ forMs }) => forMs > doneMs);
  return latestOf(ownDecision(reads, job), inherited);
}

const endedMsOf = ({ lastDone, failure, notDone }: JobRecord): number =>
  Math.max(lastDone?.forMs ?? 0, failure?.forMs ?? 0, notDone?.latestMs ?? 0);

const SEARCHED_ANCESTORS = 100;

const oldestOpenRun = (state: StateReads, job: JobRecord): Run | undefined =>
  job.openRuns === 0 ? undefined : state.get('runs', keyOfRun(job.name, job.oldestOpenRun));

function waitsWithoutRun(state: StateReads, job: JobRecord): boolean {
  const awaitsPing = job.heartbeat !== null && (state.get('pings', job.name)?.waiting.length ?? 0) > 0;
  return awaitsPing || job.heldDeliveries > 0 || (job.errorCount > 0 && countSleepers(state, job.name) > 0);
}

function findOpenWork(
  { nowMs }: VerdictReads,
  job: JobRecord,
  oldest: Run | undefined,
  success: Evidence['success'],
  isWaiting: () => boolean,
): Verdict | undefined {
  const forMs = oldest && purposeOf(oldest)?.forMs;
  const isDone = job.openRuns === 1 && success !== null && forMs === success.forMs;
  if (job.openRuns === 0 || isDone) return isWaiting() ? { state: 'open', forMs: job.highWaterMs } : undefined;
  // A run has time until its job is due again. If runs overlap and keep succeeding, none of them hangs.
  const sinceMs = oldest === undefined ? nowMs : (oldest.heldUntilMs ?? wallMsOf(wallNs(oldest.runStamp)));
  const gapMs = oldest?.cause === 'parent' ? (oldest.purpose?.gapMs ?? 0) : 0;
  const isDueAgain = gapMs > 0 ? nowMs > sinceMs + gapMs : job.highWaterMs > sinceMs;
  return {
    state: isDueAgain && (success?.atMs ?? 0) <= sinceMs ? 'overdue' : 'open',
    detail: job.attemptsRunning > 0 ? 'running' : undefined,
    forMs: forMs ?? sinceMs,
    sinceMs,
  };
}
