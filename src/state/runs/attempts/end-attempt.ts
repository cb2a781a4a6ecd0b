import { assertNever } from '../../../common/assert.ts';
import { attemptIdOf, type WallNs, wallMs, wallMsOf } from '../../../common/units.ts';
import { withFields } from '../../../common/with-fields.ts';
import { awaitResult, dropDeadline, withMoreOutput } from '../../inbound/deadlines.ts';
import type { Change } from '../../machine/changes.ts';
import { type CommandResult, DONE } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { hasNotificationFor, hasRunAlarm } from '../../notifications/notify-policy.ts';
import { inflated, plainLengthOf, plainOutput } from '../../outputs/compressed-outputs.ts';
import { quotableOutput } from '../../outputs/printed-passwords.ts';
import { withheldOutput } from '../../outputs/withheld-output.ts';
import { withSharedKey } from '../../problems/named-errors.ts';
import { addSuccess } from '../../reruns/run-series.ts';
import type { AttemptReport, FinishItem } from '../command-fields.ts';
import { settleRun } from '../entrance/enter-run.ts';
import { countAttempts, utcDayOf } from '../history/attempt-counts.ts';
import { correctDeletedRun, finishDeleted, lostAttemptKey } from '../history/deleted-runs.ts';
import { hasSurplusAttempts, isTurnToPrune } from '../history/retention.ts';
import { isStartedLate } from '../launch/launch-rules.ts';
import { noteNodeResult } from '../node-rows/node-results.ts';
import { planAttemptsChanged } from '../planned/plan-events.ts';
import { removeExpiredPlans } from '../planned/plan-expiry.ts';
import { retryWaits } from '../planned/plan-queue.ts';
import { because } from '../reasons/reasons.ts';
import type { AttemptRecord } from '../records.ts';
import { countResult } from '../results/job-counters.ts';
import { hasSucceeded } from '../results/run-results.ts';
import { nextAttempt } from '../retries/retries.ts';
import { releasedMsOf } from '../timing/held-work.ts';
import { nodeEnded, repeatedBy } from '../waiting/drop-work.ts';
import { waitAgain } from '../waiting/returned-attempts.ts';
import { detailsOf } from './attempt-result.ts';
import { type AttemptState, firstResultOf, isReportedByApplication, plainStates } from './attempt-state.ts';
import { countingAttemptOf, recordLateResult, withLateResult } from './late-result.ts';
import { openUnplacedWork } from './open-attempt.ts';
import { deadlineOf } from './run-timeout.ts';

/**
 * - `accepted`: the application has answered the call with 202.
 * - `loss`: the leader has given up waiting.
 * - `result`: the node has seen the end, or a ping has arrived.
 * - `report`: the application says how its work has ended.
 */
export type ReportKind = 'accepted' | 'loss' | 'result' | 'report';

type Transition = 'detach' | 'finish' | 'correct' | 'review' | 'ignore';

/** What a report does to an attempt in each state. Nodes and applications repeat their reports, so many are ignored. */
export const transitions: Readonly<Record<AttemptState['type'], Readonly<Record<ReportKind, Transition>>>> = {
  running: { accepted: 'detach', loss: 'finish', result: 'finish', report: 'finish' },
  awaited: { accepted: 'ignore', loss: 'finish', result: 'finish', report: 'finish' },
  lost: { accepted: 'ignore', loss: 'ignore', result: 'correct', report: 'correct' },
  ended: { accepted: 'ignore', loss: 'ignore', result: 'ignore', report: 'review' },
  reported: { accepted: 'ignore', loss: 'ignore', result: 'ignore', report: 'ignore' },
  corrected: { accepted: 'ignore', loss: 'ignore', result: 'ignore', report: 'ignore' },
};

export function applyFinish(
  ledger: Ledger,
  { items, nowNs }: { readonly items: readonly AttemptReport[]; readonly nowNs: WallNs },
  out: Change[],
): CommandResult {
  const first = out.length;
  for (const item of items) endAttempt(ledger, withSharedKey(ledger.overlay, item), nowNs, out);
  const nowMs = wallMsOf(nowNs);
  ledger.runs.history.removeExpired(nowMs);
  const deletedJobs = out.slice(first).filter(({ type }) => type === 'jobDeleted').length;
  if (deletedJobs > 0) ledger.runs.history.keepUpWithDeletions(nowMs, deletedJobs);
  removeExpiredPlans(ledger, nowMs, items.length);
  return DONE;
}

/** The one exit of attempts: results, losses and reports all come through here, in time or late. */
function endAttempt(ledger: Ledger, given: AttemptReport, nowNs: WallNs, out: Change[]): void {
  const found = findAttempt(ledger, given);
  if (found === undefined) return;
  const { record, item, isDeleted } = found;
  const transition = transitions[record.state.type][kindOf(item)];
  switch (transition) {
    case 'detach':
      detach(ledger, record, inflated(item), out);
      break;
    case 'finish':
      finishOrReturn(ledger, record, item, nowNs, out);
      break;
    case 'correct':
      if (isDeleted) correctDeletedRun(ledger, record, inflated(item), out);
      else recordLateResult(ledger, record, item, nowNs, out);
      break;
    case 'review':
      if (item.outcome !== record.state.result) recordLateResult(ledger, record, item, nowNs, out);
      else if (item.isByApplication) confirm(ledger, record, item);
      break;
    case 'ignore':
      break;
    default:
      assertNever(transition);
  }
}

function finishOrReturn(
  ledger: Ledger,
  record: AttemptRecord,
  item: AttemptReport,
  nowNs: WallNs,
  out: Change[],
): void {
  const awaited = item.outcome === 'lost' ? 'node' : 'connection';
  const waitsAgain =
    item.isReturned === true && record.state.type === 'running' && waitAgain(ledger, record, awaited, nowNs, out);
  if (!waitsAgain) finish(ledger, record, item, nowNs, out);
  const planned = record.startedBy?.how === 'plan' ? ledger.runs.open(record) : undefined;
  if (planned !== undefined) planAttemptsChanged(ledger.runs, planned, ledger.runs.attemptsOfRun(planned));
}

interface FoundAttempt {
  readonly record: AttemptRecord;
  /** The report, with the current name of the job. */
  readonly item: AttemptReport;
  /** Whether it is a lost attempt that has outlived its job. */
  readonly isDeleted: boolean;
}

function findAttempt(ledger: Ledger, item: AttemptReport): FoundAttempt | undefined {
  const record = ledger.runs.attempt(item.job, item.stamp, item.node);
  if (record !== undefined) return { record, item, isDeleted: false };
  const renamed = ledger.renamed(item);
  if (renamed !== null) return findAttempt(ledger, renamed);
  const lost = ledger.overlay.table('attempts').get(lostAttemptKey(attemptIdOf(item.stamp, item.node)));
  return lost && { record: lost, item, isDeleted: true };
}

function kindOf({ resultWithinMs, outcome, isByApplication }: AttemptReport): ReportKind {
  if (resultWithinMs !== undefined) return 'accepted';
  if (outcome === 'lost') return 'loss';
  return isByApplication ? 'report' : 'result';
}

const stateAfter = ({ outcome, isByApplication }: AttemptReport): AttemptState =>
  isByApplication && outcome !== 'lost' ? { type: 'reported', result: outcome } : plainStates[outcome];

/** The result stays, but only the report has the application's output and error. */
function confirm(ledger: Ledger, record: AttemptRecord, item: AttemptReport): void {
  const reported = withLateResult(ledger, record, item);
  ledger.runs.putAttempt({ ...reported, state: stateAfter(item) });
}

/** Stores result and output, updates the counters, and then schedules a retry or ends the run. */
function finish(ledger: Ledger, record: AttemptRecord, item: AttemptReport, nowNs: WallNs, out: Change[]): void {
  dropDeadline(ledger, record);
  const job = ledger.job(item.job);
  if (job === undefined) {
    const plain = inflated(item);
    finishDeleted(ledger, endOf(record, plain), plain.output, nowNs, out);
    return;
  }
  const ended = ledger.runs.withOutput(endOf(record, item), item.output);
  ledger.runs.putAttempt(ended);
  noteConnectionWait(ledger, ended);
  const succeeded = Number(firstResultOf(ended) === 'success');
  countAttempts(ledger.overlay.table('attemptDays'), {
    day: utcDayOf(wallMsOf(nowNs)),
    succeeded,
    failed: 1 - succeeded,
  });
  noteIgnoredRetry(ledger, ended);
  const attemptsRunning = job.attemptsRunning - 1;
  const counted = ledger.changeProgress(job, { attemptsRunning, ...countResult(ledger, job, record, item) });
  if (item.outcome === 'success') addSuccess(ledger.runs, job, record);
  const again = nextAttempt(ledger, counted, ended, item, nowNs);
  out.push({
    type: 'attemptEnded',
    id: attemptIdOf(item.stamp, item.node),
    job: item.job,
    runStamp: record.runStamp,
    outcome: item.outcome,
    hasSurplus: hasSurplusAttempts(counted) && isTurnToPrune(ledger.runs.get(record)),
    node: item.node,
    attempt: record.attempt,
    startedAtNs: item.startedAtNs,
    finishedAtNs: item.finishedAtNs,
    outputBytes: ended.outputBytes,
    hasRetentionAge: job.retention !== null && job.retention.age !== null,
    isRetried: again !== null,
    ephemeral: job.ephemeral
      ? {
          ownerEmail: job.ownerEmail,
          notify: job.notify,
          output: quotedOutputOf(item),
          measured: item.measured,
          ending: item.ending,
        }
      : null,
    ...(hasNotificationFor(job.notify, 'output') || hasRunAlarm(job.notify) ? { isReported: true } : {}),
  });
  if (again === null) endOfNode(ledger, ended, nowNs, out);
  else {
    openUnplacedWork(ledger, again, counted, out);
    retryWaits(ledger, again, nowNs, out);
  }
}

/** A node gets a few more calls than it has connections, so a run that was handed over on time can still start late. */
function noteConnectionWait(ledger: Ledger, ended: AttemptRecord): void {
  const { cause, attempt, startedAtNs, measured } = ended;
  if (measured?.connectionWaitMs === undefined) return;
  if (cause !== 'schedule' || attempt > 1 || !isStartedLate(releasedMsOf(ended), startedAtNs)) return;
  ledger.runs.change(ended, (run) => (run.waitedFor === undefined ? { ...run, waitedFor: 'connection' } : run));
}

/** A retry has the same `webhook-id`. An application that still remembers it answers at once, without doing the work. */
function noteIgnoredRetry(ledger: Ledger, attempt: AttemptRecord): void {
  const isInferred = attempt.state.type === 'ended' && hasSucceeded(attempt);
  const before = isInferred ? repeatedBy(ledger, attempt) : undefined;
  if (before === undefined || !isReportedByApplication(before) || hasSucceeded(before)) return;
  ledger.runs.change(attempt, (run) => ({ ...run, reason: run.reason ?? because('retry_may_be_ignored') }));
}

/** The application has accepted the call, so the attempt goes on without its node. */
function detach(ledger: Ledger, record: AttemptRecord, item: FinishItem, out: Change[]): void {
  const { startedAtNs, output, resultWithinMs = 0, measured } = item;
  const [job, assignedMs] = [ledger.job(record.job), wallMsOf(record.startedAtNs)];
  const untilMs = Math.min(
    assignedMs + resultWithinMs,
    job === undefined ? Infinity : deadlineOf(ledger.runs, job, record),
  );
  const accepted = withMoreOutput(ledger, { ...record, startedAtNs, ...detailsOf({ measured }) }, output);
  awaitResult(ledger, accepted, wallMs(Math.ceil(untilMs)));
  out.push({ type: 'attemptDetached', id: attemptIdOf(record.stamp, record.node), job: record.job });
}

/** The last report of an attempt that runs elsewhere contains its earlier output. */
const quotedOutputOf = (item: FinishItem): Uint8Array =>
  item.failedProcessor === undefined
    ? quotableOutput(plainOutput(item, item.output), item.printedPasswords)
    : withheldOutput(item.failedProcessor);

const withoutOutput = ({ shortOutput: _, ...record }: AttemptRecord): AttemptRecord => record;

/** If an attempt couldn't be stopped, and has ended by itself, its own result counts. */
function withoutProgress(running: AttemptRecord, { outcome }: FinishItem): AttemptRecord {
  if (running.progress === undefined) return running;
  const { progress, ...record } = running;
  if (!progress.isStopRefused || outcome === 'lost') return record;
  const { stoppedBy: _, ...others } = record;
  return { ...others, stop: null };
}

/** Returns the record of an attempt that has ended. */
const endOf = (record: AttemptRecord, item: AttemptReport): AttemptRecord =>
  withFields(record.state.type === 'awaited' ? withoutOutput(record) : withoutProgress(record, item), {
    startedAtNs: item.startedAtNs,
    finishedAtNs: item.finishedAtNs,
    state: stateAfter(item),
    outputBytes: plainLengthOf(item),
    droppedBytes: item.droppedBytes,
    wiped: false,
    ...detailsOf(item),
  });

function endOfNode(ledger: Ledger, ended: AttemptRecord, nowNs: WallNs, out: Change[]): void {
  const run = ledger.runs.open(ended);
  if (run === undefined) return;
  const counting = countingAttemptOf(ledger, ended);
  noteNodeResult(ledger, run, counting);
  nodeEnded(ledger, run, counting, out);
  settleRun(ledger, ended, nowNs, out);
}
