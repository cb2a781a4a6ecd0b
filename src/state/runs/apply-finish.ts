import {
  compareInstants,
  executionId,
  type Instant,
  instantOfNs,
  type JobName,
  type WallNs,
  wallMsOf,
} from '../../common/units.ts';
import { applyDeleteJob, stopExecution } from '../jobs/apply-job.ts';
import { changedJob } from '../jobs/job-fields.ts';
import type { JobRecord, JobStatus } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import { release05Level, release06Level } from '../machine/command-levels.ts';
import { type CommandResult, DONE } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { hasNotificationFor, hasRunAlarm } from '../notifications/notify-policy.ts';
import { hasStarted, type PauseRule, pauseRuleAfter, skipIfPaused } from '../pauses/pause-rules.ts';
import { continueEarlierBackfill } from '../reruns/earlier-requested-runs.ts';
import { addSuccess } from '../reruns/run-series.ts';
import { type Begun, type NewRun, openUnplacedRun, openUnplacedWork, startedByParents } from './begin-launch.ts';
import { parentsOf } from './chains/after.ts';
import { takeParentEnds } from './chains/apply-after.ts';
import { originsOf } from './chains/parent-cycles.ts';
import type { Finish, FinishItem } from './command-fields.ts';
import { recordDroppedWork } from './dropped-runs.ts';
import { detailsOf } from './execution-result.ts';
import { correctDeletedRun, finishDeleted, forgetExecution } from './history/deleted-runs.ts';
import { countNodes, recordPastRun, wasStoppedEarly } from './history/past-results.ts';
import { hasSurplusExecutions } from './history/retention.ts';
import {
  addRunNote,
  defaultInput,
  findRunObstacle,
  isFirstAttempt,
  isWorkDisabled,
  noRetry,
  recordSkippedRun,
  replacedReason,
} from './launch-rules.ts';
import { runLimits } from './limits.ts';
import { disabledDuringRunReason, rolloutStoppedReason } from './note-reasons.ts';
import type { ExecutionRecord, OpenRun, ParentEnd, RunNote, RunRef, UnplacedWork, WaitCause } from './records.ts';
import {
  isFailedResult,
  isStoppedResult,
  lastAttempts,
  type RunResult,
  resultOf,
  resultOfCounts,
  statusOfResult,
} from './run-results.ts';
import { groupRuns, isRepetition, isTrialRun } from './runs.ts';

/**
 * Ends a run once none of its executions is pending. This sets the job's status, triggers its children, and deletes an
 * ephemeral job after a success. Only the last attempt on each node determines the status, while Dkron also counts
 * failures that were retried. `last`: the execution that has just finished. Undefined if the run ends for another
 * reason.
 */
export function settleRun(ledger: Ledger, of: RunRef, atNs: WallNs, out: Change[], last?: ExecutionRecord): void {
  const { job: name, runStamp } = of;
  const run = ledger.openRun(name, runStamp);
  const stored = ledger.job(name);
  if (run === undefined || stored === undefined || run.pending > 0) return;
  // If a user has stopped a rerun on failed nodes before it had started on all of them, the job keeps its status.
  const status = run.failed === 0 && ledger.reruns.wasStopped(run) ? null : statusOf(run);
  const isTrial = isTrialRun(run);
  const keepsStatus = status === null || (isTrial && ledger.hasRules(release05Level));
  const job = changedJob(stored, {
    openRuns: stored.openRuns - 1,
    status: keepsStatus ? stored.status : status,
  });
  ledger.reruns.runEnded(run, job.openRuns === 0, atNs);
  ledger.deleteOpenRun(run);
  ledger.stats.runEnded(name, atNs);
  const result = status === null ? null : resultOfOpenRun(ledger, run, last);
  const mayBeCorrected = run.failed > 0 && run.succeeded + run.failed > 1;
  if (mayBeCorrected && ledger.hasRules(release06Level)) countNodes(ledger, run, run);
  ledger.putJob(countFailure(job, result, isTrial));
  const isReported = status === 'success' && hasNotificationFor(job.notify, 'success');
  out.push({
    type: 'launchEnded',
    job: name,
    runStamp,
    status: status ?? '',
    before: stored.status,
    result,
    ...(isReported ? { isReported } : {}),
  });
  if (result !== null) {
    const { cause, startedBy, scheduledAtMs: dueMs } = run;
    const isRepeated = isRepetition({ job: name, runStamp, dueMs, cause, startedBy });
    ledger.outcomes.ended({ job: name, dueMs, isRepetition: isRepeated, isTrial }, result, wallMsOf(atNs));
  }
  continueEarlierBackfill(ledger, job, run, atNs, out);
  if (status === null || status === '') return;
  if (job.dependentJobs !== null) {
    const end: ParentEnd = { job: name, runStamp, status, endedAtMs: wallMsOf(atNs), origins: originsOf(run) };
    const start = { atNs, ...pauseRuleAfter(ledger, run) };
    // A run that was stopped or replaced has not failed, even though the job's status is `failed`.
    const hasEndedRegularly = !isStoppedResult(result) || !ledger.hasRules(release05Level);
    for (const child of new Set(job.dependentJobs))
      if (hasEndedRegularly || ledger.job(child)?.after?.on !== 'failure') parentEnded(ledger, child, end, start, out);
  }
  // As in Dkron, an ephemeral job with children is not deleted: `applyDeleteJob` refuses this.
  if (status === 'success' && job.ephemeral && !keepsStatus)
    applyDeleteJob(ledger, name, ledger.hasRules(release05Level) ? 'kept' : 'forgotten', out);
}

/** Counts the failed runs in a row. Runs that were stopped or replaced don't count. */
const countFailure = (job: JobRecord, result: RunResult | null, isTrial: boolean): JobRecord =>
  job.pauseAfterFailures === null || result === null || isTrial || isStoppedResult(result)
    ? job
    : changedJob(job, { failuresInRow: result === 'succeeded' ? 0 : job.failuresInRow + 1 });

/** Returns the job's new status, or null if no execution of the run was started. */
const statusOf = (run: OpenRun): JobStatus | null =>
  run.succeeded + run.failed === 0 ? null : statusOfResult(resultOfCounts(run));

/** Returns how a run ended. `last`: the execution that finished last. */
function resultOfOpenRun(ledger: Ledger, run: OpenRun, last: ExecutionRecord | undefined): RunResult {
  // Most runs have a single execution.
  const isSingle = last?.attempt === 1 && run.succeeded + run.failed === 1;
  const executions = isSingle ? [last] : ledger.executionsOf(run);
  const result = resultOf(executions, run) ?? resultOfCounts(run);
  const isStoppedEarly =
    result === 'succeeded' && !isSingle && wasStoppedEarly(ledger, { ...run, dueMs: run.scheduledAtMs });
  return isStoppedEarly ? 'partially_failed' : result;
}

interface ChildStart extends PauseRule {
  readonly atNs: WallNs;
}

function parentEnded(ledger: Ledger, childName: string, end: ParentEnd, start: ChildStart, out: Change[]): void {
  const child = ledger.job(childName);
  if (child === undefined || !parentsOf(child).includes(end.job)) return;
  const follows = takeParentEnds(ledger, child, end, out);
  if (follows !== null) launchChild(ledger, child, follows, start, out);
}

function launchChild(
  ledger: Ledger,
  child: JobRecord,
  follows: readonly ParentEnd[],
  { atNs, ...chain }: ChildStart,
  out: Change[],
): void {
  const scheduledAtMs = wallMsOf(atNs);
  const due = { fromMs: scheduledAtMs, toMs: scheduledAtMs, count: 1, follows };
  if (chain.ignoresPauses !== true && skipIfPaused(ledger, child, due, out)) return;
  const startedBy = startedByParents(follows);
  const times = { scheduledAtMs, stampAtNs: atNs, nowNs: atNs };
  const begun = startByRules(ledger, { job: child.name, cause: 'parent', startedBy, ...times, follows, ...chain }, out);
  if (begun.type === 'refused')
    recordSkippedRun(ledger, child.name, scheduledAtMs, begun.reason, out, 'parent', startedBy);
}

/**
 * Starts a run without a node, with the default parameters, unless the rules of its job prevent this. Because of
 * `concurrency`, the run may have to wait for others.
 */
export function startByRules(ledger: Ledger, given: Omit<NewRun, 'input'>, out: Change[]): Begun {
  const stored = ledger.job(given.job);
  if (stored === undefined) return { type: 'refused', reason: `there is no job ${given.job}` };
  const job = ledger.withVariables(stored);
  const obstacle = findRunObstacle(job, wallMsOf(given.nowNs), ledger.describeMissingVariable(stored.params));
  if (obstacle !== null) return { type: 'refused', reason: obstacle };
  const admission = admitRun(ledger, given, out);
  if ('reason' in admission) return { type: 'refused', reason: admission.reason };
  const runStamp = openUnplacedRun(ledger, { ...given, ...defaultInput(job) }, admission.waitsFor, out);
  return runStamp === null ? { type: 'blocked' } : { type: 'started', runStamp };
}

/** What a run has to wait for, or the reason why it is skipped. */
type Admission = { readonly waitsFor: WaitCause | null } | { readonly reason: string };

/** Applies the job's `concurrency` setting to a run that should start now. With `replace`, current runs are stopped. */
export function admitRun(
  ledger: Ledger,
  { job: name, nowNs }: Pick<NewRun, 'job' | 'nowNs'>,
  out: Change[],
): Admission {
  const job = ledger.job(name);
  const gone = { reason: `there is no job ${name}` };
  if (job === undefined) return gone;
  if (job.openRuns === 0) return { waitsFor: null };
  if (job.concurrency === 'replace') {
    replaceOpen(ledger, name, nowNs, out);
    // Replaced runs that were only waiting have ended immediately. If the job is ephemeral, this may have deleted it.
    const left = ledger.job(name);
    return left === undefined ? gone : { waitsFor: left.openRuns === 0 ? null : 'replace' };
  }
  if (job.concurrency !== 'queue') return { waitsFor: null };
  const most = job.queueLimit ?? 1;
  return job.runsWaiting < most
    ? { waitsFor: 'queue' }
    : { reason: `as many launches wait as may (queue_limit ${most})` };
}

/** Stops all running executions of a job, and drops its waiting attempts. */
function replaceOpen(ledger: Ledger, name: JobName, nowNs: WallNs, out: Change[]): void {
  const executions: ExecutionRecord[] = [];
  ledger.visitExecutions(name, (record) => executions.push(record) > 0);
  for (const record of executions) {
    if (record.outcome === 'running') stopExecution(ledger, record, 'replaced', out);
  }
  const waiting: UnplacedWork[] = [];
  ledger.visitWork(name, (work) => waiting.push(work) > 0);
  for (const work of waiting) {
    ledger.deleteWork(work);
    if (isFirstAttempt(work.reason)) recordDroppedWork(ledger, work, replacedReason, nowNs, out);
    // Marks the previous attempt as replaced, to explain why it wasn't retried.
    const before = executions.find((record) => follows(work, record));
    if (before !== undefined) ledger.putExecution({ ...before, stop: 'replaced' }, before);
    dropUnplacedWork(ledger, work, nowNs, out);
  }
}

const follows = ({ runStamp, attempt, node }: UnplacedWork, before: ExecutionRecord): boolean =>
  before.runStamp === runStamp && before.attempt === attempt - 1 && (node === null || node === before.node);

/**
 * Updates a run after one of its waiting attempts was dropped. This may end the run. A dropped retry counts as a
 * failure, because the previous attempt has failed. A dropped first attempt doesn't count.
 */
export function dropUnplacedWork(ledger: Ledger, work: UnplacedWork, atNs: WallNs, out: Change[]): void {
  const run = ledger.openRun(work.job, work.runStamp);
  if (run === undefined) return;
  if (isFirstAttempt(work.reason)) ledger.putOpenRun({ ...run, pending: run.pending - 1 });
  else nodeFailed(ledger, run, out);
  settleRun(ledger, work, atNs, out);
}

/**
 * Records the end of executions: stores result and output, updates counters, and then schedules a retry or ends the
 * run. If the job was deleted, the execution's record is deleted as well. If the execution was already recorded as
 * lost, only its actual result is added to the record.
 */
export function applyFinish(ledger: Ledger, command: Finish, out: Change[]): CommandResult {
  for (const item of command.items) finishOne(ledger, item, command.nowNs, out);
  return DONE;
}

function finishOne(ledger: Ledger, item: FinishItem, nowNs: WallNs, out: Change[]): void {
  const record = ledger.execution(item.job, item.stamp, item.node);
  const job = ledger.job(item.job);
  if (record === undefined) {
    const renamed = ledger.renamed(item);
    if (renamed === null) correctDeletedRun(ledger, item, nowNs, out);
    else finishOne(ledger, renamed, nowNs, out);
    return;
  }
  if (job === undefined) {
    if (ledger.hasRules(release05Level)) finishDeleted(ledger, endOf(record, item), item.output, nowNs, out);
    else forgetExecution(ledger, record, out);
    return;
  }
  if (record.outcome !== 'running') {
    if (record.outcome === 'lost' && record.late === null) correctLostExecution(ledger, job, record, item, nowNs, out);
    return;
  }
  const ended = endOf(record, item);
  ledger.putExecution(ended, record);
  ledger.stats.ended(ended, nowNs);
  if (item.output.length > 0) ledger.putOutput(ended, item.output);
  const counted = countEnd(job, item);
  ledger.putJob(counted);
  if (item.outcome === 'success') addSuccess(ledger.overlay, job, record);
  const again = nextAttempt(ledger, counted, ended, item, nowNs);
  out.push({
    type: 'executionEnded',
    id: executionId(item.stamp, item.node),
    job: item.job,
    runStamp: record.runStamp,
    outcome: item.outcome,
    hasSurplus: hasSurplusExecutions(counted),
    node: item.node,
    attempt: record.attempt,
    startedAtNs: item.startedAtNs,
    finishedAtNs: item.finishedAtNs,
    outputBytes: item.output.length,
    hasRetentionAge: job.retention !== null && job.retention.age !== null,
    isRetried: again !== null,
    ephemeral: job.ephemeral
      ? { ownerEmail: job.ownerEmail, notify: job.notify, output: item.output, measured: item.measured }
      : null,
    ...(hasNotificationFor(job.notify, 'output') || hasRunAlarm(job.notify) ? { isReported: true } : {}),
  });
  if (again !== null) openUnplacedWork(ledger, again, counted, out);
  else endOfNode(ledger, ended, nowNs, out);
}

/** If an execution couldn't be stopped, and has ended by itself, its own result counts. */
function withoutProgress(running: ExecutionRecord, { outcome }: FinishItem): ExecutionRecord {
  if (running.progress === undefined) return running;
  const { progress, ...record } = running;
  if (!progress.isStopRefused || outcome === 'lost') return record;
  const { stoppedBy: _, ...others } = record;
  return { ...others, stop: null };
}

/** Returns the record of an execution that has ended. */
const endOf = (record: ExecutionRecord, item: FinishItem): ExecutionRecord => ({
  ...withoutProgress(record, item),
  startedAtNs: item.startedAtNs,
  finishedAtNs: item.finishedAtNs,
  outcome: item.outcome,
  outputBytes: item.output.length,
  droppedBytes: item.droppedBytes,
  wiped: false,
  ...detailsOf(item),
});

/**
 * Records the actual result of an execution that was recorded as lost. If it has succeeded, this corrects the result of
 * its run and the status of the job. The other effects of the loss remain: no counter is lowered, and no child starts.
 */
function correctLostExecution(
  ledger: Ledger,
  job: JobRecord,
  lost: ExecutionRecord,
  item: FinishItem,
  nowNs: WallNs,
  out: Change[],
): void {
  const { outcome } = item;
  if (outcome === 'lost') return;
  const corrected: ExecutionRecord = { ...lost, late: outcome };
  ledger.putExecution(corrected, lost);
  if (outcome !== 'success') return;
  addSuccess(ledger.overlay, job, corrected);
  const hasRules = ledger.hasRules(release05Level);
  if (hasRules) ledger.putJob({ ...job, ...successOf(job, item) });
  const executions = ledger.executionsOf(corrected);
  const open = ledger.openRun(job.name, corrected.runStamp);
  const isRepeated = !lastAttempts(executions).includes(corrected) || isAwaitingRetry(ledger, corrected);
  if (open !== undefined) {
    if (hasRules && !isRepeated) ledger.putOpenRun({ ...open, failed: open.failed - 1, succeeded: open.succeeded + 1 });
    return;
  }
  if (isRepeated) return;
  const { nodeCounts: nodes } = corrected;
  if (nodes !== undefined) countNodes(ledger, corrected, { succeeded: nodes.succeeded + 1, failed: nodes.failed - 1 });
  const [run] = groupRuns(ledger.executionsOf(corrected));
  if (run === undefined || run.result === null) return;
  const { result } = run;
  recordPastRun(ledger, run, wallMsOf(nowNs));
  if (!hasRules || isTrialRun(corrected)) return;
  const stored = ledger.job(job.name) ?? job;
  if (hasEndedSince(ledger, corrected)) {
    const isCounted = stored.failuresInRow > 0 && result === 'succeeded';
    const failures = isCounted ? countFailuresSince(ledger, corrected) : stored.failuresInRow;
    if (failures < stored.failuresInRow) ledger.putJob({ ...stored, failuresInRow: failures });
    return;
  }
  const status = statusOfResult(result);
  ledger.putJob({ ...stored, status, failuresInRow: status === 'success' ? 0 : stored.failuresInRow });
  out.push({
    type: 'launchEnded',
    job: job.name,
    runStamp: corrected.runStamp,
    status,
    before: stored.status,
    result,
    isCorrection: true,
  });
}

const isAwaitingRetry = (ledger: Ledger, { job, runStamp, attempt }: ExecutionRecord): boolean => {
  let isAwaiting = false;
  ledger.visitWork(job, (work) => {
    isAwaiting = work.runStamp === runStamp && work.attempt === attempt + 1;
    return !isAwaiting;
  });
  return isAwaiting;
};

/** Whether a later run of the job has ended, so that the job's status no longer depends on this one. */
function hasEndedSince(ledger: Ledger, { job, runStamp }: ExecutionRecord): boolean {
  const hasRules = ledger.hasRules(release06Level);
  let hasEnded = false;
  ledger.visitExecutions(
    job,
    (record) => {
      const mayCount = record.runStamp > runStamp && record.outcome !== 'running' && !(hasRules && isTrialRun(record));
      hasEnded = mayCount && ledger.openRun(job, record.runStamp) === undefined;
      return !hasEnded;
    },
    runStamp,
  );
  return hasEnded;
}

/** Returns how many later runs of the job have failed. They are all stored, because the oldest ones are deleted first. */
function countFailuresSince(ledger: Ledger, { job, runStamp }: ExecutionRecord): number {
  const later: ExecutionRecord[] = [];
  ledger.visitExecutions(job, (record) => record.runStamp <= runStamp || later.push(record) > 0, runStamp);
  const ended = groupRuns(later).filter((run) => ledger.openRun(job, run.runStamp) === undefined);
  return ended.filter(({ result, executions }) => isFailedResult(result) && !executions.some(isTrialRun)).length;
}

/** Updates the counters of a job after an execution has ended. */
function countEnd(job: JobRecord, item: FinishItem): JobRecord {
  const executionsRunning = job.executionsRunning - 1;
  if (item.outcome === 'success') return changedJob(job, { executionsRunning, ...successOf(job, item) });
  const lastError = later(job.lastError, instantOfNs(item.finishedAtNs));
  return changedJob(job, { executionsRunning, errorCount: job.errorCount + 1, lastError });
}

const successOf = (job: JobRecord, { finishedAtNs }: FinishItem): Pick<JobRecord, 'successCount' | 'lastSuccess'> => ({
  successCount: job.successCount + 1,
  lastSuccess: later(job.lastSuccess, instantOfNs(finishedAtNs)),
});

const later = (a: Instant | null, b: Instant): Instant => (a !== null && compareInstants(a, b) > 0 ? a : b);

/**
 * Returns the attempt that follows an ended execution, or null if there is none. Failures are retried as in Dkron. Lost
 * executions are only repeated if the job is configured for it (guarantee P2), and stopped ones never.
 */
function nextAttempt(
  ledger: Ledger,
  job: JobRecord,
  ended: ExecutionRecord,
  item: FinishItem,
  nowNs: WallNs,
): UnplacedWork | null {
  if (ended.stop !== null || item.retryAtMs === noRetry) return null;
  const reason = ended.outcome === 'lost' ? 'rerun' : 'retry';
  const wanted =
    reason === 'rerun' ? job.onLost === 'rerun' : ended.outcome === 'failed' && ended.attempt <= job.retries;
  if (!wanted || isWorkDisabled(job, reason) || ended.attempt >= runLimits.attemptsPerRun) return null;
  return {
    stamp: ledger.allotStamp(nowNs),
    job: ended.job,
    runStamp: ended.runStamp,
    attempt: ended.attempt + 1,
    scheduledAtMs: ended.scheduledAtMs,
    cause: ended.cause,
    reason,
    dueAtMs: reason === 'retry' ? item.retryAtMs : wallMsOf(nowNs),
    // Each node of a rollout has to run the job itself, so another node can't repeat a lost execution.
    node: reason === 'retry' || job.rollout !== null ? ended.node : (ended.input?.node ?? null),
    waits: null,
  };
}

function endOfNode(ledger: Ledger, ended: ExecutionRecord, nowNs: WallNs, out: Change[]): void {
  const run = ledger.openRun(ended.job, ended.runStamp);
  if (run === undefined) return;
  if (ended.outcome === 'success')
    ledger.putOpenRun({ ...run, pending: run.pending - 1, succeeded: run.succeeded + 1 });
  else nodeFailed(ledger, run, out);
  settleRun(ledger, ended, nowNs, out, ended);
}

/** Updates a run after its last attempt on a node has failed. If too many nodes have failed, stops the rollout. */
function nodeFailed(ledger: Ledger, run: OpenRun, out: Change[]): void {
  const failed = run.failed + 1;
  const stopAfter = ledger.job(run.job)?.rollout?.stopAfter ?? null;
  const isStopped = stopAfter !== null && failed >= stopAfter;
  const leftOut = isStopped ? leaveOutNodes(ledger, run, (left) => rolloutStoppedReason(failed, left), out) : 0;
  // If the failed node was lost, it may still report a success. The run must not succeed without the remaining nodes.
  const counted = ledger.hasRules(release06Level) ? leftOut : 0;
  ledger.putOpenRun({ ...run, pending: run.pending - 1 - leftOut, failed: failed + counted });
}

/**
 * Called when a node could start a run, but the job was disabled. If the run has already started on other nodes, the
 * remaining ones count as failed, because the run must not succeed without them. Returns false if it hasn't started yet.
 */
export function endDisabledRun(ledger: Ledger, work: UnplacedWork, nowNs: WallNs, out: Change[]): boolean {
  const run = ledger.openRun(work.job, work.runStamp);
  if (run === undefined || !ledger.hasRules(release06Level) || !hasStarted(ledger, run)) return false;
  const leftOut = leaveOutNodes(ledger, run, disabledDuringRunReason, out);
  ledger.putOpenRun({ ...run, pending: run.pending - leftOut, failed: run.failed + leftOut });
  settleRun(ledger, work, nowNs, out);
  return true;
}

/** Cancels the start of a run on all nodes on which it hasn't started, and records the reason. Returns their number. */
function leaveOutNodes(
  ledger: Ledger,
  { job: name, runStamp, scheduledAtMs }: OpenRun,
  reasonOf: (leftOut: number) => string,
  out: Change[],
): number {
  const remaining: UnplacedWork[] = [];
  ledger.visitWork(name, (work) => {
    if (work.runStamp === runStamp && isFirstAttempt(work.reason)) remaining.push(work);
    return true;
  });
  for (const work of remaining) ledger.deleteWork(work);
  const job = ledger.job(name);
  if (job !== undefined && remaining.length > 0) {
    const reason = reasonOf(remaining.length);
    const note: RunNote = {
      job: name,
      kind: 'skipped',
      fromMs: scheduledAtMs,
      toMs: scheduledAtMs,
      count: 1,
      reason,
      ...(ledger.hasRules(release06Level) ? { runStamp } : {}),
    };
    ledger.putJob(addRunNote(ledger, job, note, out));
  }
  return remaining.length;
}
