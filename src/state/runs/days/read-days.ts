import { type WallMs, wallMs } from '../../../common/units.ts';
import type { JobRules } from '../../jobs/definition/job-rules.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { StateReads } from '../../machine/state-reader.ts';
import { exactRanges } from '../../schedules/exact-ranges.ts';
import { localDay, type Zone, zoneOfJob } from '../../schedules/local-time.ts';
import { runLimits } from '../limits.ts';
import { addLines, countIn, emptyLine, lineDaysOf, lineOfAttempt, linesOfRun, totalMsOf } from './day-lines.ts';
import { type DayLine, type DayOutcome, dayOutcomes } from './records.ts';

export interface JobDay {
  /** Days since 1970, in the time zone of the job. */
  readonly day: number;
  readonly runs: Readonly<Record<DayOutcome, number>>;
  /** How many of these runs still have their records. */
  readonly storedRuns: number;
  /** The mean duration of the successful attempts. Null if there was none. */
  readonly usualMs: number | null;
  /** Null if no duration is known. */
  readonly longestMs: number | null;
}

export interface JobDays {
  readonly zone: Zone;
  readonly today: number;
  /** Before this day, runs may be missing. From this day on, a day without a line had no runs. */
  readonly completeSinceDay: number;
  /** The days with runs that have ended, in chronological order. */
  readonly days: readonly JobDay[];
}

type DayRules = Pick<JobRules, 'defaultTimezone' | 'offsetSeconds' | 'dueTimes'>;

const DAY_MS = 86_400_000;

/** Returns the days for which a job has lines. */
export function readDays(
  state: Pick<StateReads, 'list' | 'scan'>,
  rules: DayRules,
  job: JobRecord,
  nowMs: WallMs,
): JobDays {
  const zone = zoneOfJob(rules, job);
  const today = localDay(zone, nowMs);
  const firstDay = today - lineDaysOf(job.name) + 1;
  const stored = byDay(linesOfStoredRuns(state, rules, job, nowMs));
  const deleted = state.list('jobDays', `${job.name}\0`).flat();
  const lines = [...byDay([...deleted, ...stored.values()]).values()].sort((a, b) => a.day - b.day);
  const days = lines
    .filter(({ day, counts }) => day >= firstDay && day <= today && counts.length > 0)
    .map((line) => dayOf(line, stored.get(line.day)));
  return { zone, today, completeSinceDay: Math.max(firstDay, lastIncompleteDay(lines) + 1), days };
}

function linesOfStoredRuns(
  state: Pick<StateReads, 'scan'>,
  rules: DayRules,
  job: JobRecord,
  nowMs: WallMs,
): readonly DayLine[] {
  const zone = zoneOfJob(rules, job);
  const period = { fromMs: wallMs(nowMs - (runLimits.lineDays + 1) * DAY_MS), toMs: wallMs(nowMs + 1) };
  const lines: (DayLine | null)[] = [];
  state.scan('runs', `${job.name}\0`, (_, run) => {
    lines.push(...linesOfRun(zone, run, (ranges) => exactRanges(rules, job.name, ranges, period)));
    lines.push(...run.attempts.map((attempt) => lineOfAttempt(zone, attempt)));
    return true;
  });
  state.scan('attempts', `${job.name}\0`, (_, attempt) => {
    lines.push(lineOfAttempt(zone, attempt));
    return true;
  });
  return lines.filter((line) => line !== null);
}

function byDay(lines: readonly DayLine[]): ReadonlyMap<number, DayLine> {
  const days = new Map<number, DayLine>();
  for (const line of lines) days.set(line.day, addLines(days.get(line.day) ?? emptyLine(line.day), line));
  return days;
}

/**
 * Retention deletes the oldest successes first, so all runs are known that came after the first known success. Missed and
 * failed runs can be kept for longer, and prove nothing about their neighbours.
 */
function lastIncompleteDay(lines: readonly DayLine[]): number {
  if (!lines.some(({ endsGap }) => endsGap)) return 0;
  return lines.find((line) => line.endsGap || countIn(line, 'succeeded') > 0)?.day ?? 0;
}

function dayOf(line: DayLine, stored: DayLine | undefined): JobDay {
  const { day, timed, longestMs } = line;
  const runs = Object.fromEntries(dayOutcomes.map((outcome) => [outcome, countIn(line, outcome)]));
  return {
    day,
    runs: runs as Record<DayOutcome, number>,
    storedRuns: stored?.counts.reduce((sum, count) => sum + count, 0) ?? 0,
    usualMs: timed === 0 ? null : Math.round(totalMsOf(line) / timed),
    longestMs: timed === 0 && longestMs === 0 ? null : longestMs,
  };
}
