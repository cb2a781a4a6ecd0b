import type { JobName, WallMs } from '../../../common/units.ts';
import { timeKey } from '../../machine/keys.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { scanInSlices } from '../../machine/table-slices.ts';
import type { UnrepeatedRun } from './records.ts';
import { eachRunOf, listsOfJob, unrepeatedRuns } from './unrepeated-reads.ts';

/* A job can have a million planned runs that are not done. These functions never hold all of them in memory. */

export const limits = {
  /** Number of a job's runs that are not done, and that a reader holds in memory at a time. */
  unrepeatedInMemory: 2_500,
} as const;

/** Reading this many records takes about a millisecond. */
const RECORDS_PER_READ = 200;
const RECORDS_PER_YIELD = 10;

type Reads = Pick<TableReader, 'get' | 'scan'>;

const oldestFirst = (runs: UnrepeatedRun[]): readonly UnrepeatedRun[] => runs.sort((a, b) => a.atMs - b.atMs);

/**
 * Yields the runs of one job, or of all jobs in the order of their names. Each part belongs to one job, and is sorted by
 * time. Only a long list has several parts. Empty parts in between let a caller that counts parts pause in time.
 */
export function* unrepeatedParts(reads: Reads, job?: JobName): Generator<readonly UnrepeatedRun[], void> {
  let runs: UnrepeatedRun[] = [];
  for (const slice of scanInSlices(reads, 'unrepeated', job === undefined ? '' : `${job}\0`, RECORDS_PER_READ))
    for (const [at, record] of slice.entries()) {
      if (runs.length >= limits.unrepeatedInMemory || (runs.length > 0 && runs[0]?.job !== record.job)) {
        yield oldestFirst(runs);
        runs = [];
      } else if ((at + 1) % RECORDS_PER_YIELD === 0) yield [];
      runs.push(...eachRunOf(record));
    }
  if (runs.length > 0) yield oldestFirst(runs);
}

export const isLongList = (summary: { readonly listed: number } | null | undefined): boolean =>
  (summary?.listed ?? 0) > limits.unrepeatedInMemory;

/** Like `unrepeatedRuns`, but of a long list, it only returns the latest due times, requests and deliveries. */
export function latestUnrepeated(
  reads: Reads & { lastKeys(table: 'unrepeated', prefix: string, limit: number): readonly string[] },
  job: JobName,
): readonly UnrepeatedRun[] {
  if (!isLongList(reads.get('progress', job)?.unrepeated)) return unrepeatedRuns(reads, job);
  const keys = listsOfJob(job).flatMap((list) =>
    reads.lastKeys('unrepeated', list, limits.unrepeatedInMemory).toReversed(),
  );
  const records = keys.flatMap((key) => reads.get('unrepeated', key) ?? []);
  return oldestFirst(records.flatMap(eachRunOf));
}

/** Searches the runs of a job whose work is for this time, up to `limits.unrepeatedInMemory` of them. */
export function findUnrepeatedFor(
  reads: Reads,
  job: JobName,
  forMs: WallMs,
  isWanted: (run: UnrepeatedRun) => boolean,
): UnrepeatedRun | undefined {
  let found: UnrepeatedRun | undefined;
  let left: number = limits.unrepeatedInMemory;
  const visit = (_: string, record: UnrepeatedRun): boolean => {
    if (record.purpose.forMs !== forMs) return false;
    found ??= eachRunOf(record).find(isWanted);
    left -= 1;
    return found === undefined && left > 0;
  };
  for (const list of listsOfJob(job)) reads.scan('unrepeated', list, visit, list + timeKey(forMs));
  return found;
}
