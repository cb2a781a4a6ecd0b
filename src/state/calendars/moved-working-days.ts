import { type WallMs, wallMs } from '../../common/units.ts';
import { civilDay, daysInMonth, SECONDS_PER_DAY } from '../../encoding/calendar.ts';
import type { JobRecord } from '../jobs/records.ts';
import { periodOf } from '../runs/timing/period.ts';
import { fromLocal, LocalTimes, localDay, type Zone } from '../schedules/local-time.ts';

const DAY_MS = SECONDS_PER_DAY * 1_000;

/** Returns the due times of the job after a time. */
type DueAfter = (afterMs: WallMs) => Iterable<WallMs>;

interface HolidayChange {
  readonly job: Pick<JobRecord, 'highWaterMs' | 'startsAt' | 'expiresAt'>;
  readonly zone: Zone;
  readonly nowMs: WallMs;
  readonly before: DueAfter;
  readonly after: DueAfter;
}

/**
 * Returns a sentence if other holidays make a job with working days repeat or leave out a run. That can only happen in the
 * current month, in which a working day can move from the past to the future, or the other way.
 */
export function describeMovedWorkingDays({ job, zone, nowMs, before, after }: HolidayChange): string | null {
  const today = localDay(zone, nowMs);
  const { year, month, day } = civilDay(today, { year: 0, month: 0, day: 0 });
  const startOf = (number: number): number => fromLocal(zone, number * DAY_MS);
  /** The first due time of each day is enough, because a calendar only has whole days. */
  function daysOf(dueAfter: DueAfter, fromMs: number, untilMs: number): readonly WallMs[] {
    const [firstMs] = dueAfter(wallMs(fromMs - 1));
    if (firstMs === undefined || firstMs >= untilMs) return [];
    return [firstMs, ...daysOf(dueAfter, Math.max(firstMs + 1, startOf(localDay(zone, firstMs) + 1)), untilMs)];
  }
  function compare(fromMs: number, untilMs: number) {
    const [former, current] = [daysOf(before, fromMs, untilMs), daysOf(after, fromMs, untilMs)];
    return {
      removed: former.filter((atMs) => !current.includes(atMs)),
      added: current.filter((atMs) => !former.includes(atMs)),
    };
  }
  const fromMs = Math.max(nowMs + 1, periodOf(job).firstMs);
  const endMs = periodOf(job).lastMs + 1;
  const past = compare(startOf(today - day + 1), Math.min(nowMs, job.highWaterMs) + 1);
  const future = compare(fromMs, Math.min(endMs, startOf(today - day + 1 + daysInMonth(year, month))));
  const times = new LocalTimes(zone, nowMs, 'minute');
  const [[ranMs], [againMs], [droppedMs]] = [past.removed, future.added, future.removed];
  if (ranMs !== undefined && againMs !== undefined)
    return `runs a second time this month: it was due at ${times.at(ranMs)}, and will be due again at ${times.at(againMs)}`;
  if (droppedMs === undefined || future.added.length >= future.removed.length) return null;
  const [nextMs = endMs] = after(wallMs(fromMs - 1));
  const next = nextMs < endMs ? `; the next run is at ${times.at(nextMs)}` : '';
  return `leaves out a run this month: the run at ${times.at(droppedMs)} is dropped, and no later day replaces it${next}`;
}
