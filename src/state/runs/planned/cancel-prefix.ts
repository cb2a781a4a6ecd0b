import type { JobName, WallNs } from '../../../common/units.ts';
import type { Change } from '../../machine/changes.ts';
import { type CommandResult, DONE, refused } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { planKeyOf } from '../launch/purposes.ts';
import type { UnplacedWork } from '../records.ts';
import { cancelInAnyState } from './cancel-plan.ts';
import { planOfKey } from './find-plan.ts';
import { addToSweep } from './plan-holds.ts';
import { keysWithPrefix } from './plan-lists.ts';
import type { PlannedRecord } from './planned-record.ts';
import type { Cancellation, PlanSweep } from './records.ts';

/*
 * A sweep cancels all keys with a prefix. It doesn't hold the job, because the reminders of other customers must start on
 * time. Instead, a key that it hasn't reached yet is cancelled when it is about to start.
 */

export const limits = {
  /** Maximum number of a job's prefixes that are being cancelled at the same time. */
  cancelledPrefixes: 100,
} as const;

export const cancellationsOf = (reads: Pick<TableReader, 'get'>, jobId: string): readonly Cancellation[] =>
  reads.get('planSweeps', jobId)?.cancels ?? [];

export function applyCancelPrefix(
  ledger: Ledger,
  { job, prefix, nowNs }: { readonly job: JobName; readonly prefix: string; readonly nowNs: WallNs },
): CommandResult {
  if (ledger.job(job) === undefined) return refused('job_not_found', `there is no job ${job}`);
  const others = cancellationsOf(ledger.runs.reads, ledger.idOf(job)).filter((one) => one.prefix !== prefix);
  if (others.length >= limits.cancelledPrefixes)
    return refused('limit_reached', `${others.length} other prefixes of ${job} are still being cancelled: try again`);
  // The latest one goes first, so that a customer's few keys don't wait for a million others.
  const cancels = [{ prefix, after: '', by: ledger.requester, stamp: ledger.allotStamp(nowNs) }, ...others];
  addToSweep(ledger, job, { cancels });
  return DONE;
}

const covers = ({ prefix, stamp }: Cancellation, { plan }: PlannedRecord): boolean =>
  plan.id.startsWith(prefix) && (plan.plannedAfter ?? 0n) < stamp;

/** Marks a new run, so that the cancellations that were requested before it leave it alone. */
export function outsideCancellations(ledger: Ledger, run: PlannedRecord): PlannedRecord {
  const covering = cancellationsOf(ledger.runs.reads, run.plan.jobId).find((one) => covers(one, run));
  return covering === undefined ? run : { ...run, plan: { ...run.plan, plannedAfter: covering.stamp } };
}

/** Called before a key starts or is planned again. Returns whether it was cancelled. */
export function cancelAheadOfSweep(ledger: Ledger, job: JobName, key: string, out: Change[]): boolean {
  const { reads } = ledger.runs;
  const ahead = cancellationsOf(reads, ledger.idOf(job)).filter(({ after }) => key > after);
  const plan = ahead.length === 0 ? undefined : planOfKey(reads, job, key);
  const covering = plan && ahead.find((one) => covers(one, plan.run));
  if (plan === undefined || covering === undefined) return false;
  cancelInAnyState(ledger, plan, covering.by, out);
  return true;
}

/** The same before an attempt gets its node. */
export function cancelAttemptAheadOfSweep(ledger: Ledger, work: UnplacedWork, out: Change[]): boolean {
  const key = work.cause === 'manual' ? planKeyOf(ledger.runs.open(work) ?? {}) : undefined;
  if (key === undefined || !cancelAheadOfSweep(ledger, work.job, key, out)) return false;
  return ledger.work(work.job, work.stamp) === undefined;
}

/** Does a step of the sweep. Returns the cancellations that remain, and the number of keys that it has examined. */
export function cancelNextKeys(ledger: Ledger, { job, cancels = [] }: PlanSweep, most: number, out: Change[]) {
  const { reads } = ledger.runs;
  const remaining: Cancellation[] = [];
  let examined = 0;
  for (const cancellation of cancels) {
    const limit = most - examined;
    const keys = limit > 0 ? keysWithPrefix(reads, job, { ...cancellation, limit }) : [];
    for (const key of keys) {
      const plan = planOfKey(reads, job, key);
      if (plan !== undefined && covers(cancellation, plan.run)) cancelInAnyState(ledger, plan, cancellation.by, out);
    }
    examined += keys.length;
    if (keys.length >= limit) remaining.push({ ...cancellation, after: keys.at(-1) ?? cancellation.after });
  }
  return { cancels: remaining, examined };
}
