import type { JobName, WallMs } from '../../../common/units.ts';
import { amount, record, type Static } from '../../../encoding/shapes.ts';
import { runLimits } from '../limits.ts';

const DAY_MS = 86_400_000;

/** The attempts of all jobs that have ended on one day in UTC. They are counted when they end, and never corrected. */
export const attemptDay = record({
  /** Days since 1970. */
  day: amount(),
  succeeded: amount(),
  /** Including the lost ones. */
  failed: amount(),
});
export type AttemptDay = Static<typeof attemptDay>;

interface Table<Value> {
  get(key: string): Value | undefined;
  put(key: string, value: Value): void;
}

export const utcDayOf = (atMs: number): number => Math.floor(atMs / DAY_MS);
export const startOfUtcDay = (day: number): number => day * DAY_MS;

/** The days form a ring buffer. */
export const attemptDayKey = (day: number): string => String(day % runLimits.statDays);

export function countAttempts(days: Table<AttemptDay>, added: AttemptDay): void {
  const { day, succeeded, failed } = added;
  const known = days.get(attemptDayKey(day));
  const sum =
    known?.day === day ? { day, succeeded: known.succeeded + succeeded, failed: known.failed + failed } : added;
  days.put(attemptDayKey(day), sum);
}

export const limits = {
  /** Number of minutes with deleted attempts that are stored for each job. They cover two months of a daily job. */
  deletedMinutesPerJob: 60,
} as const;

export const minuteOf = (atMs: WallMs): number => Math.floor(atMs / 60_000);

/** Called when retention deletes an attempt, so that a search of outputs can say that it has missed some. */
export function noteDeletedAttempt(minutes: Table<readonly number[]>, job: JobName, endedMs: WallMs): void {
  const known = minutes.get(job) ?? [];
  if (known.includes(minuteOf(endedMs))) return;
  const all = [...known, minuteOf(endedMs)].sort((a, b) => a - b);
  minutes.put(job, all.slice(-limits.deletedMinutesPerJob));
}
