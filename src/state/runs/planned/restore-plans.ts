import type { WallMs } from '../../../common/units.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { turnAwayPlan } from '../entrance/turn-away.ts';
import { because } from '../reasons/reasons.ts';
import type { Run } from '../records.ts';
import { planOfKey } from './find-plan.ts';
import { planListChanged } from './plan-events.ts';
import {
  hasBegun,
  isApart,
  isAsleep,
  isCancelled,
  isPlanned,
  type PlannedRecord,
  workOfPlan,
} from './planned-record.ts';

/* Planned runs in backups. */

/** Whether a saved run hasn't ended, but must not start, because the old cluster may have started it after the backup. */
export const hasPassedSinceBackup = (run: Run, nowMs: WallMs): boolean =>
  isPlanned(run) && run.result === null && (hasBegun(run) || run.scheduledAtMs <= nowMs);

/** Returns a record from the history of a job. If its run sleeps, only the run's own record may restore the key. */
export function withoutSleepingPlan(run: Run): Run {
  if (!isAsleep(run)) return run;
  const { plan: _, ...rest } = run;
  return rest;
}

/** Whether a restore has listed this saved run. Those that were open are part of the saved list instead. */
export function isListedByRestore(reads: Pick<TableReader, 'get'>, saved: Run): boolean {
  if (!isPlanned(saved) || saved.result !== null || (hasBegun(saved) && !isApart(saved))) return false;
  const restored = planOfKey(reads, saved.job, saved.plan.id);
  return restored?.state === 'not_done' && restored.run.reason?.code === 'passed_before_restore';
}

/** Restores a key, unless this cluster knows it. */
export function restorePlan(ledger: Ledger, run: PlannedRecord, nowMs: WallMs, out: Change[]): void {
  const { plans, reads } = ledger.runs;
  const known = planOfKey(reads, run.job, run.plan.id);
  // The record among the runs of the job comes first in a backup. Only the own one says whether the run is settled.
  const isOutdated =
    isApart(run) &&
    known?.run.runStamp === run.runStamp &&
    known.run.plan.settledMs === undefined &&
    run.plan.settledMs !== undefined;
  if (known !== undefined && !isOutdated) return;
  if (isApart(run)) ledger.raiseLastStamp(run.plan.retry?.stamp ?? run.runStamp);
  if (run.result !== null) {
    // A run that is not done gets this state when the list of its job arrives, and must not expire until then.
    plans.change(known, 'settle', mayBeListed(run) ? { ...run, plan: { ...run.plan, restoredMs: nowMs } } : run);
    planListChanged(ledger.runs, run.job, workOfPlan(run));
  } else if (hasPassedSinceBackup(run, nowMs)) missPlan(ledger, { ...run, succeeded: 0, failed: 0 }, nowMs, out);
  else plans.change(undefined, 'plan', run);
}

const mayBeListed = (run: PlannedRecord): boolean => run.result !== 'succeeded' && !isCancelled(run);

function missPlan(ledger: Ledger, run: PlannedRecord, nowMs: WallMs, out: Change[]): void {
  const reason = because('passed_before_restore');
  turnAwayPlan(ledger, run, reason, nowMs, out);
}
