import { isInstanceName } from '../../jobs/instances/names.ts';
import { fromLocal, localDay, type Zone } from '../../schedules/local-time.ts';
import type { OutcomeRange } from '../history/history-records.ts';
import { addRun, replacesResult } from '../history/outcome-ranges.ts';
import { runLimits } from '../limits.ts';
import type { AttemptRecord, Run } from '../records.ts';
import { isTrialRun } from '../runs.ts';
import { type DayLine, type DayOutcome, dayOutcomes } from './records.ts';

export const lineLimits = {
  /** Number of days for which an instance has a line with its results. */
  instanceLineDays: 30,
} as const;

const DAY_MS = 86_400_000;

export const emptyLine = (day: number): DayLine => ({ day, counts: [], longestMs: 0, timed: 0 });

export const countIn = ({ counts }: DayLine, outcome: DayOutcome): number => counts[dayOutcomes.indexOf(outcome)] ?? 0;

export const totalMsOf = ({ timed, longestMs, totalMs = longestMs }: DayLine): number => (timed === 0 ? 0 : totalMs);

/** A negative count takes runs back when the line is added to another one. */
export function lineOfRuns(day: number, outcome: DayOutcome, count: number): DayLine {
  const counts = new Array<number>(dayOutcomes.indexOf(outcome)).fill(0);
  counts.push(count);
  return { day, counts, longestMs: 0, timed: 0 };
}

export function addLines(a: DayLine, b: DayLine): DayLine {
  const longer = a.counts.length > b.counts.length ? a.counts : b.counts;
  const counts = longer.map((_, at) => Math.max(0, (a.counts[at] ?? 0) + (b.counts[at] ?? 0)));
  while (counts.at(-1) === 0) counts.pop();
  const longestMs = Math.max(a.longestMs, b.longestMs);
  const timed = a.timed + b.timed;
  const totalMs = totalMsOf(a) + totalMsOf(b);
  const { day } = a;
  const line = totalMs === longestMs ? { day, counts, longestMs, timed } : { day, counts, longestMs, timed, totalMs };
  return a.endsGap || b.endsGap ? { ...line, endsGap: true } : line;
}

/** Returns the duration of an attempt as a line. Null if it is unknown, or says nothing about the job. */
export function lineOfAttempt(zone: Zone, attempt: AttemptRecord): DayLine | null {
  const { state, scheduledAtMs, startedAtNs, finishedAtNs } = attempt;
  if (state.result === 'running' || state.result === 'lost' || isTrialRun(attempt)) return null;
  const longestMs = Math.max(0, Number((finishedAtNs - startedAtNs) / 1_000_000n));
  return { day: localDay(zone, scheduledAtMs), counts: [], longestMs, timed: Number(state.result === 'success') };
}

/** `exact` can replace ranges whose due times aren't evenly spaced. */
export function linesOfRun(
  zone: Zone,
  run: Run,
  exact = (ranges: readonly OutcomeRange[]) => ranges,
): readonly DayLine[] {
  if (replacesResult(run)) return [lineOfRuns(localDay(zone, run.scheduledAtMs), 'failed_again', 1)];
  const ranges: OutcomeRange[] = [];
  addRun(ranges, run, false);
  return exact(ranges).flatMap((range) => linesOfRange(zone, range));
}

/** Divides the due times of a range among their days, up to `untilMs`. They count as evenly spaced. */
export function linesOfRange(zone: Zone, range: OutcomeRange, untilMs: number = range.lastMs): readonly DayLine[] {
  const { kind, firstMs, lastMs, count } = range;
  if (kind === 'waited' || kind === 'settled' || range.isTrial || firstMs > untilMs) return [];
  if (firstMs === lastMs) return [lineOfRuns(localDay(zone, firstMs), kind, count)];
  const endMs = Math.min(lastMs, untilMs);
  const stepMs = (lastMs - firstMs) / Math.max(1, count - 1);
  const countBefore = (day: number): number => {
    const beforeMs = Math.min(fromLocal(zone, day * DAY_MS), endMs + 1);
    return Math.min(count, Math.max(0, Math.ceil((beforeMs - firstMs) / stepMs)));
  };
  const lines: DayLine[] = [];
  const lastDay = localDay(zone, endMs);
  for (let day = Math.max(localDay(zone, firstMs), lastDay - runLimits.lineDays); day <= lastDay; day += 1) {
    const onDay = countBefore(day + 1) - countBefore(day);
    if (onDay > 0) lines.push(lineOfRuns(day, kind, onDay));
  }
  return lines;
}

/** Returns for how many days a job has lines. */
export const lineDaysOf = (job: string): number =>
  isInstanceName(job) ? lineLimits.instanceLineDays : runLimits.lineDays;
