import { type JobName, type WallMs, wallMs, wallMsOfInstant } from '../../common/units.ts';
import { isInstanceName } from '../jobs/instances/names.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Ledger } from '../machine/ledger.ts';
import { planKeyOf } from '../runs/launch/purposes.ts';
import { limits as spreadLimits } from '../runs/node-rows/spread.ts';
import type { UndoneTotals } from '../runs/not-done/records.ts';
import { undoneTotalsOf } from '../runs/not-done/undone-plans.ts';
import type { RunRef } from '../runs/records.ts';
import { causeOf } from './causes.ts';
import { clearedAt, withEvent } from './problem-ledger.ts';
import { hasPlanTrouble, planProblemOf } from './problem-reads.ts';
import { recordTrouble } from './record-trouble.ts';
import type { PlanFailures, PlanFinding, PlanTrouble, Problem, ProblemCause } from './records.ts';
import type { Trouble } from './run-troubles.ts';

/*
 * The planned runs of a job are one problem. It is open while any of them is not done, or while they are overdue or all
 * fail. Its part still has the failures and recoveries that programs get, but people only hear when it opens, gets worse
 * and ends: the success of one customer's reminder repairs nothing for another.
 */

export const limits = {
  /** Planned runs are a problem when one is this late, or when all their attempts have failed for this long. */
  stuckPlansMs: 600_000,
} as const;

const HOUR_MS = 3_600_000;
const noFailures: PlanFailures = { hours: [], baseline: 0, streak: null };
const noTrouble: PlanTrouble = { notDone: 0, flow: 'moving', waiting: 0, sinceMs: wallMs(0), worseRevision: 0 };

/** A disabled job has no problems, and the rows of their nodes decide about instances. */
export const mayHavePlanProblem = ({ name, disabled }: Pick<JobRecord, 'name' | 'disabled'>): boolean =>
  !disabled && !isInstanceName(name);

export const causeOfPlans = (job: JobName, { notDone, flow }: PlanTrouble = noTrouble): ProblemCause =>
  causeOf('planned_runs', { job, notDone: String(notDone), flow });

/** Like `recordTrouble`, for a planned run that has failed, or was lost or missed. */
export function recordPlanTrouble(ledger: Ledger, job: JobRecord, trouble: Trouble, nowMs: WallMs): void {
  const known = planProblemOf(ledger.problems.reads, job.name)?.affected.plans;
  recordTrouble(ledger.problems, job, { ...trouble, cause: causeOfPlans(job.name, known) }, nowMs);
  const hasGrown = countFailure(ledger, ledger.idOf(job.name), nowMs);
  const isUntold = (known?.worseRevision ?? 0) === 0;
  const hasPaused = trouble.evidence.run.state !== 'missed' && job.failuresInRow === job.pauseAfterFailures;
  update(ledger, job, {}, hasGrown || isUntold || hasPaused, nowMs);
}

/** Returns whether it is the first failure for a day, or the failures of a day have grown as those of a fleet must. */
function countFailure({ overlay }: Ledger, jobId: string, nowMs: WallMs): boolean {
  const before = overlay.table('planFailures').get(jobId) ?? noFailures;
  const hour = Math.floor(nowMs / HOUR_MS);
  const recent = before.hours.filter((one) => one.hour <= hour && one.hour >= hour - 24);
  const earlier = recent.reduce((sum, { runs }) => sum + runs, 0);
  const lowest = Math.min(before.baseline, earlier);
  const failures = earlier + 1;
  const hasGrown = earlier === 0 || failures >= Math.max(2 * lowest, lowest + spreadLimits.minAddedNodes);
  const runs = 1 + (recent.find((one) => one.hour === hour)?.runs ?? 0);
  const hours = [...recent.filter((one) => one.hour < hour), { hour, runs }];
  overlay.table('planFailures').put(jobId, { ...before, hours, baseline: hasGrown ? failures : lowest });
  return hasGrown;
}

/** Null if an attempt has succeeded since, so that successes needn't write anything. */
export function currentStreak(
  { streak }: PlanFailures,
  { lastSuccess }: Pick<JobRecord, 'lastSuccess'>,
): PlanFailures['streak'] {
  return streak === null || (lastSuccess !== null && wallMsOfInstant(lastSuccess) >= streak.sinceMs) ? null : streak;
}

/** Called when an attempt of any run has ended without a success. */
export function noteFailedAttempt(ledger: Ledger, ref: RunRef, nowMs: WallMs): void {
  const run = ledger.runs.get(ref);
  const key = run && planKeyOf(run);
  const job = key === undefined ? undefined : ledger.job(ref.job);
  if (key === undefined || job === undefined || !mayHavePlanProblem(job)) return;
  const table = ledger.overlay.table('planFailures');
  const jobId = ledger.idOf(job.name);
  const before = table.get(jobId) ?? noFailures;
  const known = currentStreak(before, job);

  // The pauses between retries grow. Once the outage is known, a long one doesn't end it.
  const goesOn = known !== null && (nowMs - known.lastMs <= limits.stuckPlansMs || known.isOutage === true);
  const streak = goesOn
    ? { ...known, lastMs: nowMs, hasOtherKeys: known.hasOtherKeys || key !== known.key }
    : { sinceMs: nowMs, lastMs: nowMs, key, hasOtherKeys: false };
  table.put(jobId, { ...before, streak });
}

/** Keeps with the streak whether the leader has found it to be an outage, so that this outlasts a deletion that is undone. */
function markOutage(ledger: Ledger, job: JobName, isOutage: boolean): void {
  const table = ledger.overlay.table('planFailures');
  const failures = table.get(ledger.idOf(job));
  if (failures?.streak != null) table.put(ledger.idOf(job), { ...failures, streak: { ...failures.streak, isOutage } });
}

/** Called before a job is deleted. It then loses the time of its last success, which may have ended the streak. */
export function keepPlanFailures(ledger: Ledger, job: JobRecord): void {
  const table = ledger.overlay.table('planFailures');
  const failures = table.get(ledger.idOf(job.name));
  if (failures !== undefined) table.put(ledger.idOf(job.name), { ...failures, streak: currentStreak(failures, job) });
}

export function applyPlanFinding(ledger: Ledger, { job: name, ...found }: PlanFinding, nowMs: WallMs): void {
  const job = ledger.job(name);
  if (job === undefined || !mayHavePlanProblem(job)) return;
  const before = planProblemOf(ledger.problems.reads, name)?.affected.plans?.flow ?? 'moving';
  // The backlog that remains of an outage is no news.
  const isWorse = found.flow !== 'moving' && found.flow !== before && before !== 'failing';
  markOutage(ledger, name, found.flow === 'failing');
  update(ledger, job, found, isWorse, nowMs);
}

/** Called when a job's list of planned runs that are not done has changed. */
export function reviewPlanProblem(ledger: Ledger, name: JobName, nowMs: WallMs): void {
  const job = ledger.job(name);
  if (job !== undefined && mayHavePlanProblem(job)) update(ledger, job, {}, false, nowMs);
}

/** The runs that stem from the planned runs of a parent are left to the usual problems. */
export const countOwnUndone = ({ runs, blocked, withResults }: UndoneTotals): number => runs - blocked - withResults;

function update(
  { problems }: Ledger,
  { name: job }: JobRecord,
  found: Partial<PlanTrouble>,
  isWorse: boolean,
  nowMs: WallMs,
): void {
  const known = planProblemOf(problems.reads, job);
  const notDone = countOwnUndone(undoneTotalsOf(problems.reads, job));
  const plans = { ...(known?.affected.plans ?? noTrouble), ...found, notDone };
  const cause = causeOfPlans(job, plans);
  if (known !== undefined && !isWorse) {
    problems.put({ ...known.problem, cause }, nowMs);
    problems.relieve(known.problem.id, { ...known.affected, plans }, clearedAt(nowMs));
  } else if (known !== undefined || hasPlanTrouble(plans)) {
    const problem =
      known === undefined ? problems.withCause(cause, nowMs) : worsened({ ...known.problem, cause }, nowMs);
    problems.affect(problem, { job, sinceMs: nowMs, atMs: nowMs }, (before, revision) => ({
      ...before,
      plans: isWorse ? { ...plans, worseRevision: revision } : plans,
    }));
  }
}

const worsened = (problem: Problem, atMs: WallMs): Problem =>
  problem.acknowledgements.length === 0
    ? problem
    : withEvent({ ...problem, acknowledgements: [] }, { type: 'worsened', atMs });
