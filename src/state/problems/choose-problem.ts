import type { JobName, WallMs } from '../../common/units.ts';
import { wallMs } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import { limits as changeLimits } from '../machine/changes.ts';
import { selectorOf } from '../nodes/node-selector.ts';
import { bindingTag, neededTags } from '../nodes/targets.ts';
import type { ProblemKind } from './cause-rows.ts';
import { causeOf, groupOf, kindOf, namedValuesOf } from './causes.ts';
import type { ProblemLedger } from './problem-ledger.ts';
import { clearedAt, withEvent } from './problem-ledger.ts';
import { jobsOf, openProblems, openSince, partKey, resolvedProblems } from './problem-reads.ts';
import type { AffectedJob, Problem, ProblemCause, RunEvidence } from './records.ts';
import type { Trouble } from './run-troubles.ts';

/*
 * Decides to which problem a run belongs. What the run itself shows is often only a consequence: a lost run or a late
 * start may be due to an outage of the servers, or to a node that is down.
 */

/** After an outage, the new leader needs up to this time to find out which runs were interrupted. */
const AFTERMATH_MS = 2 * 60_000;
const TOGETHER_MS = 10 * 60_000;

/** Returns the problem of a node that is down and has the tags of the job. */
export function findDownNode(problems: ProblemLedger, job: JobRecord): Problem | undefined {
  const wanted = selectorOf(neededTags(job));
  if (wanted.count === 0) return undefined;
  const matches = (problem: Problem | undefined): boolean =>
    problem?.downTags != null && wanted.matches(problem.downTags);
  // Each of a thousand instances can lack its own node.
  const bound = job.tags?.[bindingTag];
  if (bound !== undefined)
    return [bound, bound.replaceAll(' ', ':')]
      .map((node) => problems.latest(causeOf('node_down', { node })))
      .find(matches);
  const id = problems.downNodes.find(wanted);
  return id === undefined ? undefined : problems.reads.get('problems', id);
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
  const problem = problems.latest(causeOf('node_down', { node }));
  return problem !== undefined && run.atMs >= openSince(problem) && wasDownAt(problem, run.dueMs) ? problem : undefined;
}

/** Returns the one problem to which a run belongs. `nowMs` is null if the run is from a backup or an earlier release. */
export function chooseProblem(
  problems: ProblemLedger,
  job: JobRecord,
  trouble: Trouble,
  nowMs: WallMs | null,
): Problem {
  switch (kindOf(trouble.cause)) {
    case 'failure':
      return problemOfFailure(problems, job, trouble);
    case 'outage':
      return problemOfOutage(problems, trouble, nowMs);
    case 'node':
      return problemOfLoss(problems, trouble, nowMs);
    default:
      return (
        findDelayingProblem(problems, job, trouble) ??
        problems.withCause(trouble.cause, nowMs ?? trouble.evidence.run.atMs)
      );
  }
}

const ownProblem = (problems: ProblemLedger, { name }: JobRecord, kind: ProblemKind): Problem | undefined =>
  problems.ofJob(name).find(({ problem }) => kindOf(problem.cause) === kind)?.problem;

const latestOutage = (problems: ProblemLedger): Problem | undefined => problems.latest(causeOf('no_server'));
const withMissedRuns = (outage: Problem): Problem => ({
  ...outage,
  cause: causeOf(outage.cause.code, { ...namedValuesOf(outage.cause), effect: 'missed' }, ''),
});

/** Replaces the cause of the latest outage, and keeps its effect. */
export function correctOutage(problems: ProblemLedger, cause: ProblemCause, nowMs: WallMs): void {
  const outage = latestOutage(problems);
  if (outage === undefined) return;
  const { effect } = namedValuesOf(outage.cause);
  problems.put({ ...outage, cause: causeOf(cause.code, { ...namedValuesOf(cause), effect }, '') }, nowMs);
}

/** Whether the job fails with another error than that of its problem. */
const isOtherError = ({ cause: known }: Problem, cause: ProblemCause): boolean =>
  kindOf(cause) === 'failure' && cause.code !== 'unknown_error' && groupOf(known) !== groupOf(cause);

/**
 * A job that now fails for another reason no longer belongs to the problem that it has shared with other jobs. Returns the
 * alarms that it takes along.
 */
export function leaveOtherError(
  problems: ProblemLedger,
  job: JobRecord,
  { cause }: Trouble,
  nowMs: WallMs,
): AffectedJob['alarms'] {
  if (kindOf(cause) !== 'failure') return [];
  const known = problems.ofJob(job.name).find(({ problem }) => kindOf(problem.cause) === 'failure');
  if (known === undefined || known.problem.jobs === 1 || !isOtherError(known.problem, cause)) return [];
  const { alarms } = known.affected;
  const left = { ...known.affected, awaits: null, alarms: alarms.filter(({ isOver }) => isOver) };
  problems.relieve(known.problem.id, left, clearedAt(nowMs));
  return alarms.filter(({ isOver }) => !isOver);
}

/** The problem of a single job gets its new error as the cause. Whoever has acknowledged it didn't know that error. */
function problemOfFailure(problems: ProblemLedger, job: JobRecord, { cause, evidence }: Trouble): Problem {
  const { atMs } = evidence.run;
  const known = ownProblem(problems, job, 'failure');
  if (known === undefined)
    return isCoincidence(problems, job, cause, atMs) ? problems.create(cause, atMs) : problems.withCause(cause, atMs);
  if (!isOtherError(known, cause)) return groupOf(known.cause) === groupOf(cause) ? { ...known, cause } : known;
  if (known.jobs > 1) return known;
  const changed = { ...known, cause, acknowledgements: [] };
  return known.acknowledgements.length === 0 ? changed : withEvent(changed, { type: 'worsened', atMs });
}

/** A timeout alone doesn't show a common cause, unless the jobs began to time out together. */
function isCoincidence(problems: ProblemLedger, { name }: JobRecord, cause: ProblemCause, atMs: WallMs): boolean {
  const latest = cause.code === 'time_limit' ? problems.latest(cause) : undefined;
  if (latest === undefined || atMs - openSince(latest) <= TOGETHER_MS) return false;
  return problems.reads.get('affectedJobs', partKey(latest.id, name)) === undefined;
}

function problemOfOutage(
  problems: ProblemLedger,
  { cause, evidence: { run } }: Trouble,
  nowMs: WallMs | null,
): Problem {
  const outage = latestOutage(problems);
  const isSame =
    outage !== undefined && (nowMs === null || run.dueMs <= outage.lastMs + changeLimits.lateNotificationThresholdMs);
  if (!isSame) return problems.create(cause, run.dueMs);
  return namedValuesOf(cause).effect !== undefined ? withMissedRuns(outage) : outage;
}

/** A run that was lost on a living node belongs to the outage of the servers that has interrupted it. */
function problemOfLoss(problems: ProblemLedger, { cause, evidence }: Trouble, nowMs: WallMs | null): Problem {
  const [outage, { atMs }] = [latestOutage(problems), evidence.run];
  const isInterrupted =
    outage !== undefined && evidence.startedMs <= outage.lastMs && atMs <= outage.lastMs + AFTERMATH_MS;
  const isDown = problems.latest(cause)?.downTags != null;
  return isInterrupted && !isDown && nowMs !== null ? withMissedRuns(outage) : problems.withCause(cause, atMs);
}

/** Returns the dead node or the outage because of which a run found no node in time. */
function findDelayingProblem(
  problems: ProblemLedger,
  job: JobRecord,
  { cause, evidence }: Trouble,
): Problem | undefined {
  const lacksNode = cause.code === 'no_node' || cause.code === 'awaited_node';
  const node = lacksNode ? (findDownNode(problems, job) ?? ownProblem(problems, job, 'node')) : undefined;
  if (node !== undefined || evidence.run.state !== 'late' || !(lacksNode || cause.code === 'busy_node')) return node;
  const outage = latestOutage(problems);
  return outage !== undefined && evidence.run.dueMs <= outage.lastMs ? outage : findDelayingNode(problems, evidence);
}

/** The runs that an outage has interrupted can be recorded before the outage itself. They seemed to be problems of nodes. */
export function takeOverInterrupted(problems: ProblemLedger, id: string, nowMs: WallMs): void {
  for (const problem of openProblems(problems.reads)) {
    if (kindOf(problem.cause) !== 'node' || problem.downTags !== null || problem.lastMs < nowMs - AFTERMATH_MS)
      continue;
    for (const affected of jobsOf(problems.reads, problem.id)) {
      const outage = problems.reads.get('problems', id);
      if (outage === undefined || affected.end !== null || (affected.latest?.run.atMs ?? 0) < nowMs - AFTERMATH_MS)
        continue;
      problems.move({ problem, affected: { ...affected, sinceMs: outage.openedMs } }, withMissedRuns(outage), nowMs);
    }
  }
}
