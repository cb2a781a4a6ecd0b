import type { TimeSliced } from '../../../common/time-slices.ts';
import { type WallMs, wallMs } from '../../../common/units.ts';
import { timeKey } from '../../machine/keys.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { countPlansUntil } from './plan-counts.ts';
import { MINUTE_MS, minuteKey, minutesOf, parseListKey, parseMinute, planLists } from './plan-keys.ts';

type Reads = Pick<TableReader, 'get' | 'scan'>;

/** The end is exclusive. */
interface Period {
  readonly fromMs: WallMs;
  readonly toMs: WallMs;
}

/** A minute, or its part within a period, and the number of a job's runs for it that haven't begun. */
interface PlannedMinute extends Period {
  readonly runs: number;
}

/** Returns the minutes of a period for which a job has such runs. They are read at once, so it must not be many days. */
export function* readPlannedMinutes(reads: Reads, jobId: string, period: Period): TimeSliced<readonly PlannedMinute[]> {
  const list = minutesOf(jobId);
  const totals = new Map<number, number>();
  const add = (key: string, value: string): boolean => {
    const startMs = Number(key.slice(list.length));
    if (startMs < period.toMs) totals.set(startMs, parseMinute(value).runs);
    return startMs < period.toMs;
  };
  reads.scan('planIndex', list, add, minuteKey(jobId, period.fromMs));
  const minutes: PlannedMinute[] = [];
  for (const [startMs, total] of totals) {
    const fromMs = wallMs(Math.max(startMs, period.fromMs));
    const toMs = wallMs(Math.min(startMs + MINUTE_MS, period.toMs));
    const runs = toMs - fromMs === MINUTE_MS ? total : yield* countPlansIn(reads, jobId, { fromMs, toMs });
    if (runs > 0) minutes.push({ fromMs, toMs, runs });
  }
  return minutes;
}

function* countPlansIn(reads: Reads, jobId: string, { fromMs, toMs }: Period): TimeSliced<number> {
  const earlier = yield* countPlansUntil(reads, jobId, fromMs - 1);
  const untilEnd = yield* countPlansUntil(reads, jobId, toMs - 1);
  return untilEnd - earlier;
}

/** Returns the times of a job's first runs in a period that haven't begun. */
export function firstPlannedTimes(
  reads: Reads,
  jobId: string,
  { fromMs, toMs }: Period,
  limit: number,
): readonly WallMs[] {
  const list = planLists.dueOf(jobId);
  const times: WallMs[] = [];
  const add = (key: string): boolean => {
    const { atMs } = parseListKey(key);
    if (atMs < toMs) times.push(atMs);
    return atMs < toMs && times.length < limit;
  };
  if (limit > 0) reads.scan('planIndex', list, add, list + timeKey(fromMs));
  return times;
}
