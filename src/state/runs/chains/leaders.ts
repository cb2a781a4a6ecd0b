import { type JobName, jobName } from '../../../common/units.ts';
import { type CalendarSource, readCalendar } from '../../../schedule/calendars.ts';
import { countYearly, countYearlyOn, dueDaysOf, shareInHours } from '../../../schedule/yearly-count.ts';
import type { JobDefinition } from '../../jobs/records.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { awaitsAll, isPoll, offsetOf, parentsOf } from './after.ts';

/* Which parent of a join gives it its cycles. This only depends on the definitions, so `apply` and the form can show it. */

type Definitions<Job> = { readonly job: (name: JobName) => Job | undefined };

/** Where the fixed due times of a job come from. */
export interface Rhythm<Job> {
  /** The job with the schedule. */
  readonly root: Job;
  /** Whether the due times are those of the root. A join is dated by its earliest input instead. */
  readonly isExact: boolean;
  /** How often the root is due in a year. */
  readonly frequency: number;
}

/** Null to ignore the days of calendars. */
type CalendarDays = CalendarSource['days'] | null;

export const storedCalendarDays =
  (reads: Pick<TableReader, 'get'>): CalendarSource['days'] =>
  (name) =>
    readCalendar(reads.get('calendars', name)?.days);

function frequencyOf({ schedule, calendars }: JobDefinition, daysOf: CalendarDays): number {
  const only = calendars?.only ?? [];
  if (only.length === 0 || daysOf === null) return countYearly(schedule);
  return countYearlyOn(
    schedule,
    only.map((name) => daysOf(name)),
  );
}

/** Returns a function that finds the rhythm of a job. It returns null for polls, and for jobs without fixed due times. */
export function rhythmsIn<Job extends JobDefinition>(
  jobs: Definitions<Job>,
  daysOf: CalendarDays,
): (name: string) => Rhythm<Job> | null {
  const known = new Map<string, Rhythm<Job> | null>();
  function find(name: string): Rhythm<Job> | null {
    const job = jobs.job(jobName(name));
    if (job === undefined || isPoll(job)) return null;
    const parents = parentsOf(job);
    if (parents.length === 0)
      return countYearly(job.schedule) > 0
        ? { root: job, isExact: true, frequency: frequencyOf(job, daysOf) * shareInHours(job) }
        : null;
    const rhythms = parents.length === 1 || awaitsAll(job) ? parents.map(rhythmOf) : [];
    const leading = rhythms[leaderAmong(rhythms) ?? -1];
    const isExact = rhythms.every((one) => one === null || (one.isExact && one.root === leading?.root));
    return leading ? { ...leading, isExact } : null;
  }
  function rhythmOf(name: string): Rhythm<Job> | null {
    if (!known.has(name)) {
      // Files can contain jobs that run after each other in a circle.
      known.set(name, null);
      known.set(name, find(name));
    }
    return known.get(name) ?? null;
  }
  return rhythmOf;
}

/** Returns the position of the parent with the fewest due times, or of the first in a tie. Undefined if none has any. */
export function leaderAmong(rhythms: readonly (Rhythm<JobDefinition> | null)[]): number | undefined {
  const dated = rhythms.flatMap((rhythm, at) => (rhythm === null ? [] : { at, ...rhythm }));
  return dated.sort((a, b) => a.frequency - b.frequency || calendarRankOf(b.root) - calendarRankOf(a.root))[0]?.at;
}

/** Of two equal schedules, the one with a calendar is due less often. */
const calendarRankOf = ({ calendars }: JobDefinition): number =>
  (calendars?.only?.length ?? 0) > 0 ? 2 : Math.sign(calendars?.except?.length ?? 0);

/**
 * Returns how long after the leader each parent is due, or null if it has no fixed due times. If the leader has an offset,
 * it was written for another parent that has none, and the pairs stay the same.
 */
export function offsetsFromLeader(
  job: JobDefinition,
  rhythms: readonly (Rhythm<JobDefinition> | null)[],
): readonly (number | null)[] {
  const written = writtenOffsets(job, rhythms);
  const leaderMs = written.includes(0) ? (written[leaderAmong(rhythms) ?? -1] ?? 0) : 0;
  return written.map((offsetMs) => (offsetMs === null ? null : offsetMs - leaderMs));
}

export const writtenOffsets = (
  job: JobDefinition,
  rhythms: readonly (Rhythm<JobDefinition> | null)[],
): readonly (number | null)[] => parentsOf(job).map((name, at) => (rhythms[at] ? offsetOf(job, name) : null));

/** A change of the clocks can move a pair apart by this time. */
const CLOCK_CHANGE_MS = 3_600_000;

/** Returns how far the closest due time of a job can be from any time, unless a weekend or a calendar is in between. */
export const usualDistanceMs = ({ schedule }: Pick<JobDefinition, 'schedule'>): number =>
  dueDaysOf(schedule).shortestGapMs / 2 + CLOCK_CHANGE_MS;
