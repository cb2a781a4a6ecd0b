import type { AttemptId, JobName, NodeName, WallMs } from '../../common/units.ts';
import { nodeOf, stampOf } from '../../common/units.ts';
import { isInstanceName, jobOfInstance, nodeOfInstance } from '../jobs/instances/names.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Ledger } from '../machine/ledger.ts';
import { causeOf, kindOf, namedValuesOf } from './causes.ts';
import { correctOutage, findDownNode, findReturnedNode } from './choose-problem.ts';
import { noteAlarmOfInstance, relieveJob } from './instance-problems.ts';
import { ALARMS_PER_JOB, problemLimits } from './limits.ts';
import { clearedAt } from './problem-ledger.ts';
import { jobsOf } from './problem-reads.ts';
import type {
  AffectedJob,
  JobAlarm,
  JobCondition,
  JobFinding,
  NodeFinding,
  Problem,
  ReportFinding,
} from './records.ts';

export function applyNodeFinding({ problems }: Ledger, { node, tags, end, sinceMs }: NodeFinding, nowMs: WallMs): void {
  const cause = causeOf('node_down', { node });
  const latest = tags === null ? problems.latest(cause) : problems.withCause(cause, sinceMs ?? nowMs);
  // A node that has been down for long is no relapse of a problem that has ended meanwhile.
  const problem = sinceMs !== undefined && latest?.resolvedMs != null ? problems.create(cause, sinceMs) : latest;
  if (problem === undefined) return;
  // The leader can notice that a node is gone before its removal is recorded.
  const isCorrection = end === 'removed' && problem.nodeEnd === 'forgotten';
  if ((problem.downTags === null) === (tags === null) && !isCorrection) return;
  problems.put({ ...problem, downTags: tags, lastMs: nowMs, nodeEnd: end ?? null }, nowMs);
}

export function applyReportFinding({ problems }: Ledger, { cause, isReported }: ReportFinding, nowMs: WallMs): void {
  if (kindOf(cause) === 'outage') {
    correctOutage(problems, cause, nowMs);
    return;
  }
  const problem = isReported ? problems.withCause(cause, nowMs) : problems.latest(cause);
  if (problem !== undefined && (isReported || problem.isReported))
    problems.put({ ...problem, isReported, lastMs: nowMs }, nowMs);
}

/** All agents that are removed for their absence share one problem. The leader ends it a day after the last one. */
export function reportRemovedAgent(ledger: Ledger, node: NodeName, nowMs: WallMs): void {
  const known = ledger.problems.latest(causeOf('agents_removed', {}, ''));
  const { node: first = node, nodes = '0' } = known?.isReported === true ? namedValuesOf(known.cause) : {};
  const cause = causeOf('agents_removed', { node: first, nodes: String(Number(nodes) + 1) }, '');
  applyReportFinding(ledger, { cause, isReported: true }, nowMs);
}

/** Whether a run waits for a node. The node may be alive, because it needs some time to get ready after its return. */
export const waitsForNode = ({ awaitsNode }: JobCondition): boolean => awaitsNode === true;

/** Replaces the condition of a job. */
export function applyJobFinding(ledger: Ledger, { job: name, found }: JobFinding, nowMs: WallMs): void {
  const { problems } = ledger;
  const job = ledger.job(name);
  // The job may have been deleted or renamed since the leader has examined it.
  if (job === undefined && found !== null && found.cause.code !== 'runs_nowhere') return;
  const findNode = (): Problem | undefined => {
    if (job === undefined || found === null) return undefined;
    if (found.cause.code === 'no_node') return findDownNode(problems, job);
    if (found.cause.code === 'node_down') return problems.withCause(found.cause, nowMs);
    if (!waitsForNode(found.condition)) return undefined;
    return findDownNode(problems, job) ?? findReturnedNode(problems, name, found.condition.sinceMs);
  };
  // Runs can be missed, or wait, before the leader has recorded that their node is down.
  for (const known of problems.ofJob(name)) {
    const { code } = known.problem.cause;
    const hasWaited = code === 'not_started' && known.affected.condition?.state === 'late';
    const node = code === 'no_node' || hasWaited ? findNode() : undefined;
    if (node !== undefined) problems.move(known, node, nowMs);
  }
  const former = problems.ofJob(name).find(({ affected }) => affected.condition !== null);
  const problem = found && (findNode() ?? problems.withCause(found.cause, nowMs));
  if (former !== undefined && former.problem.id !== problem?.id)
    problems.relieve(former.problem.id, { ...former.affected, condition: null }, clearedAt(nowMs));
  if (found === null || problem === null) return;
  const { condition } = found;
  const isAftermath = kindOf(problem.cause) === 'node' && problem.downTags === null;
  const atMs = isAftermath ? problem.lastMs : nowMs;
  const occurrence = { job: name, sinceMs: condition.sinceMs, atMs, formerState: condition.state, isAftermath };
  problems.affect(problem, occurrence, (before) => ({ ...before, condition }));
}

/** Returns the jobs whose trouble is long ago, and has left nothing to do. Time ends no other problem. */
export function findExpiredJobs(
  jobs: { job(name: JobName): JobRecord | undefined },
  { cause, lastMs, downTags }: Problem,
  all: readonly AffectedJob[],
  nowMs: WallMs,
): readonly AffectedJob[] {
  if (kindOf(cause) === 'failure' || downTags !== null || nowMs - lastMs <= problemLimits.missedRunsMs) return [];
  const lacksWork = (job: JobRecord | undefined): boolean =>
    job !== undefined && (job.notDone !== null || job.replacedInRow > 0);
  return all.filter(
    ({ job, awaits, failures, misses, latest }) =>
      awaits !== null && latest?.absent?.group == null && failures === 0 && (misses === 0 || !lacksWork(jobs.job(job))),
  );
}

export function expireMissedRuns(ledger: Ledger, id: string, nowMs: WallMs): void {
  const { problems } = ledger;
  const problem = problems.reads.get('problems', id);
  for (const affected of problem === undefined
    ? []
    : findExpiredJobs(ledger, problem, jobsOf(problems.reads, id), nowMs))
    problems.relieve(id, { ...affected, awaits: null }, clearedAt(nowMs));
}

/** Called when a user has dismissed all work that a job hasn't done. If the job is failing, that remains a problem. */
export function endMissesOf(ledger: Ledger, job: JobName, nowMs: WallMs): void {
  const { problems, nodeRows } = ledger;
  const row = isInstanceName(job) ? nodeRows.row(jobOfInstance(job), nodeOfInstance(job)) : undefined;
  if (row?.absence !== undefined) {
    const { absence: _, ...rest } = row;
    nodeRows.put(jobOfInstance(job), rest);
    relieveJob(ledger, jobOfInstance(job), {}, nowMs);
  }
  const isOwn = ({ latest }: AffectedJob): boolean =>
    !isInstanceName(job) || (latest?.node === nodeOfInstance(job) && latest.absent === undefined);
  for (const { problem, affected } of problems.ofJob(jobOfInstance(job)))
    if (isOwn(affected) && affected.awaits !== null && affected.misses > 0 && affected.failures === 0)
      problems.relieve(problem.id, { ...affected, awaits: null }, clearedAt(nowMs));
}

export function applyAlarm(ledger: Ledger, name: JobName, alarm: JobAlarm): void {
  const { runs } = ledger;
  const { event, sinceMs, attemptId } = alarm;
  const job = ledger.job(name);
  if (job === undefined) return;
  // The run may have ended since the leader has raised the alarm.
  const isOver =
    event === 'slow'
      ? runs.attempt(name, stampOf(attemptId as AttemptId), nodeOf(attemptId as AttemptId))?.state.result !== 'running'
      : job.disabled || (event === 'overdue' && (job.lastDone?.atMs ?? 0) > sinceMs);
  if (isOver) return;
  const ofJob = isInstanceName(name) ? noteAlarmOfInstance(ledger, name, alarm) : alarm;
  if (ofJob !== null) addAlarm(ledger, jobOfInstance(name), ofJob);
}

/** If a job is overdue because it has another problem, the alarm belongs to that problem. */
function addAlarm({ problems }: Ledger, name: JobName, alarm: JobAlarm): void {
  const { event, sinceMs, raisedMs, limit, attemptId } = alarm;
  const own = problems.ofJob(name).filter(({ problem }) => kindOf(problem.cause) !== 'planned');
  // An alarm that is raised again stays in its problem.
  const explaining =
    own.find(({ affected }) => affected.alarms.some((one) => !one.isOver && one.alarm.event !== 'slow')) ??
    own.find(
      ({ problem, affected }) =>
        affected.awaits === 'success' || ['overdue', 'cannot_run', 'node'].includes(kindOf(problem.cause)),
    );
  const problem =
    (event === 'slow' ? undefined : explaining?.problem) ??
    problems.withCause(causeOf(event, { job: name, limit }), raisedMs);
  const occurrence = { job: name, sinceMs: event === 'slow' ? sinceMs : raisedMs, atMs: raisedMs };
  const order = problems.nextOrder();
  problems.report({ type: event, job: name, problem: problem.id, order, alarm });
  problems.affect(problem, occurrence, ({ recovery: _, ...before }, revision) => {
    const others = before.alarms.filter((one) => one.alarm.event !== event || one.alarm.attemptId !== attemptId);
    const kept = others.length < ALARMS_PER_JOB ? others : others.filter(({ isOver }) => !isOver);
    return { ...before, alarms: [...kept, { alarm, revision, isOver: false, order }].slice(-ALARMS_PER_JOB) };
  });
}
