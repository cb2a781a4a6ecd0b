import { median } from '../frame/statistics.ts';
import type { SeenStart } from '../observer/protocol.ts';

const secondMs = 1_000;
/** Server and observer use the same clock, which they read with this precision. */
export const earlyAtMostMs = 5;

/** The due times that count, from the first to before the last, in Unix milliseconds. Both are full seconds. */
export interface CountedSeconds {
  readonly fromMs: number;
  readonly untilMs: number;
}

/**
 * Returns how late jobs started that are due every second and don't know their due time. Each start is assigned to the
 * latest possible due time, so no start appears later than it was. Due times without a start are missing.
 */
export function latenessEachSecond(starts: readonly SeenStart[], { fromMs, untilMs }: CountedSeconds): number[] {
  const lateness: number[] = [];
  const dueAfter = new Map<string, number>();
  for (const { job, atMs } of starts.toSorted((a, b) => b.atMs - a.atMs)) {
    const secondBefore = Math.floor((atMs + earlyAtMostMs) / secondMs) * secondMs;
    const dueMs = Math.min(secondBefore, (dueAfter.get(job) ?? Number.POSITIVE_INFINITY) - secondMs);
    dueAfter.set(job, dueMs);
    if (dueMs >= fromMs && dueMs < untilMs) lateness.push(Math.max(0, atMs - dueMs));
  }
  return lateness;
}

/** Returns the median delay of the first start in each second, in milliseconds. Seconds without a start don't count. */
export function firstStartMs(starts: readonly SeenStart[], { fromMs, untilMs }: CountedSeconds): number {
  const firsts: number[] = [];
  for (let dueMs = fromMs; dueMs < untilMs; dueMs += secondMs) {
    const lateness = latenessEachSecond(starts, { fromMs: dueMs, untilMs: dueMs + secondMs });
    if (lateness.length > 0) firsts.push(Math.min(...lateness));
  }
  return median(firsts);
}
