import { keepRecent } from '../common/caches.ts';
import { compareInstants, type Instant, instantOfMs, type WallMs, wallMs } from '../common/units.ts';
import { parseRfc3339, SECONDS_PER_DAY } from '../encoding/calendar.ts';
import { trimBlanks } from '../encoding/go-text.ts';
import { afterEndWords } from './after-end.ts';
import { type CalendarRule, type CalendarSource, firstOpenDay, noCalendars } from './calendars.ts';
import type { Schedule } from './compiled-schedule.ts';
import { countedWork } from './counted-work.ts';
import { nextDueInHours } from './hours/due-in-hours.ts';
import { isAlwaysOpen } from './hours/hours.ts';
import { type Openings, openingAt } from './hours/opening.ts';
import { readHours } from './hours/read-hours.ts';
import type { ScheduleKind } from './kinds.ts';
import { scheduleKinds } from './kinds.ts';
import { countBitsBelow, cronTable, type Holidays } from './next-due.ts';
import { ownZoneOf } from './own-zone.ts';
import { type CronFields, type DayExtensions, type ParsedSpec, parseSpec, replaceTildes } from './parse.ts';
import { explainScheduleError } from './schedule-errors.ts';
import { nextDayInWeeks, splitWeeks } from './weeks.ts';
import type { ClockChangeRule } from './zone-table.ts';
import { checkTimezone, isDefaultZone, type ZoneLookup, type ZoneSource, type ZoneTable } from './zone-table.ts';

export const limits = {
  /**
   * Number of cached schedules, about 1 KiB each. Jobs with equal schedules share one, unless it contains `~` or `H`.
   */
  compiledSchedules: 8_192,
} as const;

/**
 * Returns the first due time after `afterMs`. Null if there is none within five years, as in Dkron. The intervals of
 * `@every` are counted from `anchorMs`, rounded down to seconds (guarantee P8). There are also intervals before
 * `anchorMs`, so that a job keeps its rhythm even if it was changed while the clock was ahead.
 */
export function nextInstant(schedule: Schedule, afterMs: WallMs, anchorMs: WallMs): Instant | null {
  if (schedule.type === 'at' && schedule.graceMs === undefined)
    return compareInstants(schedule.at, instantOfMs(afterMs)) > 0 ? schedule.at : null;
  const dueMs = nextDueMs(schedule, afterMs, anchorMs);
  return dueMs === null ? null : instantOfMs(dueMs);
}

/** Like `nextInstant`, but in milliseconds. An `@at` time with a fraction of a millisecond is rounded up. */
export function nextDueMs(schedule: Schedule, afterMs: WallMs, anchorMs: WallMs): WallMs | null {
  switch (schedule.type) {
    case 'union': {
      let firstMs: WallMs | null = null;
      for (const each of schedule.schedules) {
        const dueMs = nextDueMs(each, afterMs, anchorMs);
        if (dueMs !== null && (firstMs === null || dueMs < firstMs)) firstMs = dueMs;
      }
      return firstMs;
    }
    case 'inHours': {
      const next = (fromMs: number) => nextDueMs(schedule.schedule, wallMs(fromMs), anchorMs);
      const dueMs = schedule.keepsAll ? next(afterMs) : nextDueInHours(next, schedule.openingAt, afterMs);
      return dueMs === null ? null : wallMs(dueMs);
    }
    case 'onDays':
      return nextOpenMs(schedule, afterMs, anchorMs);
    default:
      countedWork.dueTimes += 1;
      return (scheduleKinds[schedule.type] as ScheduleKind<typeof schedule>).next(schedule, afterMs, anchorMs);
  }
}

/** Returns the time zone in which the schedule's times are specified. Null if it doesn't depend on one. */
export function zoneOf(schedule: Schedule): ZoneTable | null {
  if (schedule.type === 'cron') return schedule.zone;
  if (schedule.type === 'onDays' || schedule.type === 'inHours') return zoneOf(schedule.schedule);
  if (schedule.type !== 'union') return null;
  return schedule.schedules.map(zoneOf).find((zone) => zone !== null) ?? null;
}

/** As in Dkron, the search for a due time ends after five years. */
const HORIZON_MS = 5 * 366 * SECONDS_PER_DAY * 1000;

function nextOpenMs(
  { schedule, zone, firstDay, nextDay }: Extract<Schedule, { type: 'onDays' }>,
  givenMs: WallMs,
  anchorMs: WallMs,
): WallMs | null {
  // Starts a day early, because in some time zones, a day starts up to 14 hours before midnight UTC.
  const afterMs = firstDay === null ? givenMs : wallMs(Math.max(givenMs, (firstDay - 1) * SECONDS_PER_DAY * 1000));
  let dueMs = nextDueMs(schedule, afterMs, anchorMs);
  while (dueMs !== null && dueMs - afterMs <= HORIZON_MS) {
    const second = Math.floor(dueMs / 1000);
    const local = second + zone.offsetOnceAt(second);
    const day = Math.floor(local / SECONDS_PER_DAY);
    const allowedDay = nextDay(day);
    if (allowedDay === day) return dueMs;
    if ((allowedDay - 1) * SECONDS_PER_DAY * 1000 - afterMs > HORIZON_MS) return null;
    const beforeMidnightMs = (startOfDay(zone, allowedDay, second + allowedDay * SECONDS_PER_DAY - local) - 1) * 1000;
    dueMs = nextDueMs(schedule, wallMs(Math.max(dueMs, beforeMidnightMs)), anchorMs);
  }
  return null;
}

/**
 * Returns when a day starts, as Unix time in seconds. `guess` is an approximate result that ignores changes of the UTC
 * offset. If the offset changes close to midnight, the result may be up to three hours too early.
 */
function startOfDay(zone: ZoneTable, day: number, guess: number): number {
  const before = zone.offsetOnceAt(guess - 3 * 3600);
  const isSteady = before === zone.offsetOnceAt(guess + 3 * 3600);
  return day * SECONDS_PER_DAY - before - (isSteady ? 0 : 3 * 3600);
}

/**
 * Returns when the job runs next, for display: at its start time if that is in the future, otherwise at the next due
 * time. Null if it never runs again. In contrast to Dkron, the time is in the job's time zone.
 */
export function getNextRun(
  job: { readonly startsAt: Instant | null },
  schedule: Schedule,
  nowMs: WallMs,
  anchorMs: WallMs,
): Instant | null {
  if (job.startsAt !== null && compareInstants(job.startsAt, instantOfMs(nowMs)) > 0) return job.startsAt;
  return nextInstant(schedule, nowMs, anchorMs);
}

/** The fields of a job that determine when it is due. */
export interface ScheduleSpec {
  readonly schedule: string;
  /** '' for the default time zone. */
  readonly timezone: string;
  /** Null for the default rule. */
  readonly clockChange?: ClockChangeRule | null;
  readonly calendars?: CalendarRule | null;
  readonly hours?: string | null;
  /** Only matters with `hours`. */
  readonly latestOnly?: boolean | null;
  /** If set, the calendars exclude no due times. They still determine the working days. */
  readonly includesClosedDays?: true;
}

interface CompileOptions {
  /** The job's name, from which the values for `~` and `H` are derived. */
  readonly jobName: string;
  readonly zones: ZoneSource;
  readonly extensions: DayExtensions;
  readonly calendars: CalendarSource;
}

/**
 * `error` is Dkron's error message, without the prefix that its API adds. `explanation` is the same in plain words, with
 * a suggestion if possible.
 */
export type CompileResult =
  | {
      readonly ok: true;
      readonly schedule: Schedule;
      /** Whether the due times depend on the default time zone. */
      readonly usesDefaultZone?: true;
    }
  | { readonly ok: false; readonly error: string; readonly explanation?: string };

/** Compiles a job's schedule with its hours. Invalid hours are ignored here, because the check of that key reports them. */
export function compileSchedule(spec: ScheduleSpec, options: CompileOptions): CompileResult {
  const compiled = compileParts(spec, options);
  if (spec.hours == null || !compiled.ok || compiled.schedule.type === 'manually') return compiled;
  const read = readHours(spec.hours);
  const zoneName = ownZoneOf(spec);
  const found = options.zones.find(zoneName);
  if ('error' in read || !found.ok || isAlwaysOpen(read.hours)) return compiled;
  const zone = { offsetMs: (atMs: number) => found.zone.offsetAt(Math.floor(atMs / 1_000)) * 1_000 };
  const { schedule, usesDefaultZone = false } = compiled;
  // An interval after the end of the last run has only one due time that counts.
  const keepsAll = spec.latestOnly === false || spec.schedule.endsWith(afterEndWords);
  const openings: Openings = (atMs) => openingAt(read.hours, zone, atMs);
  return compiledAs(
    { type: 'inHours', schedule, openingAt: openings, keepsAll },
    usesDefaultZone || isDefaultZone(zoneName),
  );
}

/** A schedule may consist of several, which are separated by semicolons. */
function compileParts(spec: ScheduleSpec, options: CompileOptions): CompileResult {
  if (!spec.schedule.includes(';')) return compilePart(spec, options);
  const schedules: Schedule[] = [];
  let usesDefaultZone = false;
  for (const part of spec.schedule.split(';').map(trimBlanks)) {
    if (part === '') continue;
    const compiled = compilePart({ ...spec, schedule: part }, options);
    if (!compiled.ok) return compiled;
    if (compiled.schedule.type === 'manually')
      return { ok: false, error: '@manually cannot be combined with other schedules' };
    if (part.endsWith(afterEndWords)) return { ok: false, error: `"${part}" cannot be combined with other schedules` };
    schedules.push(compiled.schedule);
    usesDefaultZone ||= compiled.usesDefaultZone === true;
  }
  const [first] = schedules;
  if (first === undefined) return { ok: false, error: 'empty spec string' };
  return compiledAs(schedules.length === 1 ? first : { type: 'union', schedules }, usesDefaultZone);
}

const compiledAs = (schedule: Schedule, usesDefaultZone: boolean): CompileResult =>
  usesDefaultZone ? { ok: true, schedule, usesDefaultZone } : { ok: true, schedule };

/** Compiles a single schedule. If it is invalid, explains why. */
function compilePart(spec: ScheduleSpec, options: CompileOptions): CompileResult {
  const compiled = compileOne(spec, options);
  if (compiled.ok) return compiled;
  const isValid = (schedule: string): boolean => compileOne({ ...spec, schedule }, options).ok;
  const offsetOf = (local: string): string => offsetText(options.zones, spec.timezone, local);
  const explanation = explainScheduleError(spec.schedule, compiled.error, isValid, offsetOf);
  // A schedule from a crontab is the most common mistake. So Dkron's clients, which only show `error`, get the
  // suggestion too.
  const isFromCrontab = compiled.error.startsWith('expected exactly 6 fields, found 5:');
  return { ok: false, error: isFromCrontab ? explanation : compiled.error, explanation };
}

/** Returns the UTC offset of a time zone at a local date and time, as in RFC 3339. */
function offsetText(zones: ZoneSource, timezone: string, local: string): string {
  const found = zones.find(timezone);
  const parsed = parseRfc3339(`${local}Z`);
  if (!found.ok || !parsed.ok) return 'Z';
  const [localSeconds] = parsed.instant;
  const seconds = found.zone.offsetOnceAt(localSeconds - found.zone.offsetOnceAt(localSeconds));
  if (seconds === 0) return 'Z';
  const minutes = Math.floor(Math.abs(seconds) / 60);
  const parts = [Math.floor(minutes / 60), minutes % 60].map((part) => String(part).padStart(2, '0'));
  return (seconds < 0 ? '-' : '+') + parts.join(':');
}

/** Compiles a single schedule. A `TZ=` prefix takes precedence over the job's time zone. */
function compileOne(spec: ScheduleSpec, { jobName, zones, extensions, calendars }: CompileOptions): CompileResult {
  const split = splitWeeks(spec.schedule);
  if (!split.ok) return split;
  const { weeks } = split;
  const replaced = replaceTildes(split.schedule, jobName);
  const zoneError = (name: string): string | null => checkTimezone(zones, utcIfEmpty(name));
  const parsed = parseSpec(replaced, { jobName, extensions, zoneError });
  if (!parsed.ok) return parsed;
  const { value } = parsed;
  const isByDescriptor = replaced.startsWith('@') && !(value.type === 'cron' && value.isByClock);
  const zoneName = value.type === 'cron' && value.zoneName !== null ? utcIfEmpty(value.zoneName) : null;
  const name = zoneName ?? (value.type === 'cron' && isByDescriptor && zones.hasEarlierRules?.() ? '' : spec.timezone);
  const found = zones.find(name);
  if (!found.ok) return found;
  const rule = spec.calendars ?? null;
  const holidays: Holidays = () => (rule?.except ?? []).map((calendar) => calendars.days(calendar));
  const schedule =
    value.type === 'cron'
      ? cronSchedule(value.fields, found, clockChangeOf(spec, zones), holidays)
      : plainSchedule(value);
  const hasCalendars = rule !== null && !spec.includesClosedDays && rule.except.length + rule.only.length > 0;
  if ((!hasCalendars && weeks === null) || schedule.type === 'manually')
    return compiledAs(schedule, value.type === 'cron' && isDefaultZone(name));
  const nextDay = (day: number): number => {
    const inWeeks = weeks === null ? day : nextDayInWeeks(weeks, day);
    return hasCalendars ? firstOpenDay(rule, calendars, inWeeks) : inWeeks;
  };
  const firstDay = weeks?.firstDay ?? null;
  return compiledAs({ type: 'onDays', schedule, zone: found.zone, firstDay, nextDay }, isDefaultZone(name));
}

export const clockChangeOf = ({ clockChange }: Pick<ScheduleSpec, 'clockChange'>, zones: ZoneSource): ClockChangeRule =>
  clockChange ?? zones.defaultClockChange?.() ?? 'once';

function cronSchedule(
  fields: readonly CronFields[],
  { zone, shifts = [] }: Extract<ZoneLookup, { ok: true }>,
  clockChange: ClockChangeRule,
  holidays: Holidays,
): Schedule {
  const schedules = fields.map((each): Schedule => {
    return { type: 'cron', table: cronTable(each, clockChange === 'once', holidays), zone, shifts };
  });
  const [first] = schedules;
  return schedules.length === 1 && first !== undefined ? first : { type: 'union', schedules };
}

/** An empty `TZ=` prefix means UTC. */
const utcIfEmpty = (zoneName: string): string => (zoneName === '' ? 'UTC' : zoneName);

function plainSchedule(parsed: Exclude<ParsedSpec, { type: 'cron' }>): Schedule {
  return parsed.type === 'every' ? { type: 'every', periodSeconds: parsed.periodSeconds } : parsed;
}

/** Maximum length of a cached schedule. Longer ones are rarely shared and take a lot of memory. */
const LONGEST_KEPT = 256;

/**
 * Caches compiled schedules, because even a hundred thousand jobs usually have few different ones. If there are more
 * than `limits.compiledSchedules`, the least recently used one is removed.
 */
export class ScheduleInterner {
  readonly #options: Omit<CompileOptions, 'jobName'>;
  readonly #results = new Map<string, CompileResult>();
  #latest: CompileResult | null = null;

  constructor(zones: ZoneSource, extensions: DayExtensions, calendars = noCalendars) {
    this.#options = { zones, extensions, calendars };
  }

  compile(spec: ScheduleSpec, currentName: string): CompileResult {
    const { schedule, timezone, calendars } = spec;
    const clockChange = clockChangeOf(spec, this.#options.zones);
    // The result only depends on the job's name if the schedule contains one of these characters.
    const named = schedule.includes('~') || schedule.includes('H');
    const jobName = (named ? this.#options.calendars.firstNameOf?.(currentName) : undefined) ?? currentName;
    // A single time is rarely shared and quickly compiled. Many of them would displace the schedules that are shared.
    if (schedule.length > LONGEST_KEPT || schedule.startsWith('@at '))
      return compileSchedule(spec, { jobName, ...this.#options });
    const days = calendars ? `${JSON.stringify(calendars)}${spec.includesClosedDays ?? ''}` : '';
    const zone = this.#options.zones.revision?.() ?? '';
    const hours = spec.hours == null ? '' : `${spec.hours}\0${spec.latestOnly}`;
    const key = `${zone}\0${timezone}\0${named ? jobName : ''}\0${schedule}\0${clockChange}\0${days}\0${hours}`;
    const known = this.#results.get(key);
    const result = known ?? compileSchedule(spec, { jobName, ...this.#options });
    // The checks of one job ask many times in a row, and moving an entry costs more than finding it.
    if (result !== this.#latest) keepRecent(this.#results, key, result, limits.compiledSchedules);
    this.#latest = result;
    return result;
  }

  get size(): number {
    return this.#results.size;
  }
}

const MINUTE_MS = 60_000;

/**
 * Counts how often a schedule is due in each minute from `fromMs` on, and adds the result to `counts`, multiplied by
 * `weight`. Returns the number of computed due times.
 */
export function addDueMinutes(
  counts: Float64Array,
  schedule: Schedule,
  { fromMs, anchorMs, weight }: { readonly fromMs: WallMs; readonly anchorMs: WallMs; readonly weight: number },
): number {
  let steps = 0;
  const add = (minute: number, times: number): void => {
    counts[minute] = (counts[minute] ?? 0) + times * weight;
    steps += 1;
  };
  if (schedule.type === 'every' && schedule.periodSeconds < 60) {
    const passed = (atMs: number): number => Math.ceil((atMs - anchorMs) / (schedule.periodSeconds * 1_000));
    for (let minute = 0; minute < counts.length; minute += 1) {
      const startMs = fromMs + minute * MINUTE_MS;
      add(minute, passed(startMs + MINUTE_MS) - passed(startMs));
    }
    return steps;
  }
  if (schedule.type === 'union' || schedule.type === 'onDays' || schedule.type === 'inHours') {
    const endMs = fromMs + counts.length * MINUTE_MS;
    for (let dueMs = nextDueMs(schedule, wallMs(fromMs - 1), anchorMs); dueMs !== null && dueMs < endMs; ) {
      add(Math.floor((dueMs - fromMs) / MINUTE_MS), 1);
      dueMs = nextDueMs(schedule, dueMs, anchorMs);
    }
    return steps + 1;
  }
  const perMinute = schedule.type === 'cron' ? countBitsBelow(schedule.table.seconds, 60) : 1;
  let dueMs = nextDueMs(schedule, wallMs(fromMs - 1), anchorMs);
  while (dueMs !== null) {
    const minute = Math.floor((dueMs - fromMs) / MINUTE_MS);
    if (minute >= counts.length) break;
    add(minute, perMinute);
    // All due times of this minute have been counted together, so this continues with the next minute.
    dueMs = nextDueMs(schedule, wallMs(fromMs + (minute + 1) * MINUTE_MS - 1), anchorMs);
  }
  return steps + 1;
}
