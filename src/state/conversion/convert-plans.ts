import { type JobName, type WallMs, wallMsOf } from '../../common/units.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { OutcomeRange } from '../runs/history/history-records.ts';
import { isRepetitionOf, readOutcomes } from '../runs/history/stored-outcomes.ts';
import { findRecord } from '../runs/not-done/not-done-reads.ts';
import { firstKeys, hasJob, planOfKey, readOwn } from '../runs/planned/find-plan.ts';
import { type PlanStores, planAttemptsChanged } from '../runs/planned/plan-events.ts';
import {
  allOwnRecords,
  begunOfJob,
  countKey,
  entriesOfPlan,
  expiryKeyOf,
  listKey,
  parseListKey,
  planKey,
  planLists,
} from '../runs/planned/plan-keys.ts';
import { firstOfEachJob } from '../runs/planned/plan-lists.ts';
import { isEndedState } from '../runs/planned/plan-state.ts';
import {
  asOwnRecord,
  hasBegun,
  isApart,
  isCancelled,
  isPlanned,
  type Plan,
  type PlannedRecord,
  type PlanRef,
  workOfPlan,
} from '../runs/planned/planned-record.ts';
import type { Run } from '../runs/records.ts';
import { isFailedResult } from '../runs/results/run-results.ts';

/* Releases before 0.12 store no states. These follow from the records, the indexes and the list of what is not done. */

/** Stores a run from the table that releases before 0.7 have for them. */
export function addConvertedPlan({ plans }: PlanStores, run: PlannedRecord): void {
  plans.change(undefined, run.result === null ? 'plan' : 'settle', run);
  // `convertOwnPlans` counts it later, together with the runs of other releases.
  if (run.result === null) plans.countInMinute(run, -1);
}

/** Converts those that are among the runs of a job. Returns their number. */
export function convertBegunPlans(ledger: Ledger, job: JobName, hasStates: boolean): number {
  const { runs } = ledger;
  const prefix = begunOfJob(ledger.idOf(job));
  const keys = firstKeys(runs.reads, 'planIndex', prefix, Number.POSITIVE_INFINITY);
  const begunPlans = () => keys.flatMap((key) => planOfKey(runs.reads, job, key.slice(prefix.length)) ?? []);
  for (const plan of hasStates ? [] : begunPlans()) {
    const { run } = plan;
    if (run.result === null) planAttemptsChanged(runs, run, runs.attemptsOfRun(run));
    else runs.plans.change(plan, isListed(ledger, run) ? 'fail' : 'succeed', run, 'job');
  }
  // Releases before 0.11 leave a run among those of its job after its end.
  const repetitions = new Repetitions(ledger);
  for (const plan of begunPlans().filter(({ state }) => isEndedState(state))) {
    runs.plans.change(plan, 'annotate', asOwnRecord(repetitions.withResult(plan)));
    runs.plans.awaitExpiry(expiryKeyOf(plan.run));
  }
  return keys.length;
}

/** In releases before 0.11, only the history of the job says that a rerun has done the work of a planned run. */
class Repetitions {
  readonly #ledger: Ledger;
  readonly #ofJobs = new Map<JobName, readonly OutcomeRange[]>();

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  /** Returns the same record unless its work was done. */
  withResult({ state, run }: Pick<Plan, 'state' | 'run'>): PlannedRecord {
    const { reason: _, ...done } = run;
    const hasFailed = isFailedResult(run.result) || run.result === 'missed';
    if (state !== 'settled' || !hasFailed || isApart(run) || run.plan.settledMs !== undefined) return run;
    const runStamp = hasBegun(run) ? run.runStamp : undefined;
    if (!this.#of(run.job).some((range) => isRepetitionOf(range, run.scheduledAtMs, runStamp))) return run;
    return { ...done, result: 'succeeded', plan: { ...run.plan, settledMs: run.endedAtMs } };
  }

  #of(job: JobName): readonly OutcomeRange[] {
    const ranges = this.#ofJobs.get(job) ?? readOutcomes(this.#ledger.reads, job).ranges;
    this.#ofJobs.set(job, ranges);
    return ranges;
  }
}

/** In a backup from before 0.11, a missed run stays missed after its rerun. Corrects this from the job's restored runs. */
export function convertSavedPlan(
  ledger: Ledger,
  { hasHealth }: { readonly hasHealth?: boolean | undefined },
  run: Run,
): Run {
  if (hasHealth === true || !isPlanned(run) || hasBegun(run)) return run;
  return new Repetitions(ledger).withResult({ state: 'settled', run });
}

/** Converts the next own records after a key. Returns the key of the last one, or null if none was left. */
export function convertOwnPlans(ledger: Ledger, after: string, most: number, hasStates: boolean): string | null {
  const { reads } = ledger.runs;
  const records: PlannedRecord[] = [];
  const add = (_: string, run: Run): boolean => {
    if (isPlanned(run)) records.push(run);
    return records.length < most;
  };
  reads.scan('runs', allOwnRecords, add, after === '' ? allOwnRecords : `${after}\0`);
  const ownPlans = (runs: readonly PlannedRecord[]) => runs.flatMap(({ plan }) => readOwn(reads, plan) ?? []);
  for (const own of hasStates ? [] : ownPlans(records)) convertOwn(ledger, own);
  const repetitions = new Repetitions(ledger);
  for (const own of ownPlans(records.filter((run) => run.result !== null && !isApart(run)))) {
    const run = hasJob(reads, own.run) ? repetitions.withResult(own) : own.run;
    if (run !== own.run) ledger.runs.plans.change(own, 'annotate', run);
  }
  const last = records.at(-1);
  return last === undefined ? null : planKey(last.plan);
}

function convertOwn(ledger: Ledger, own: Plan): void {
  const { plans } = ledger.runs;
  const { run } = own;
  if (run.result !== null) {
    if (own.state === 'settled' && isListed(ledger, run)) plans.change(own, 'list', run);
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

/** Releases before 0.12 only store the number of a job's upcoming runs once it has changed. */
export function countUpcomingPlans({ runs, overlay }: Ledger): void {
  const index = overlay.table('planIndex');
  for (const { jobId } of [...firstOfEachJob(runs.reads, planLists.allOfJobs)]) {
    if (index.get(countKey(jobId)) !== undefined) continue;
    const keys = firstKeys(runs.reads, 'planIndex', planLists.dueOf(jobId), Number.POSITIVE_INFINITY);
    index.put(countKey(jobId), String(keys.length));
  }
}
