import { type JobName, type WallMs, wallMs } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import { type CommandResult, DONE, refused } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { settleRun } from '../entrance/enter-run.ts';
import { isSameWork } from '../launch/purposes.ts';
import { findNotDone } from '../not-done/not-done-reads.ts';
import { settle } from '../not-done/settle-work.ts';
import { takeUndoneOfDeleted } from '../not-done/undone-plans.ts';
import { because } from '../reasons/reasons.ts';
import type { PlannedRunRef, Run, UnplacedWork } from '../records.ts';
import { withStop } from '../results/run-results.ts';
import { dropWork, markRetryCancelled, repeatedBy } from '../waiting/drop-work.ts';
import { findDue, hasJob, planOfKey, readOwn } from './find-plan.ts';
import { acceptsEvent, isEndedState } from './plan-state.ts';
import {
  asOwnRecord,
  hasBegun,
  isCancelled,
  type Plan,
  type PlannedRecord,
  withoutStart,
  workOfPlan,
} from './planned-record.ts';
import { reopenSleeper } from './sleeping-retries.ts';

export function applyCancelPlannedRun(
  ledger: Ledger,
  { jobId, ...ref }: PlannedRunRef & { readonly jobId?: string | undefined },
  out: Change[],
): CommandResult {
  const { reads } = ledger.runs;
  const ofDeleted = jobId !== undefined ? readOwn(reads, { jobId, id: ref.id }) : undefined;
  const plan = ofDeleted ?? findDue(reads, ref) ?? planOfKey(reads, ref.job, ref.id);
  if (plan === undefined) return refused('planned_run_not_found', '');
  return cancelPlan(ledger, plan, ledger.requester, out) ? DONE : refused('planned_run_started', '');
}

export function applyCancelPlannedRuns(
  ledger: Ledger,
  { job, ids, jobId }: { readonly job: JobName; readonly ids: readonly string[]; readonly jobId?: string | undefined },
  out: Change[],
): CommandResult {
  for (const id of ids) {
    const plan =
      (jobId === undefined ? undefined : readOwn(ledger.runs.reads, { jobId, id })) ??
      planOfKey(ledger.runs.reads, job, id);
    if (plan !== undefined) cancelInAnyState(ledger, plan, ledger.requester, out);
  }
  return DONE;
}

/** An attempt that is running goes on, but is the last one. */
export function cancelInAnyState(ledger: Ledger, plan: Plan, who: string, out: Change[]): void {
  if (!cancelPlan(ledger, plan, who, out)) cancelAfterAttempt(ledger, plan, who, out);
}

/** Makes sure that no further attempt starts, not even through a rerun. Returns false if one is running or has succeeded. */
export function cancelPlan(ledger: Ledger, plan: Plan, who: string, out: Change[]): boolean {
  const { run, state } = plan;
  if (isCancelled(run)) return true;
  if (!acceptsEvent(state, 'cancel') || run.result === 'succeeded') return false;
  const job = hasJob(ledger.runs.reads, run) ? ledger.job(run.job) : undefined;
  if (!isEndedState(state) && (!hasBegun(run) || job === undefined)) return cancelUnopened(ledger, plan, who);
  if (job === undefined) return cancelOfDeleted(ledger, plan, who);
  if (run.plan.retry !== undefined) reopenSleeper(ledger, plan, out);
  const open = openRunsFor(ledger, job, run);
  const waiting = waitingAttemptsOf(ledger, job.name, open);
  if (waiting.length < open.reduce((sum, { pending }) => sum + pending, 0)) return false;
  for (const work of waiting) dropAttempt(ledger, work, who, out);
  markCancelled(ledger, run, who);
  return true;
}

function cancelUnopened(ledger: Ledger, plan: Plan, who: string): boolean {
  ledger.runs.plans.change(plan, 'cancel', withoutStart(plan.run, because('cancelled', who), ledger.nowMs));
  return true;
}

function cancelOfDeleted(ledger: Ledger, plan: Plan, who: string): boolean {
  takeUndoneOfDeleted(ledger.overlay, plan.run.plan.jobId, workOfPlan(plan.run));
  storeCancelled(ledger, plan, who);
  return true;
}

/** If the running attempt fails, `reviewPlans` completes the cancellation. */
function cancelAfterAttempt(ledger: Ledger, plan: Plan, who: string, out: Change[]): void {
  const { run, home } = plan;
  const job = ledger.job(run.job);
  if (job === undefined || run.result === 'succeeded') return;
  const marked = { ...run, plan: { ...run.plan, cancelledBy: who } };
  if (home === 'job') ledger.runs.put(marked);
  ledger.runs.plans.change(plan, 'annotate', marked, home);
  for (const work of waitingAttemptsOf(ledger, job.name, openRunsFor(ledger, job, run)))
    dropAttempt(ledger, work, who, out);
}

/** Returns the run itself while it is open, or else the runs of a rerun that repeat it. */
function openRunsFor(ledger: Ledger, job: JobRecord, run: PlannedRecord): readonly Run[] {
  const own = ledger.runs.open(run);
  if (own !== undefined) return [own];
  // The retries of a step go on after its rerun was stopped.
  if (ledger.reruns.all('rerun').every(({ endedAtMs }) => endedAtMs !== null)) return [];
  const work = workOfPlan(run);
  return ledger.runs.openRunsOf(job).filter(({ purpose }) => purpose !== undefined && isSameWork(purpose, work));
}

function waitingAttemptsOf(ledger: Ledger, job: JobName, runs: readonly Run[]): readonly UnplacedWork[] {
  if (runs.length === 0) return [];
  // A sweep cancels hundreds of runs in a step, which must not each search all waiting attempts of the job.
  const firsts = runs.flatMap(({ runStamp, pending }) => (pending === 1 && ledger.work(job, runStamp)) || []);
  if (firsts.length === runs.length) return firsts;
  return ledger.workOf(job).filter((work) => runs.some(({ runStamp }) => runStamp === work.runStamp));
}

function dropAttempt(ledger: Ledger, work: UnplacedWork, who: string, out: Change[]): void {
  const nowNs = ledger.lastStampNs;
  const failed = repeatedBy(ledger, work);
  if (failed !== undefined) markRetryCancelled(ledger, failed, 'request');
  ledger.runs.change(work, (run) => ({ ...withStop(run, 'request'), reason: because('cancelled', who) }));
  dropWork(ledger, work, null, nowNs, out);
  out.push({ type: 'workSetAside', stamp: work.stamp });
  settleRun(ledger, work, nowNs, out);
}

/** A run that has failed is listed as not done, so a rerun would start it again. */
export function markCancelled(ledger: Ledger, run: PlannedRecord, who: string): void {
  const { reads } = ledger.runs;
  const job = ledger.job(run.job);
  const listed = job && findNotDone(reads, job, workOfPlan(run));
  if (listed !== undefined) settle(ledger, run.job, [listed], because('dismissed', who));
  releaseFailure(ledger, run.job, run.scheduledAtMs);
  const ended = planOfKey(reads, run.job, run.plan.id);
  if (ended !== undefined) storeCancelled(ledger, ended, who);
}

function storeCancelled(ledger: Ledger, ended: Plan, who: string): void {
  const plan = { ...ended.run.plan, settledMs: ledger.nowMs };
  ledger.runs.plans.change(ended, 'cancel', asOwnRecord({ ...ended.run, plan, reason: because('cancelled', who) }));
}

/**
 * If the reminder for 10:00 has failed, a success of the one for 9:00 normally leaves the job failing. But once the
 * failed reminder is cancelled, nobody will repeat it. So the next success of any run ends the failure.
 */
function releaseFailure(ledger: Ledger, name: JobName, cancelledMs: WallMs): void {
  const job = ledger.job(name);
  if (job?.failure?.forMs === cancelledMs)
    ledger.changeProgress(job, { failure: { ...job.failure, forMs: wallMs(0) } });
}
