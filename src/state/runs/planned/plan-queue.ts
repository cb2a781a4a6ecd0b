import { assert } from '../../../common/assert.ts';
import { type WallNs, wallMsOf } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { openUnplacedWork } from '../attempts/open-attempt.ts';
import { maxExecutions } from '../history/retention.ts';
import { hasTooManyRuns, isFirstAttempt } from '../launch/launch-rules.ts';
import { planKeyOf } from '../launch/purposes.ts';
import { runLimits } from '../limits.ts';
import type { Run, UnplacedWork } from '../records.ts';
import { isPlanned, type PlannedRecord } from './plan-ledger.ts';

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

/** Whether planned runs that are due have to wait. Runs that sleep before a retry take no place in the queue. */
export function isQueueFull(ledger: Ledger, job: JobRecord): boolean {
  if (job.openRuns < runLimits.queuedExecutionsPerJob) return false;
  if (hasTooManyRuns(job)) return true;
  return job.openRuns - ledger.countPendingRetries(job.name) >= runLimits.queuedExecutionsPerJob;
}

/** Called when any run of a job has ended, or has begun to sleep. */
export function runLeftQueue(ledger: Ledger, { name, openRuns }: JobRecord, nowNs: WallNs): void {
  const almostFull = runLimits.queuedExecutionsPerJob - 1;
  if (openRuns >= almostFull) ledger.runs.plans.relieve(name, nowNs);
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
  if (job.openRuns <= most || !isPlanned(sleeperOf(ledger, retry, nowNs))) return;
  let surplus = ledger.countPendingRetries(job.name) - most;
  let left = SEARCHED_ATTEMPTS;
  ledger.visitWork(job.name, (work) => {
    // Notifications and events still need the attempts that have just failed.
    if (surplus <= 0 || work.stamp >= nowNs) return false;
    const run = sleeperOf(ledger, work, nowNs);
    if (isPlanned(run) && ledger.runs.plans.isAmongRuns(run)) {
      setAside(ledger, run, work, out);
      surplus -= 1;
    } else left -= 1;
    return left > 0;
  });
}

/** Returns the run of this work, if it does nothing else than wait for it, and for long. */
function sleeperOf(ledger: Ledger, work: UnplacedWork, nowNs: WallNs): Run | undefined {
  if (isFirstAttempt(work.reason) || work.dueAtMs - wallMsOf(nowNs) < limits.shortSleepMs) return undefined;
  const run = ledger.runs.open(work);
  return run?.pending === 1 && run.succeeded + run.failed === 0 && run.reopened === undefined ? run : undefined;
}

function setAside(ledger: Ledger, run: PlannedRecord, work: UnplacedWork, out: Change[]): void {
  const { runs } = ledger;
  const job = ledger.job(run.job);
  if (job === undefined) return;
  const attempts = runs.executionsOf(run);
  for (const attempt of attempts) runs.deleteExecution(attempt);
  runs.takeOpen(run);
  ledger.changeProgress(job, { openRuns: job.openRuns - 1, executionsKept: job.executionsKept - attempts.length });
  ledger.deleteWork(work);
  const { stamp, attempt, node, repeats, dueAtMs } = work;
  const retry = {
    stamp,
    attempt,
    reason: work.reason === 'rerun' ? work.reason : 'retry',
    node,
    ...(repeats && { repeats }),
  } as const;
  runs.plans.setApart({ ...run, plan: { ...run.plan, startsAtMs: dueAtMs, retry } });
  out.push({ type: 'workSetAside', stamp });
}

/** Returns a sleeping run to the open runs of its job, with its waiting attempt. The caller has taken its own record. */
export function reopenSleeper(ledger: Ledger, job: JobRecord, own: PlannedRecord, out: Change[]): UnplacedWork {
  const { retry, isApart: _, ...plan } = own.plan;
  assert(retry !== undefined, 'only a run that sleeps can be woken');
  const { runStamp, scheduledAtMs, cause } = own;
  const run = { ...own, plan };
  ledger.runs.put(run);
  ledger.runs.plans.begun(run);
  const isOldest = job.openRuns === 0 || runStamp < job.oldestOpenRun;
  const counted = ledger.changeProgress(job, {
    openRuns: job.openRuns + 1,
    ...(isOldest && { oldestOpenRun: runStamp }),
  });
  const work = { ...retry, job: job.name, runStamp, scheduledAtMs, cause, dueAtMs: plan.startsAtMs, waits: null };
  openUnplacedWork(ledger, work, counted, out);
  return work;
}
