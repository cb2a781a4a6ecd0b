import { type Stamp, type WallMs, wallMs } from '../../../common/units.ts';
import type { PastSchedule } from '../../schedules/past-schedules.ts';
import type { TimeRange } from '../../schedules/time-range.ts';
import { isBelated, isPart } from '../launch/purposes.ts';
import { isBlocked, isSameReason } from '../reasons/reasons.ts';
import type { DueOutcome, Run } from '../records.ts';
import { hadNothingToDo, isFailedResult } from '../results/run-results.ts';
import { isRepetition, isRequestedRun, isTrialRun } from '../runs.ts';
import type { ScheduledResult } from '../storage/run-codec.ts';
import type { OutcomeKind, OutcomeRange } from './history-records.ts';

export const isDueOutcome = (kind: OutcomeKind): kind is DueOutcome =>
  kind !== 'waited' && kind !== 'repeated' && kind !== 'settled';

type Outcome = Pick<OutcomeRange, 'kind' | 'reason' | 'waitedFor' | 'isTrial' | 'runStamp' | 'isRequest'>;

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

const hasSameOutcome = (a: Outcome, b: Outcome): boolean =>
  a.kind === b.kind &&
  a.isTrial === b.isTrial &&
  a.runStamp === b.runStamp &&
  a.isRequest === b.isRequest &&
  a.waitedFor === b.waitedFor &&
  isSameReason(a.reason, b.reason);

/** Whether a range contains this due time. */
export function includesTime(range: OutcomeRange, atMs: WallMs): boolean {
  const { firstMs, lastMs, isEven } = range;
  if (atMs < firstMs || atMs > lastMs) return false;
  return !isEven || atMs === firstMs || (atMs - firstMs) % stepOf(range) === 0;
}

/** `Object.assign` is used because V8 is very slow at adding properties after a spread. */
const single = (outcome: Outcome, atMs: WallMs): OutcomeRange =>
  Object.assign({}, outcome, { firstMs: atMs, lastMs: atMs, count: 1, isEven: true });

/** Number of the last ranges that a new due time may continue. Few outcomes alternate, such as successes and skips. */
const CONTINUED_RANGES = 8;

/**
 * Adds the outcome of one run. It never replaces another one, because several runs can have the same time. Ranges with
 * different outcomes can overlap: if every second due time is skipped, there is one range for the skipped ones and one
 * for the others.
 */
export function addOutcome(ranges: OutcomeRange[], outcome: Outcome, atMs: WallMs): void {
  for (let at = ranges.length - 1; at >= Math.max(0, ranges.length - CONTINUED_RANGES); at -= 1) {
    const range = ranges[at];
    if (range === undefined || !hasSameOutcome(range, outcome)) continue;
    const gapMs = atMs - range.lastMs;
    if (!range.isEven || gapMs <= 0 || (range.count > 1 && gapMs !== stepOf(range))) break;
    ranges[at] = { ...range, lastMs: atMs, count: range.count + 1 };
    return;
  }
  ranges.push(single(outcome, atMs));
}

/**
 * Removes the result of one run with this due time. If there are several, it is that of `runStamp`, or else one that
 * didn't succeed. Returns false if there is none.
 */
export function removeResult(ranges: OutcomeRange[], atMs: WallMs, runStamp?: Stamp): boolean {
  const found = ranges.filter(
    (range) =>
      isDueOutcome(range.kind) &&
      range.isEven &&
      includesTime(range, atMs) &&
      (runStamp === undefined || range.runStamp === runStamp),
  );
  const range = found.findLast(({ kind }) => kind !== 'succeeded') ?? found.at(-1);
  if (range !== undefined) ranges.splice(ranges.indexOf(range), 1, ...partsBeside(range, atMs));
  return range !== undefined;
}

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
  ranges: OutcomeRange[],
  outcome: Outcome,
  { fromMs, toMs, count, gapsMs, schedule }: DueTimes,
): void {
  const gaps = gapsMs ?? (count === 1 ? [] : [toMs - fromMs]);
  if (gaps.length !== count - 1) {
    const range = { ...single(outcome, fromMs), lastMs: toMs, count, isEven: false };
    ranges.push(schedule === undefined ? range : { ...range, schedule });
    return;
  }
  let atMs = fromMs;
  for (const gapMs of [0, ...gaps]) {
    atMs = wallMs(atMs + gapMs);
    addOutcome(ranges, outcome, atMs);
  }
}

/** Combines due times with the outcome of a range, in chronological order, into evenly spaced ranges. */
export function evenRanges(
  { schedule: _, ...outcome }: OutcomeRange,
  dueTimes: readonly WallMs[],
): readonly OutcomeRange[] {
  const ranges: OutcomeRange[] = [];
  for (const atMs of dueTimes) addOutcome(ranges, outcome, atMs);
  return ranges;
}

/** Whether the result of this run takes the place of the first result of its due time. See `addRun`. */
export const replacesResult = (run: Run): boolean =>
  isFailedResult(run.result) && isRepetition(run) && !isTrialRun(run);

/**
 * Adds the result of a run. If the run repeats an earlier one for the same due time, its success is added to the first
 * result. A failure replaces the first result, for example if the job was skipped because of a pause, and then failed
 * after it. `isStored`: whether ranges may refer to the record of the run.
 */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
export function addRun(ranges: OutcomeRange[], run: Run, isStored: boolean): void {
  const { result: kind, scheduledAtMs, waitedFor, absence, reason, runStamp } = run;
  if (waitedFor !== undefined) addOutcome(ranges, { kind: 'waited', waitedFor }, scheduledAtMs);
  if (kind === null) return;
  if (absence !== undefined && reason !== undefined) {
    const isRequest = run.cause !== 'schedule' && !isBlocked(reason) && reason.request !== 'plan';
    const outcome: Outcome = isRequest ? { kind, reason, isRequest } : { kind, reason };
    for (const times of absence.times) {
      if (times.count === 1) addOutcome(ranges, outcome, times.firstMs);
      else ranges.push({ ...times, ...outcome });
    }
    return;
  }
  // The history already says that a delivery was repeated, if its sender has sent it again.
  if (kind === 'succeeded' && run.startedBy?.how === 'webhook' && isBelated(run.purpose)) return;
  const repeats = run.startedBy?.repeats;
  if (isRepetition(run) && !replacesResult(run)) {
    const repeated: Outcome = repeats === undefined ? { kind: 'repeated' } : { kind: 'repeated', runStamp: repeats };
    if (kind === 'succeeded' && !isTrialRun(run) && !isPart(run.purpose)) addOutcome(ranges, repeated, scheduledAtMs);
    return;
  }
  if (replacesResult(run)) removeResult(ranges, scheduledAtMs, repeats);
  const outcome: Outcome = isTrialRun(run)
    ? { kind, isTrial: true }
    : hadNothingToDo(run) && reason
      ? { kind, reason }
      : { kind };
  // A rerun must be able to tell requested runs apart, even after they were deleted.
  const isNamed = isStored ? run.cause !== 'schedule' : kind !== 'succeeded' && isRequestedRun(run);
  addOutcome(ranges, isNamed ? { ...outcome, runStamp } : outcome, scheduledAtMs);
}

const isPlain = ({ isEven, reason, isTrial, runStamp, isRequest }: OutcomeRange): boolean =>
  isEven && (reason ?? isTrial ?? runStamp ?? isRequest) === undefined;

/** Like `addRun`, for an ordinary scheduled run. */
export function addScheduledResult(
  ranges: OutcomeRange[],
  { scheduledAtMs, result, waitedFor }: ScheduledResult,
): void {
  if (waitedFor !== undefined) addOutcome(ranges, { kind: 'waited', waitedFor }, scheduledAtMs);
  const last = ranges.at(-1);
  // A report reads up to millions of runs, of which nearly all continue the range of the one before.
  if (last?.kind === result && isPlain(last) && last.count > 1 && scheduledAtMs - last.lastMs === stepOf(last))
    ranges[ranges.length - 1] = {
      kind: result,
      firstMs: last.firstMs,
      lastMs: scheduledAtMs,
      count: last.count + 1,
      isEven: true,
    };
  else addOutcome(ranges, { kind: result }, scheduledAtMs);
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

/** Returns the first known time of a range that isn't before `sinceMs`. The range must not end before that. */
export function firstTimeSince({ firstMs, lastMs, count, isEven }: OutcomeRange, sinceMs: WallMs): WallMs {
  if (firstMs >= sinceMs) return firstMs;
  if (!isEven) return lastMs;
  const stepMs = (lastMs - firstMs) / (count - 1);
  return wallMs(firstMs + stepMs * Math.ceil((sinceMs - firstMs) / stepMs));
}
