import {
  compareInstants,
  executionId,
  type Instant,
  instantOfNs,
  type WallNs,
  wallMs,
  wallMsOf,
} from '../../common/units.ts';
import { awaitResult, dropDeadline, withMoreOutput } from '../inbound/deadlines.ts';
import type { JobRecord, Progress } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import { release09Level } from '../machine/command-levels.ts';
import { type CommandResult, DONE } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { hasNotificationFor, hasRunAlarm } from '../notifications/notify-policy.ts';
import { addSuccess } from '../reruns/run-series.ts';
import { announceResult } from './close-run.ts';
import type { Finish, FinishItem } from './command-fields.ts';
import { nodeEnded } from './drop-work.ts';
import { endRun } from './end-run.ts';
import { hadNoResult } from './ending-rows.ts';
import { enterRun, settleRun } from './entrance/enter-run.ts';
import { detailsOf } from './execution-result.ts';
import { correctDeletedRun, finishDeleted } from './history/deleted-runs.ts';
import { statsOfExecution } from './history/minute-stats.ts';
import { hasSurplusExecutions } from './history/retention.ts';
import { isForPast } from './job-health.ts';
import { isStartedLate, isWorkDisabled, keepsItsNodes, noRetry } from './launch-rules.ts';
import { runLimits } from './limits.ts';
import { openUnplacedWork } from './open-attempt.ts';
import type { ExecutionRecord, UnplacedWork } from './records.ts';
import { countLateSuccess } from './run-results.ts';
import { deadlineOf } from './run-timeout.ts';
import { isTrialRun } from './runs.ts';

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
  const counted = ledger.changeProgress(job, countEnd(ledger, job, record, item));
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
  ledger.changeProgress(job, successOf(ledger, job, lost, item));
  const before = ledger.runs.get(corrected);
  if (before === undefined || isRepeated(ledger, corrected)) return;
  const counted = countLateSuccess(before, corrected);
  if (before.result === null) {
    ledger.runs.put(counted);
    return;
  }
  const ended = endRun(ledger, counted, before.endedAtMs);
  for (const child of announceResult(ledger, ended, nowNs, out, before)) enterRun(ledger, child, out);
}

/** Whether another attempt has repeated this one, or is waiting to do so. */
function isRepeated(ledger: Ledger, lost: ExecutionRecord): boolean {
  const attempts = ledger.runs.executionsOf(lost);
  const waiting: UnplacedWork[] = [];
  ledger.visitWork(lost.job, (work) => work.runStamp !== lost.runStamp || waiting.push(work) > 0);
  return [...attempts, ...waiting].some(({ repeats }) => repeats === executionId(lost.stamp, lost.node));
}

/** Returns the counters of a job after an execution has ended. A trial doesn't change when the job last succeeded or failed. */
function countEnd(ledger: Ledger, job: JobRecord, record: ExecutionRecord, item: FinishItem): Partial<Progress> {
  const executionsRunning = job.executionsRunning - 1;
  if (item.outcome === 'success') return { executionsRunning, ...successOf(ledger, job, record, item) };
  const lastError = isTrialRun(record) ? job.lastError : later(job.lastError, instantOfNs(item.finishedAtNs));
  return { executionsRunning, errorCount: job.errorCount + 1, lastError };
}

/** Monitors watch the time of the last success, so a backfill of earlier days must not hide that the job has stopped working. */
function successOf(
  ledger: Ledger,
  job: JobRecord,
  record: ExecutionRecord,
  { finishedAtNs }: FinishItem,
): Pick<JobRecord, 'successCount' | 'lastSuccess'> {
  const purpose = record.cause === 'schedule' ? undefined : ledger.runs.get(record)?.purpose;
  const isCurrent = !isTrialRun(record) && (purpose === undefined || !isForPast(job, purpose));
  const lastSuccess = isCurrent ? later(job.lastSuccess, instantOfNs(finishedAtNs)) : job.lastSuccess;
  return { successCount: job.successCount + 1, lastSuccess };
}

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
