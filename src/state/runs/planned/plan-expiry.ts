import type { WallMs } from '../../../common/units.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { retentionAgeMs } from '../history/retention.ts';
import { hasJob, readOwn } from './find-plan.ts';
import { checkDeletion } from './plan-holds.ts';
import { expiryLists, limits, listKey, parseListKey, planLists } from './plan-keys.ts';
import { isEndedState } from './plan-state.ts';
import { isCancelled, type Plan, type PlannedRecord, type PlanRef } from './planned-record.ts';

/* The key and the result of a planned run stay for a while after it is settled. */

const settledMsOf = ({ plan, endedAtMs }: PlannedRecord): number =>
  Math.max(plan.settledMs ?? 0, plan.restoredMs ?? 0, endedAtMs);

/** Whether the key may be used for another run, although the result of this one is still stored. */
export const isKeyFree = ({ state, run }: Plan, nowMs: WallMs): boolean =>
  state === 'settled' && nowMs >= settledMsOf(run) + limits.endedPlanMs;

/** Checks up to `most` keys of each list whose time has come, and deletes those that nothing keeps. */
export function removeExpiredPlans(ledger: Ledger, nowMs: WallMs, most: number): void {
  const { plans } = ledger.runs;
  if (nowMs < plans.firstExpiryMs) return;
  plans.firstExpiryMs = Number.POSITIVE_INFINITY;
  const index = ledger.overlay.table('planIndex');
  for (const list of expiryLists) {
    let left = most;
    index.visit(list, (key) => {
      const ref = parseListKey(key);
      plans.firstExpiryMs = Math.min(plans.firstExpiryMs, ref.atMs);
      if (ref.atMs > nowMs) return false;
      index.delete(key);
      expire(ledger, ref, nowMs);
      left -= 1;
      return left > 0;
    });
  }
}

function expire(ledger: Ledger, ref: PlanRef, nowMs: WallMs): void {
  const { plans, reads } = ledger.runs;
  const own = readOwn(reads, ref);
  if (own === undefined || !isEndedState(own.state)) return;
  const untilMs = keptUntilMs(ledger, own, nowMs);
  if (untilMs <= nowMs) plans.change(own, 'erase', own.run);
  else plans.awaitExpiry(listKey(planLists.ended, untilMs, ref));
  if (untilMs > nowMs && !hasJob(reads, own.run)) checkDeletion(ledger, own.run);
}

function keptUntilMs(ledger: Ledger, { state, run }: Plan, nowMs: WallMs): number {
  const job = hasJob(ledger.runs.reads, run) ? ledger.job(run.job) : undefined;
  if (state === 'not_done') return nowMs + limits.endedPlanMs;
  const cancelledMs = isCancelled(run) ? run.plan.settledMs : undefined;
  return (cancelledMs ?? settledMsOf(run)) + Math.max(limits.endedPlanMs, (job && retentionAgeMs(job)) ?? 0);
}
