import type { JobName, WallNs } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import { type CommandResult, DONE } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { followsParentNodes } from '../chains/parent-nodes.ts';
import type { PlanLaunch } from '../command-fields.ts';
import { enterRun } from '../entrance/enter-run.ts';
import { cancelAheadOfSweep } from './cancel-prefix.ts';
import { findDue, hasJob } from './find-plan.ts';
import { checkDeletion, holdPlans } from './plan-holds.ts';
import { isQueueFull } from './plan-queue.ts';
import { hasBegun, type Plan } from './planned-record.ts';
import { reopenSleeper } from './sleeping-retries.ts';

export interface DuePlans {
  readonly nowNs: WallNs;
  readonly runs: readonly PlanLaunch[];
}

/**
 * Opens planned runs that are due, and assigns them to their nodes. Each starts exactly once, even if a new leader sends
 * the command again. One that may not start now stays in its own record, and the dispatcher offers it again.
 */
export function applyStartPlannedRuns(ledger: Ledger, { nowNs, runs }: DuePlans, out: Change[]): CommandResult {
  const { reads } = ledger.runs;
  for (const launch of runs) {
    const plan = findDue(reads, launch);
    if (plan === undefined) continue;
    if (!hasJob(reads, plan.run)) {
      checkDeletion(ledger, plan.run);
      continue;
    }
    const isCancelled = cancelAheadOfSweep(ledger, launch.job, launch.id, out);
    if (!isCancelled && mayStartPlans(ledger, launch.job)) startPlan(ledger, plan, nowNs, out, launch);
  }
  return DONE;
}

/** Whether the state itself has to choose or to check the nodes of a planned run, so that it can't be opened with them. */
export const getsNodesLater = (job: JobRecord): boolean => job.latestOnly === true || followsParentNodes(job);

/** Thousands of runs can be planned for the same time. They must not be dropped because the queue of the job is full. */
export function mayStartPlans(ledger: Ledger, name: JobName): boolean {
  const job = ledger.job(name);
  return job !== undefined && !holdPlans(ledger, job) && !isQueueFull(ledger, job);
}

export function startPlan(ledger: Ledger, own: Plan, nowNs: WallNs, out: Change[], given?: PlanLaunch): void {
  const planned = own.run;
  if (hasBegun(planned)) {
    reopenSleeper(ledger, own, out);
    return;
  }
  const { job, scheduledAtMs, input = { params: {} }, startedBy = { how: 'plan', who: '' } } = planned;
  const { state: _, ...plan } = planned.plan;
  const run = {
    job,
    cause: 'manual',
    scheduledAtMs,
    nowNs,
    input,
    plan,
    startedBy,
    runnable: planned.runnable,
  } as const;
  const stored = ledger.job(job);
  const launch = stored === undefined || getsNodesLater(stored) ? undefined : given;
  enterRun(ledger, { origin: { type: 'plan', planned, launch }, run }, out);
}
