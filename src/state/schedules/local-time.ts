import { instantOfMs, type WallMs, wallMs, wallMsOfInstant } from '../../common/units.ts';
import { formatInstant, readTime } from '../../encoding/json-time.ts';
import { dateOfDay, dayOfDate } from '../../schedule/calendars.ts';
import { ownZoneOf } from '../../schedule/own-zone.ts';
import { durationMsOf } from '../../schedule/spelled-durations.ts';
import type { JobRules } from '../jobs/definition/job-rules.ts';
import type { JobDefinition } from '../jobs/records.ts';

const SECOND_MS = 1_000;
const MINUTE_MS = 60 * SECOND_MS;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

/** A time zone. `offsetMs` returns the UTC offset, positive east of Greenwich. */
export interface Zone {
  readonly name: string;
  readonly offsetMs: (atMs: number) => number;
}

export const utcZone: Zone = { name: 'UTC', offsetMs: () => 0 };

/** Returns the time zone in which a job is due. Without a job, returns the default time zone. */
export function zoneOfJob(
  rules: Pick<JobRules, 'defaultTimezone' | 'offsetSeconds'>,
  job?: Pick<JobDefinition, 'schedule' | 'timezone'>,
): Zone {
  const name = ownZoneOf(job) || rules.defaultTimezone();
  return { name, offsetMs: (atMs) => rules.offsetSeconds(name, instantOfMs(wallMs(atMs))) * 1_000 };
}

/** Whether the schedule only consists of abbreviations such as `@monthly` that are due at midnight. */
export const isAtNamedMidnights = (schedule: string): boolean =>
  schedule.split(';').every((part) => /^@(?:yearly|annually|monthly|weekly|daily|midnight)\b/.test(part.trim()));

/**
 * Converts a local time to Unix time. If daylight saving time skips the local time, returns the moment at which the
 * clock changes.
 */
export function fromLocal({ offsetMs }: Zone, localMs: number): WallMs {
  const [before, after] = [offsetMs(localMs - DAY_MS), offsetMs(localMs + DAY_MS)];
  if (offsetMs(localMs - before) === before) return wallMs(localMs - before);
  if (offsetMs(localMs - after) === after) return wallMs(localMs - after);
  let [lowMs, highMs] = [localMs - DAY_MS, localMs + DAY_MS];
  while (highMs - lowMs > 1_000) {
    const middleMs = Math.floor((lowMs + highMs) / 2_000) * 1_000;
    if (offsetMs(middleMs) === before) lowMs = middleMs;
    else highMs = middleMs;
  }
  return wallMs(Math.ceil(highMs / 1_000) * 1_000);
}

/** Formats a time in RFC 3339, with the UTC offset of the zone. */
export const formatInZone = ({ offsetMs }: Zone, atMs: number): string =>
  formatInstant(instantOfMs(wallMs(atMs)), offsetMs(atMs) / SECOND_MS);

/** Returns the start of the local day that includes the given time. */
export const startOfDay = (zone: Zone, atMs: number): WallMs => fromLocal(zone, localDay(zone, atMs) * DAY_MS);

/** Returns the number of the local day, counted from 1970. */
export const localDay = ({ offsetMs }: Zone, atMs: number): number => Math.floor((atMs + offsetMs(atMs)) / DAY_MS);

const dayNames: ReadonlyMap<string, number> = new Map([
  ['yesterday', -1],
  ['today', 0],
  ['tomorrow', 1],
]);

const zonedTime = /^(\d{4}-\d\d-\d\d)[ T](\d\d:\d\d)(:\d\d(?:\.\d+)?)? ?(?:Z|UTC|GMT|([+-]\d\d):?(\d\d)?)$/;

/** Converts the forms in which Python, Ruby, `strftime` and SQL write a time with its offset. Other texts stay the same. */
function asRfc3339(text: string): string {
  const [, date, time, seconds = ':00', offsetHours, offsetMinutes = '00'] = zonedTime.exec(text) ?? [];
  if (date === undefined) return text.replace(' ', 'T');
  return `${date}T${time}${seconds}${offsetHours === undefined ? 'Z' : `${offsetHours}:${offsetMinutes}`}`;
}

/**
 * Parses a time that a user has entered: a full time, or a local time such as `2026-12-24 03:00` or `yesterday 03:00`.
 * If the text is only a time of day, such as `03:00`, `day` determines the date. `today`: the current day. `next`: the
 * first day on which this time is after `nowMs`. `latest`: the last day on which it isn't. A duration such as `90m` is
 * added to `nowMs` for `next`, and otherwise subtracted from it. Returns null if the text is invalid.
 */
export function readLocalTime(
  text: string,
  zone: Zone,
  nowMs: WallMs,
  day: 'today' | 'next' | 'latest',
): WallMs | null {
  const full = readTime(asRfc3339(text));
  if (full.ok) return wallMsOfInstant(full.time.instant);
  const periodMs = durationMsOf(text.replace(/^\+/, ''));
  if (periodMs !== null && periodMs > 0) return wallMs(day === 'next' ? nowMs + periodMs : nowMs - periodMs);
  const [, givenDay = day, hours, minutes, seconds = 0] =
    /^(?:(yesterday|today|tomorrow|\d{4}-\d\d-\d\d)[ T])?([01]?\d|2[0-3]):([0-5]\d)(?::([0-5]\d))?$/.exec(text) ?? [];
  if (hours === undefined) return null;
  const timeMs = ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1_000;
  const timeOn = (dayNumber: number): WallMs => fromLocal(zone, dayNumber * DAY_MS + timeMs);
  const today = localDay(zone, nowMs);
  if (givenDay === 'next') return timeOn(today) > nowMs ? timeOn(today) : timeOn(today + 1);
  if (givenDay === 'latest') return timeOn(today) <= nowMs ? timeOn(today) : timeOn(today - 1);
  const days = dayNames.get(givenDay);
  const dayNumber = days === undefined ? dayOfDate(givenDay) : today + days;
  return dayNumber === null ? null : timeOn(dayNumber);
}
const weekdays = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat'] as const;
export const monthNames = [
  'January',
  'February',
  'March',
  'April',
  'May',
  'June',
  'July',
  'August',
  'September',
  'October',
  'November',
  'December',
] as const;

const pad = (value: number): string => String(value).padStart(2, '0');

/** Formats a local time, which is given as if it were UTC: `03:00`, or `03:00:05` if it isn't a whole minute. */
export function formatClock(localMs: number): string {
  const second = Math.floor(localMs / 1_000) - Math.floor(localMs / DAY_MS) * 86_400;
  const time = `${pad(Math.floor(second / 3_600))}:${pad(Math.floor(second / 60) % 60)}`;
  return second % 60 === 0 ? time : `${time}:${pad(second % 60)}`;
}

/**
 * Formats times in the time zone of a job, for a text about the time `mainMs`. Other times are shown with their date if
 * it isn't the date of that main time.
 */
export class LocalTimes {
  readonly zone: Zone;
  readonly #mainMs: number;
  readonly #precisionMs: number;

  /** `precision`: whether times that are not whole minutes are shown with their seconds. */
  constructor(zone: Zone, mainMs: number, precision: 'second' | 'minute' = 'second') {
    this.zone = zone;
    this.#mainMs = mainMs;
    this.#precisionMs = precision === 'minute' ? 60_000 : 1_000;
  }

  /** For example `Fri 26 March`, with the year if it isn't that of the main time. */
  day(atMs: number): string {
    const dayNumber = localDay(this.zone, atMs);
    const [year = '', month, day] = dateOfDay(dayNumber).split('-');
    const isSameYear = dateOfDay(localDay(this.zone, this.#mainMs)).startsWith(`${year}-`);
    // Day 0, which is 1970-01-01, was a Thursday.
    const weekday = weekdays[(((dayNumber + 4) % 7) + 7) % 7];
    return `${weekday} ${Number(day)} ${monthNames[Number(month) - 1]}${isSameYear ? '' : ` ${year}`}`;
  }

  time(atMs: number): string {
    const localMs = atMs + this.zone.offsetMs(atMs);
    return formatClock(localMs - (localMs % this.#precisionMs));
  }

  /** The time, and also the day if it isn't that of the main time. */
  at(atMs: number): string {
    const isSameDay = localDay(this.zone, atMs) === localDay(this.zone, this.#mainMs);
    return isSameDay ? this.time(atMs) : `${this.time(atMs)} on ${this.day(atMs)}`;
  }
}

/**
 * Formats a duration with at most two units, for example `640 ms`, `8.4 s` or `1 h 22 min`. The web interface does the same
 * with `duration` from `src/web/format/duration.ts`.
 */
export function formatDuration(durationMs: number): string {
  const ms = Math.max(0, Math.round(durationMs));
  if (ms < SECOND_MS) return `${ms} ms`;
  if (ms < 10 * SECOND_MS) return `${Math.round(ms / 100) / 10} s`;
  if (ms < MINUTE_MS - SECOND_MS / 2) return `${Math.round(ms / SECOND_MS)} s`;
  if (ms < HOUR_MS - SECOND_MS / 2) return inTwoUnits(Math.round(ms / SECOND_MS), 60, 'min', 's');
  if (ms < DAY_MS - MINUTE_MS / 2) return inTwoUnits(Math.round(ms / MINUTE_MS), 60, 'h', 'min');
  return inTwoUnits(Math.round(ms / HOUR_MS), 24, 'd', 'h');
}

/** `count` is a number of small units, and a large unit consists of `perLarge` of them. */
function inTwoUnits(count: number, perLarge: number, largeUnit: string, smallUnit: string): string {
  const rest = count % perLarge;
  return `${Math.floor(count / perLarge)} ${largeUnit}${rest === 0 ? '' : ` ${rest} ${smallUnit}`}`;
}
