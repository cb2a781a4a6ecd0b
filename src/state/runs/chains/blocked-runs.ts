import type { JobName, WallMs } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { recordAbsence, skippedAt } from '../absences/absences.ts';
import { eachCounts, isCountingDelivery } from '../not-done/latest-only.ts';
import { addNotDone, takeNotDone } from '../not-done/not-done-ledger.ts';
import { findNotDone } from '../not-done/not-done-reads.ts';
import type { NotDoneRun } from '../not-done/records.ts';
import type { Reason } from '../reasons/reasons.ts';
import type { RunPurpose, WorkRef } from '../records.ts';
import { findPeriodReason } from '../timing/period.ts';
import { parentsOf } from './after.ts';

/** Records that a child can't start for some cycles. `run`: without its state, and with the reason. */
export function block(
  ledger: Ledger,
  run: Omit<NotDoneRun, 'state'> & { readonly reason: Reason },
  out: Change[],
): void {
  const { job: name, purpose, reason, laterMs = [] } = run;
  const job = ledger.job(name);
  if (job === undefined) return;
  const isKnown = laterMs.length === 0 && findNotDone(ledger.runs.reads, job, purpose)?.state === 'blocked';
  const forMs = laterMs.at(-1) ?? purpose.forMs;
  markBlocked(ledger, job, forMs, run.blockedBy);
  addNotDone(ledger, { ...run, state: 'blocked' });
  if (isKnown) return;
  const gapsMs = laterMs.map((atMs, at) => atMs - (laterMs[at - 1] ?? purpose.forMs));
  const times = { fromMs: purpose.forMs, toMs: forMs, count: 1 + laterMs.length, gapsMs };
  const startedBy = { how: 'parents', who: '', parents: run.follows ?? [] } as const;
  recordAbsence(ledger, { ...skippedAt(name, forMs, reason, 'parent'), ...times, isDue: true, startedBy }, out);
}

/** Makes `blocked` the state of a job, unless it has a result for a later cycle. */
export function markBlocked(ledger: Ledger, job: JobRecord, forMs: WallMs, by: NotDoneRun['blockedBy'] = []): void {
  if (forMs < Math.max(job.lastDone?.forMs ?? 0, job.failure?.forMs ?? 0, job.blocked?.forMs ?? 0)) return;
  ledger.changeProgress(job, { blocked: { forMs, parents: by.map((one) => parentsOf(job).indexOf(one.job)) } });
}

/** Called when the work of a blocked cycle has moved to a later one. */
export function unblock(ledger: Ledger, name: JobName, work: WorkRef): void {
  const taken = takeNotDone(ledger, name, work);
  if (taken !== undefined) ledger.runs.history.markRepeated(name, taken.atMs);
  const job = ledger.job(name);
  if (job?.blocked?.forMs === work.forMs) ledger.changeProgress(job, { blocked: null });
}

/**
 * A child that is disabled or paused wouldn't have run anyway. If each run counts, it still owes a delivery, and a cycle
 * that could have run after the pause.
 */
export function isExpectedToRun(
  ledger: Ledger,
  child: JobRecord,
  { endedAtMs, purpose }: { readonly endedAtMs: WallMs; readonly purpose?: RunPurpose },
): boolean {
  if (purpose !== undefined && isCountingDelivery(child, purpose)) return true;
  if (child.disabled || findPeriodReason(child, endedAtMs) !== null) return false;
  const pauses = ledger.pauses.covering(child, endedAtMs);
  const counts = eachCounts(child, purpose ?? {});
  return pauses.length === 0 || (counts && pauses.some(({ onResume }) => onResume === 'run-once'));
}
