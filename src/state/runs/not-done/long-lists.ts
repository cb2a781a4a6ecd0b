import type { JobName, WallMs } from '../../../common/units.ts';
import { compareBytewise } from '../../../encoding/bytes.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { scanInSlices } from '../../machine/table-slices.ts';
import { eachRunOf, notDoneRuns, visitListsFrom } from './not-done-reads.ts';
import type { NotDoneRun, NotDoneSummary, UndoneTotals } from './records.ts';
import {
  allUndoneTotals,
  hasManyUndonePlans,
  lastUndonePlans,
  type ReadsFromEnd,
  limits as undoneLimits,
  undonePlanSlices,
  undoneTotalsOf,
} from './undone-plans.ts';

/* A job can have a million planned runs that are not done. These functions never hold all of them in memory. */

export const limits = {
  /** Number of a job's runs that are not done, and that a reader holds in memory at a time. */
  notDoneInMemory: 2_500,
} as const;

/** Reading this many records takes about a millisecond. */
const RECORDS_PER_READ = 200;
const RECORDS_PER_YIELD = 10;

type Reads = Pick<TableReader, 'get' | 'scan'>;

const oldestFirst = (runs: NotDoneRun[]): readonly NotDoneRun[] => runs.sort((a, b) => a.atMs - b.atMs);

/** Returns what stands for the planned runs of a job that has many, such as the latest ones. Undefined to read all. */
export type PlanSample = (totals: UndoneTotals) => readonly NotDoneRun[] | undefined;

/**
 * Yields the runs of one job, or of all jobs in the order of their names. Each part belongs to one job, and is sorted by
 * time. Only a long list has several parts. Empty parts in between let a caller that counts parts pause in time.
 */
export function* notDoneParts(
  reads: Reads,
  job?: JobName,
  sample?: PlanSample,
): Generator<readonly NotDoneRun[], void> {
  let runs: NotDoneRun[] = [];
  let read = 0;
  for (const record of recordsByJob(reads, job, sample)) {
    read += 1;
    if (runs.length >= limits.notDoneInMemory || (runs.length > 0 && runs[0]?.job !== record.job)) {
      yield oldestFirst(runs);
      runs = [];
    } else if (read % RECORDS_PER_YIELD === 0) yield [];
    runs.push(...eachRunOf(record));
  }
  if (runs.length > 0) yield oldestFirst(runs);
}

/** The planned runs of each job follow its other records. */
function* recordsByJob(
  reads: Reads,
  job: JobName | undefined,
  sample: PlanSample | undefined,
): Generator<NotDoneRun, void> {
  const owners = (job === undefined ? allUndoneTotals(reads) : [undoneTotalsOf(reads, job)]).toReversed();
  function* plansBefore(name: JobName | null): Generator<NotDoneRun, void> {
    for (let next = owners.at(-1); next !== undefined; next = owners.at(-1)) {
      if (name !== null && compareBytewise(next.job, name) >= 0) return;
      owners.pop();
      const sampled = hasManyUndonePlans(reads, next.job) ? sample?.(next) : undefined;
      if (sampled !== undefined) yield* sampled;
      else if (next.runs > 0) for (const slice of undonePlanSlices(reads, next.job, RECORDS_PER_READ)) yield* slice;
    }
  }
  for (const slice of scanInSlices(reads, 'notDone', job === undefined ? '' : `${job}\0`, RECORDS_PER_READ))
    for (const record of slice) {
      if (owners.length > 0) yield* plansBefore(record.job);
      yield record;
    }
  yield* plansBefore(null);
}

export const isLongList = (summary: NotDoneSummary | null | undefined): boolean =>
  (summary?.listed ?? 0) > limits.notDoneInMemory || (summary?.planRecords ?? 0) > undoneLimits.undonePlansAtOnce;

/** Like `notDoneRuns`, but with only the latest of many planned runs. */
export function latestNotDone(
  reads: ReadsFromEnd,
  job: JobName,
  plans: number = undoneLimits.undonePlansAtOnce,
): readonly NotDoneRun[] {
  if (!hasManyUndonePlans(reads, job)) return notDoneRuns(reads, job);
  return oldestFirst([...notDoneRuns(reads, job, 'limited'), ...lastUndonePlans(reads, job, plans)]);
}

/** Searches the runs of a job whose work is for this time, up to `limits.notDoneInMemory` of them. */
export function findNotDoneFor(
  reads: Reads,
  job: JobName,
  forMs: WallMs,
  isWanted: (run: NotDoneRun) => boolean,
): NotDoneRun | undefined {
  let found: NotDoneRun | undefined;
  let left: number = limits.notDoneInMemory;
  const visit = (record: NotDoneRun): boolean => {
    if (record.purpose.forMs !== forMs) return false;
    found ??= eachRunOf(record).find(isWanted);
    left -= 1;
    return found === undefined && left > 0;
  };
  visitListsFrom(reads, job, forMs, visit);
  return found;
}
