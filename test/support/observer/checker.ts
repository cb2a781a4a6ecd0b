import type { Bounds, DueTime, Findings, History, ObservedStart, Recorded } from './history.ts';
import { maximumMatching, type Range } from './matching.ts';

type Writable = { readonly [Kind in keyof Findings]: Findings[Kind][number][] };

/** Pairs of starts and due times, and those starts and due times that have no partner. */
interface Matched {
  readonly pairs: readonly (readonly [ObservedStart, DueTime])[];
  readonly starts: readonly ObservedStart[];
  readonly dueTimes: readonly DueTime[];
}

/**
 * Checks the guarantees P1 to P8 (docs/reference/guarantees.md) with observations from outside the node. Each due time needs either
 * one start, or one record that explains why there was none. Starts are assigned to due times so that as many due times
 * as possible have one: first the starts that are on time, and then the late ones. All others are findings.
 */
export function check(history: History, bounds: Bounds): Findings {
  const findings: Writable = {
    missed: [],
    neglected: [],
    contradictory: [],
    duplicate: [],
    early: [],
    late: [],
    overlapping: [],
    orphaned: [],
  };
  const jobs = new Set([...history.dueTimes, ...history.starts].map(({ job }) => job));
  for (const job of jobs) {
    const of = <Item extends { readonly job: string }>(items: readonly Item[]): Item[] =>
      items.filter((item) => item.job === job);
    const dueTimes = of(history.dueTimes).sort((a, b) => a.atMs - b.atMs);
    const starts = of(history.starts).sort((a, b) => a.atMs - b.atMs);
    checkJob({ dueTimes, starts, records: of(history.records), restartsMs: history.restartsMs }, bounds, findings);
    if (bounds.exclusive.has(job)) findings.overlapping.push(...starts.filter(({ beside }) => beside.length > 0));
  }
  return findings;
}

/** Checks one job. The due times and starts in its history must be sorted. */
function checkJob({ dueTimes, starts, records, restartsMs }: History, bounds: Bounds, findings: Writable): void {
  const recordsOf = (due: DueTime): Recorded[] =>
    records.filter(({ fromMs, toMs }) => fromMs <= due.atMs && due.atMs <= toMs);
  const isMissedOrSkipped = (due: DueTime): boolean => recordsOf(due).some(({ kind }) => kind !== 'lost');
  const onTime = match(
    starts,
    dueTimes.filter((due) => !isMissedOrSkipped(due)),
    bounds.lateAfterMs,
  );
  const late = match(onTime.starts, onTime.dueTimes, Number.POSITIVE_INFINITY);
  const isLate = ({ atMs }: ObservedStart): boolean =>
    atMs - (restartsMs.findLast((restartMs) => restartMs <= atMs) ?? 0) > bounds.lateAfterMs;
  findings.late.push(...late.pairs.map(([start]) => start).filter(isLate));
  findings.missed.push(...late.dueTimes.filter((due) => !due.isOptional && recordsOf(due).length === 0));
  const denied = match(late.starts, dueTimes.filter(isMissedOrSkipped), Number.POSITIVE_INFINITY);
  findings.contradictory.push(...denied.pairs.map(([, due]) => due));
  for (const due of denied.dueTimes) {
    if (recordsOf(due).length > 1) findings.contradictory.push(due);
    else if (isNeglected(due, recordsOf(due), [...onTime.pairs, ...late.pairs], bounds)) findings.neglected.push(due);
  }
  for (const start of denied.starts) findings[kindOfUnmatched(start, dueTimes, bounds)].push(start);
}

function match(starts: readonly ObservedStart[], dueTimes: readonly DueTime[], withinMs: number): Matched {
  const places = maximumMatching(
    starts.map((start) => dueTimesFor(start, dueTimes, withinMs)),
    dueTimes.length,
  );
  const taken = new Set(places);
  return {
    pairs: starts.flatMap((start, at) => {
      const due = dueTimes[places[at] ?? -1];
      return due === undefined ? [] : [[start, due] as const];
    }),
    starts: starts.filter((_, at) => places[at] === null),
    dueTimes: dueTimes.filter((_, place) => !taken.has(place)),
  };
}

/**
 * Whether a due time was recorded as skipped or missed without a valid reason. Only exclusive jobs may skip due times.
 * And only those may be recorded as missed that are older than the catch-up window when the node decides about them.
 * The moment of this decision can't be observed. But due times are handled in order, so it was before the start of any
 * later due time.
 */
function isNeglected(
  due: DueTime,
  records: readonly Recorded[],
  started: Matched['pairs'],
  { exclusive, catchupWindowMs }: Bounds,
): boolean {
  if (due.isOptional) return false;
  if (records.some(({ kind }) => kind === 'skipped')) return !exclusive.has(due.job);
  return started.some(([{ atMs }, later]) => later.atMs > due.atMs && atMs <= due.atMs + catchupWindowMs);
}

/**
 * Returns the due times to which a start can belong: those that have passed, at most `withinMs` before the start. If
 * the start includes its due time, only this one is possible.
 */
function dueTimesFor({ atMs, scheduledAtMs }: ObservedStart, dueTimes: readonly DueTime[], withinMs: number): Range {
  const last = dueTimes.findLastIndex((due) => due.atMs <= atMs);
  const first = dueTimes.findIndex((due) => due.atMs >= atMs - withinMs);
  if (first === -1) return nothing;
  if (scheduledAtMs === null) return { first, last };
  const named = dueTimes.findIndex((due) => due.atMs === scheduledAtMs);
  return named === -1 || named < first || named > last ? nothing : { first: named, last: named };
}

const nothing: Range = { first: 0, last: -1 };

/**
 * Returns the reason why a start belongs to no due time: it is too early, its due time already has another start, or
 * nothing was due.
 */
function kindOfUnmatched(
  start: ObservedStart,
  dueTimes: readonly DueTime[],
  { earlyWithinMs, lateAfterMs }: Bounds,
): 'early' | 'duplicate' | 'orphaned' {
  const { atMs, scheduledAtMs } = start;
  const isMeant = (due: DueTime): boolean => scheduledAtMs === null || due.atMs === scheduledAtMs;
  const isAhead = (due: DueTime): boolean => due.atMs > atMs && due.atMs - atMs <= earlyWithinMs;
  if (dueTimes.some((due) => isMeant(due) && isAhead(due))) return 'early';
  const range = dueTimesFor(start, dueTimes, scheduledAtMs === null ? lateAfterMs : Number.POSITIVE_INFINITY);
  return range.last >= range.first ? 'duplicate' : 'orphaned';
}
