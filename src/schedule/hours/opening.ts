import { assert } from '../../common/assert.ts';
import { type Hours, isAlwaysOpen, MINUTES_PER_DAY, MINUTES_PER_WEEK } from './hours.ts';

const MINUTE_MS = 60_000;
const WEEK_MS = MINUTES_PER_WEEK * MINUTE_MS;
/** 1970-01-01 was a Thursday. */
const FIRST_MONDAY_MS = -3 * MINUTES_PER_DAY * MINUTE_MS;

interface Zone {
  readonly offsetMs: (atMs: number) => number;
}

/** An unbroken period in which a job may start. It excludes its end. Both ends are infinite if the hours are always open. */
export interface Opening {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** Returns the opening that contains a time, or else the next one. */
export type Openings = (atMs: number) => Opening;

const endlessOpening: Opening = { fromMs: Number.NEGATIVE_INFINITY, untilMs: Number.POSITIVE_INFINITY };

/**
 * Returns the opening that contains `atMs`, or else the next one. A time is allowed if the clocks in the zone show an
 * allowed time. So an opening is longer, shorter or repeated when they change. If they skip all of it, it begins when they
 * have changed.
 */
export function openingAt(hours: Hours, zone: Zone, atMs: number): Opening {
  if (isAlwaysOpen(hours)) return endlessOpening;
  const shown = shownOpeningAt(hours, zone, atMs);
  return shown.fromMs <= atMs ? shown : (findSkippedOpening(hours, zone, atMs, shown.fromMs) ?? shown);
}

/** No clocks have been put forward by more, except where a zone has skipped a whole day. */
const MAX_SKIPPED_MS = 180 * MINUTE_MS;

/** Returns the replacement for a skipped opening, if it ends after `atMs`, and before the next opening begins. */
function findSkippedOpening(hours: Hours, zone: Zone, atMs: number, nextOpeningMs: number): Opening | null {
  const sinceMs = atMs - MAX_SKIPPED_MS;
  const formerMs = zone.offsetMs(sinceMs);
  const laterMs = zone.offsetMs(nextOpeningMs);
  if (laterMs <= formerMs || laterMs - formerMs > MAX_SKIPPED_MS) return null;
  const changeMs = findClockChange(zone, sinceMs, nextOpeningMs);
  const local = localOpeningAt(hours, changeMs + formerMs);
  const isSkipped = local.fromMs >= changeMs + formerMs && local.untilMs <= changeMs + laterMs;
  const untilMs = changeMs + local.untilMs - local.fromMs;
  if (!isSkipped || untilMs <= atMs) return null;
  return shownOpeningAt(hours, zone, changeMs).fromMs > untilMs ? { fromMs: changeMs, untilMs } : null;
}

function shownOpeningAt(hours: Hours, zone: Zone, atMs: number): Opening {
  const openMs = findFirst('open', hours, zone, Math.floor(atMs));
  return {
    fromMs: openMs > atMs ? openMs : findLastClosed(hours, zone, openMs) + 1,
    untilMs: findFirst('closed', hours, zone, openMs),
  };
}

/*
 * Each step of these two searches is shorter than a week, and each UTC offset lasts for at least a week. So if the offset
 * is the same after a step, it hasn't changed in between.
 */

function findFirst(wanted: 'open' | 'closed', hours: Hours, zone: Zone, fromMs: number): number {
  for (let atMs = fromMs; ; ) {
    const offsetMs = zone.offsetMs(atMs);
    const local = localOpeningAt(hours, atMs + offsetMs);
    const isOpen = local.fromMs <= atMs + offsetMs;
    if (isOpen === (wanted === 'open')) return atMs;
    const edgeMs = (isOpen ? local.untilMs : local.fromMs) - offsetMs;
    if (zone.offsetMs(edgeMs) === offsetMs) return edgeMs;
    atMs = findClockChange(zone, atMs, edgeMs);
  }
}

function findLastClosed(hours: Hours, zone: Zone, untilMs: number): number {
  for (let atMs = untilMs; ; ) {
    const offsetMs = zone.offsetMs(atMs);
    const beforeMs = localOpeningAt(hours, atMs + offsetMs).fromMs - offsetMs - 1;
    if (beforeMs >= atMs) return atMs;
    if (zone.offsetMs(beforeMs) === offsetMs) return beforeMs;
    atMs = findClockChange(zone, beforeMs, atMs) - 1;
  }
}

/** Like `openingAt`, with local times that are given as if they were UTC. */
function localOpeningAt({ ranges }: Hours, localMs: number): Opening {
  const mondayMs = Math.floor((localMs - FIRST_MONDAY_MS) / WEEK_MS) * WEEK_MS + FIRST_MONDAY_MS;
  // The last range of the previous week may not have ended yet.
  for (let weekMs = mondayMs - WEEK_MS; ; weekMs += WEEK_MS) {
    assert(weekMs <= mondayMs + WEEK_MS, 'hours must open in each week');
    for (const { from, until } of ranges) {
      const untilMs = weekMs + until * MINUTE_MS;
      if (untilMs > localMs) return { fromMs: weekMs + from * MINUTE_MS, untilMs };
    }
  }
}

/** Returns the first time with the UTC offset of `afterMs`. Offsets only change at whole seconds. */
function findClockChange({ offsetMs }: Zone, beforeMs: number, afterMs: number): number {
  const formerMs = offsetMs(beforeMs);
  let [low, high] = [Math.floor(beforeMs / 1_000), Math.floor(afterMs / 1_000)];
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2);
    if (offsetMs(middle * 1_000) === formerMs) low = middle;
    else high = middle;
  }
  return high * 1_000;
}
