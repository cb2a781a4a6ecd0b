import { wallMsOf } from '../../../../common/units.ts';
import type { Change } from '../../../machine/changes.ts';
import { type CommandResult, DONE } from '../../../machine/command-results.ts';
import type { Ledger } from '../../../machine/ledger.ts';
import { because } from '../../reasons/reasons.ts';
import { findDue, hasJob } from '../find-plan.ts';
import { withoutStart } from '../planned-record.ts';
import { type DuePlans, mayStartPlans, startPlan } from '../start-plans.ts';
import { handBackToScheduler, visitQueued } from './listed-plans.ts';

/* In release 0.11, the due runs of a job whose queue is full move to a list, from which the ends of other runs take them. */

const limits = {
  /** Number of waiting planned runs of a job that one command starts or refuses. */
  waitingPlansPerCommand: 500,
} as const;

export function startOrListPlans(ledger: Ledger, { nowNs, runs }: DuePlans, out: Change[]): CommandResult {
  const { plans, reads } = ledger.runs;
  for (const ref of runs) {
    const plan = findDue(reads, ref);
    plans.relieved.set(ref.job, nowNs);
    if (plan === undefined || plan.state === 'queued') continue;
    if (!hasJob(reads, plan.run))
      plans.change(plan, 'cancel', withoutStart(plan.run, because('job_deleted'), wallMsOf(nowNs)));
    else if (mayStartPlans(ledger, ref.job)) startPlan(ledger, plan, nowNs, out);
    else plans.change(plan, 'wait', plan.run);
  }
  return DONE;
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
