import { runToCompletion, type TimeSliced } from '../../../common/time-slices.ts';
import { type JobName, type WallMs, wallMs } from '../../../common/units.ts';
import type { JobRules } from '../../jobs/definition/job-rules.ts';
import { readInstanceNames } from '../../jobs/instances/instance-reads.ts';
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

/** Number of instances whose runs are read in one slice, which takes a few milliseconds. */
const INSTANCES_PER_SLICE = 50;

type DayReads = Pick<StateReads, 'list' | 'scan'>;

export const readDays = (state: DayReads, rules: DayRules, job: JobRecord, nowMs: WallMs): JobDays =>
  runToCompletion(readDaysInSlices(state, rules, job, nowMs));

/** Returns the days for which a job has lines. With `per_node`, they are the sums of its instances. */
export function* readDaysInSlices(
  state: DayReads,
  rules: DayRules,
  job: JobRecord,
  nowMs: WallMs,
): TimeSliced<JobDays> {
  const zone = zoneOfJob(rules, job);
  const today = localDay(zone, nowMs);
  const instances = job.perNode === true ? yield* readInstanceNames(state, job.name) : [];
  const firstDay = today - lineDaysOf(instances[0] ?? job.name) + 1;
  const stored = new Map<number, DayLine>();
  const all = new Map<number, DayLine>();
  for (const [at, name] of [job.name, ...instances].entries()) {
    addByDay(stored, linesOfStoredRuns(state, rules, { name, zone }, nowMs));
    addByDay(all, state.list('jobDays', `${name}\0`).flat());
    if ((at + 1) % INSTANCES_PER_SLICE === 0) yield;
  }
  addByDay(all, stored.values());
  const lines = [...all.values()].sort((a, b) => a.day - b.day);
  const days = lines
    .filter(({ day, counts }) => day >= firstDay && day <= today && counts.length > 0)
    .map((line) => dayOf(line, stored.get(line.day)));
  return { zone, today, completeSinceDay: Math.max(firstDay, lastIncompleteDay(lines) + 1), days };
}

function linesOfStoredRuns(
  state: Pick<StateReads, 'scan'>,
  rules: DayRules,
  job: { readonly name: JobName; readonly zone: Zone },
  nowMs: WallMs,
): readonly DayLine[] {
  const { zone } = job;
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

function addByDay(days: Map<number, DayLine>, lines: Iterable<DayLine>): void {
  for (const line of lines) days.set(line.day, addLines(days.get(line.day) ?? emptyLine(line.day), line));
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
