import { dueTimesByHand } from '../../../support/observer/due-times.ts';
import type { ObservedStart } from '../../../support/observer/history.ts';

/** Due at every full second, so that the test can calculate the due times. */
export const everySecond = '* * * * * *';

/** Maximum delay of a start that counts as on time, as in the rest of the product (docs/reference/schedules.md). */
export const onTimeWithinMs = 1_000;

/** How jobs that are due every second have started in a period, according to the observer's clock. */
export interface Beats {
  readonly due: number;
  readonly missed: number;
  /** Number of additional starts for due times that already had one. */
  readonly doubled: number;
  readonly p50Ms: number;
  readonly mostMs: number;
}

export interface BeatSpan {
  /** Names of jobs that are due every second. */
  readonly jobs: readonly string[];
  readonly fromMs: number;
  readonly toMs: number;
}

type Start = Pick<ObservedStart, 'job' | 'scheduledAtMs' | 'atMs'>;

/** Compares the starts of jobs in a period, including both ends, with all their due times in this period. */
export function judgeBeats(starts: readonly Start[], { jobs, fromMs, toMs }: BeatSpan): Beats {
  const dueMs = dueTimesByHand(everySecond, fromMs, toMs, 0);
  const names = new Set(jobs);
  const started = new Set<string>();
  const latenessMs: number[] = [];
  for (const { job, scheduledAtMs, atMs } of starts) {
    if (!names.has(job) || scheduledAtMs === null || !(scheduledAtMs >= fromMs && scheduledAtMs <= toMs)) continue;
    started.add(`${job} ${scheduledAtMs}`);
    latenessMs.push(atMs - scheduledAtMs);
  }
  latenessMs.sort((a, b) => a - b);
  const quantile = (part: number): number => latenessMs[Math.ceil(latenessMs.length * part) - 1] ?? Number.NaN;
  const due = jobs.length * dueMs.length;
  const missed = jobs.flatMap((job) => dueMs.filter((atMs) => !started.has(`${job} ${atMs}`))).length;
  return { due, missed, doubled: latenessMs.length - (due - missed), p50Ms: quantile(0.5), mostMs: quantile(1) };
}

export const areOnTime = ({ missed, mostMs }: Beats): boolean => missed === 0 && mostMs <= onTimeWithinMs;
