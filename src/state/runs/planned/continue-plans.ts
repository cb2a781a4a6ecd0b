import { type JobName, wallNsOf } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { takeNotDone } from '../not-done/not-done-ledger.ts';
import { findRecord } from '../not-done/not-done-reads.ts';
import { markCancelled } from './cancel-plan.ts';
import { planOfKey } from './find-plan.ts';
import { reviewPlanHold } from './plan-holds.ts';
import { isEndedState } from './plan-state.ts';
import { isCancelled, type Plan, workOfPlan } from './planned-record.ts';
import { continueSweeps } from './sweep-plans.ts';

/** Called after each command, whose changes begin at position `first`. */
export function continuePlans(ledger: Ledger, out: Change[], first: number): void {
  if (ledger.pauses.all.some(({ holdsPlanned }) => holdsPlanned))
    for (const change of out.slice(first)) {
      if (change.type === 'jobSet') reviewPlanHold(ledger, change.schedule.name);
      else if (change.type === 'jobRenamed') reviewPlanHold(ledger, change.to);
    }
  continueSweeps(ledger, wallNsOf(ledger.nowMs), out);
}

/**
 * Called at the end of each command. Makes sure that a planned run is not done exactly if its work is listed. Returns the
 * jobs of the runs that it has looked at.
 */
export function reviewPlans(ledger: Ledger): readonly JobName[] {
  const { plans, reads } = ledger.runs;
  if (plans.unreviewed.size === 0) return [];
  for (const { job: name, id, work } of plans.unreviewed.values()) {
    // The list of a deleted job is saved, so its runs keep their states.
    const job = ledger.job(name);
    const plan = job && planOfKey(reads, name, id);
    if (job === undefined || plan === undefined) continue;
    if (plan.run.scheduledAtMs === work.forMs) review(ledger, job, plan);
    // The key was planned again during a rerun, and its new run takes the place of this work.
    else takeNotDone(ledger, name, work);
  }
  const jobs = new Set([...plans.unreviewed.values()].map(({ job }) => job));
  plans.unreviewed.clear();
  return [...jobs];
}

function review(ledger: Ledger, job: JobRecord, plan: Plan): void {
  const { plans, reads } = ledger.runs;
  const { state, run, home } = plan;
  if (findRecord(reads, job, workOfPlan(run)) === undefined) {
    if (state === 'not_done') plans.change(plan, 'settle', run, home);
    return;
  }
  // An undone deletion brings back the list as it was, but the run may still be running, or was cancelled since.
  const isOutdated = !isEndedState(state) || isCancelled(run);
  if (isOutdated) takeNotDone(ledger, job.name, workOfPlan(run));
  else if (run.plan.cancelledBy !== undefined) markCancelled(ledger, run, run.plan.cancelledBy);
  else if (state === 'settled') plans.change(plan, 'list', run, home);
}
