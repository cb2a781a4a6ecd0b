import {
  executionId,
  type JobName,
  nodeName,
  type Stamp,
  stamp,
  type WallMs,
  wallMs,
  wallMsOf,
  wallNs,
} from '../../common/units.ts';
import { isPausedByFailures, type JobRecord } from '../jobs/records.ts';
import { limits as changeLimits } from '../machine/changes.ts';
import { cordonEffect } from '../nodes/live-tags.ts';
import { matchesTags, neededTags, parseTags } from '../nodes/targets.ts';
import { reasonText } from '../runs/explanations/reason-texts.ts';
import type { ExecutionRecord, Run, RunNote } from '../runs/records.ts';
import type { RunLedger } from '../runs/run-ledger.ts';
import { hasSucceeded, lastAttempts } from '../runs/run-results.ts';
import {
  causeOf,
  causeOfFailure,
  causeOfMissingNode,
  causeOfObstacle,
  formerId,
  groupOf,
  kindOf,
  refusedStatus,
  shorten,
} from './causes.ts';
import { limits, type ProblemLedger } from './problem-ledger.ts';
import {
  jobsOf,
  listProblems,
  openProblems,
  openSince,
  partKey,
  problemKeys,
  resolvedProblems,
} from './problem-reads.ts';
import type { AffectedJob, AffectedRun, Problem, ProblemCause, RunEvidence } from './records.ts';
import { LINE_BYTES, readFailure } from './stored-failure.ts';

/** After an outage, the new leader needs up to this time to find out which runs were interrupted. */
const AFTERMATH_MS = 2 * 60_000;

export interface TroubleLedgers {
  readonly problems: ProblemLedger;
  readonly runs: RunLedger;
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

export function troubleOfFailure(runs: RunLedger, run: Run): Trouble {
  const { job, runStamp, scheduledAtMs: dueMs, result } = run;
  const executions = runs.executionsOf(run);
  const attempts = lastAttempts(executions);
  // If the run has only failed because it didn't start on all nodes, it has no failed execution.
  const last = attempts.findLast((one) => !hasSucceeded(one)) ?? attempts.at(-1);
  // If a rerun on the failed nodes fails everywhere, the job has still succeeded on the other nodes before.
  const isPartial = result === 'partially_failed' || (run.series?.succeeded.length ?? 0) > 0;
  const state = isPartial ? 'partially_failed' : result === 'lost' ? result : 'failed';
  const atMs = last === undefined ? run.endedAtMs : wallMsOf(last.finishedAtNs);
  const sinceMs = executions[0] === undefined ? atMs : wallMsOf(executions[0].startedAtNs);
  const failure = last && readFailure({ outputPart: (one, start, end) => runs.output(one).subarray(start, end) }, last);
  const { error = reasonText(run.reason), lastLine = '', context = [] } = failure ?? {};
  const { node = nodeName(''), attempt = 0, values } = last ?? {};
  const lines = refusedStatus(values) === undefined ? context : [lastLine, ...context];
  const execution = last === undefined ? '' : executionId(last.stamp, node);
  const evidence: RunEvidence = {
    run: { state, runStamp, dueMs, atMs, count: 1, execution },
    node,
    attempt,
    startedMs: last === undefined ? atMs : wallMsOf(last.startedAtNs),
    finishedAtNs: last?.finishedAtNs ?? wallNs(0n),
    durationMs: last === undefined ? 0 : Math.max(0, Number((last.finishedAtNs - last.startedAtNs) / 1_000_000n)),
    error,
    line: shorten(lastLine, LINE_BYTES),
    context: lines.slice(0, 2).map((line) => shorten(line, LINE_BYTES)),
    reason: null,
  };
  const isLost = last?.outcome === 'lost' && !hasSucceeded(last);
  return { cause: causeOfFailure({ job, isLost, node, error, lastLine, values }), evidence, sinceMs };
}

export function troubleOfMiss(job: JobRecord, { reason, fromMs, toMs, count }: RunNote): Trouble {
  const run = { state: 'missed', runStamp: stamp(0n), dueMs: fromMs, atMs: toMs, count, execution: '' } as const;
  const evidence = { ...noEvidence, run, startedMs: fromMs, reason };
  const trouble = (cause: ProblemCause): Trouble => ({ cause, evidence, sinceMs: fromMs });
  if (reason.code === 'not_in_time') return trouble(causeOf('no_server', ['missed'], ''));
  if (reason.code === 'no_targets') return trouble(causeOfMissingNode(job));
  if (reason.code === 'node_cordoned') return trouble(causeOfMissingNode(job, ...reason.values.map(cordonEffect)));
  return trouble(reason.code === 'quarantined' ? causeOf('quarantine') : causeOfObstacle(reason));
}

/** Returns the first execution of a scheduled run if it started late. In a rollout, the others always start later. */
export function findLateStart(runs: RunLedger, run: Run): ExecutionRecord | undefined {
  if (run.cause !== 'schedule') return undefined;
  const executions = runs.executionsOf(run);
  const lateFromMs = run.scheduledAtMs + changeLimits.lateNotificationThresholdMs;
  const [first] = executions;
  return first?.attempt === 1 &&
    first.outcome !== 'lost' &&
    executions.every(({ startedAtNs }) => wallMsOf(startedAtNs) > lateFromMs)
    ? first
    : undefined;
}

export function troubleOfLateStart(job: JobRecord, run: Run, first: ExecutionRecord): Trouble {
  const { runStamp, scheduledAtMs: dueMs, waitedFor = 'node' } = run;
  const [atMs, execution] = [wallMsOf(first.startedAtNs), executionId(first.stamp, first.node)];
  const causes = {
    launch: causeOf('no_server'),
    pool: causeOf('full_pool', [job.pool ?? '']),
    nodes: causeOf('awaited_node'),
    node: causeOf('busy_node', [first.node]),
  };
  const isOwn = waitedFor === 'queue' || waitedFor === 'replace' || waitedFor === 'job';
  const late: AffectedRun = { state: 'late', runStamp, dueMs, atMs, count: 1, execution };
  return {
    cause: isOwn ? causeOf('earlier_runs', [job.name]) : causes[waitedFor],
    evidence: { ...noEvidence, run: late, node: first.node, attempt: 1, startedMs: atMs },
    sinceMs: dueMs,
    wasExamined: run.result !== null && run.waitedFor !== undefined,
  };
}

/** Returns the problem of a node that is down and has the tags of the job. */
export function findDownNode(problems: ProblemLedger, job: JobRecord): Problem | undefined {
  const wanted = parseTags(neededTags(job));
  const down = wanted.cardinality > 0 ? listProblems(problems.reads, problemKeys.down()) : [];
  return down.find(({ downTags }) => downTags !== null && matchesTags(wanted, downTags));
}

/** Whether the node of this problem is down, or wasn't ready yet at this due time. */
const wasDownAt = ({ downTags, lastMs }: Problem, dueMs: WallMs): boolean =>
  downTags !== null || dueMs <= lastMs + changeLimits.lateNotificationThresholdMs;

/** Returns the problem of a node that the job has needed, and that has returned too late for this due time. */
export function findReturnedNode({ reads }: ProblemLedger, job: JobName, dueMs: WallMs): Problem | undefined {
  const fromMs = wallMs(Math.max(0, dueMs - changeLimits.lateNotificationThresholdMs));
  return [...openProblems(reads), ...resolvedProblems(reads, fromMs)].find(
    (problem) =>
      kindOf(problem.cause) === 'node' &&
      wasDownAt(problem, dueMs) &&
      reads.get('affectedJobs', partKey(problem.id, job)) !== undefined,
  );
}

/** Returns the problem of the node on which a run has started late, if the node was down while the run waited. */
function findDelayingNode(problems: ProblemLedger, { node, run }: RunEvidence): Problem | undefined {
  const problem = problems.latest(causeOf('node_down', [node]));
  return problem !== undefined && run.atMs >= openSince(problem) && wasDownAt(problem, run.dueMs) ? problem : undefined;
}

/** Returns the one problem to which a run belongs. `nowMs` is null if the run is from a backup or an earlier release. */
function chooseProblem(problems: ProblemLedger, job: JobRecord, trouble: Trouble, nowMs: WallMs | null): Problem {
  const { cause, evidence } = trouble;
  const { dueMs, atMs } = evidence.run;
  const kind = kindOf(cause);
  const own = (wanted: string): Problem | undefined =>
    problems.ofJob(job.name).find(({ problem }) => kindOf(problem.cause) === wanted)?.problem;
  if (kind === 'failure') {
    // A job that fails for another reason still has the same problem. If no other job has it, the new error is its cause.
    const known = own('failure');
    if (known === undefined) return problems.withCause(cause, atMs);
    const isCause = groupOf(known.cause) === groupOf(cause) || (known.jobs === 1 && cause.code !== 'unknown_error');
    return isCause ? { ...known, cause } : known;
  }
  const outage = problems.latest(causeOf('no_server'));
  const wasDueInOutage = outage !== undefined && dueMs <= outage.lastMs;
  if (kind === 'outage') {
    const isSame =
      outage !== undefined && (nowMs === null || dueMs <= outage.lastMs + changeLimits.lateNotificationThresholdMs);
    if (!isSame) return problems.create(cause, dueMs);
    return cause.values.length > 0 ? { ...outage, cause } : outage;
  }
  if (kind === 'node') {
    const isInterrupted =
      outage !== undefined && evidence.startedMs <= outage.lastMs && atMs <= outage.lastMs + AFTERMATH_MS;
    const isDown = problems.latest(cause)?.downTags != null;
    if (isInterrupted && !isDown && nowMs !== null) return { ...outage, cause: causeOf('no_server', ['missed'], '') };
    return problems.withCause(cause, atMs);
  }
  const lacksNode = cause.code === 'no_node' || cause.code === 'awaited_node';
  const node = lacksNode ? (findDownNode(problems, job) ?? own('node')) : undefined;
  if (node !== undefined) return node;
  const hasWaitedForNode = (lacksNode || cause.code === 'busy_node') && evidence.run.state === 'late';
  const earlier = hasWaitedForNode ? (wasDueInOutage ? outage : findDelayingNode(problems, evidence)) : undefined;
  return earlier ?? problems.withCause(cause, nowMs ?? atMs);
}

/**
 * Adds a run to its problem, and returns the ID of the problem. `nowMs` is null if the run is from a backup or an earlier
 * release.
 */
export function recordTrouble(problems: ProblemLedger, job: JobRecord, trouble: Trouble, nowMs: WallMs | null): string {
  const { cause, evidence, sinceMs } = trouble;
  const { run } = evidence;
  const chosen = chooseProblem(problems, job, trouble, nowMs);
  // A problem that an earlier release has shown keeps its ID.
  const id = formerId(cause, run.state);
  const keepsId =
    nowMs === null &&
    chosen.revision === 0 &&
    chosen.downTags === null &&
    problems.reads.get('problems', id) === undefined;
  const problem = keepsId ? { ...chosen, id } : chosen;
  const kind = kindOf(problem.cause);
  const isAftermath = run.state === 'late' && (kind === 'outage' || kind === 'node');
  if (run.state === 'late') {
    const known = problems.reads.get('affectedJobs', partKey(problem.id, job.name));
    // After a long outage, a job catches up on more runs than its part lists.
    const isUnlisted = trouble.wasExamined === true && known?.runs.length === limits.runsPerAffectedJob;
    if (isUnlisted || (known !== undefined && listsLateStart(known, run.runStamp))) return problem.id;
    if (isAftermath && problems.countIfRecovered(problem, job.name, run)) return problem.id;
  }
  const total = run.state === 'missed' || run.state === 'late' ? run.state : 'failed';
  const failures = problems.ofJob(job.name).reduce((sum, { affected }) => sum + affected.failures, 1);
  const hasPaused = total === 'failed' && isPausedByFailures(job) && job.failuresInRow === job.pauseAfterFailures;
  const isWorthTelling = total !== 'failed' || failures >= (job.notify?.afterFailures ?? 1);
  // An outage begins with the first due time in it, and lasts until the leader records these due times.
  const isOutage = kindOf(cause) === 'outage';
  // A lost run may have worked for hours before its node went down.
  const beganMs = run.state === 'lost' && nowMs !== null ? run.atMs : sinceMs;
  const times =
    kind !== 'outage'
      ? { sinceMs: beganMs, atMs: isAftermath ? problem.lastMs : run.atMs }
      : isOutage
        ? { sinceMs, atMs: wallMs(Math.max(run.atMs, nowMs ?? 0)) }
        : { sinceMs: problem.openedMs, atMs: problem.lastMs };
  const formerState = nowMs === null ? run.state : undefined;
  problems.affect(problem, { job: job.name, ...times, formerState, isAftermath }, ({ recovery, ...part }, next) => {
    // If the job has succeeded in between, its earlier runs are no longer a reason for the problem.
    const before = recovery === undefined ? part : { ...part, failures: 0, misses: 0 };
    const revision = nowMs === null ? 0 : next;
    const isSideEffect = total === 'late' && before.failures + before.misses > 0;
    const endsWithSuccess = total !== 'late' || kind === 'outage' || kind === 'node';
    const isFirst = hasPaused || (before.firstRevision === null && isWorthTelling);
    // When a job is enabled again, its problem may still have the runs from before it was disabled.
    const last = before.runs.at(-1);
    const isCounted = nowMs === null && last !== undefined && run.atMs <= last.atMs && run.runStamp <= last.runStamp;
    return {
      ...before,
      // The runs of an outage aren't recorded in the order of their due times.
      sinceMs: isOutage ? wallMs(Math.min(before.sinceMs, sinceMs)) : before.sinceMs,
      awaits: endsWithSuccess ? 'success' : (before.awaits ?? 'punctual_run'),
      totals: { ...before.totals, [total]: before.totals[total] + (isCounted ? 0 : run.count) },
      failures: before.failures + Number(total === 'failed'),
      misses: before.misses + (total === 'missed' ? run.count : 0),
      runs: isCounted ? before.runs : [...before.runs, run].slice(-limits.runsPerAffectedJob),
      ...(isSideEffect ? {} : { latest: evidence, revision, firstRevision: isFirst ? revision : before.firstRevision }),
    };
  });
  if (isOutage && problem.jobs === 0 && nowMs !== null) takeOverInterrupted(problems, problem.id, nowMs);
  return problem.id;
}

/** The runs that an outage has interrupted can be recorded before the outage itself. They seemed to be problems of nodes. */
function takeOverInterrupted(problems: ProblemLedger, id: string, nowMs: WallMs): void {
  for (const problem of openProblems(problems.reads)) {
    if (kindOf(problem.cause) !== 'node' || problem.downTags !== null || problem.lastMs < nowMs - AFTERMATH_MS)
      continue;
    for (const affected of jobsOf(problems.reads, problem.id)) {
      const outage = problems.reads.get('problems', id);
      if (outage === undefined || affected.end !== null || (affected.latest?.run.atMs ?? 0) < nowMs - AFTERMATH_MS)
        continue;
      const to = { ...outage, cause: causeOf('no_server', ['missed'], '') };
      problems.move({ problem, affected: { ...affected, sinceMs: outage.openedMs } }, to, nowMs);
    }
  }
}

const listsLateStart = ({ runs }: AffectedJob, runStamp: Stamp): boolean =>
  runs.some((run) => run.runStamp === runStamp && run.state === 'late');

/** Whether the late start of this run already belongs to a problem. */
export const hasLateStart = (problems: ProblemLedger, job: JobName, { runStamp }: Run): boolean =>
  problems.ofJob(job).some(({ affected }) => listsLateStart(affected, runStamp));
