import type { JobName, Stamp, WallMs } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { retentionAgeMs } from '../history/retention.ts';
import { forPlan, sourceOf } from '../launch/purposes.ts';
import type { Run, RunPurpose } from '../records.ts';
import { findUnrepeated } from '../unrepeated/unrepeated-reads.ts';
import { hasJob, isPlanned, limits, type PlannedRecord, readPlan } from './plan-ledger.ts';

/* A planned run that has ended is its own record, so that its key leads to its result whatever retention deletes. */

type Reads = Pick<TableReader, 'get' | 'scan'>;

/** Called when a run has got its result. */
export function planEnded(ledger: Ledger, run: Run): void {
  if (!isPlanned(run)) return;
  const { plans } = ledger.runs;
  if (plans.isAmongRuns(run) || correctsOwnRecord(plans.reads, run)) plans.setApart(run);
}

/** A late failure doesn't take back that a rerun has done the work. */
function correctsOwnRecord(reads: Pick<Reads, 'get'>, run: PlannedRecord): boolean {
  const own = readPlan(reads, run.plan);
  return own?.runStamp === run.runStamp && (own.plan.settledMs === undefined || run.result === 'succeeded');
}

/** Called when work has left the list of what is not done. `doneBy`: the run that has done it, if any. */
export function planSettled(ledger: Ledger, job: JobName, work: RunPurpose, nowMs: WallMs, doneBy?: Stamp): void {
  if (sourceOf(work) !== 'plan' || work.origin !== undefined) return;
  const { plans } = ledger.runs;
  const own = readPlan(plans.reads, { jobId: ledger.idOf(job), id: work.key ?? '' });
  if (own?.result == null || own.scheduledAtMs !== work.forMs) return;
  const settled = { ...own, plan: { ...own.plan, settledMs: nowMs, ...(doneBy !== undefined && { doneBy }) } };
  const { reason: _, ...withoutReason } = settled;
  plans.put(doneBy !== undefined ? { ...withoutReason, result: 'succeeded', endedAtMs: nowMs } : settled);
}

/** Whether the work of a planned run is listed as not done. */
export const isPlanOwed = (reads: Reads, job: JobRecord | undefined, { scheduledAtMs, plan }: PlannedRecord): boolean =>
  job !== undefined && findUnrepeated(reads, job, forPlan(scheduledAtMs, plan)) !== undefined;

const settledMsOf = ({ plan, endedAtMs }: PlannedRecord): number => Math.max(plan.settledMs ?? 0, endedAtMs);

/** Whether the key may be used for another run, although the result of this one is still stored. */
export const isKeyFree = (reads: Reads, job: JobRecord, run: PlannedRecord, nowMs: WallMs): boolean =>
  run.result !== null && nowMs >= settledMsOf(run) + limits.endedPlanMs && !isPlanOwed(reads, job, run);

/** Deletes the records of some runs that are settled, and that `retention.age` doesn't keep. */
export function removeExpiredPlans(ledger: Ledger, nowMs: WallMs, most: number): void {
  const { plans, reads } = ledger.runs;
  const keptUntil = (run: PlannedRecord): number => {
    const job = hasJob(reads, run) ? ledger.job(run.job) : undefined;
    if (isPlanOwed(reads, job, run)) return nowMs + limits.endedPlanMs;
    return settledMsOf(run) + Math.max(limits.endedPlanMs, (job && retentionAgeMs(job)) ?? 0);
  };
  plans.removeExpired(nowMs, most, keptUntil);
}
