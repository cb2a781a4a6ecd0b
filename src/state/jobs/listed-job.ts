import { type WallMs, wallMs } from '../../common/units.ts';
import type { JobRecord } from './records.ts';

type ListedField =
  | 'name'
  | 'displayname'
  | 'schedule'
  | 'owner'
  | 'disabled'
  | 'ephemeral'
  | 'successCount'
  | 'errorCount'
  | 'lastSuccess'
  | 'lastError'
  | 'status'
  | 'next';

/** The fields by which lists of jobs can be sorted and filtered. */
export interface ListedJob extends Pick<JobRecord, ListedField> {
  /** The job's metadata as a searchable text: all results of `metadataPair`, concatenated. */
  readonly metadataPairs: string;
  /** The job's tags in the same format as `metadataPairs`. */
  readonly tagPairs: string;
  /** The parents on whose nodes the job runs. Null if its tags decide, and empty if it needs no node. */
  readonly placedBy: readonly string[] | null;
  /** The first part of the job's command, in lower case. */
  readonly command: string;
  /** Everything that determines the job's due times, as returned by `timingText`. */
  readonly timing: string;
  /** The result of `isPausedByFailures`. */
  readonly isPaused: boolean;
  readonly isBlocked: boolean;
  /** The result of `failureWaysOf`. A disabled job needs nobody, so it counts as `direct`. */
  readonly failureWays: number;
  /** When the first of its runs that are not done may expire. 0 if it has none. */
  readonly notDoneUntilMs: number;
}

type DayRules = Pick<JobRecord, 'clockChange' | 'calendars' | 'hours' | 'latestOnly'>;
type Timing = DayRules & Pick<JobRecord, 'parentJob' | 'timezone' | 'schedule' | 'startsAt' | 'expiresAt' | 'anchorMs'>;

/**
 * Combines everything that determines a job's due times, separated by NUL. Jobs with the same text are due at the same
 * times. Empty for jobs that are triggered by other jobs.
 */
export function timingText(job: Timing): string {
  const { parentJob, timezone, schedule, startsAt, expiresAt, anchorMs, clockChange, calendars, hours } = job;
  if (parentJob !== '') return '';
  const rules = hours === null ? [clockChange, calendars] : [clockChange, calendars, hours, job.latestOnly];
  const days = rules.every((rule) => rule === null) ? '' : JSON.stringify(rules);
  const anchor = schedule.includes('@every') ? Math.floor(anchorMs / 60_000) : '';
  return `${timezone}\0${schedule}\0${anchor}\0${startsAt?.[0] ?? ''}\0${expiresAt?.[0] ?? ''}\0${days}`;
}

/** The contents of a `timingText`. */
interface ReadTiming extends DayRules {
  readonly timezone: string;
  readonly schedule: string;
  readonly anchorMs: WallMs;
  /**
   * The job is not due before `startsAtMs`, and not due after `expiresAtMs`. Each is null if there is no such limit.
   */
  readonly startsAtMs: number | null;
  readonly expiresAtMs: number | null;
}

export function readTimingText(text: string): ReadTiming {
  const [timezone = '', schedule = '', anchorMinute = '', startsAt = '', expiresAt = '', days = ''] = text.split('\0');
  const [clockChange, calendars, hours = null, latestOnly = null] = days === '' ? [null, null] : JSON.parse(days);
  const msOf = (second: string): number | null => (second === '' ? null : Number(second) * 1_000);
  return {
    timezone,
    schedule,
    clockChange,
    calendars,
    hours,
    latestOnly,
    anchorMs: wallMs(Number(anchorMinute) * 60_000),
    startsAtMs: msOf(startsAt),
    expiresAtMs: msOf(expiresAt),
  };
}

/**
 * Formats a key and its value for the searchable text. The pair starts with a newline, which JSON escapes everywhere
 * else, so a search for a pair can't match in the middle of another one.
 */
export const metadataPair = (key: string, value: string): string => `\n${JSON.stringify([key, value])}`;

/** Parses the results of `metadataPair`. */
export function tagsOf(pairs: string): Record<string, string> {
  const lines = pairs.split('\n').slice(1);
  return Object.fromEntries(lines.map((line) => JSON.parse(line) as [string, string]));
}

/**
 * Whether a job is due only once, and not before `untilMs`. An application may have very many such jobs, so questions about
 * a period leave them out without compiling their schedules. `nextMs`: the job's `next`.
 */
export const isOnlyDueFrom = (untilMs: number, timing: string, nextMs: number): boolean =>
  nextMs >= untilMs && timing.startsWith('\0@at ', timing.indexOf('\0'));

/** Whether `readTimingText` would return an `expiresAtMs`. This test is much faster. */
export const hasExpiry = (timing: string): boolean => /^(?:[^\0]*\0){4}[^\0]/.test(timing);
