import { type JobName, wallMsOf } from '../../../common/units.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { findRecord } from '../not-done/not-done-reads.ts';
import type { Run } from '../records.ts';
import { firstKeys, hasJob, planOfKey, readOwn } from './find-plan.ts';
import { type PlanStores, planAttemptsChanged } from './plan-events.ts';
import { redateCancellation } from './plan-expiry.ts';
import { allOwnRecords, begunOfJob, listKey, planKey, planLists } from './plan-keys.ts';
import { type Plan, type PlannedRecord, type PlanRef, workOfPlan } from './planned-record.ts';

/* Releases before 0.12 store no states. These follow from the records, the indexes and the list of what is not done. */

/** Stores a run from the table that releases before 0.7 have for them. */
export function addConvertedPlan({ plans }: PlanStores, run: PlannedRecord): void {
  plans.change(undefined, run.result === null ? 'plan' : 'settle', run);
  // `convertOwnPlans` counts it later, together with the runs of other releases.
  if (run.result === null) plans.countInMinute(run, -1);
}

/** Converts those that are among the runs of a job. Returns their number. */
export function convertBegunPlans(ledger: Ledger, job: JobName): number {
  const { runs } = ledger;
  const prefix = begunOfJob(ledger.idOf(job));
  const keys = firstKeys(runs.reads, 'planIndex', prefix, Number.POSITIVE_INFINITY);
  for (const plan of keys.flatMap((key) => planOfKey(runs.reads, job, key.slice(prefix.length)) ?? [])) {
    const { run } = plan;
    if (run.result === null) planAttemptsChanged(runs, run, runs.attemptsOfRun(run));
    else runs.plans.change(plan, isListed(ledger, run) ? 'fail' : 'succeed', run, 'job');
  }
  return keys.length;
}

/** Converts the next own records after a key. Returns the key of the last one, or null if none was left. */
export function convertOwnPlans(ledger: Ledger, after: string, most: number): string | null {
  const { reads } = ledger.runs;
  const refs: PlanRef[] = [];
  const add = (_: string, { plan }: Run): boolean => {
    if (plan !== undefined) refs.push(plan);
    return refs.length < most;
  };
  reads.scan('runs', allOwnRecords, add, after === '' ? allOwnRecords : `${after}\0`);
  for (const plan of refs.flatMap((ref) => readOwn(reads, ref) ?? [])) convertOwn(ledger, plan);
  const last = refs.at(-1);
  return last === undefined ? null : planKey(last);
}

function convertOwn(ledger: Ledger, own: Plan): void {
  const { plans, reads } = ledger.runs;
  const { run } = own;
  if (run.result !== null) {
    if (isListed(ledger, run)) plans.change(own, 'list', run);
    redateCancellation(ledger.runs, run.plan, wallMsOf(ledger.lastStampNs));
    return;
  }
  // A run that sleeps has two further entries now.
  if (own.state === 'retrying') plans.change(undefined, 'retry', run);
  else plans.countInMinute(run, 1);
  const isQueued =
    reads.get('planIndex', listKey(planLists.waiting(run.plan.jobId), run.scheduledAtMs, run.plan)) !== undefined;
  if (isQueued) plans.change(own, 'wait', run);
}

function isListed(ledger: Ledger, run: PlannedRecord): boolean {
  const job = hasJob(ledger.runs.reads, run) ? ledger.job(run.job) : undefined;
  return job !== undefined && findRecord(ledger.runs.reads, job, workOfPlan(run)) !== undefined;
}
