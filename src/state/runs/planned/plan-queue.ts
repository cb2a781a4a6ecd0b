import { assert } from '../../../common/assert.ts';
import { stamp, type WallNs, wallMsOf } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import { release012Level } from '../../machine/command-levels.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { openUnplacedWork } from '../attempts/open-attempt.ts';
import { maxExecutions } from '../history/retention.ts';
import { isFirstAttempt } from '../launch/launch-rules.ts';
import { planKeyOf } from '../launch/purposes.ts';
import { runLimits } from '../limits.ts';
import type { Run, RunRef, UnplacedWork } from '../records.ts';
import { findSleeper, planOfRun } from './find-plan.ts';
import { asOwnRecord, type Plan, type PlannedRecord, sleepingAttemptOf } from './planned-record.ts';

/*
 * A job only has a limited number of open runs, but any number of planned runs can be due, or sleep before a retry. The
 * others are their own records until it is their turn.
 */

export const limits = {
  /** Number of planned runs of a job that sleep among its open runs, if its `retention` keeps so many attempts. */
  openSleepingRuns: 1_000,
  /** A run whose retry is due sooner than this stays open, in ms. */
  shortSleepMs: 10_000,
} as const;

/** Number of waiting attempts that are read to find a run that can leave the open ones. */
const SEARCHED_ATTEMPTS = 200;

/** Returns how many more planned runs a job may open. Runs that sleep before a retry take no place in its queue. */
export function roomForPlans({ openRuns }: JobRecord, wanted: number, countRetries: () => number): number {
  const free = runLimits.queuedExecutionsPerJob - openRuns;
  if (free >= wanted) return wanted;
  return Math.max(0, Math.min(wanted, free + countRetries(), runLimits.openRunsPerJob - openRuns));
}

export const isQueueFull = (ledger: Ledger, job: JobRecord): boolean =>
  roomForPlans(job, 1, () => ledger.countPendingRetries(job.name)) === 0;

/** Called when any run of a job has ended, or has begun to sleep. */
export function runLeftQueue(ledger: Ledger, { name, openRuns }: JobRecord, nowNs: WallNs): void {
  const almostFull = runLimits.queuedExecutionsPerJob - 1;
  if (openRuns >= almostFull && !ledger.hasRules(release012Level)) ledger.runs.plans.relieved.set(name, nowNs);
}

/**
 * Called when an attempt waits for its retry. If more runs sleep than the job keeps attempts, the oldest planned ones
 * become their own records. They lose their attempts, as they would have through retention.
 */
export function retryWaits(ledger: Ledger, retry: UnplacedWork, nowNs: WallNs, out: Change[]): void {
  const job = ledger.job(retry.job);
  if (job === undefined) return;
  runLeftQueue(ledger, job, nowNs);
  const retried = ledger.runs.open(retry);
  if (retried !== undefined && planKeyOf(retried) !== undefined) ledger.reruns.releasePlace(retried, nowNs);
  const most = Math.max(1, Math.min(maxExecutions(job), limits.openSleepingRuns));
  if (job.openRuns <= most || sleeperOf(ledger, retry, nowNs) === undefined) return;
  let surplus = ledger.countPendingRetries(job.name) - most;
  let left = SEARCHED_ATTEMPTS;
  ledger.visitWork(job.name, (work) => {
    // Notifications and events still need the attempts that have just failed.
    if (surplus <= 0 || work.stamp >= nowNs) return false;
    const plan = sleeperOf(ledger, work, nowNs);
    if (plan !== undefined) {
      setAside(ledger, plan, work, out);
      surplus -= 1;
    } else left -= 1;
    return left > 0;
  });
}

function sleeperOf(ledger: Ledger, work: UnplacedWork, nowNs: WallNs): Plan | undefined {
  const sleepsLong = !isFirstAttempt(work.reason) && work.dueAtMs - wallMsOf(nowNs) >= limits.shortSleepMs;
  return sleepsLong ? planOnlyAwaiting(ledger, work) : undefined;
}

/** Returns the planned run of this work, if it does nothing else than wait for it. */
export function planOnlyAwaiting(ledger: Ledger, work: UnplacedWork): Plan | undefined {
  const run = ledger.runs.open(work);
  return run?.pending === 1 && run.succeeded + run.failed === 0 ? planOfRun(ledger.runs.reads, run) : undefined;
}

/** Gives an open run its own record again. */
export function setAside(ledger: Ledger, plan: Plan, work: UnplacedWork, out: Change[]): void {
  const { run } = plan;
  const { runs } = ledger;
  const job = ledger.job(run.job);
  if (job === undefined) return;
  const attempts = runs.executionsOf(run);
  for (const attempt of attempts) runs.deleteExecution(attempt);
  runs.takeOpen(run);
  ledger.changeProgress(job, { openRuns: job.openRuns - 1, executionsKept: job.executionsKept - attempts.length });
  ledger.deleteWork(work);
  if (isFirstAttempt(work.reason)) runs.plans.change(plan, 'plan', beforeEntrance(run));
  else runs.plans.change(plan, 'retry', asSleeper(run, work));
  out.push({ type: 'workSetAside', stamp: work.stamp });
}

const beforeEntrance = ({ purpose: _, ...run }: PlannedRecord): PlannedRecord => ({
  ...run,
  runStamp: stamp(0n),
  pending: 0,
});

function asSleeper(run: PlannedRecord, work: UnplacedWork): PlannedRecord {
  const { stamp, attempt, node, repeats, dueAtMs } = work;
  const retry = {
    stamp,
    attempt,
    reason: work.reason === 'rerun' ? work.reason : 'retry',
    node,
    ...(repeats && { repeats }),
  } as const;
  return asOwnRecord({ ...run, plan: { ...run.plan, startsAtMs: dueAtMs, retry } });
}

/** Returns a sleeping run to the open runs of its job, with its waiting attempt. */
export function reopenSleeper(ledger: Ledger, own: Plan, out: Change[]): UnplacedWork {
  const work = sleepingAttemptOf(own.run);
  const job = ledger.job(own.run.job);
  assert(work !== undefined && job !== undefined, 'only a sleeping run of an existing job can be woken');
  const { retry: _retry, isApart: _isApart, state: _state, ...plan } = own.run.plan;
  const { runStamp } = work;
  const run = { ...own.run, plan };
  ledger.runs.put(run);
  ledger.runs.plans.change(own, 'retry', run, 'job');
  const isOldest = job.openRuns === 0 || runStamp < job.oldestOpenRun;
  const counted = ledger.changeProgress(job, {
    openRuns: job.openRuns + 1,
    ...(isOldest && { oldestOpenRun: runStamp }),
  });
  openUnplacedWork(ledger, work, counted, out);
  return work;
}

/** Returns an open run of any kind. A planned run that sleeps as its own record is opened first. */
export function wakeRun(ledger: Ledger, ref: RunRef): Run | undefined {
  const sleeper = findSleeper(ledger.runs.reads, ref.runStamp);
  if (sleeper?.run.job === ref.job && ledger.hasRules(release012Level)) reopenSleeper(ledger, sleeper, []);
  return ledger.runs.open(ref);
}
