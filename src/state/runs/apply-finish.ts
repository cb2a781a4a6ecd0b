import { executionId, type WallNs, wallMs, wallMsOf } from '../../common/units.ts';
import { withFields } from '../../common/with-fields.ts';
import { awaitResult, dropDeadline, withMoreOutput } from '../inbound/deadlines.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import { type CommandResult, DONE } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { hasNotificationFor, hasRunAlarm } from '../notifications/notify-policy.ts';
import { addSuccess } from '../reruns/run-series.ts';
import type { Finish, FinishItem } from './command-fields.ts';
import { nodeEnded, repeatedBy } from './drop-work.ts';
import { hadNoResult } from './ending-rows.ts';
import { settleRun } from './entrance/enter-run.ts';
import { detailsOf } from './execution-result.ts';
import { correctDeletedRun, finishDeleted } from './history/deleted-runs.ts';
import { statsOfExecution } from './history/minute-stats.ts';
import { hasSurplusExecutions } from './history/retention.ts';
import { countResult } from './job-counters.ts';
import { countingAttemptOf, recordLateResult } from './late-result.ts';
import { isStartedLate, isWorkDisabled, keepsItsNodes, noRetry } from './launch-rules.ts';
import { runLimits } from './limits.ts';
import { openUnplacedWork } from './open-attempt.ts';
import { because } from './reasons.ts';
import type { ExecutionRecord, UnplacedWork } from './records.ts';
import { hasSucceeded } from './run-results.ts';
import { deadlineOf } from './run-timeout.ts';

export const limits = {
  /** With `on_lost: rerun`, a call whose result doesn't arrive is repeated this often, or `retries` times if that is more. */
  unansweredRepetitions: 3,
} as const;

/**
 * Records the end of executions: stores result and output, updates counters, and then schedules a retry or ends the
 * run. If the job was deleted, the execution's record is deleted as well. If the execution was already recorded as
 * ended, this is a late result.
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
    recordLateResult(ledger, job, record, item, nowNs, out);
    return;
  }
  const ended = ledger.runs.withOutput(endOf(record, item), item.output);
  ledger.runs.putExecution(ended);
  noteConnectionWait(ledger, ended);
  ledger.stats.add(statsOfExecution(ended, wallMsOf(nowNs)));
  noteIgnoredRetry(ledger, record, item);
  const executionsRunning = job.executionsRunning - 1;
  const counted = ledger.changeProgress(job, { executionsRunning, ...countResult(ledger, job, record, item) });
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
  if (measured?.connectionWaitMs === undefined) return;
  if (cause !== 'schedule' || attempt > 1 || !isStartedLate(scheduledAtMs, startedAtNs)) return;
  ledger.runs.change(ended, (run) => (run.waitedFor === undefined ? { ...run, waitedFor: 'connection' } : run));
}

/** A retry has the same `webhook-id`. An application that still remembers it answers at once, without doing the work. */
function noteIgnoredRetry(ledger: Ledger, attempt: ExecutionRecord, { outcome }: FinishItem): void {
  const isInferred = outcome === 'success' && attempt.isReported !== true;
  const before = isInferred ? repeatedBy(ledger, attempt) : undefined;
  if (before?.isReported !== true || hasSucceeded(before)) return;
  ledger.runs.change(attempt, (run) => ({ ...run, reason: run.reason ?? because('retry_may_be_ignored') }));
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
  out.push({ type: 'executionDetached', id: executionId(record.stamp, record.node), job: record.job });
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
const endOf = (record: ExecutionRecord, item: FinishItem): ExecutionRecord =>
  withFields(record.awaitsUntilMs === undefined ? withoutProgress(record, item) : withoutWait(record), {
    startedAtNs: item.startedAtNs,
    finishedAtNs: item.finishedAtNs,
    outcome: item.outcome,
    outputBytes: item.output.length,
    droppedBytes: item.droppedBytes,
    wiped: false,
    ...detailsOf(item),
  });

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
  if (ended.stop !== null || ended.isSurplus === true || item.retryAtMs === noRetry) return null;
  const reason = ended.outcome === 'lost' ? 'rerun' : 'retry';
  const wanted =
    reason === 'rerun' ? repeatsLoss(job, ended) : ended.outcome === 'failed' && ended.attempt <= job.retries;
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

/** An application that never reports must not be called for ever without an alarm. */
function repeatsLoss({ onLost, retries }: JobRecord, lost: ExecutionRecord): boolean {
  return onLost === 'rerun' && (!hadNoResult(lost) || lost.attempt <= Math.max(limits.unansweredRepetitions, retries));
}

function endOfNode(ledger: Ledger, ended: ExecutionRecord, nowNs: WallNs, out: Change[]): void {
  const run = ledger.runs.open(ended);
  if (run === undefined) return;
  nodeEnded(ledger, run, countingAttemptOf(ledger, ended), out);
  settleRun(ledger, ended, nowNs, out);
}
