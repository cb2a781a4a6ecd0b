import { type JobName, nodeName, nodeOf, type WallMs, wallMs, wallMsOfInstant } from '../../../src/common/units.ts';
import type { ValueOf } from '../../../src/encoding/json-schema.ts';
import { describePlans, errorOfRun, titleOfProblem } from '../../../src/notifications/problem-titles.ts';
import { hasRoleFor } from '../../../src/state/access/sessions.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { findBlockedJobs } from '../../../src/state/problems/blocked-jobs.ts';
import { jobOfCause, kindOf } from '../../../src/state/problems/causes.ts';
import { problemLimits } from '../../../src/state/problems/limits.ts';
import { openSince, seenWith } from '../../../src/state/problems/problem-reads.ts';
import type {
  Acknowledgement,
  AffectedJob,
  JobAlarm,
  PlanTrouble,
  Problem,
  RunEvidence,
} from '../../../src/state/problems/records.ts';
import { troubleOfFailure } from '../../../src/state/problems/run-troubles.ts';
import { reasonText } from '../../../src/state/runs/explanations/reason-texts.ts';
import { findUndonePlan, lastUndonePlans } from '../../../src/state/runs/not-done/undone-plans.ts';
import { isAnyKeyRepeated } from '../../../src/state/runs/planned/shown-plans.ts';
import { because } from '../../../src/state/runs/reasons/reasons.ts';
import type { Run } from '../../../src/state/runs/records.ts';
import { keyOfRun } from '../../../src/state/runs/records.ts';
import type { LocalTimes } from '../../../src/state/schedules/local-time.ts';
import type { Caller } from '../access/authentication.ts';
import type { ClusterView } from '../nodes/cluster-view.ts';
import { isRemovedNode } from '../nodes/member-views.ts';
import type { Activity } from '../runs/activity.ts';
import { endingJson, usualDurations } from '../runs/attempt-texts.ts';
import { explainedJson } from '../runs/launch-schemas.ts';
import { timeOf, timeOfNs, timeOrNull } from '../server/answers.ts';
import type { OwnedJob, ProblemWithJobs } from './open-problems.ts';
import type { causeSchema, ProblemState, ShownProblem } from './problem-schemas.ts';

/** What the JSON of a problem contains besides its record. */
export interface Situation {
  readonly state: StateReads;
  readonly nowMs: WallMs;
  /** The caller may only see jobs whose names begin with this text. */
  readonly prefix: string;
  /** Formats times in the zone of the cluster. */
  readonly times: LocalTimes;
  readonly activity: Activity;
  readonly cluster: ClusterView;
  readonly caller: Caller | null;
}

/** Whether a job is running, or will be started by a rerun. A run that can't start isn't running. */
export function isRunning({ job, condition, plans }: AffectedJob, { activity, state }: Situation): boolean {
  // The runs of other keys don't repair those that are not done.
  if (plans !== undefined && plans.notDone > 0) return isAnyKeyRepeated(state, job);
  const isStuck = condition?.state === 'late' || condition?.state === 'never_runs';
  return (isStuck ? activity.executing : activity.jobs).has(job);
}

/** Returns what says most about the trouble of a job: its condition, its latest run, or an alarm. */
function leadOf({ condition, latest, awaits, end, alarms, plans }: AffectedJob) {
  if (plans !== undefined) return latest === null || plans.flow === 'overdue' ? { plans } : { latest };
  // That a job can't run is less specific than the runs that it has lost or missed for the same reason.
  const hasRuns = latest !== null && (awaits !== null || (end !== null && condition === null));
  if (condition !== null && !(hasRuns && (condition.state === 'never_runs' || latest.run.state === 'lost')))
    return { condition };
  if (hasRuns) return { latest };
  const alarm = (alarms.findLast(({ isOver }) => !isOver) ?? alarms.at(-1))?.alarm;
  return alarm === undefined ? {} : { alarm };
}

/** The latest failure of a planned run may have been repaired since. A key that is still not done then stands for the job. */
export function withUndoneKey<Job extends AffectedJob>(state: StateReads, affected: Job): Job {
  const { job, plans, latest } = affected;
  if (plans === undefined || plans.notDone === 0 || latest?.run.runStamp == null) return affected;
  const failed = state.get('runs', keyOfRun(job, latest.run.runStamp))?.purpose;
  if (failed !== undefined && findUndonePlan(state, job, failed) !== undefined) return affected;
  const [undone] = lastUndonePlans(state, job, 1);
  const run = undone?.runStamp === undefined ? undefined : state.get('runs', keyOfRun(job, undone.runStamp));
  const runs = { reads: state, attemptsOfRun: (one: Run) => state.attemptsByRun(one) };
  return { ...affected, latest: run === undefined ? null : troubleOfFailure(runs, run).evidence };
}

const statesByFlow = { moving: 'missed', overdue: 'late', failing: 'failed' } as const;

export function stateOf(affected: AffectedJob): ProblemState {
  const { condition, latest, alarm, plans } = leadOf(affected);
  if (plans !== undefined) return statesByFlow[plans.flow];
  return (
    condition?.state ??
    latest?.run.state ??
    (alarm === undefined ? 'never_runs' : alarm.event === 'slow' ? 'slow' : 'missed')
  );
}

/** Orders the problems of a job. An acknowledged failure must not hide that the job no longer starts. */
export function rankOf(affected: AffectedJob): number {
  if (leadOf(affected).condition?.state === 'late') return 0;
  const ranks = { failed: 1, partially_failed: 1, lost: 1, runs_twice: 2, missed: 3, late: 4, slow: 5, never_runs: 6 };
  return ranks[stateOf(affected)];
}

export const describeAlarm = ({ event, limit, explanation }: JobAlarm): string =>
  `${{ slow: 'it has been running for more than', overdue: 'it has not succeeded for', deadline: 'it was not done by' }[event]} ${limit}${explanation === '' ? '' : `: ${explanation}`}`;

export function jobProblemJson(given: AffectedJob, { state, nowMs }: Situation): ShownProblem {
  const affected = withUndoneKey(state, given);
  const { job, sinceMs, alarms } = affected;
  const { condition, latest, alarm, plans } = leadOf(affected);
  const raised = alarms.findLast((one) => !one.isOver && one.alarm.event !== 'slow')?.alarm;
  const shown = { job, state: stateOf(affected), since: timeOf(sinceMs), alarm: raised && describeAlarm(raised) };
  if (latest !== undefined) return { ...shown, ...runDetails(affected, latest, state) };
  if (plans !== undefined) return { ...shown, ...planDetails(affected, plans, nowMs) };
  const attemptId = condition?.attemptId || alarm?.attemptId || undefined;
  const error = condition?.explanation || (alarm && describeAlarm(alarm));
  if (attemptId !== undefined)
    return {
      ...shown,
      execution: attemptId,
      node: nodeOf(attemptId as Parameters<typeof nodeOf>[0]),
      usual_ms: usualDurations(state)(job),
    };
  if (condition?.state === 'late')
    return {
      ...shown,
      error,
      scheduled_at: timeOf(condition.sinceMs),
      late_ms: Math.max(0, nowMs - condition.sinceMs),
    };
  if (condition?.state !== 'missed')
    return { ...shown, error, node: condition?.node || undefined, next: nextOf(state, job) };
  const skipped = state.notes(job).filter(({ toMs, reason }) => toMs >= condition.sinceMs && reason.code === 'overlap');
  const at = timeOf(skipped.at(-1)?.toMs ?? sinceMs);
  const count = Math.max(
    1,
    skipped.reduce((sum, note) => sum + note.count, 0),
  );
  return {
    ...shown,
    error,
    ...explainedJson(because('overlap')),
    at,
    scheduled_at: at,
    count,
    next: nextOf(state, job),
  };
}

function planDetails({ sinceMs }: AffectedJob, plans: PlanTrouble, nowMs: WallMs): Omit<ShownProblem, 'job' | 'state'> {
  const error = `it ${describePlans({ notDone: String(plans.notDone), flow: plans.flow })}`;
  if (plans.flow === 'overdue')
    return { error, scheduled_at: timeOf(plans.sinceMs), late_ms: Math.max(0, nowMs - plans.sinceMs) };
  return { error, at: timeOf(sinceMs), count: plans.notDone || undefined };
}

function runDetails(
  affected: AffectedJob,
  evidence: RunEvidence,
  state: StateReads,
): Omit<ShownProblem, 'job' | 'state'> {
  const { job, failures, misses, sinceMs } = affected;
  const { run, node, attempt, startedMs, line, reason } = evidence;
  const { dueMs, atMs, attemptId } = run;
  const at = timeOf(atMs);
  if (run.state === 'missed')
    return {
      at,
      scheduled_at: at,
      count: misses,
      next: nextOf(state, job),
      error: reasonText(reason ?? undefined),
      ...(reason && explainedJson(reason)),
    };
  if (run.state === 'late') return { at, since: timeOf(dueMs), late_ms: atMs - dueMs, execution: attemptId, node };
  if (attemptId === '') return { at };
  const lastSuccess = state.job(job)?.lastSuccess ?? null;
  const successMs = lastSuccess === null ? sinceMs : wallMsOfInstant(lastSuccess);
  const change = lastSuccess && state.jobChanges(job).find(({ by }) => by.atMs > successMs && by.atMs < startedMs);
  const isOpenFailure = affected.end === null && run.state !== 'lost';
  const { failing = 0, nodes = 0 } = (isOpenFailure ? state.get('nodeTotals', job) : undefined) ?? {};
  return {
    spread: failing > 0 && nodes > 1 ? { failing, nodes } : undefined,
    at: timeOfNs(evidence.finishedAtNs),
    execution: attemptId,
    node,
    attempt,
    duration_ms: evidence.durationMs,
    usual_ms: usualDurations(state)(job),
    // Planned runs are independent, so their failures are no row.
    failures: affected.plans === undefined ? failures : undefined,
    scheduled_at: timeOf(dueMs),
    changed_at: change ? timeOf(change.by.atMs) : undefined,
    error: errorOfRun(evidence) || undefined,
    last_line: line || undefined,
    ending: evidence.way && endingJson(evidence.way),
  };
}

function nextOf(state: StateReads, name: JobName): string | undefined {
  const next = state.job(name)?.next;
  return next === undefined || next[0] <= 0 ? undefined : timeOf(wallMsOfInstant(next));
}

export const acknowledgementJson = (one: Acknowledgement | undefined) =>
  one === undefined ? null : { who: one.who, note: one.note, at: timeOf(one.atMs), until: timeOrNull(one.untilMs) };

/** To the servers, a node that somebody removes during a run looks like one that goes down. */
export function titleOfRemoval(cluster: ClusterView, { cause }: Problem): string | undefined {
  const isRemoved = cause.code === 'node_down' && isRemovedNode(cluster, nodeName(cause.key));
  return isRemoved ? `Node ${cause.key} was removed` : undefined;
}

/** The job that represents a problem: the latest one among those with the worst trouble. */
export const leadingJob = (jobs: readonly OwnedJob[]): OwnedJob | undefined =>
  jobs.reduce<OwnedJob | undefined>(
    (lead, one) => (lead === undefined || rankOf(one) < rankOf(lead) ? one : lead),
    undefined,
  );

/** Null if the problem affects none of these jobs. `hasEmails`: whether to read the addresses of the owners. */
export function causeJson(
  { problem, jobs }: ProblemWithJobs,
  acknowledged: Acknowledgement | undefined,
  situation: Situation,
  hasEmails = false,
): ValueOf<typeof causeSchema> | null {
  const { state, nowMs, prefix, times } = situation;
  const lead = leadingJob(jobs);
  if (lead === undefined) return null;
  const kind = kindOf(problem.cause);
  const listed = jobs.slice(0, problemLimits.listedProblems);
  const lateMsOf = (one: AffectedJob): number => {
    const { condition, latest } = leadOf(one);
    return condition?.state === 'late'
      ? nowMs - condition.sinceMs
      : latest?.run.state === 'late'
        ? latest.run.atMs - latest.run.dueMs
        : 0;
  };
  const nexts = listed.flatMap((one) => (stateOf(one) === 'never_runs' ? (nextOf(state, one.job) ?? []) : []));
  const ofOwners = new Map(jobs.map(({ owner, job }) => [owner, job]));
  const emails = hasEmails ? [...ofOwners.values()].flatMap((job) => state.job(job)?.ownerEmail || []) : undefined;
  const isOutage = kind === 'outage';
  const untilMs = jobs.reduce((last, one) => Math.max(last, leadOf(one).latest?.run.atMs ?? 0), 0);
  const firstMs = wallMs(jobs.reduce((first, one) => Math.min(first, one.sinceMs), Number.POSITIVE_INFINITY));
  const startedLate = isOutage && stateOf(lead) !== 'late' ? jobs.filter((one) => stateOf(one) === 'late').length : 0;
  return {
    id: problem.id,
    kind,
    code: problem.cause.code,
    is_node_down: problem.downTags !== null || undefined,
    state: stateOf(lead),
    title: titleOfRemoval(situation.cluster, problem) ?? titleOfProblem(seenWith(problem, jobs), times),
    since: timeOf(isUnstored(problem) ? firstMs : openSince(problem)),
    until: isOutage ? timeOf(problem.lastMs) : untilMs === 0 ? null : timeOf(wallMs(untilMs)),
    jobs: listed.map(({ job }) => job),
    acknowledged: acknowledgementJson(acknowledged),
    actions: actionsOfProblem(situation.caller, { problem, jobs }, acknowledged),
    job_count: jobs.length,
    running: jobs.filter((one) => isRunning(one, situation)).length,
    owners: [...ofOwners.keys()].filter((owner) => owner !== '').sort(),
    context: leadOf(withUndoneKey(state, lead)).latest?.context ?? [],
    latest: jobProblemJson(lead, situation),
    emails: emails && [...new Set(emails)].sort(),
    started_late: startedLate || undefined,
    late_ms: Math.max(0, ...listed.map(lateMsOf)) || undefined,
    next: nexts.sort()[0],
    blocked: findBlockedJobs(state, jobs)
      .filter(({ job, after }) => job.startsWith(prefix) && after.startsWith(prefix))
      .map(({ job, after, stop }) => ({
        job,
        after,
        run: stop && state.run(stop) ? String(stop.runStamp) : undefined,
      })),
  };
}

/** An outage that still lasts can't be stored. */
const isUnstored = ({ cause }: ProblemWithJobs['problem']): boolean => ['no_leader', 'no_space'].includes(cause.code);

/** Only an operator of all its jobs can acknowledge a problem. */
export function actionsOfProblem(
  caller: Caller | null,
  { problem, jobs }: ProblemWithJobs,
  acknowledged: Acknowledgement | undefined,
): readonly ('acknowledge' | 'unacknowledge')[] {
  if (problem.resolvedMs !== null || isUnstored(problem)) return [];
  const isOperatorOf = (job: string): boolean => hasRoleFor(caller, 'operator', job);
  const mayAcknowledge =
    jobs.length === 0
      ? isOperatorOf(jobOfCause(problem.cause) ?? '')
      : isOperatorOf('') || jobs.every(({ job }) => isOperatorOf(job));
  if (!mayAcknowledge) return [];
  return [acknowledged === undefined ? 'acknowledge' : 'unacknowledge'];
}
