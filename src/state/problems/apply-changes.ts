import { executionId, type JobName, type WallMs, wallMsOf } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import { type Change, isLateStart } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import { purposeOf } from '../runs/purposes.ts';
import { isBlocked } from '../runs/reasons.ts';
import { newRun, type Run } from '../runs/records.ts';
import { isFailedResult } from '../runs/run-results.ts';
import { isTrialRun } from '../runs/runs.ts';
import { recordPastTroubles } from './past-troubles.ts';
import { clearedAt, type JobEnd } from './problem-ledger.ts';
import { hasLateStart, recordTrouble } from './record-trouble.ts';
import type { AffectedJob, JobAlarm } from './records.ts';
import { findLateStart, troubleOfFailure, troubleOfLateStart, troubleOfMiss } from './run-troubles.ts';

/**
 * Updates the problems with the changes that a command has caused, from position `first`. Changes that a problem has
 * taken in get its ID. A run that succeeds on time causes no write, unless its job has a problem.
 */
export function updateProblems(ledger: Ledger, out: Change[], first: number, commandMs: WallMs | undefined): void {
  const nowMs = commandMs ?? wallMsOf(ledger.lastStampNs);
  for (let at = first; at < out.length; at += 1) {
    const change = out[at];
    if (change === undefined) continue;
    if (change.type === 'launchEnded' || change.type === 'launchNoted' || change.type === 'executionOpened') {
      const problem = recordRun(ledger, change, nowMs);
      if (problem === undefined) continue;
      out[at] = { ...change, problem };
      if (change.type === 'launchEnded' && change.result === 'succeeded') markSuccess(out, first, at, problem);
    } else if (change.type === 'jobSet') jobChanged(ledger, change, nowMs);
    else if (change.type === 'jobRenamed') ledger.problems.rename(change.name, change.to, nowMs);
    else if (change.type === 'jobDeleted') relieveAll(ledger, change.name, clearedAt(nowMs, 'deleted'));
  }
  for (const id of ledger.problems.takeChanged()) out.push({ type: 'problemChanged', id });
}

/** Adds the problem to the end of the execution with which the run at position `at` has succeeded. */
function markSuccess(out: Change[], first: number, at: number, problem: string): void {
  for (let before = at - 1; before >= first && out[before]?.type !== 'launchEnded'; before -= 1) {
    const change = out[before];
    if (change?.type !== 'executionEnded') continue;
    out[before] = { ...change, problem };
    return;
  }
}

type RunChange = Extract<Change, { type: 'launchEnded' | 'launchNoted' | 'executionOpened' }>;

/** Returns the problem that the run belongs to, or that its success has ended for the job. */
function recordRun(ledger: Ledger, change: RunChange, nowMs: WallMs): string | undefined {
  const { problems, runs } = ledger;
  if (change.type === 'executionOpened') {
    const run = isLateStart(change) ? runs.get(change.start) : undefined;
    return run && recordLateStart(ledger, run, nowMs);
  }
  if (change.type === 'launchNoted') {
    // The problem of a blocked job is that of its parent.
    const job =
      change.note.result === 'missed' && !isBlocked(change.note.reason) ? ledger.job(change.note.job) : undefined;
    return job?.disabled === false ? recordTrouble(problems, job, troubleOfMiss(job, change.note), nowMs) : undefined;
  }
  if (change.result === null) return undefined;
  // A run is deleted when it ends if retention has already deleted all its attempts.
  const run = runs.get(change) ?? {
    ...newRun(change.job, change.runStamp, nowMs, 'manual', 0),
    result: change.result,
    endedAtMs: nowMs,
  };
  // A node may start a run much later than the leader has assigned it.
  const isLate = findLateStart(runs, run) !== undefined;
  if (isLate && change.isCorrection !== true) recordLateStart(ledger, run, nowMs);
  const isOwn = !isTrialRun(run);
  const solved = runEnded(ledger, run, isLate, nowMs);
  const job = isOwn && isFailedResult(change.result) && change.isCorrection !== true ? ledger.job(run.job) : undefined;
  return job?.disabled === false ? recordTrouble(problems, job, troubleOfFailure(runs, run), nowMs) : solved;
}

function recordLateStart(ledger: Ledger, run: Run, nowMs: WallMs): string | undefined {
  const [job, first] = [ledger.job(run.job), findLateStart(ledger.runs, run)];
  if (job?.disabled !== false || first === undefined || hasLateStart(ledger.problems, job.name, run)) return undefined;
  const trouble = troubleOfLateStart(job, run, first);
  // The end of the run can be much later than the end of the outage that has delayed it.
  return recordTrouble(ledger.problems, job, trouble, run.result === null ? nowMs : trouble.evidence.run.atMs);
}

const endAlarms = ({ alarms }: AffectedJob, ends: (alarm: JobAlarm) => boolean): AffectedJob['alarms'] =>
  alarms.some(({ alarm, isOver }) => !isOver && ends(alarm))
    ? alarms.map((one) => (ends(one.alarm) ? { ...one, isOver: true } : one))
    : alarms;

/** Ends the trouble that this run shows to be over. Returns a problem in which the job had failed or missed runs, if it has recovered. */
function runEnded(ledger: Ledger, run: Run, isLate: boolean, nowMs: WallMs): string | undefined {
  const { problems, runs } = ledger;
  const job = ledger.job(run.job);
  const hasSucceeded = run.result === 'succeeded' && !isTrialRun(run);
  const isOfRun = ({ execution }: { readonly execution: string }): boolean =>
    runs.executionsOf(run).some(({ stamp, node }) => execution === executionId(stamp, node));
  let solved: string | undefined;
  for (const { problem, affected } of problems.ofJob(run.job)) {
    const hasRecovered = hasSucceeded && isCaughtUp(job, affected, run);
    const isOver = affected.awaits === 'success' ? hasRecovered : run.cause === 'schedule' && !isLate;
    const awaits = isOver ? null : affected.awaits;
    const alarms = endAlarms(affected, (alarm) =>
      alarm.event === 'slow' ? isOfRun(alarm) : hasSucceeded && endsAlarm(job, run, nowMs),
    );
    const condition = affected.condition !== null && isOfRun(affected.condition) ? null : affected.condition;
    if (awaits === affected.awaits && alarms === affected.alarms && condition === affected.condition) continue;
    const end: JobEnd = { how: hasSucceeded ? 'succeeded' : 'cleared', atMs: nowMs, runStamp: run.runStamp };
    problems.relieve(problem.id, { ...affected, awaits, alarms, condition }, end);
    if (hasRecovered && affected.failures + affected.misses > 0) solved = problem.id;
  }
  return solved;
}

/** After failures, the job has to work again. After other trouble, it has to succeed for the last missed time or a later one. */
function isCaughtUp(job: JobRecord | undefined, { failures, runs }: AffectedJob, success: Run): boolean {
  const missedMs = runs.map(({ state, atMs, dueMs }) => (state === 'missed' ? atMs : state === 'late' ? dueMs : 0));
  const doneMs = Math.max(success.purpose?.nodes === undefined ? success.scheduledAtMs : 0, job?.lastDone?.forMs ?? 0);
  return (failures === 0 || job?.failure == null) && doneMs >= Math.max(0, ...missedMs);
}

/** Only a success for the latest time ends an alarm. */
const endsAlarm = (job: JobRecord | undefined, success: Run, nowMs: WallMs): boolean =>
  job === undefined || (job.lastDone?.atMs === nowMs && job.lastDone.forMs >= (purposeOf(success)?.forMs ?? 0));

function jobChanged(ledger: Ledger, { schedule, how }: Extract<Change, { type: 'jobSet' }>, nowMs: WallMs): void {
  const job = ledger.job(schedule.name);
  if (job === undefined) return;
  if (how === 'created' || how === 'enabled') {
    // The job may have been imported with its status, or may have failed before it was disabled.
    if (job.failure !== null) recordPastTroubles(ledger, job, nowMs, null);
  } else if (job.disabled) relieveAll(ledger, job.name, clearedAt(nowMs, 'disabled'));
  else {
    const { slowAfter, overdueAfter, doneBy } = job.notify ?? {};
    const settings = { slow: slowAfter, overdue: overdueAfter, deadline: doneBy };
    for (const { problem, affected } of ledger.problems.ofJob(job.name)) {
      const alarms = endAlarms(affected, ({ event, limit }) => settings[event] !== limit);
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
    problems.relieve(
      problem.id,
      { ...affected, awaits: null, condition, alarms: endAlarms(affected, () => true) },
      end,
    );
  }
}
