import { type Instant, instantOfMs, type WallMs, wallMs, wallMsOfInstant } from '../../../common/units.ts';
import { SECONDS_PER_DAY } from '../../../encoding/calendar.ts';
import { goDurationMs } from '../../../encoding/go-text.ts';
import { formatInstant } from '../../../encoding/json-time.ts';
import { hasFixedDueTimes } from '../../../schedule/kinds.ts';
import { periodOf } from '../../runs/timing/period.ts';
import type { SubmittedJob } from '../records.ts';
import type { JobRules, Timing } from './job-rules.ts';
import { monthNote } from './month-notes.ts';

/* Notes about dates and time zones that mean something else than most people expect. */

const DAY_MS = SECONDS_PER_DAY * 1_000;

type TimedJob = Timing & Pick<SubmittedJob, 'parentJob'> & Partial<Pick<SubmittedJob, 'expiresAt'>>;

export function timeNotes(
  job: TimedJob,
  rules: JobRules,
  nowMs: WallMs,
): readonly Readonly<Record<'field' | 'text', string>>[] {
  const texts = {
    schedule: job.parentJob === '' ? monthNote(job, rules, nowMs) : null,
    timezone: zoneNote(job.timezone),
    starts_at: startDateNote(job, rules, nowMs),
    expires_at: endDateNote(job, rules, nowMs),
  };
  return Object.entries(texts).flatMap(([field, text]) => (text === null ? [] : { field, text }));
}

/** Zones that people take for the local time of a region, with the zone of that region. */
const regionalZones: ReadonlyMap<string, string> = new Map([
  ['EST', 'America/New_York'],
  ['MST', 'America/Denver'],
]);

function zoneNote(timezone: string): string | null {
  const regional = regionalZones.get(timezone);
  if (regional !== undefined)
    return `the time zone ${timezone} has no daylight saving time. To follow the local clocks in summer, write ${regional}`;
  const [, sign, hours] = /^Etc\/GMT([+-])([1-9]\d?)$/.exec(timezone) ?? [];
  if (sign === undefined) return null;
  const opposite = sign === '+' ? '-' : '+';
  return `the time zone ${timezone} is UTC${opposite}${hours}, not UTC${sign}${hours}. A name such as Asia/Shanghai or America/Los_Angeles avoids this confusion`;
}

/** Returns the length of an interval that counts from the time when it is saved. Null for other schedules. */
export const intervalMsOf = (schedule: string): number | null => {
  const [, interval] = /^@every (\S+)$/.exec(schedule) ?? [];
  return interval === undefined ? null : goDurationMs(interval);
};

/** Whether the due times of the job follow from its definition alone. */
export const followsClock = ({ schedule, parentJob }: TimedJob): boolean =>
  parentJob === '' && schedule !== '' && hasFixedDueTimes(schedule) && intervalMsOf(schedule) === null;

const offsetSecondsAt = (job: Timing, rules: JobRules, atMs: number): number =>
  rules.offsetSeconds(job.timezone || rules.defaultTimezone(), instantOfMs(wallMs(atMs)));

/** Formats a time in the time zone of the job. */
export const localTimeOf = (job: Timing, rules: JobRules, atMs: number): string =>
  formatInstant(instantOfMs(wallMs(atMs)), offsetSecondsAt(job, rules, atMs));

/** Returns the first due time at or after `fromMs`, if the job is saved at `nowMs`. Infinity if there is none. */
export function firstDueMs(job: Timing, rules: JobRules, nowMs: WallMs, fromMs: number): number {
  const [dueMs = Number.POSITIVE_INFINITY] = rules.dueTimes(job, nowMs, wallMs(Math.max(nowMs, fromMs - 1)));
  return dueMs;
}

/** A date without a time is stored as midnight in UTC. Returns null for all other times. */
function dateMsOf(instant: Instant | null | undefined): number | null {
  const atMs = instant ? wallMsOfInstant(instant) : null;
  return atMs !== null && atMs % DAY_MS === 0 ? atMs : null;
}

function localMidnightMs(job: Timing, rules: JobRules, dateMs: number): number {
  // The offset may change between midnight in UTC and the local one.
  const nearMs = dateMs - offsetSecondsAt(job, rules, dateMs) * 1_000;
  return dateMs - offsetSecondsAt(job, rules, nearMs) * 1_000;
}

function startDateNote(job: TimedJob, rules: JobRules, nowMs: WallMs): string | null {
  const dateMs = dateMsOf(job.startsAt);
  if (dateMs === null || !followsClock(job)) return null;
  const meantMs = localMidnightMs(job, rules, dateMs);
  const firstMs = firstDueMs(job, rules, nowMs, dateMs);
  if (!Number.isFinite(firstMs) || firstMs === firstDueMs(job, rules, nowMs, meantMs)) return null;
  return `starts_at is midnight in UTC, so the first run is at ${localTimeOf(job, rules, firstMs)}. To begin with that day in the job's time zone, write starts_at: ${localTimeOf(job, rules, meantMs)}`;
}

function endDateNote(job: TimedJob, rules: JobRules, nowMs: WallMs): string | null {
  const dateMs = dateMsOf(job.expiresAt);
  if (dateMs === null || !followsClock(job)) return null;
  const meantMs = localMidnightMs(job, rules, dateMs + DAY_MS) - 1_000;
  if (firstDueMs(job, rules, nowMs, dateMs + 1) > meantMs) return null;
  const lastMs = lastDueMs(job, rules, nowMs, dateMs);
  const effect = lastMs === null ? 'no run is left' : `the last run is at ${localTimeOf(job, rules, lastMs)}`;
  return `expires_at is the start of that day in UTC, so ${effect}. To include the whole day, write expires_at: ${localTimeOf(job, rules, meantMs)}`;
}

/** Schedules can only be searched forwards, so this bisects the period. Null if it contains no due time. */
function lastDueMs(job: Timing, rules: JobRules, nowMs: WallMs, untilMs: number): number | null {
  let lastMs = firstDueMs(job, rules, nowMs, periodOf(job).firstMs || nowMs);
  if (lastMs > untilMs) return null;
  for (let limitMs = untilMs; limitMs > lastMs; ) {
    const middleMs = Math.ceil((lastMs + limitMs) / 2);
    const dueMs = firstDueMs(job, rules, nowMs, middleMs);
    if (dueMs <= limitMs) lastMs = dueMs;
    else limitMs = middleMs - 1;
  }
  return lastMs;
}
