import type { JobName, WallMs } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { runLimits } from '../limits.ts';
import { renameUndonePlans, undoneListOf } from '../not-done/undone-plans.ts';
import { owed } from '../reasons/reason-rows.ts';
import { because } from '../reasons/reasons.ts';
import type { WorkRef } from '../records.ts';
import { firstKeys, hasJob, readOwn } from './find-plan.ts';
import { releasePlans } from './plan-holds.ts';
import { allOwnRecords, plansOfJob, renamedKey } from './plan-keys.ts';
import type { Plan } from './planned-record.ts';
import { planOnlyAwaiting, setAside } from './sleeping-retries.ts';

/* What becomes of the planned runs of a job that is renamed or deleted, or whose deletion is undone or becomes final. */

const hasOwnRecords = (ledger: Ledger, jobId: string): boolean =>
  firstKeys(ledger.runs.reads, 'runs', plansOfJob(jobId), 1).length > 0;

export function renamePlans(ledger: Ledger, jobId: string, to: JobName): void {
  const { overlay } = ledger;
  const index = overlay.table('planIndex');
  if (index.get(renamedKey(jobId)) !== undefined || hasOwnRecords(ledger, jobId)) index.put(renamedKey(jobId), to);
  renameUndonePlans(overlay, jobId, to);
  const hold = overlay.table('planHolds').get(jobId);
  if (hold !== undefined) overlay.table('planHolds').put(jobId, { ...hold, job: to });
  const sweep = overlay.table('planSweeps').get(jobId);
  if (sweep !== undefined) overlay.table('planSweeps').put(jobId, { ...sweep, job: to });
}

/** Called before a job is deleted. Its open runs that only wait join the others, so that an undo treats all alike. */
export function parkPlans(ledger: Ledger, { name, openRuns }: JobRecord, out: Change[]): void {
  ledger.overlay.table('planHolds').delete(ledger.idOf(name));
  if (openRuns === 0) return;
  for (const work of ledger.workOf(name)) {
    const plan = planOnlyAwaiting(ledger, work);
    if (plan !== undefined) setAside(ledger, plan, work, out);
  }
}

/** Called when a deletion is undone. */
export function unparkPlans(ledger: Ledger, name: JobName, nowMs: WallMs): void {
  const jobId = ledger.idOf(name);
  if (!hasOwnRecords(ledger, jobId)) return;
  renamePlans(ledger, jobId, name);
  const untilMs = nowMs - runLimits.latePlanMs - 1;
  const reason = owed(because('job_deleted'));
  releasePlans(ledger, name, { reason, dueUntilMs: untilMs, retriesUntilMs: untilMs });
}

/** Returns the first own records of a deleted job, and of the jobs that it has owned, whose IDs continue its own after `@`. */
export function orphansOf(ledger: Ledger, jobId: string, limit: number): readonly Plan[] {
  const { reads } = ledger.runs;
  const keys = [plansOfJob(jobId), `${allOwnRecords}${jobId}@`].flatMap((prefix) =>
    firstKeys(reads, 'runs', prefix, limit),
  );
  return keys.slice(0, limit).flatMap((key) => {
    const ref = reads.get('runs', key)?.plan;
    const own = ref && readOwn(reads, ref);
    return own === undefined || hasJob(reads, own.run) ? [] : own;
  });
}

/** The same for their entries in the list of work that is not done. */
export function listedOrphansOf(
  { runs: { reads } }: Ledger,
  jobId: string,
  limit: number,
): readonly { readonly ownerId: string; readonly work: WorkRef }[] {
  const keys = [undoneListOf(jobId), `${jobId}@`].flatMap((prefix) => firstKeys(reads, 'undonePlans', prefix, limit));
  return keys.slice(0, limit).flatMap((key) => {
    const ownerId = key.slice(0, key.indexOf('\0'));
    const owner = reads.get('undoneTotals', ownerId)?.job ?? '';
    const work = reads.get('undonePlans', key)?.purpose;
    return work === undefined || reads.get('jobIds', owner) === ownerId ? [] : { ownerId, work };
  });
}

/** Begins to erase the runs of a job, unless it exists or its deletion can still be undone. */
export function erasePlans(ledger: Ledger, job: JobName, jobId: string, canUndo: () => boolean): void {
  const hasOrphans = orphansOf(ledger, jobId, 1).length + listedOrphansOf(ledger, jobId, 1).length > 0;
  const { reads } = ledger.runs;
  const hasFailures = reads.get('jobIds', job) !== jobId && reads.get('planFailures', jobId) !== undefined;
  if (!(hasOrphans || hasFailures) || canUndo()) return;
  if (hasFailures) ledger.overlay.table('planFailures').delete(jobId);
  if (hasOrphans) ledger.overlay.table('planSweeps').put(jobId, { job, action: 'erase', steps: 0 });
}
