import type { JobName, Stamp, WallMs } from '../../../common/units.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { planKeyOf } from '../launch/purposes.ts';
import type { Reason } from '../reasons/reasons.ts';
import type { AttemptRecord, Run, RunPurpose } from '../records.ts';
import { lastAttempts } from '../results/run-results.ts';
import { planOfKey, planOfRun, readOwn } from './find-plan.ts';
import type { PlanLedger } from './plan-ledger.ts';
import { asOwnRecord, isPlanned, type Plan, type PlannedRecord, withoutStart, workOfPlan } from './planned-record.ts';

/* Turns what happens to runs, attempts and the list of work that is not done into events of planned runs. */

/** The part of `RunLedger` that these functions need. */
export interface PlanStores {
  readonly plans: PlanLedger;
  readonly reads: Pick<TableReader, 'get' | 'scan'>;
}

/** Called when a run has passed the entrance. */
export function planOpened({ plans, reads }: PlanStores, run: PlannedRecord): void {
  plans.change(readOwn(reads, run.plan), 'wait', run, 'job');
}

/** Called when a run won't start. Returns it with its result. */
export function planTurnedAway(stores: PlanStores, run: PlannedRecord, reason: Reason, nowMs: WallMs): PlannedRecord {
  const ended = withoutStart(run, reason, nowMs);
  stores.plans.change(readOwn(stores.reads, run.plan), 'fail', ended);
  planListChanged(stores, run.job, workOfPlan(run));
  return ended;
}

export function planAttemptStarted({ plans, reads }: PlanStores, run: Run): void {
  const plan = planOfRun(reads, run);
  if (plan !== undefined && plan.state !== 'running') plans.change(plan, 'start', plan.run, 'job');
}

/** Called when an attempt has ended or was returned, and its run goes on. `attempts`: all of the run. */
export function planAttemptsChanged({ plans, reads }: PlanStores, run: Run, attempts: readonly AttemptRecord[]): void {
  const plan = planOfRun(reads, run);
  if (plan === undefined) return;
  const isRunning = attempts.some(({ state }) => state.result === 'running');
  const awaitsRetry = lastAttempts(attempts).length > run.succeeded + run.failed;
  if (isRunning) planAttemptStarted({ plans, reads }, run);
  else plans.change(plan, awaitsRetry ? 'retry' : 'wait', plan.run, 'job');
}

/** Called when a run has got its result. It then has its own record, so that its key outlives what retention deletes. */
export function planEnded(stores: PlanStores, run: Run): void {
  if (!isPlanned(run)) return;
  const before = planOfRun(stores.reads, run) ?? correctedBy(stores, run);
  if (before === undefined) return;
  const { cancelledBy } = before.run.plan;
  const ended = cancelledBy === undefined ? run : { ...run, plan: { ...run.plan, cancelledBy } };
  const hasSucceeded = run.result === 'succeeded';
  stores.plans.change(before, hasSucceeded ? 'succeed' : 'fail', asOwnRecord(ended));
  if (!hasSucceeded || before.home === 'own') planListChanged(stores, run.job, workOfPlan(run));
}

/** A late failure doesn't take back that a rerun has done the work. */
function correctedBy({ reads }: PlanStores, run: PlannedRecord): Plan | undefined {
  const own = readOwn(reads, run.plan);
  const isOpenToIt = own?.run.plan.settledMs === undefined || run.result === 'succeeded';
  return own?.run.runStamp === run.runStamp && isOpenToIt ? own : undefined;
}

/** Called when work enters or leaves the list. `reviewPlans` looks at its run when the command has made all its changes. */
export function planListChanged({ plans }: PlanStores, job: JobName, purpose: RunPurpose): void {
  const id = planKeyOf({ purpose });
  if (id !== undefined) plans.unreviewed.set(`${job}\0${id}\0${purpose.forMs}`, { job, id, work: purpose });
}

/** Called when listed work is no longer needed. `doneBy`: the run that has done it, if any. */
export function planSettled(stores: PlanStores, job: JobName, work: RunPurpose, nowMs: WallMs, doneBy?: Stamp): void {
  const before = endedPlanFor(stores, stores.reads.get('jobIds', job) ?? '', work);
  if (before !== undefined) stores.plans.change(before, 'settle', asSettled(before.run, nowMs, doneBy));
}

/** Called after `planSettled`, if a person has dismissed the work. */
export function planDismissed(stores: PlanStores, job: JobName, work: RunPurpose, endedBy: string): void {
  const settled = endedPlanFor(stores, stores.reads.get('jobIds', job) ?? '', work);
  if (settled !== undefined)
    stores.plans.change(settled, 'annotate', { ...settled.run, plan: { ...settled.run.plan, endedBy } });
}

/** Called when an attempt has done work from the saved list of a deleted job. */
export function planDoneAfterDeletion(
  stores: PlanStores,
  jobId: string,
  work: RunPurpose,
  done: { readonly by: Stamp; readonly atMs: WallMs },
): void {
  const before = endedPlanFor(stores, jobId, work);
  if (before?.state !== 'not_done') return;
  stores.plans.change(before, 'settle', asSettled(before.run, done.atMs, done.by));
}

function endedPlanFor({ reads }: PlanStores, jobId: string, work: RunPurpose): Plan | undefined {
  const id = planKeyOf({ purpose: work });
  const own = id === undefined ? undefined : readOwn(reads, { jobId, id });
  return own?.run.scheduledAtMs === work.forMs ? own : undefined;
}

function asSettled(run: PlannedRecord, nowMs: WallMs, doneBy: Stamp | undefined): PlannedRecord {
  if (doneBy === undefined) return { ...run, plan: { ...run.plan, settledMs: nowMs } };
  const { reason: _, ...done } = run;
  return { ...done, plan: { ...run.plan, settledMs: nowMs, doneBy }, result: 'succeeded', endedAtMs: nowMs };
}

/** Whether the application has cancelled the work of this run during an attempt, so that no other one may follow. */
export function hasHadLastAttempt({ reads }: PlanStores, run: Run | undefined): boolean {
  const id = run && planKeyOf(run);
  return run !== undefined && id !== undefined && planOfKey(reads, run.job, id)?.run.plan.cancelledBy !== undefined;
}
