import type { TimeSliced } from '../../../common/time-slices.ts';
import type { JobName } from '../../../common/units.ts';
import { timeKey } from '../../machine/keys.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { firstKeys } from './find-plan.ts';
import { MINUTE_MS, minuteKey, minutesOf, parseListKey, parseMinute, planLists, sleepersKey } from './plan-keys.ts';

/* The numbers of a job's planned runs that aren't open, from their running totals. */

type Reads = Pick<TableReader, 'get' | 'scan'>;

/** Reading this many keys takes about a millisecond. */
const KEYS_PER_SLICE = 500;

export const countSleepers = (reads: Pick<Reads, 'get'>, job: JobName): number =>
  Number(reads.get('planIndex', sleepersKey(reads.get('jobIds', job) ?? '')) ?? 0);

/** Counts the runs for this time or earlier that haven't begun. Only those of its last minute may have to be read. */
export function* countPlansUntil(reads: Reads, jobId: string, untilMs: number): TimeSliced<number> {
  const lastMinute = minuteKey(jobId, untilMs);
  const earlier = yield* sumOf(
    reads,
    { list: minutesOf(jobId), from: minutesOf(jobId), before: lastMinute },
    (value) => parseMinute(value).runs,
  );
  const { runs, latestMs } = parseMinute(reads.get('planIndex', lastMinute) ?? '0 0');
  if (latestMs <= untilMs) return earlier + runs;
  const list = planLists.dueOf(jobId);
  const range = { list, from: list + timeKey(untilMs - (untilMs % MINUTE_MS)), before: list + timeKey(untilMs + 1) };
  return earlier + (yield* sumOf(reads, range, () => 1));
}

interface IndexRange {
  readonly list: string;
  readonly from: string;
  readonly before: string;
}

function* sumOf(
  reads: Reads,
  { list, from, before }: IndexRange,
  amountOf: (value: string) => number,
): TimeSliced<number> {
  let sum = 0;
  for (let next = from; ; yield) {
    let read = 0;
    const add = (key: string, value: string): boolean => {
      if (key >= before) return false;
      sum += amountOf(value);
      next = `${key}\0`;
      read += 1;
      return read < KEYS_PER_SLICE;
    };
    reads.scan('planIndex', list, add, next);
    if (read < KEYS_PER_SLICE) return sum;
  }
}

/** Returns when the first of these runs, or of their retries, is due. Infinity if there is none. */
export function firstPlanDueMs(reads: Reads, jobId: string): number {
  const keys = [planLists.dueOf(jobId), planLists.asleepOf(jobId)].flatMap((list) =>
    firstKeys(reads, 'planIndex', list, 1),
  );
  return Math.min(...keys.map((key) => parseListKey(key).atMs));
}
