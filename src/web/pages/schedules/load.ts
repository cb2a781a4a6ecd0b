import type { Forecast, Stats } from '../../../../dist/api-types.d.ts';
import { hourStart } from './agenda-rows.ts';

/** Size of the charts of the load. They are scaled to the width of the page. */
export const chartWidth = 1_152;
export const chartHeight = 56;

const minuteMs = 60_000;
export const stepMs = 15 * minuteMs;
const stepMinutes = stepMs / minuteMs;
const dayMs = 96 * stepMs;
/** Number of earlier days with which the last 24 hours are compared. */
const comparedDays = 6;

/** The number of runs per minute in a period of 15 minutes. */
export interface LoadStep {
  readonly atMs: number;
  /** Number of runs per minute that have ended. Null for periods in the future. */
  readonly ended: number | null;
  /** Number of runs per minute that are due. Null for periods in the past. */
  readonly due: number | null;
  /** Median number of runs per minute at the same time of day on earlier days. Null if it isn't known. */
  readonly usual: number | null;
}

export interface Load {
  /** The chart begins 24 hours before the current hour, and ends 24 hours after it. */
  readonly fromMs: number;
  readonly nowMs: number;
  readonly toMs: number;
  readonly steps: readonly LoadStep[];
  /** Average number of runs per minute in the last 24 hours. */
  readonly average: number;
  /** Average number of runs per minute on earlier days. Null if it isn't known. */
  readonly usualAverage: number | null;
}

export const chartStart = (nowMs: number): number => hourStart(nowMs) - dayMs;

/** Combines the runs of the last 24 hours with those that are due. `week` contains the statistics of earlier days. */
export function loadOf(day: Stats, week: Stats | undefined, forecast: Forecast, nowMs: number): Load {
  const fromMs = chartStart(nowMs);
  const toMs = fromMs + 2 * dayMs;
  const ended = runsByStep(day);
  const earlier = runsByStep(week);
  const storedFromMs = Math.min(...earlier.keys());
  const due = dueByStep(forecast, nowMs);
  const steps: LoadStep[] = [];
  for (let atMs = Math.floor(fromMs / stepMs) * stepMs; atMs < toMs; atMs += stepMs) {
    // The current step contains runs that have ended, and others that are still due.
    const runs = ((ended.get(atMs) ?? 0) + (due.get(atMs) ?? 0)) / stepMinutes;
    steps.push({
      atMs,
      ended: atMs < nowMs ? runs : null,
      due: atMs + stepMs > nowMs ? runs : null,
      usual: atMs > nowMs ? null : usualAt(earlier, atMs, storedFromMs),
    });
  }
  const past = steps.filter((step) => step.ended !== null);
  const usual = past.flatMap((step) => (step.usual === null ? [] : [step.usual]));
  return {
    fromMs,
    nowMs,
    toMs,
    steps,
    average: mean(past.map((step) => step.ended ?? 0)),
    usualAverage: usual.length < past.length / 2 ? null : mean(usual),
  };
}

const mean = (values: readonly number[]): number =>
  values.reduce((total, value) => total + value, 0) / Math.max(1, values.length);

const runsByStep = (stats: Stats | undefined): ReadonlyMap<number, number> =>
  new Map((stats?.steps ?? []).map(({ at, launches }) => [Date.parse(at), launches]));

function usualAt(earlier: ReadonlyMap<number, number>, atMs: number, storedFromMs: number): number | null {
  const values: number[] = [];
  for (let days = 1; days <= comparedDays; days += 1) {
    const thenMs = atMs - days * dayMs;
    if (thenMs >= storedFromMs) values.push((earlier.get(thenMs) ?? 0) / stepMinutes);
  }
  return values.sort((a, b) => a - b)[Math.floor(values.length / 2)] ?? null;
}

function dueByStep({ from, due }: Forecast, nowMs: number): ReadonlyMap<number, number> {
  const steps = new Map<number, number>();
  const startMs = Date.parse(from);
  for (const [minute, count] of due.entries()) {
    const atMs = startMs + minute * minuteMs;
    const step = Math.floor(atMs / stepMs) * stepMs;
    if (atMs >= nowMs - minuteMs) steps.set(step, (steps.get(step) ?? 0) + count);
  }
  return steps;
}

/** If the load differs from that of earlier days by no more than this fraction, it counts as usual. */
const usualRange = 0.2;

/** Describes whether the load is normal: "as usual", "45% more than usual". Empty if this isn't known. */
export function compareLoad({ average, usualAverage }: Pick<Load, 'average' | 'usualAverage'>): string {
  if (usualAverage === null || (usualAverage === 0 && average === 0)) return '';
  const change = average / usualAverage - 1;
  if (Math.abs(change) <= usualRange) return 'as usual';
  if (!Number.isFinite(change)) return 'more than usual';
  return `${Math.round(Math.abs(change) * 100)}% ${change > 0 ? 'more' : 'less'} than usual`;
}

/** Rounds `most` up to a value for the top of the scale: 1, 1.2, 1.6, 2, 2.5, 3, 4, 5, 6, 8, 10, … */
export function topOfScale(most: number): number {
  if (most <= 0) return 1;
  const ten = 10 ** Math.floor(Math.log10(most));
  const step = [1, 1.2, 1.6, 2, 2.5, 3, 4, 5, 6, 8, 10].find((factor) => factor * ten >= most * 0.999_999) ?? 10;
  return Number((step * ten).toPrecision(2));
}
