import { type JobName, type WallMs, wallMs } from '../../common/units.ts';
import type { JobRules } from '../jobs/definition/job-rules.ts';
import type { OutcomeRange } from '../runs/history/history-records.ts';
import { evenRanges, includesTime, isDueOutcome } from '../runs/history/outcome-ranges.ts';

const limits = {
  /**
   * Maximum number of due times that a view computes for such an outage, which takes 10 ms. If there are more, it
   * assumes equal intervals.
   */
  missedTimesPerRange: 10_000,
} as const;

/** A period from the first time (inclusive) to the second (exclusive). */
interface Period {
  readonly fromMs: WallMs;
  readonly toMs: WallMs;
}

/**
 * Replaces each range of due times that were missed in a long outage by evenly spaced ranges, which contain exactly the
 * due times in the period. Leaves out due times that have a separate result, for example because they were repeated. A
 * range is returned unchanged if its due times can't be computed.
 */
export function exactRanges(
  rules: Pick<JobRules, 'dueTimes'>,
  job: JobName,
  ranges: readonly OutcomeRange[],
  period: Period,
): readonly OutcomeRange[] {
  if (!ranges.some(({ schedule }) => schedule !== undefined)) return ranges;
  const separate = ranges.filter(({ kind, isEven }) => isEven && isDueOutcome(kind));
  return ranges.flatMap((range) => {
    const dueTimes = dueTimesOf(rules, job, range, period);
    if (dueTimes === null) return [range];
    return evenRanges(
      range,
      dueTimes.filter((atMs) => !separate.some((other) => includesTime(other, atMs))),
    );
  });
}

/**
 * Computes the due times of a range in the period. Returns null if the schedule isn't stored, if there are too many, or if
 * they have changed, because a calendar was edited.
 */
function dueTimesOf(
  rules: Pick<JobRules, 'dueTimes'>,
  job: JobName,
  { schedule, firstMs, lastMs }: OutcomeRange,
  { fromMs, toMs }: Period,
): readonly WallMs[] | null {
  if (schedule === undefined) return null;
  const dueTimes: WallMs[] = [];
  const afterMs = wallMs(Math.max(firstMs, fromMs) - 1);
  for (const atMs of rules.dueTimes({ ...schedule, name: job }, schedule.anchorMs, afterMs)) {
    if (atMs > lastMs || atMs >= toMs) break;
    if (dueTimes.length === limits.missedTimesPerRange) return null;
    dueTimes.push(atMs);
  }
  return firstMs < fromMs || firstMs >= toMs || dueTimes[0] === firstMs ? dueTimes : null;
}
