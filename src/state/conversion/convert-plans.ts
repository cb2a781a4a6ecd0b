import { type JobName, type WallMs, wallMsOf } from '../../common/units.ts';
import type { Ledger } from '../machine/ledger.ts';
import { findRecord } from '../runs/not-done/not-done-reads.ts';
import { firstKeys, hasJob, planOfKey, readOwn } from '../runs/planned/find-plan.ts';
import { type PlanStores, planAttemptsChanged } from '../runs/planned/plan-events.ts';
import {
  allOwnRecords,
  begunOfJob,
  entriesOfPlan,
  listKey,
  parseListKey,
  planKey,
  planLists,
} from '../runs/planned/plan-keys.ts';
import {
  isCancelled,
  type Plan,
  type PlannedRecord,
  type PlanRef,
  workOfPlan,
} from '../runs/planned/planned-record.ts';
import type { Run } from '../runs/records.ts';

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
  const { plans } = ledger.runs;
  const { run } = own;
  if (run.result !== null) {
    if (isListed(ledger, run)) plans.change(own, 'list', run);
    redateCancellation(ledger, run.plan);
    return;
  }
  // A run that sleeps has two further entries now.
  if (own.state === 'retrying') plans.change(undefined, 'retry', run);
  else plans.countInMinute(run, 1);
}

function isListed(ledger: Ledger, run: PlannedRecord): boolean {
  const job = hasJob(ledger.runs.reads, run) ? ledger.job(run.job) : undefined;
  return job !== undefined && findRecord(ledger.runs.reads, job, workOfPlan(run)) !== undefined;
}

/** Release 0.11 gives a cancelled run its planned time as its end, which can be years away. */
export function withCancellationTime(run: PlannedRecord, nowMs: WallMs): PlannedRecord {
  if (!isCancelled(run) || run.endedAtMs <= nowMs) return run;
  return { ...run, endedAtMs: run.plan.settledMs ?? nowMs };
}

function redateCancellation(ledger: Ledger, ref: PlanRef): void {
  const own = readOwn(ledger.runs.reads, ref);
  if (own === undefined) return;
  const redated = withCancellationTime(own.run, wallMsOf(ledger.lastStampNs));
  if (redated !== own.run) ledger.runs.plans.change(own, 'cancel', redated);
}

/** Release 0.11 has a list of the due runs for which their job has no room. Later ones have one for its cancelled runs. */
const WAITING_LIST = 'waiting\0';
const CANCELLED_LIST = 'cancelled\0';

/** Moves the next runs out of the lists that no longer exist. Returns their number. */
export function convertPlanLists(ledger: Ledger, most: number): number {
  const { reads, plans } = ledger.runs;
  const index = ledger.overlay.table('planIndex');
  const waiting = firstKeys(reads, 'planIndex', WAITING_LIST, most);
  const cancelled = firstKeys(reads, 'planIndex', CANCELLED_LIST, most);
  for (const key of [...waiting, ...cancelled]) index.delete(key);
  for (const ref of waiting.map(parseListKey)) markAsDue(ledger, ref);
  for (const ref of cancelled.map(parseListKey)) {
    redateCancellation(ledger, ref);
    plans.awaitExpiry(listKey(planLists.ended, ref.atMs, ref));
  }
  return waiting.length + cancelled.length;
}

function markAsDue(ledger: Ledger, ref: PlanRef): void {
  const { reads, plans } = ledger.runs;
  const own = readOwn(reads, ref);
  if (own === undefined) return;
  const isRetry = own.run.plan.retry !== undefined;
  plans.change(own, isRetry ? 'retry' : 'plan', own.run);
  const entries = entriesOfPlan({ ...own, state: isRetry ? 'retrying' : 'planned' });
  for (const [key, value] of entries) ledger.overlay.table('planIndex').put(key, value);
}
