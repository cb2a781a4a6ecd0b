import {
  compareInstants,
  executionId,
  type Instant,
  instantOfNs,
  nodeOf,
  stamp,
  stampOf,
  type WallNs,
  wallMs,
  wallMsOf,
} from '../../common/units.ts';
import { awaitResult, dropDeadline, withMoreOutput } from '../inbound/deadlines.ts';
import { applyDeleteJob, stopExecution, stopRequester } from '../jobs/apply-job.ts';
import type { JobRecord, Progress } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import { release09Level } from '../machine/command-levels.ts';
import { type CommandResult, DONE } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { hasNotificationFor, hasRunAlarm } from '../notifications/notify-policy.ts';
import { hasStarted, type PauseRule, pauseRuleAfter, skipIfPaused, waitingWorkOf } from '../pauses/pause-rules.ts';
import { addSuccess } from '../reruns/run-series.ts';
import { restartInterval } from '../schedules/interval-after-end.ts';
import { recordAbsence, recordDroppedWork, recordSkippedRun, skippedAt } from './absences.ts';
import { type NewRun, openUnplacedRun, openUnplacedWork, startedByParents } from './begin-launch.ts';
import type { ChildStart } from './chains/apply-after.ts';
import type { Finish, FinishItem } from './command-fields.ts';
import { concludeAbsence, concludeRun } from './conclude-run.ts';
import { endRun } from './end-run.ts';
import { hadNoResult } from './endings.ts';
import { detailsOf } from './execution-result.ts';
import { correctDeletedRun, finishDeleted } from './history/deleted-runs.ts';
import { statsOfExecution, statsOfRun } from './history/minute-stats.ts';
import { hasSurplusExecutions } from './history/retention.ts';
import { longestRowOf } from './job-health.ts';
import {
  defaultInput,
  findRunObstacle,
  isExclusive,
  isFirstAttempt,
  isStartedLate,
  isWorkDisabled,
  keepsItsNodes,
  noRetry,
} from './launch-rules.ts';
import { runLimits } from './limits.ts';
import { because, type Reason } from './reasons.ts';
import type {
  Begun,
  EndedRun,
  ExecutionRecord,
  Run,
  RunRef,
  RunResult,
  StopReason,
  UnplacedWork,
  WaitCause,
} from './records.ts';
import { isEarlier } from './run-ledger.ts';
import { countLateSuccess, countNode, hadNothingToDo, isRunResult, statusOfResult, withStop } from './run-results.ts';
import { deadlineOf } from './run-timeout.ts';
import { isTrialRun } from './runs.ts';
import { addUnrepeated } from './unrepeated/unrepeated-ledger.ts';
import { findUnrepeated } from './unrepeated/unrepeated-reads.ts';

/** Ends a run once none of its attempts is pending. An ephemeral job is deleted after a success. */
export function settleRun(ledger: Ledger, of: RunRef, atNs: WallNs, out: Change[]): void {
  const open = ledger.runs.open(of);
  const stored = ledger.job(of.job);
  if (open === undefined || stored === undefined || open.pending > 0) return;
  // If a user has stopped a rerun on failed nodes before it had started on all of them, it has no result.
  const isAbandoned = open.failed === 0 && ledger.reruns.wasStopped(open);
  const run = endRun(ledger, isAbandoned ? withStop(open, 'request') : open, wallMsOf(atNs));
  const [oldest] = stored.openRuns > 1 ? ledger.runs.openRuns(run.job, 1, stored.oldestOpenRun) : [];
  const job = ledger.changeProgress(stored, {
    openRuns: stored.openRuns - 1,
    oldestOpenRun: oldest?.runStamp ?? stamp(0n),
  });
  ledger.reruns.runEnded(run, job.openRuns === 0, atNs);
  ledger.runs.plans.runEnded(job, atNs);
  ledger.stats.add(statsOfRun(run));
  restartInterval(ledger, job, wallMsOf(atNs), out);
  if (isAbandoned) {
    concludeRun(ledger, run, wallMsOf(atNs), out);
    out.push(endOfRun(job, run, null));
  } else announceResult(ledger, run, atNs, out);
  const isDone = run.result === 'succeeded' && !hadNothingToDo(run) && !isTrialRun(run);
  // As in Dkron, an ephemeral job with children is not deleted: `applyDeleteJob` refuses this.
  if (isDone && job.ephemeral && run.purpose?.nodes === undefined) applyDeleteJob(ledger, job.name, 'kept', out);
}

/** Draws the conclusions from the result of a run, and starts its children. `lost`: see `concludeRun`. */
function announceResult(ledger: Ledger, run: EndedRun, atNs: WallNs, out: Change[], lost?: Run): void {
  const [before, nowMs] = [ledger.job(run.job), wallMsOf(atNs)];
  if (before === undefined) return;
  const position = out.push({
    ...endOfRun(before, run, isRunResult(run.result) ? run.result : null),
    ...(lost && { isCorrection: true }),
  });
  const starts = concludeRun(ledger, run, nowMs, out, lost);
  const ended = out[position - 1];
  if (ended?.type === 'launchEnded' && before.failure !== null && ledger.job(run.job)?.failure === null)
    out[position - 1] = { ...ended, endedFailures: Math.max(1, longestRowOf(before)) };
  for (const start of starts) launchChild(ledger, start, pauseRuleAfter(ledger, run), atNs, out);
}

function endOfRun(job: JobRecord, run: Run, result: RunResult | null): Extract<Change, { type: 'launchEnded' }> {
  const status = result === null ? '' : statusOfResult(result);
  // A monitor that knows of the start also needs the end of a run that had nothing to do.
  const isWanted = !hadNothingToDo(run) || hasNotificationFor(job.notify, 'start');
  const isReported = status === 'success' && isWanted && hasNotificationFor(job.notify, 'success');
  return {
    ...(hadNothingToDo(run) && { hadNothingToDo: true }),
    type: 'launchEnded',
    job: job.name,
    runStamp: run.runStamp,
    status,
    before: job.status,
    result,
    ...(isReported && { isReported }),
  };
}

function launchChild(ledger: Ledger, start: ChildStart, chain: PauseRule, atNs: WallNs, out: Change[]): void {
  const { job, purpose, follows } = start;
  const [child, scheduledAtMs] = [ledger.job(job), wallMsOf(atNs)];
  const listed = child && findUnrepeated(ledger.runs.reads, child, purpose);
  // If this run doesn't take place either, a rerun can start the child without its parents.
  if (listed?.blockedBy !== undefined) addUnrepeated(ledger, { ...listed, blockedBy: [], follows });
  const due = { fromMs: scheduledAtMs, toMs: scheduledAtMs, count: 1, follows, purpose };
  if (child === undefined || (chain.ignoresPauses !== true && skipIfPaused(ledger, child, due, out))) return;
  const startedBy = startedByParents(follows);
  const times = { scheduledAtMs, stampAtNs: atNs, nowNs: atNs };
  const begun = startByRules(ledger, { ...start, cause: 'parent', startedBy, ...times, ...chain }, out);
  if (begun.type !== 'refused') return;
  const { reason } = begun;
  recordSkippedRun(ledger, job, scheduledAtMs, reason, out, 'parent', startedBy);
  concludeAbsence(ledger, { job, purpose, atMs: scheduledAtMs, recordedMs: scheduledAtMs, reason, follows }, out);
}

/**
 * Starts a run without a node, unless the rules of its job prevent this. Because of `concurrency`, the run may have to
 * wait for others. Without `input`, it gets the default parameters.
 */
export function startByRules(ledger: Ledger, given: NewRun, out: Change[]): Begun {
  const stored = ledger.job(given.job);
  if (stored === undefined) return { type: 'refused', reason: because('job_missing', given.job) };
  if (stored.heartbeat !== null) return { type: 'refused', reason: because('job_is_heartbeat', given.job) };
  const job = given.input === undefined ? ledger.withVariables(stored) : { ...stored, params: null };
  // A rerun can complete several cycles at once. Their runs wait for each other, instead of being skipped or replaced.
  const takesTurns = given.cause === 'parent' && given.purpose?.isBelated && isExclusive(job);
  const missing = ledger.findMissingVariable(stored.params);
  const obstacle = findRunObstacle(takesTurns ? { ...job, concurrency: 'queue' } : job, wallMsOf(given.nowNs), missing);
  if (obstacle !== null) return { type: 'refused', reason: obstacle };
  const admission: Admission = takesTurns
    ? { waitsFor: job.openRuns > 0 ? 'queue' : null }
    : admitRun(ledger, given, out);
  if ('reason' in admission) return { type: 'refused', reason: admission.reason };
  const runStamp = openUnplacedRun(ledger, { ...defaultInput(job), ...given }, admission.waitsFor, out);
  return runStamp === null ? { type: 'blocked' } : { type: 'started', runStamp };
}

/** What a run has to wait for, or the reason why it is skipped. */
type Admission = { readonly waitsFor: WaitCause | null } | { readonly reason: Reason };

/** Applies the job's `concurrency` setting to a run that should start now. With `replace`, current runs are stopped. */
export function admitRun(
  ledger: Ledger,
  { job: name, nowNs, input }: Pick<NewRun, 'job' | 'nowNs' | 'input'>,
  out: Change[],
): Admission {
  const job = ledger.job(name);
  const gone = { reason: because('job_missing', name) };
  if (job === undefined) return gone;
  if (job.openRuns === 0) return { waitsFor: null };
  if (job.concurrency === 'replace') {
    replaceOpen(ledger, job, nowNs, out);
    // Replaced runs that were only waiting have ended immediately. If the job is ephemeral, this may have deleted it.
    const left = ledger.job(name);
    return left === undefined ? gone : { waitsFor: left.openRuns === 0 ? null : 'replace' };
  }
  if (job.concurrency !== 'queue') return { waitsFor: null };
  const most = job.queueLimit ?? 1;
  // A delivery always gets a place, and an older one then gives way.
  return job.runsWaiting < most || input?.delivery !== undefined
    ? { waitsFor: 'queue' }
    : { reason: because('queue_limit', most) };
}

/** Stops all running executions of a job, and drops its waiting attempts. */
function replaceOpen(ledger: Ledger, job: JobRecord, nowNs: WallNs, out: Change[]): void {
  const executions = ledger.runs.openRunsOf(job).flatMap((run) => ledger.runs.executionsOf(run));
  for (const record of executions.sort((a, b) => (isEarlier(a, b) ? -1 : 1))) {
    if (record.outcome === 'running') stopExecution(ledger, record, 'replaced', out);
  }
  const waiting: UnplacedWork[] = [];
  ledger.visitWork(job.name, (work) => waiting.push(work) > 0);
  for (const work of waiting) {
    ledger.deleteWork(work);
    if (isFirstAttempt(work.reason)) recordDroppedWork(ledger, work, because('replaced'), nowNs, out);
    const before = repeatedBy(ledger, work);
    if (before !== undefined) markRetryCancelled(ledger, before, 'replaced');
    ledger.runs.change(work, (run) => withStop(run, 'replaced'));
    dropUnplacedWork(ledger, work, nowNs, out);
  }
}

/** The attempt itself has failed without a stop. */
export function markRetryCancelled(ledger: Ledger, attempt: ExecutionRecord, stop: StopReason): void {
  const by = stop === 'request' ? stopRequester(ledger) : {};
  ledger.runs.putExecution({ ...attempt, ...by });
}

/** Returns the attempt that the work repeats. Undefined for first attempts, and if retention has deleted it. */
const repeatedBy = ({ runs }: Ledger, { job, repeats }: UnplacedWork): ExecutionRecord | undefined =>
  repeats === undefined ? undefined : runs.execution(job, stampOf(repeats), nodeOf(repeats));

/**
 * Updates a run after one of its waiting attempts was dropped. This may end the run. If it was a retry, the previous
 * attempt is now the last one on its node. A dropped first attempt doesn't count.
 */
export function dropUnplacedWork(ledger: Ledger, work: UnplacedWork, atNs: WallNs, out: Change[]): void {
  const run = ledger.runs.open(work);
  if (run === undefined) return;
  if (isFirstAttempt(work.reason)) ledger.runs.put({ ...run, pending: run.pending - 1 });
  else {
    const last = repeatedBy(ledger, work) ?? {
      outcome: work.reason === 'rerun' ? 'lost' : 'failed',
      late: null,
      stop: null,
      attempt: 1,
    };
    nodeEnded(ledger, run, last, out);
  }
  settleRun(ledger, work, atNs, out);
}

/**
 * Records the end of executions: stores result and output, updates counters, and then schedules a retry or ends the
 * run. If the job was deleted, the execution's record is deleted as well. If the execution was already recorded as
 * lost, only its actual result is added to the record.
 */
export function applyFinish(ledger: Ledger, command: Finish, out: Change[]): CommandResult {
  for (const item of command.items) finishOne(ledger, item, command.nowNs, out);
  const nowMs = wallMsOf(command.nowNs);
  ledger.runs.history.removeExpired(nowMs);
  ledger.runs.plans.removeExpired(nowMs, command.items.length);
  return DONE;
}

function finishOne(ledger: Ledger, item: FinishItem, nowNs: WallNs, out: Change[]): void {
  const record = ledger.runs.execution(item.job, item.stamp, item.node);
  const job = ledger.job(item.job);
  if (record === undefined) {
    const renamed = ledger.renamed(item);
    if (renamed !== null) finishOne(ledger, renamed, nowNs, out);
    else if (item.resultWithinMs === undefined) correctDeletedRun(ledger, item, out);
    return;
  }
  if (item.resultWithinMs !== undefined) {
    awaitLateResult(ledger, record, item, out);
    return;
  }
  dropDeadline(ledger, record);
  if (job === undefined) {
    finishDeleted(ledger, endOf(record, item), item.output, nowNs, out);
    return;
  }
  if (record.outcome !== 'running') {
    if (record.outcome === 'lost' && record.late === null) correctLostExecution(ledger, job, record, item, nowNs, out);
    return;
  }
  const ended = ledger.runs.withOutput(endOf(record, item), item.output);
  ledger.runs.putExecution(ended);
  noteConnectionWait(ledger, ended);
  ledger.stats.add(statsOfExecution(ended, wallMsOf(nowNs)));
  const counted = ledger.changeProgress(job, countEnd(job, item, isTrialRun(record)));
  if (item.outcome === 'success') addSuccess(ledger.runs, job, record);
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

/** A node gets a few more calls than it has connections, so a run that was handed over on time can still start late. */
function noteConnectionWait(ledger: Ledger, ended: ExecutionRecord): void {
  const { cause, attempt, scheduledAtMs, startedAtNs, measured } = ended;
  if (measured?.connectionWaitMs === undefined || !ledger.hasRules(release09Level)) return;
  if (cause !== 'schedule' || attempt > 1 || !isStartedLate(scheduledAtMs, startedAtNs)) return;
  ledger.runs.change(ended, (run) => (run.waitedFor === undefined ? { ...run, waitedFor: 'connection' } : run));
}

/** The application has accepted the call, so the attempt goes on without its node. */
function awaitLateResult(ledger: Ledger, record: ExecutionRecord, item: FinishItem, out: Change[]): void {
  if (record.outcome !== 'running' || record.awaitsUntilMs !== undefined) return;
  const { startedAtNs, output, resultWithinMs = 0, measured } = item;
  const [job, assignedMs] = [ledger.job(record.job), wallMsOf(record.startedAtNs)];
  const untilMs = Math.min(
    assignedMs + resultWithinMs,
    job === undefined ? Infinity : deadlineOf(ledger.runs, job, record),
  );
  const accepted = withMoreOutput(ledger, { ...record, startedAtNs, ...detailsOf({ measured }) }, output);
  awaitResult(ledger, accepted, wallMs(Math.ceil(untilMs)));
  out.push({ type: 'executionDetached', id: executionId(record.stamp, record.node) });
}

/** Removes what only an attempt has that is running elsewhere. */
const withoutWait = ({ awaitsUntilMs: _, shortOutput: __, ...record }: ExecutionRecord): ExecutionRecord => record;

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
  ...(record.awaitsUntilMs === undefined ? withoutProgress(record, item) : withoutWait(record)),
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
 * its run, with all consequences.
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
  const corrected: ExecutionRecord = {
    ...lost,
    late: outcome,
    ...detailsOf({ values: item.values, hadNothingToDo: item.hadNothingToDo }),
  };
  // The record of a node's lost attempt keeps the explanation as its output. A report from elsewhere adds to it.
  const { output, droppedBytes } = item;
  const { shortOutput: _, ...rest } = { ...corrected, outputBytes: output.length, droppedBytes };
  ledger.runs.putExecution(hadNoResult(lost) ? ledger.runs.withOutput(rest, output) : corrected);
  if (outcome !== 'success') return;
  addSuccess(ledger.runs, job, corrected);
  ledger.changeProgress(job, successOf(job, item, isTrialRun(lost)));
  const before = ledger.runs.get(corrected);
  if (before === undefined || isRepeated(ledger, corrected)) return;
  const counted = countLateSuccess(before, corrected);
  if (before.result === null) ledger.runs.put(counted);
  else announceResult(ledger, endRun(ledger, counted, before.endedAtMs), nowNs, out, before);
}

/** Whether another attempt has repeated this one, or is waiting to do so. */
function isRepeated(ledger: Ledger, lost: ExecutionRecord): boolean {
  const attempts = ledger.runs.executionsOf(lost);
  const waiting: UnplacedWork[] = [];
  ledger.visitWork(lost.job, (work) => work.runStamp !== lost.runStamp || waiting.push(work) > 0);
  return [...attempts, ...waiting].some(({ repeats }) => repeats === executionId(lost.stamp, lost.node));
}

/** Returns the counters of a job after an execution has ended. A trial doesn't change when the job last succeeded or failed. */
function countEnd(job: JobRecord, item: FinishItem, isTrial: boolean): Partial<Progress> {
  const executionsRunning = job.executionsRunning - 1;
  if (item.outcome === 'success') return { executionsRunning, ...successOf(job, item, isTrial) };
  const lastError = isTrial ? job.lastError : later(job.lastError, instantOfNs(item.finishedAtNs));
  return { executionsRunning, errorCount: job.errorCount + 1, lastError };
}

const successOf = (
  job: JobRecord,
  { finishedAtNs }: FinishItem,
  isTrial: boolean,
): Pick<JobRecord, 'successCount' | 'lastSuccess'> => ({
  successCount: job.successCount + 1,
  lastSuccess: isTrial ? job.lastSuccess : later(job.lastSuccess, instantOfNs(finishedAtNs)),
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
  const dueAtMs = reason === 'retry' ? item.retryAtMs : wallMsOf(nowNs);
  if (dueAtMs >= deadlineOf(ledger.runs, job, ended)) return null;
  return {
    stamp: ledger.allotStamp(nowNs),
    job: ended.job,
    runStamp: ended.runStamp,
    attempt: ended.attempt + 1,
    scheduledAtMs: ended.scheduledAtMs,
    cause: ended.cause,
    reason,
    dueAtMs,
    node: reason === 'retry' || keepsItsNodes(job) ? ended.node : (ended.input?.node ?? null),
    waits: null,
    repeats: executionId(ended.stamp, ended.node),
  };
}

function endOfNode(ledger: Ledger, ended: ExecutionRecord, nowNs: WallNs, out: Change[]): void {
  const run = ledger.runs.open(ended);
  if (run === undefined) return;
  nodeEnded(ledger, run, ended, out);
  settleRun(ledger, ended, nowNs, out);
}

/** Updates a run after its last attempt on a node has ended. If too many nodes have failed, stops the rollout. */
function nodeEnded(ledger: Ledger, before: Run, last: Parameters<typeof countNode>[1], out: Change[]): void {
  const run = countNode(before, last);
  const { failed } = run;
  ledger.runs.put(run);
  if (failed > before.failed && failed >= (ledger.job(run.job)?.rollout?.stopAfter ?? Number.POSITIVE_INFINITY))
    leaveOutNodes(ledger, run, (nodes) => because('rollout_stopped', failed, nodes), out);
}

/**
 * Called when a node could start a run, but the job was disabled. If the run has already started on other nodes, it
 * leaves out the remaining ones. Returns false if it hasn't started yet.
 */
export function endDisabledRun(ledger: Ledger, work: UnplacedWork, nowNs: WallNs, out: Change[]): boolean {
  const run = ledger.runs.open(work);
  if (run === undefined || !hasStarted(ledger, run)) return false;
  leaveOutNodes(ledger, run, (nodes) => because('disabled_during_run', nodes), out);
  settleRun(ledger, work, nowNs, out);
  return true;
}

/**
 * Cancels the start of a run on all nodes on which it hasn't started, and records the reason. These nodes count as failed,
 * because the run must not succeed without them, even if a node that was lost reports a success.
 */
function leaveOutNodes(ledger: Ledger, run: Run, reasonOf: (nodes: number) => Reason, out: Change[]): void {
  const remaining = waitingWorkOf(ledger, run.job, run.runStamp);
  if (remaining.length === 0) return;
  for (const work of remaining) ledger.deleteWork(work);
  const reason = reasonOf(remaining.length);
  const failedNodes = remaining.flatMap(({ node }) => node ?? []);
  ledger.runs.put({
    ...run,
    pending: run.pending - remaining.length,
    failed: run.failed + remaining.length,
    reason,
    failedNodes,
  });
  recordAbsence(ledger, { ...skippedAt(run.job, run.scheduledAtMs, reason), isDue: false }, out);
}
