import { type JobName, type WallNs, wallMsOf } from '../../../common/units.ts';
import type { Change } from '../../machine/changes.ts';
import { release012Level } from '../../machine/command-levels.ts';
import { type CommandResult, DONE } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { enterRun } from '../entrance/enter-run.ts';
import { because } from '../reasons/reasons.ts';
import type { PlannedRunRef } from '../records.ts';
import { findDue, firstKeys, hasJob } from './find-plan.ts';
import { checkDeletion, holdPlans } from './plan-holds.ts';
import { planLists } from './plan-keys.ts';
import { handBackToScheduler, isQueueFull, reopenSleeper, visitQueued } from './plan-queue.ts';
import { hasBegun, type Plan, withoutStart } from './planned-record.ts';

const limits = {
  /** Number of waiting planned runs of a job that one command starts or refuses. */
  waitingPlansPerCommand: 500,
} as const;

/** Starts planned runs that are due. Each run starts exactly once, even if a new leader sends the command again. */
export function applyStartPlannedRuns(
  ledger: Ledger,
  { nowNs, runs: due }: { readonly nowNs: WallNs; readonly runs: readonly PlannedRunRef[] },
  out: Change[],
): CommandResult {
  const { plans, reads } = ledger.runs;
  for (const ref of due) {
    const plan = findDue(reads, ref);
    plans.relieved.set(ref.job, nowNs);
    if (plan === undefined) continue;
    if (!hasJob(reads, plan.run)) awaitUndo(ledger, plan, nowNs);
    else if (mayStartPlans(ledger, ref.job)) startPlan(ledger, plan, nowNs, out);
    else plans.change(plan, 'wait', plan.run);
  }
  return DONE;
}

/** Thousands of runs can be planned for the same time. They must not be dropped because the queue of the job is full. */
function mayStartPlans(ledger: Ledger, name: JobName): boolean {
  const job = ledger.job(name);
  return job !== undefined && !holdPlans(ledger, job) && !isQueueFull(ledger, job);
}

function awaitUndo(ledger: Ledger, plan: Plan, nowNs: WallNs): void {
  const { plans, reads } = ledger.runs;
  const { run } = plan;
  if (!ledger.hasRules(release012Level)) {
    plans.change(plan, 'cancel', withoutStart(run, because('job_deleted'), wallMsOf(nowNs)));
    return;
  }
  if (firstKeys(reads, 'planIndex', planLists.waiting(run.plan.jobId), 1).length === 0) checkDeletion(ledger, run);
  plans.change(plan, 'wait', run);
}

/** If the command has ended runs, the planned runs that have waited longest take their places. */
export function startWaitingPlans(ledger: Ledger, out: Change[]): void {
  const { relieved } = ledger.runs.plans;
  if (relieved.size === 0) return;
  const jobs = [...relieved];
  relieved.clear();
  for (const [name, nowNs] of jobs) {
    if (!mayStartPlans(ledger, name)) continue;
    const jobId = ledger.idOf(name);
    let left: number = limits.waitingPlansPerCommand;
    visitQueued(ledger, jobId, (plan) => {
      startPlan(ledger, plan, nowNs, out);
      left -= 1;
      return left > 0 && mayStartPlans(ledger, name);
    });
    // If the runs were refused, no end of a run follows. The scheduler then continues, which relieves the job again.
    if (mayStartPlans(ledger, name)) handBackToScheduler(ledger, jobId, 1);
  }
}

function startPlan(ledger: Ledger, own: Plan, nowNs: WallNs, out: Change[]): void {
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
  enterRun(ledger, { origin: { type: 'plan', planned }, run }, out);
}
