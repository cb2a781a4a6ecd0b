import { type WallMs, wallMs } from '../common/units.ts';
import { SECONDS_PER_DAY } from '../encoding/calendar.ts';
import type { Schedule } from './compiled-schedule.ts';
import { nextDueMs, zoneOf } from './schedule.ts';

/** Clocks have never been changed by more than this for daylight saving time. */
const MAX_SHIFT_MS = 2 * 3_600_000;

const hasFixedTimes = (schedule: Schedule): boolean =>
  schedule.type === 'union'
    ? schedule.schedules.some(hasFixedTimes)
    : schedule.type === 'onDays' || schedule.type === 'inHours'
      ? hasFixedTimes(schedule.schedule)
      : schedule.type === 'cron' && schedule.table.isSteady;

/**
 * Returns the first clock change within a year that skips or repeats a due time. Null if there is none. `once` and
 * `wallClock` are the same schedule, compiled with each of these rules.
 */
export function findAffectingClockChange(once: Schedule, wallClock: Schedule, nowMs: WallMs): WallMs | null {
  const zone = zoneOf(once);
  if (zone === null || !hasFixedTimes(once)) return null;
  const endSeconds = nowMs / 1_000 + 366 * SECONDS_PER_DAY;
  for (zone.seek(Math.floor(nowMs / 1_000)); zone.end < endSeconds; ) {
    const changeMs = wallMs(zone.end * 1_000);
    // Both agree until the change, and can only differ in their first due time from then on.
    const [first, other] = [once, wallClock].map(
      (one) => nextDueMs(one, wallMs(changeMs - 1), nowMs) ?? Number.MAX_VALUE,
    );
    if (first !== other && Math.min(first ?? 0, other ?? 0) < changeMs + MAX_SHIFT_MS) return changeMs;
    zone.seek(changeMs / 1_000);
  }
  return null;
}
