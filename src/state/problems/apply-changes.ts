import { attemptIdOf, type JobName, type NodeName, type WallMs, wallMs, wallMsOf } from '../../common/units.ts';
import { isInstanceName, jobOfInstance } from '../jobs/instances/names.ts';
import type { JobRecord } from '../jobs/records.ts';
import { type Change, isLateStart } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import { isAwayAsPlanned } from '../nodes/absence.ts';
import { hasDefaultRecipientFor } from '../notifications/default-recipients.ts';
import { hasNotificationFor } from '../notifications/notify-policy.ts';
import { activePauses } from '../pauses/pause-rules.ts';
import { isPart } from '../runs/launch/purposes.ts';
import { needsEachNode } from '../runs/not-done/each-node.ts';
import { needsOnlyLatest } from '../runs/not-done/latest-only.ts';
import { isBesideUndoneWork } from '../runs/not-done/overridden-params.ts';
import { findPlan } from '../runs/planned/find-plan.ts';
import { reasonRows } from '../runs/reasons/reason-rows.ts';
import { because, type Reason } from '../runs/reasons/reasons.ts';
import type { LateStartCause, RunNote } from '../runs/records.ts';
import { newRun, type Run } from '../runs/records.ts';
import { isAbandoned, isCutShort } from '../runs/results/conclude-run.ts';
import { reaches } from '../runs/results/job-health.ts';
import { isFailedResult, newlyAbsentNodes } from '../runs/results/run-results.ts';
import { isTrialRun } from '../runs/runs.ts';
import { endsAlarm, isOutdatedAlarm } from './alarm-ends.ts';
import { hasParentOfOtherTeam } from './blocked-jobs.ts';
import { kindOf } from './causes.ts';
import { asJob, recordEndOfInstance, recordTroubleOf } from './instance-problems.ts';
import type { Recovery } from './job-events.ts';
import { recoveryIn, runEventOf } from './job-events.ts';
import { LateOpenings } from './late-openings.ts';
import { needsProblem, withAbsentNodes } from './missed-nodes.ts';
import { recordPastTroubles } from './past-troubles.ts';
import { mayHavePlanProblem, noteFailedAttempt, recordPlanTrouble, reviewPlanProblem } from './plan-problems.ts';
import { clearedAt, type JobEnd } from './problem-ledger.ts';
import type { JobInProblem } from './problem-reads.ts';
import { asEvent, hasLateStart, recordTrouble } from './record-trouble.ts';
import type { AffectedJob, JobAlarm } from './records.ts';
import { findLateStart, troubleOfLateStart, troubleOfMiss } from './run-troubles.ts';
import {
  dropRows,
  hasFailingNode,
  reviewChangedRows,
  showRemainingFailure,
  troubleOnNodes,
} from './spreading-failures.ts';

export const limits = {
  /** With `concurrency: replace`, a job has a problem if this many of its runs in a row were replaced. */
  replacedInRow: 3,
} as const;

/**
 * Updates the problems with the changes that a command has caused, from position `first`, and adds the events for
 * recipients. A run that succeeds on time causes no write, unless its job has a problem.
 */
export function updateProblems(
  ledger: Ledger,
  out: Change[],
  first: number,
  commandMs: WallMs | undefined,
  jobsWithChangedPlans: readonly JobName[],
): void {
  const { problems } = ledger;
  const nowMs = commandMs ?? wallMsOf(ledger.lastStampNs);
  reviewChangedRows(ledger, nowMs);
  const lateOpenings = new LateOpenings(out, first);
  for (let at = first; at <= out.length; at += 1) {
    const change = out[at];
    if (change?.type === 'launchEnded') {
      const problem = recordEnd(ledger, change, nowMs);
      if (problem !== undefined) markSuccess(out, first, at, problem);
      if (change.result === 'succeeded') showRemainingFailure(ledger, jobOfInstance(change.job), nowMs);
    } else if (change?.type === 'attemptOpened' && isLateStart(change))
      recordLateOpening(ledger, ledger.runs.get(change.start), lateOpenings, nowMs);
    else if (change !== undefined) recordChange(ledger, change, nowMs);
    // A recovery is reported before the success that has caused it.
    for (const event of problems.takeEvents()) {
      out.splice(at, 0, { type: 'jobEvent', event });
      at += 1;
    }
  }
  for (const job of jobsWithChangedPlans) reviewPlanProblem(ledger, job, nowMs);
  for (const id of problems.takeChanged()) out.push({ type: 'problemChanged', id });
}

function recordChange(ledger: Ledger, change: Change, nowMs: WallMs): void {
  if (change.type === 'launchNoted') recordAbsence(ledger, change.note, nowMs, change);
  else if (change.type === 'attemptEnded' && change.outcome !== 'success') noteFailedAttempt(ledger, change, nowMs);
  else if (change.type === 'jobSet') jobChanged(ledger, change, nowMs);
  else if (change.type === 'jobRenamed') ledger.problems.rename(change.name, change.to, nowMs);
  else if (change.type === 'jobDeleted') relieveAll(ledger, change.name, clearedAt(nowMs, 'deleted'));
}

/** Adds the problem to the end of the attempt with which the run at position `at` has succeeded. */
function markSuccess(out: Change[], first: number, at: number, problem: string): void {
  for (let before = at - 1; before >= first && out[before]?.type !== 'launchEnded'; before -= 1) {
    const change = out[before];
    if (change?.type !== 'attemptEnded') continue;
    out[before] = { ...change, problem };
    return;
  }
}

function recordAbsence(
  ledger: Ledger,
  note: RunNote,
  nowMs: WallMs,
  { absentNodes, planKey }: Pick<Extract<Change, { type: 'launchNoted' }>, 'absentNodes' | 'planKey'> = {},
): void {
  const { problems } = ledger;
  const job = ledger.job(note.job);
  if (job === undefined) return;
  const row = reasonRows[note.reason.code];
  const isUnneeded = row.givesWay === true && needsOnlyLatest(job);
  const isMissed = note.result === 'missed' && !isUnneeded;
  // A blocked job is reported with the problem of its parent. If the parent belongs to another team, the child's team
  // wouldn't get that message, so the child needs a separate problem.
  const isBlockedByOthers = row.subject === 'parent' && hasParentOfOtherTeam(ledger, job);
  const opensProblem = isMissed && (row.problem !== null || isBlockedByOthers || isOwnBlock(ledger, note.reason));
  if (!opensProblem && (row.notification === null || note.startedBy?.how === 'ping')) return;
  const miss = troubleOfMiss(job, note);
  const trouble = opensProblem ? withAbsentNodes(ledger, job, miss, absentNodes, nowMs) : miss;
  if (!needsProblem(ledger, job, trouble)) return;
  // The grace time of a heartbeat can end long after the outage.
  const seenMs = note.reason.code === 'unheard' ? wallMs(Math.max(note.toMs, Number(note.reason.values[0]))) : nowMs;
  if (opensProblem && planKey !== undefined && mayHavePlanProblem(job)) recordPlanTrouble(ledger, job, trouble, seenMs);
  else if (opensProblem) recordTroubleOf(ledger, job, trouble, seenMs);
  else if (job.notify !== null || (isMissed && hasDefaultRecipientFor(ledger.overlay, 'not_run'))) {
    const event = runEventOf(
      jobOfInstance(job.name),
      undefined,
      asEvent(problems, asJob(ledger, job), trouble.evidence),
    );
    problems.report(isMissed ? event : { ...event, isSkipped: true });
  }
}

/** If a job is blocked although no parent owes work, no parent has a problem, so the job needs its own. */
function isOwnBlock(ledger: Ledger, { code, values: parents }: Reason): boolean {
  return (
    code === 'results_expired' || (code === 'blocked' && parents.every((name) => ledger.job(name)?.notDone === null))
  );
}

/** Returns the problem that the success of the run has ended for its job. */
function recordEnd(
  ledger: Ledger,
  change: Extract<Change, { type: 'launchEnded' }>,
  nowMs: WallMs,
): string | undefined {
  const { problems, runs } = ledger;
  const { job: name, runStamp, result, isCorrection, isOverturned, hasNewError, endedFailures } = change;
  if (result === null) return undefined;
  // Retention may already have deleted the run.
  const run = runs.get(change) ?? { ...newRun(name, runStamp, nowMs, 'manual', 0), result, endedAtMs: nowMs };
  // A node may start a run much later than the leader has assigned it.
  if (!isCorrection) recordLateStart(ledger, run, nowMs);
  const isNewFailure =
    isFailedResult(result) &&
    !isStoppedPlan(ledger, change) &&
    (!isCorrection || isOverturned === true || hasNewError === true);
  if (isInstanceName(name)) {
    const instance = ledger.job(name);
    if (instance !== undefined && !isAbandoned(instance, run)) recordEndOfInstance(ledger, run, isNewFailure, nowMs);
    if (result === 'replaced') recordReplacement(ledger, run, nowMs);
    return undefined;
  }
  const recoveries = runEnded(ledger, run, nowMs);
  for (const { failures, ...recovery } of recoveries) {
    const count = failures.count === 0 ? 0 : Math.max(failures.count, endedFailures ?? 0);
    problems.report({ ...recovery, failures: { ...failures, count } });
  }
  const isUntold = endedFailures !== undefined && !recoveries.some(({ failures }) => failures.count > 0);
  if (isUntold && !hasFailingNode(ledger, name)) {
    const failures = { count: endedFailures, hasPaused: false };
    const order = recoveries[0]?.order ?? problems.nextOrder();
    problems.report({
      type: 'recovery',
      job: name,
      problem: undefined,
      order,
      runStamp,
      atMs: nowMs,
      sinceMs: nowMs,
      failures,
      ended: [],
      ...(change.planKey !== undefined && { isOfPlan: true }),
    });
  }
  const job = isNewFailure && !isTrialRun(run) ? ledger.job(name) : undefined;
  if (job !== undefined && !isAbandoned(job, run) && !isPausedHeartbeat(ledger, job, run.scheduledAtMs))
    recordFailure(ledger, job, { ...run, result }, change.planKey, nowMs);
  if (result === 'replaced') recordReplacement(ledger, run, nowMs);
  return recoveries[0]?.problem;
}

function recordFailure(ledger: Ledger, job: JobRecord, run: Run, planKey: string | undefined, nowMs: WallMs): void {
  const trouble = troubleOnNodes(ledger, job.name, run);
  if (planKey !== undefined && mayHavePlanProblem(job)) recordPlanTrouble(ledger, job, trouble, nowMs);
  else recordTrouble(ledger.problems, job, trouble, nowMs);
}

/** Whoever stops, cancels or moves the retries of planned runs knows that they have failed, and needs no alert for them. */
function isStoppedPlan(ledger: Ledger, { job, runStamp, planKey }: Extract<Change, { type: 'launchEnded' }>): boolean {
  const { runs } = ledger;
  const run = planKey === undefined ? undefined : (runs.get({ job, runStamp }) ?? findPlan(runs.reads, job, planKey));
  if (run === undefined) return false;
  if (run.runStamp === runStamp) return run.stop === 'request';
  // If the run was moved while it slept outside the history, its successor has replaced its only record.
  return run.result === null;
}

/** A pause can't stop a job that runs elsewhere. Its failures are recorded, and only reported if it fails again after the pause. */
function isPausedHeartbeat(ledger: Ledger, job: JobRecord, atMs: WallMs): boolean {
  const pauses = job.heartbeat !== null ? activePauses(ledger, job, atMs) : [];
  return pauses.length > 0;
}

/** A job that replaces a run now and then works as its owner has chosen. It has a problem if work is lost that way. */
function recordReplacement(ledger: Ledger, run: Run, nowMs: WallMs): void {
  const job = ledger.job(run.job);
  if (job === undefined) return;
  const note = {
    job: job.name,
    kind: 'missed',
    result: 'missed',
    fromMs: run.scheduledAtMs,
    toMs: run.scheduledAtMs,
    count: 1,
  } as const;
  const { replacedInRow } = limits;
  if (job.replacedInRow >= replacedInRow)
    recordAbsence(ledger, { ...note, reason: because('always_replaced', replacedInRow) }, nowMs);
  else if (isCutShort(ledger, run) && !needsOnlyLatest(job))
    recordAbsence(ledger, { ...note, reason: because('cut_short') }, nowMs);
}

function recordLateOpening(ledger: Ledger, run: Run | undefined, openings: LateOpenings, nowMs: WallMs): void {
  if (run === undefined) return;
  if (openings.takeBeginning(run)) recordLateStart(ledger, run, nowMs);
}

function recordLateStart(ledger: Ledger, run: Run, nowMs: WallMs): void {
  const job = ledger.job(run.job);
  if (job?.disabled !== false || isWorkedOff(job, run)) return;
  const isKnown = (): boolean => hasLateStart(ledger.problems, jobOfInstance(job.name), run);
  // The problems of a job are read faster than the attempts on many nodes, and slower than a single one.
  if (run.more !== undefined && isKnown()) return;
  const first = findLateStart(ledger.runs, run);
  if (first === undefined || isKnown()) return;
  const trouble = troubleOfLateStart(asJob(ledger, job), run, first);
  // The end of the run can be much later than the end of the outage that has delayed it.
  recordTroubleOf(ledger, job, trouble, run.result === null ? nowMs : trouble.evidence.run.atMs);
}

const burstWaits: ReadonlySet<LateStartCause | undefined> = new Set(['pool', 'node', 'connection', 'burst'] as const);

/** Waiting for a concurrency limit is normal, so it is only a problem if the job has a notification for late starts. */
const isWorkedOff = ({ notify }: JobRecord, { waitedFor }: Run): boolean =>
  burstWaits.has(waitedFor) && !hasNotificationFor(notify, 'late');

const endAlarms = ({ alarms }: AffectedJob, ends: (alarm: JobAlarm) => boolean): AffectedJob['alarms'] =>
  alarms.some(({ alarm, isOver }) => !isOver && ends(alarm))
    ? alarms.map((one) => (ends(one.alarm) ? { ...one, isOver: true } : one))
    : alarms;

/** Ends the trouble that this run shows to be over. Returns the recovery in each problem. */
function runEnded(ledger: Ledger, run: Run, nowMs: WallMs): readonly Recovery[] {
  const { problems, runs } = ledger;
  const job = ledger.job(run.job);
  const hasDoneWork = run.result === 'succeeded' || run.completesWork === true;
  const hasSucceeded = hasDoneWork && !isTrialRun(run) && !isBesideUndoneWork(ledger, run);
  const isOfRun = ({ attemptId }: { readonly attemptId: string }): boolean =>
    runs.attemptsOfRun(run).some(({ stamp, node }) => attemptId === attemptIdOf(stamp, node));
  const wasPunctual = (): boolean => run.cause === 'schedule' && findLateStart(runs, run) === undefined;
  // A success for an earlier time can leave the job failing. No recovery is sent then, so its problems stay open.
  const works = hasSucceeded && job?.failure == null;
  const parts = problems.ofJob(run.job);
  const worksEverywhere = works && parts.length > 0 && !hasFailingNode(ledger, run.job);
  const recoveries: Recovery[] = [];
  let order: number | undefined;
  for (const { problem, affected } of parts) {
    const stillLacksNode = lacksNode(ledger, run, { problem, affected }, nowMs);
    const isBlocked = isStillBlocked(job, affected, nowMs);
    const hasRecovered = worksEverywhere && !stillLacksNode && !isBlocked && isCaughtUp(job, affected, run, nowMs);
    const isOver = affected.awaits === 'success' ? hasRecovered : wasPunctual();
    const awaits = isOver ? null : affected.awaits;
    const alarms = endAlarms(affected, (alarm) =>
      alarm.event === 'slow'
        ? isOfRun(alarm)
        : works &&
          (alarm.event !== 'deadline' || newlyAbsentNodes(run).length === 0) &&
          endsAlarm(job, alarm, run, nowMs),
    );
    const condition = affected.condition !== null && isOfRun(affected.condition) ? null : affected.condition;
    if (awaits === affected.awaits && alarms === affected.alarms && condition === affected.condition) continue;
    order ??= problems.nextOrder();
    const end: JobEnd = { how: hasSucceeded ? 'succeeded' : 'cleared', atMs: nowMs, runStamp: run.runStamp, order };
    problems.relieve(problem.id, { ...affected, awaits, alarms, condition }, end);
    const recovery = awaits === null ? recoveryIn(problem.id, { ...affected, end }) : undefined;
    const wasOnlyLate = affected.failures + affected.misses + affected.alarms.length === 0;
    if (recovery !== undefined && !wasOnlyLate) recoveries.push(recovery);
  }
  return recoveries;
}

/** In a large fleet, some node is always cordoned. That doesn't prolong the problem of another one. */
function lacksNode(
  ledger: Ledger,
  { absentNodes = [], reason }: Run,
  { problem, affected: { latest } }: JobInProblem,
  nowMs: WallMs,
): boolean {
  if (kindOf(problem.cause) !== 'node' && latest?.absent === undefined) return false;
  const isOfOthers = (latest?.absent?.counting ?? 0) > 0;
  const isExcused = (node: NodeName): boolean =>
    isOfOthers && node !== latest?.absent?.named[0] && isAwayAsPlanned(ledger.reads, node, nowMs);
  return reason?.code === 'nodes_long_away' || !absentNodes.every(isExcused);
}

const missedTimesOf = ({ runs }: AffectedJob): readonly number[] =>
  runs.map(({ state, atMs, dueMs }) => (state === 'missed' ? atMs : state === 'late' ? dueMs : 0));

/** After a slow parent, a child can succeed for one cycle when it is already blocked for the next. */
const isStillBlocked = (job: JobRecord | undefined, affected: AffectedJob, nowMs: WallMs): boolean =>
  missedTimesOf(affected).some((atMs) => atMs === job?.blocked?.forMs && atMs <= nowMs);

/** After failures, the job has to work again. After other trouble, it has to succeed for the last missed time or a later one. */
function isCaughtUp(job: JobRecord | undefined, affected: AffectedJob, success: Run, nowMs: WallMs): boolean {
  const doneMs = Math.max(isPart(success.purpose) ? 0 : success.scheduledAtMs, job?.lastDone?.forMs ?? 0);
  // The part of a child is missed when its parent ends, which is later than the time that its work is for.
  const hasDoneLastPart = success.completesWork === true && job?.notDone === null;
  const hasDoneMissed = hasDoneLastPart || missedTimesOf(affected).every((atMs) => reaches(doneMs, atMs, nowMs));
  return (affected.failures === 0 || job?.failure == null) && hasDoneMissed;
}

function jobChanged(ledger: Ledger, { schedule, how }: Extract<Change, { type: 'jobSet' }>, nowMs: WallMs): void {
  const job = ledger.job(schedule.name);
  if (job === undefined || isInstanceName(job.name)) return;
  if (
    how === 'updated' &&
    job.perNode !== true &&
    ledger.nodeRows.totals(job.name) !== undefined &&
    !needsEachNode(ledger, job)
  )
    dropRows(
      ledger,
      job.name,
      ledger.nodeRows.rows(job.name).map(({ node }) => node),
      nowMs,
    );
  // Saving a job can enable it too.
  const wasEnabled = how === 'enabled' || (!job.disabled && job.lastDisabled?.untilMs === nowMs);
  if (how === 'created' || wasEnabled) {
    // The job may have been imported with its status, or may have failed before it was disabled.
    if (job.failure !== null) recordPastTroubles(ledger, job, nowMs, null);
  } else if (job.disabled) relieveAll(ledger, job.name, clearedAt(nowMs, 'disabled'));
  else {
    for (const { problem, affected } of ledger.problems.ofJob(job.name)) {
      const alarms = endAlarms(affected, (alarm) => isOutdatedAlarm(job, alarm));
      if (alarms !== affected.alarms) ledger.problems.relieve(problem.id, { ...affected, alarms }, clearedAt(nowMs));
    }
  }
}

/** Some conditions are about disabled and deleted jobs. The leader decides when those are over. */
function relieveAll({ problems }: Ledger, job: JobName, end: JobEnd): void {
  for (const { problem, affected } of problems.ofJob(job)) {
    const isAboutDisabled =
      problem.cause.code === 'runs_nowhere' || (problem.cause.code === 'quarantine' && end.how === 'disabled');
    const condition = isAboutDisabled ? affected.condition : null;
    // The runs of a disabled job continue, so an alarm about a slow one would be raised again.
    const alarms = endAlarms(affected, ({ event }) => event !== 'slow' || end.how === 'deleted');
    const { plans: _, ...rest } = affected;
    problems.relieve(problem.id, { ...rest, awaits: null, condition, alarms }, end);
  }
}
