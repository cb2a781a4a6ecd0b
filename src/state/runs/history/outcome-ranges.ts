import { type WallMs, wallMs } from '../../../common/units.ts';
import type { PastSchedule } from '../../schedules/past-schedules.ts';
import type { TimeRange } from '../../schedules/time-range.ts';
import type { WaitCause } from '../records.ts';

/**
 * Outcomes of a due time. `stopped`: a user stopped the run. `replaced`: a newer run replaced it. `waited` and
 * `repeated` are stored in addition to one of the other outcomes. `waited`: the run had to wait. `repeated`: a backfill
 * or rerun has repeated the run successfully. The order must never change, because stored records contain positions in
 * this list.
 */
export const outcomeKinds = [
  'succeeded',
  'failed',
  'partially_failed',
  'lost',
  'stopped',
  'replaced',
  'skipped',
  'missed',
  'waited',
  'repeated',
] as const;
export type OutcomeKind = (typeof outcomeKinds)[number];
export type DueOutcome = Exclude<OutcomeKind, 'waited' | 'repeated'>;

export const isDueOutcome = (kind: OutcomeKind): kind is DueOutcome => kind !== 'waited' && kind !== 'repeated';

/**
 * Why a run started late. `launch`: the servers launched it late, for example because there was no leader. `nodes`: at
 * first, there was no node that could run the job.
 */
export type LateStartCause = WaitCause | 'launch' | 'nodes';

/** Several due times with the same outcome. */
export interface OutcomeRange {
  readonly kind: OutcomeKind;
  /** Why the due times were skipped or missed, or what the runs waited for. Empty for other outcomes. */
  readonly reason: string;
  readonly firstMs: WallMs;
  readonly lastMs: WallMs;
  /** Number of due times. */
  readonly count: number;
  /**
   * Whether the due times are evenly spaced. If not, only the first and last one are known, and the range contains all
   * due times between them.
   */
  readonly isEven: boolean;
  /**
   * The schedule that was in force, from which `exactRanges` computes the due times. Undefined if they are evenly spaced,
   * or if an earlier release has stored the range.
   */
  readonly schedule?: PastSchedule;
}

type Outcome = Pick<OutcomeRange, 'kind' | 'reason'>;

/**
 * Yields the due times of a range from `fromMs` (inclusive) to `toMs` (exclusive), but only the first one in each
 * minute. If the due times aren't evenly spaced, yields only the first one of the range, because the others aren't
 * known.
 */
export function* minutesOfRange(range: OutcomeRange, fromMs: WallMs, toMs: WallMs): Generator<WallMs> {
  const { firstMs, lastMs, isEven } = range;
  const stepMs = isEven ? stepOf(range) : 0;
  const dueFrom = (atMs: number): number =>
    stepMs === 0 || atMs <= firstMs ? firstMs : firstMs + Math.ceil((atMs - firstMs) / stepMs) * stepMs;
  for (let atMs = dueFrom(fromMs); atMs >= fromMs && atMs <= lastMs && atMs < toMs; ) {
    yield wallMs(atMs);
    if (stepMs === 0) return;
    atMs = dueFrom((Math.floor(atMs / 60_000) + 1) * 60_000);
  }
}

/** Returns the interval between the due times of an evenly spaced range. 0 if the range has only one due time. */
const stepOf = ({ firstMs, lastMs, count }: OutcomeRange): number =>
  count === 1 ? 0 : (lastMs - firstMs) / (count - 1);

const hasSameOutcome = (a: Outcome, b: Outcome): boolean => a.kind === b.kind && a.reason === b.reason;

/** Whether a range contains this due time. */
export function includesTime(range: OutcomeRange, atMs: WallMs): boolean {
  const { firstMs, lastMs, isEven } = range;
  if (atMs < firstMs || atMs > lastMs) return false;
  return !isEven || atMs === firstMs || (atMs - firstMs) % stepOf(range) === 0;
}

const single = ({ kind, reason }: Outcome, atMs: WallMs): OutcomeRange => ({
  kind,
  reason,
  firstMs: atMs,
  lastMs: atMs,
  count: 1,
  isEven: true,
});

/**
 * Adds the outcome of one due time and returns the new ranges. An earlier outcome of the same due time is replaced. Due
 * times can be added in any order, because runs can end in any order. Evenly spaced ranges with the same outcome never
 * overlap, but those with different outcomes can. For example, if every second due time is skipped, there is one range
 * for the skipped ones and one for the others.
 */
export function addOutcome(ranges: readonly OutcomeRange[], outcome: Outcome, atMs: WallMs): readonly OutcomeRange[] {
  return extendLast(ranges, outcome, atMs) ?? insertOutcome(ranges, outcome, atMs);
}

/**
 * Handles the most frequent case: the new due time follows the last one of an evenly spaced range, at the same
 * interval. Returns null in all other cases.
 */
function extendLast(
  ranges: readonly OutcomeRange[],
  { kind, reason }: Outcome,
  atMs: WallMs,
): readonly OutcomeRange[] | null {
  let extended: readonly OutcomeRange[] | null = null;
  for (let at = 0; at < ranges.length; at += 1) {
    const range = ranges[at];
    if (range === undefined || range.lastMs >= atMs) return null;
    if (range.kind !== kind || range.reason !== reason || !range.isEven || range.count === 1) continue;
    const { firstMs, lastMs, count } = range;
    if ((atMs - lastMs) * (count - 1) !== lastMs - firstMs) continue;
    // Lists all fields, because object spread is slower and this runs for each run.
    const longer: OutcomeRange = { kind, reason, firstMs, lastMs: atMs, count: count + 1, isEven: true };
    extended = ranges.length === 1 ? [longer] : ranges.with(at, longer);
  }
  return extended;
}

const replaces = (kind: OutcomeKind, earlier: OutcomeKind): boolean =>
  kind === earlier || (isDueOutcome(kind) && isDueOutcome(earlier));

function insertOutcome(ranges: readonly OutcomeRange[], outcome: Outcome, atMs: WallMs): readonly OutcomeRange[] {
  const others: OutcomeRange[] = [];
  const same: OutcomeRange[] = [];
  for (const range of ranges) {
    if (!range.isEven) others.push(range);
    else if (hasSameOutcome(range, outcome)) same.push(...splitAt(range, atMs));
    else if (replaces(outcome.kind, range.kind)) others.push(...withoutTime(range, atMs));
    else others.push(range);
  }
  if (same.some((range) => includesTime(range, atMs))) return ranges;
  same.push(single(outcome, atMs));
  same.sort((a, b) => a.firstMs - b.firstMs);
  return [...others, ...joinNeighbours(same, atMs)];
}

/** Splits a range if `atMs` lies between its first and last due time but isn't one of its due times. */
function splitAt(range: OutcomeRange, atMs: WallMs): readonly OutcomeRange[] {
  const isInside = range.firstMs < atMs && atMs < range.lastMs;
  return isInside && !includesTime(range, atMs) ? partsBeside(range, atMs) : [range];
}

/** Removes the result of a single due time. */
export const withoutResult = (ranges: readonly OutcomeRange[], atMs: WallMs): readonly OutcomeRange[] =>
  ranges.flatMap((range) => (isDueOutcome(range.kind) && range.isEven ? withoutTime(range, atMs) : [range]));

const withoutTime = (range: OutcomeRange, atMs: WallMs): readonly OutcomeRange[] =>
  includesTime(range, atMs) ? partsBeside(range, atMs) : [range];

/**
 * Removes the due times from `fromMs` to `toMs` from an evenly spaced range, and returns the parts before and after
 * them.
 */
function partsBeside(range: OutcomeRange, fromMs: WallMs, toMs = fromMs): readonly OutcomeRange[] {
  const { firstMs, lastMs, count } = range;
  const step = stepOf(range);
  if (step === 0) return [];
  const before = Math.ceil((fromMs - firstMs) / step);
  const after = Math.min(count, Math.ceil((lastMs - toMs) / step));
  const parts: OutcomeRange[] = [];
  if (before > 0) parts.push({ ...range, lastMs: (firstMs + step * (before - 1)) as WallMs, count: before });
  if (after > 0) parts.push({ ...range, firstMs: (lastMs - step * (after - 1)) as WallMs, count: after });
  return parts;
}

/** Joins the range that starts with the new due time with its neighbours, if the intervals match. */
function joinNeighbours(sorted: readonly OutcomeRange[], atMs: WallMs): readonly OutcomeRange[] {
  const at = sorted.findIndex(({ firstMs }) => firstMs === atMs);
  const joined: OutcomeRange[] = [];
  for (const range of sorted.slice(Math.max(0, at - 1), at + 2)) {
    const last = joined.at(-1);
    const both = last === undefined ? null : join(last, range);
    if (both === null) joined.push(range);
    else joined.splice(-1, 1, both);
  }
  return [...sorted.slice(0, Math.max(0, at - 1)), ...joined, ...sorted.slice(at + 2)];
}

/** Combines two consecutive ranges that are evenly spaced. Returns null if the result wouldn't be evenly spaced. */
function join(a: OutcomeRange, b: OutcomeRange): OutcomeRange | null {
  const gap = b.firstMs - a.lastMs;
  const fits = (range: OutcomeRange): boolean => range.count === 1 || stepOf(range) === gap;
  return fits(a) && fits(b) ? { ...a, lastMs: b.lastMs, count: a.count + b.count } : null;
}

/** Several due times that were skipped or missed together. */
export interface DueTimes {
  readonly fromMs: WallMs;
  readonly toMs: WallMs;
  readonly count: number;
  /** The intervals between the due times. Undefined if there are too many, or if an earlier release recorded them. */
  readonly gapsMs?: readonly number[] | undefined;
  /** The schedule that was in force. Only needed if the intervals aren't known. */
  readonly schedule?: PastSchedule | undefined;
}

/** Adds due times that were skipped or missed together. */
export function addOutcomes(
  ranges: readonly OutcomeRange[],
  outcome: Outcome,
  { fromMs, toMs, count, gapsMs, schedule }: DueTimes,
): readonly OutcomeRange[] {
  const gaps = gapsMs ?? (count === 1 ? [] : [toMs - fromMs]);
  if (gaps.length !== count - 1) {
    const range = { ...single(outcome, fromMs), lastMs: toMs, count, isEven: false };
    return [...ranges, schedule === undefined ? range : { ...range, schedule }];
  }
  const dueTimes = [fromMs];
  for (const gapMs of gaps) dueTimes.push(wallMs((dueTimes.at(-1) ?? 0) + gapMs));
  // Adding many due times one by one takes ten times as long, and after an outage all jobs may have missed some.
  if (count > 2 && ranges.every(({ lastMs }) => lastMs < fromMs)) return [...ranges, ...evenRanges(outcome, dueTimes)];
  return dueTimes.reduce((added, atMs) => addOutcome(added, outcome, atMs), ranges);
}

/** Combines due times with the same outcome, in chronological order, into evenly spaced ranges. */
export function evenRanges(outcome: Outcome, dueTimes: readonly WallMs[]): readonly OutcomeRange[] {
  const ranges: (OutcomeRange & { lastMs: WallMs; count: number })[] = [];
  for (const atMs of dueTimes) {
    const last = ranges.at(-1);
    if (last === undefined || (last.count > 1 && atMs - last.lastMs !== stepOf(last)))
      ranges.push(single(outcome, atMs));
    else {
      last.lastMs = atMs;
      last.count += 1;
    }
  }
  return ranges;
}

/**
 * Removes the due times from `fromMs` to `toMs` (inclusive) that were recorded as missed. If a range isn't evenly
 * spaced, its due times are unknown, so it is removed as a whole.
 */
export const withoutMissed = (ranges: readonly OutcomeRange[], { fromMs, toMs }: TimeRange): readonly OutcomeRange[] =>
  ranges.flatMap((range) => {
    if (range.kind !== 'missed' || range.lastMs < fromMs || range.firstMs > toMs) return [range];
    return range.isEven ? partsBeside(range, fromMs, toMs) : [];
  });

/**
 * Finds the outcome of a due time. `recordedLast` contains all ranges, starting with the one that was stored last. An
 * outcome of a single due time takes precedence over one that was recorded for a whole period.
 */
export function findRange(
  recordedLast: readonly OutcomeRange[],
  atMs: WallMs,
  isWanted: (kind: OutcomeKind) => boolean,
): OutcomeRange | null {
  const found = recordedLast.filter((range) => isWanted(range.kind) && includesTime(range, atMs));
  return found.find(({ isEven }) => isEven) ?? found[0] ?? null;
}
