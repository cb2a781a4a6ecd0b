import { type WallMs, wallMs } from '../../../common/units.ts';
import { reasonText } from '../explanations/reason-texts.ts';
import type { OutcomeRange } from '../history/history-records.ts';
import { isDueOutcome } from '../history/outcome-ranges.ts';

/** A period from the first time (inclusive) to the second (exclusive). */
export interface Period {
  readonly fromMs: WallMs;
  readonly toMs: WallMs;
}

export type ReportedOutcome = Exclude<OutcomeRange['kind'], 'replaced' | 'waited' | 'repeated' | 'settled'>;

/**
 * Returns how the runs for a range of due times ended. Returns null if the range is only additional information: that
 * the runs had to wait, or that they were repeated.
 */
export function reportedOutcomeOf({ kind }: OutcomeRange): ReportedOutcome | null {
  if (kind === 'replaced') return 'stopped';
  return isDueOutcome(kind) ? kind : null;
}

/** Returns why the runs in a range were stopped, missed or skipped. Empty for other results. */
export function reasonOf({ kind, reason, isTrial }: OutcomeRange): string {
  if (isTrial === true) return 'had a different command or environment than the job';
  if (kind === 'stopped') return 'stopped by a user';
  return kind === 'replaced' ? 'replaced by a newer run' : reasonText(reason);
}

type Times = Pick<OutcomeRange, 'firstMs' | 'lastMs' | 'count'>;

/**
 * Returns the average interval between the due times of a range. The functions in this file use it as if all intervals
 * were equal.
 */
const stepOf = ({ firstMs, lastMs, count }: Times): number => (count === 1 ? 1 : (lastMs - firstMs) / (count - 1));

const timeAt = (range: Times, index: number): WallMs =>
  index === range.count - 1 ? range.lastMs : wallMs(Math.round(range.firstMs + index * stepOf(range)));

/** Returns how many due times of the range are before `atMs`. */
function countBefore(range: Times, atMs: WallMs): number {
  if (atMs <= range.firstMs) return 0;
  if (atMs > range.lastMs) return range.count;
  return Math.min(range.count, Math.ceil((atMs - range.firstMs) / stepOf(range)));
}

export const countIn = (range: Times, { fromMs, toMs }: Period): number =>
  countBefore(range, toMs) - countBefore(range, fromMs);

/** Returns the due times in the period, latest first. */
export function* timesIn(range: Times, { fromMs, toMs }: Period): Generator<WallMs> {
  const first = countBefore(range, fromMs);
  for (let index = countBefore(range, toMs) - 1; index >= first; index -= 1) yield timeAt(range, index);
}

/** Returns the first due time of the range after `atMs`. Null if there is none. */
export function firstAfter(range: Times, atMs: WallMs): WallMs | null {
  const index = countBefore(range, wallMs(atMs + 1));
  return index === range.count ? null : timeAt(range, index);
}
