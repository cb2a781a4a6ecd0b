import { assertNever } from '../../common/assert.ts';
import { attemptIdOf, type JobName, nodeName, stamp, type WallMs, wallMsOf, wallNs } from '../../common/units.ts';
import { noNode } from '../inbound/records.ts';
import type { JobRecord } from '../jobs/records.ts';
import { limits as changeLimits } from '../machine/changes.ts';
import type { TableReader } from '../machine/overlay.ts';
import { firstResultOf } from '../runs/attempts/attempt-state.ts';
import { unknownEnding } from '../runs/attempts/endings.ts';
import { hostOf } from '../runs/calls/hosts.ts';
import { runsFor } from '../runs/chains/parent-nodes.ts';
import { isPart } from '../runs/launch/purposes.ts';
import type { RowLedger } from '../runs/node-rows/row-ledger.ts';
import { reasonRows } from '../runs/reasons/reason-rows.ts';
import type { Reason } from '../runs/reasons/reasons.ts';
import { because, isCutShortByHours } from '../runs/reasons/reasons.ts';
import type { AttemptRecord, Run, RunNote } from '../runs/records.ts';
import { hasSucceeded, lastAttempts } from '../runs/results/run-results.ts';
import { visitSeparateAttempts } from '../runs/storage/attempt-reads.ts';
import type { RunLedger } from '../runs/storage/run-ledger.ts';
import { releasedMsOf } from '../runs/timing/held-work.ts';
import {
  causeOf,
  causeOfFailure,
  causeOfHost,
  causeOfMissingNode,
  causeOfObstacle,
  causeOfReason,
  groupOf,
  shorten,
} from './causes.ts';
import type { ProblemLedger } from './problem-ledger.ts';
import type { AffectedRun, ProblemCause, RunEvidence } from './records.ts';
import { readFailure } from './stored-failure.ts';

/* What a run that has failed, was missed or started late shows about its cause. */

export interface TroubleLedgers {
  readonly problems: ProblemLedger;
  readonly runs: RunLedger;
  readonly nodeRows: RowLedger;
}

/** A run that has gone wrong, and what has caused it as far as the run itself shows. */
export interface Trouble {
  readonly cause: ProblemCause;
  readonly evidence: RunEvidence;
  readonly sinceMs: WallMs;
  /** Whether this is the end of a run that the leader has assigned late, so that it was examined at its start too. */
  readonly wasExamined?: boolean;
}

export const noEvidence = {
  node: nodeName(''),
  attempt: 0,
  finishedAtNs: wallNs(0n),
  durationMs: 0,
  error: '',
  line: '',
  context: [],
  reason: null,
} as const;

/** Number of further nodes whose errors are stored with a failed run. */
export const NAMED_NODES = 10;

/** `job`: the job whose problem this is. For an instance, it isn't the job of the attempt. */
export function failureOfAttempt(job: JobName, attempt: AttemptRecord) {
  const ending = readFailure(attempt) ?? unknownEnding;
  return { cause: causeOfFailure(job, attempt.node, ending), line: ending.line };
}

type RunReads = Pick<RunLedger, 'attemptsOfRun'> & { readonly reads: Pick<TableReader, 'scan'> };

/** If a rerun on the failed nodes fails everywhere, the job has still succeeded on the other nodes before. */
function followsSuccesses({ reads }: RunReads, { job, purpose, series }: Run): boolean {
  if (series !== undefined) return series.succeeded.length > 0;
  return isPart(purpose) && runsFor(reads, { name: job }, purpose).some(({ succeeded }) => succeeded > 0);
}

/** `filed`: the error of the job's problem. An attempt with this error explains the run best. */
export function troubleOfFailure(runs: RunReads, run: Run, filed?: ProblemCause, job = run.job): Trouble {
  const { runStamp, scheduledAtMs: dueMs, result, reason } = run;
  const allAttempts = runs.attemptsOfRun(run);
  const attempts = lastAttempts(allAttempts);
  const unsuccessful = attempts.filter((one) => !hasSucceeded(one) && one.state.result !== 'running');
  const causeOfAttempt = (one: AttemptRecord): ProblemCause => failureOfAttempt(job, one).cause;
  const own = unsuccessful.filter(({ stop }) => stop === null);
  const typical = filed && own.findLast((one) => groupOf(causeOfAttempt(one)) === groupOf(filed));
  // A stop says nothing about the cause. If the run has only failed because it didn't start on all nodes,
  // it has no failed attempt.
  const last = typical ?? own.at(-1) ?? unsuccessful.at(-1) ?? attempts.at(-1);
  const isPartial = result === 'partially_failed' || followsSuccesses(runs, run);
  const state = isPartial ? 'partially_failed' : result === 'lost' ? result : 'failed';
  const atMs = last === undefined ? run.endedAtMs : wallMsOf(last.finishedAtNs);
  const sinceMs = allAttempts[0] === undefined ? atMs : wallMsOf(allAttempts[0].startedAtNs);
  const failure = last && readFailure(last);
  const ending = failure ?? unknownEnding;
  const { code, value, error, line, context } = ending;
  const { node = nodeName(''), attempt = 0 } = last ?? {};
  const cause =
    failure == null && reason !== undefined
      ? causeOfReason('incomplete', reason, reason.code)
      : causeOfFailure(job, node, ending);
  const others = unsuccessful.filter((one) => one !== last);
  const named = others.slice(0, NAMED_NODES).map((one) => ({ node: one.node, cause: causeOfAttempt(one) }));
  const attemptId = last === undefined ? '' : attemptIdOf(last.stamp, node);
  const evidence: RunEvidence = {
    run: { state, runStamp, dueMs, atMs, count: 1, attemptId },
    node,
    attempt,
    startedMs: last === undefined ? atMs : wallMsOf(last.startedAtNs),
    finishedAtNs: last?.finishedAtNs ?? wallNs(0n),
    durationMs: last === undefined ? 0 : Math.max(0, Number((last.finishedAtNs - last.startedAtNs) / 1_000_000n)),
    error,
    line: shorten(line),
    context: (code === 'http_status' ? [line, ...context] : context).slice(0, 2).map((one) => shorten(one)),
    reason: null,
    way: { code, value },
    cause,
    ...(others.length > 0 && { others: { count: others.length, named } }),
    ...(isCutShortByHours(reason) && { remark: reason }),
  };
  return { cause, evidence, sinceMs };
}

/** A time limit is computed before its attempt reaches the node. */
const CLOSING_SLACK_MS = 5_000;

/** A node only knows how long a limit was. If the end of the job's hours has set it, its length explains nothing. */
export function withClosing(trouble: Trouble, { closing }: Run): Trouble {
  const { evidence } = trouble;
  if (evidence.way?.code !== 'time_limit' || evidence.remark !== undefined || closing === undefined) return trouble;
  const limitAtMs = evidence.startedMs + Number(evidence.way.value);
  if (Math.abs(limitAtMs - closing.atMs) > CLOSING_SLACK_MS) return trouble;
  return { ...trouble, evidence: { ...evidence, remark: because('stopped_by_hours', closing.localTime) } };
}

export function troubleOfMiss(job: JobRecord, { reason, fromMs, toMs, count }: RunNote): Trouble {
  const run = { state: 'missed', runStamp: stamp(0n), dueMs: fromMs, atMs: toMs, count, attemptId: '' } as const;
  const evidence = { ...noEvidence, run, startedMs: fromMs, reason };
  return { cause: causeOfMiss(job, reason), evidence, sinceMs: fromMs };
}

function causeOfMiss(job: JobRecord, reason: Reason): ProblemCause {
  const { problem } = reasonRows[reason.code];
  switch (problem) {
    case 'no_server':
      return causeOf(problem, { effect: 'missed' }, '');
    case 'no_node':
      return reason.code === 'node_cordoned'
        ? causeOfHost(reason.values[0] ?? '', 'cordoned')
        : causeOfMissingNode(job);
    case 'absent_node':
      return causeOf('node_down', { node: reason.values[1] });
    case 'quarantine':
    case 'unaccounted':
      return causeOf(problem);
    case 'obstacle':
    case null:
      return causeOfObstacle(reason);
    default:
      return assertNever(problem);
  }
}

/** Returns the first attempt of a scheduled run if it started late. In a rollout, the others always start later. */
export function findLateStart(runs: RunLedger, run: Run): AttemptRecord | undefined {
  if (run.cause !== 'schedule') return undefined;
  const lateFromMs = releasedMsOf(run) + changeLimits.lateNotificationThresholdMs;
  const isLate = ({ startedAtNs }: AttemptRecord): boolean => wallMsOf(startedAtNs) > lateFromMs;
  // Each start of a rollout asks, and its first attempt usually has the answer.
  let areAllLate = run.attempts.every(isLate);
  visitSeparateAttempts(runs.reads, run, (attempt) => {
    areAllLate &&= isLate(attempt);
    return areAllLate;
  });
  const [first] = areAllLate ? runs.attemptsOfRun(run) : [];
  return first?.attempt === 1 && firstResultOf(first) !== 'lost' && first.node !== noNode ? first : undefined;
}

export function troubleOfLateStart(job: JobRecord, run: Run, first: AttemptRecord): Trouble {
  const { runStamp, waitedFor = 'node' } = run;
  const dueMs = releasedMsOf(run);
  const [atMs, attemptId] = [wallMsOf(first.startedAtNs), attemptIdOf(first.stamp, first.node)];
  const causes = {
    launch: causeOf('no_server'),
    pool: causeOf('full_pool', { pool: job.pool ?? '' }),
    nodes: causeOf('awaited_node'),
    node: causeOf('busy_node', { busyNode: first.node }),
    connection: causeOf('busy_host', { host: hostOf(job) ?? '' }),
    burst: causeOf('burst'),
  };
  const isOwn = waitedFor === 'queue' || waitedFor === 'replace' || waitedFor === 'job';
  const cause = isOwn ? causeOf('earlier_runs', { job: job.name }) : causes[waitedFor];
  const late: AffectedRun = { state: 'late', runStamp, dueMs, atMs, count: 1, attemptId };
  return {
    cause,
    evidence: { ...noEvidence, run: late, node: first.node, attempt: 1, startedMs: atMs, cause },
    sinceMs: dueMs,
    wasExamined: run.result !== null && run.waitedFor !== undefined,
  };
}
