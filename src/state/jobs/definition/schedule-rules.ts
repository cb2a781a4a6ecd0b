import {
  compareInstants,
  type Instant,
  instantOfMs,
  type WallMs,
  wallMs,
  wallMsOfInstant,
} from '../../../common/units.ts';
import { SECONDS_PER_DAY } from '../../../encoding/calendar.ts';
import { parseGoDuration } from '../../../encoding/go-text.ts';
import { isWritable, type ZonedInstant } from '../../../encoding/json-time.ts';
import type { Calendar } from '../../../schedule/calendars.ts';
import { type CalendarSource, findClosingCalendar, noCalendars, readCalendar } from '../../../schedule/calendars.ts';
import type { Schedule } from '../../../schedule/compiled-schedule.ts';
import { lastDueBefore } from '../../../schedule/hours/due-in-hours.ts';
import type { DayExtensions } from '../../../schedule/parse.ts';
import {
  addDueMinutes,
  type CompileResult,
  clockChangeOf,
  getNextRun,
  nextDueMs,
  nextInstant,
  ScheduleInterner,
  zoneOf,
} from '../../../schedule/schedule.ts';
import type { ClockChangeRule } from '../../../schedule/zone-table.ts';
import { checkTimezone, isDefaultZone, type ZoneSource } from '../../../schedule/zone-table.ts';
import { hasExpired } from '../../runs/timing/period.ts';
import { jobLimits } from '../limits.ts';
import { readTimingText } from '../listed-job.ts';
import type {
  JobRules,
  LeftOutTime,
  PlannedTimes,
  Preview,
  PreviewRange,
  TimedJobs,
  Timing,
  Wording,
} from './job-rules.ts';
import { parseMemoryLimit, parseSuccessCodes } from './shell-config.ts';

export const limits = {
  /** Maximum length of a schedule. Cron fields that list each of their values take about 500 characters. */
  scheduleCharacters: 4_096,
} as const;

export class ScheduleRules implements JobRules {
  readonly #zones: ZoneSource;
  readonly #extensions: DayExtensions;
  readonly #calendars: CalendarSource;
  readonly #schedules: ScheduleInterner;

  constructor(zones: ZoneSource, extensions: DayExtensions, calendars = noCalendars) {
    this.#zones = zones;
    this.#extensions = extensions;
    this.#calendars = calendars;
    this.#schedules = new ScheduleInterner(zones, extensions, calendars);
  }

  scheduleError(
    { name, schedule, timezone }: Pick<Timing, 'name' | 'schedule' | 'timezone'>,
    wording: Wording = 'dkron',
  ): string | null {
    // An unknown time zone is ignored here. `timezoneError` reports it later, as in Dkron.
    const zone = this.timezoneError(timezone) === null ? timezone : '';
    const compiled = this.#compile({ schedule, name, timezone: zone });
    if (compiled.ok) return null;
    return wording === 'plain' ? (compiled.explanation ?? compiled.error) : compiled.error;
  }

  calendarDays(name: string): Calendar {
    return this.#calendars.days(name);
  }

  defaultTimezone(): string {
    const found = this.#zones.find('');
    return found.ok ? found.zone.name : 'UTC';
  }

  hasEarlierRules(): boolean {
    return this.#zones.hasEarlierRules?.() === true;
  }

  defaultClockChange(): ClockChangeRule {
    return clockChangeOf({}, this.#zones);
  }

  timezoneError(timezone: string): string | null {
    return checkTimezone(this.#zones, timezone);
  }

  duration(text: string): bigint | null {
    const parsed = parseGoDuration(text);
    return parsed.ok ? parsed.nanoseconds : null;
  }

  memoryLimitError(text: string): string | null {
    const parsed = parseMemoryLimit(text);
    return parsed.ok ? null : parsed.error;
  }

  successCodesError(text: string, largest: number): string | null {
    const parsed = parseSuccessCodes(text, largest);
    return parsed.ok ? null : parsed.error;
  }

  next(timing: Timing, anchorMs: WallMs, nowMs: WallMs): Instant | null {
    const compiled = this.#compile(timing);
    return compiled.ok ? getNextRun(timing, compiled.schedule, nowMs, anchorMs) : null;
  }

  preview(timing: Timing, anchorMs: WallMs, { after, count, expiresAt = null }: PreviewRange): Preview {
    const compiled = this.#compile(timing);
    // The same schedule, but also on excluded days, and with a due time for each time that daylight saving time skips. Due
    // times that only this schedule has are returned as `leftOut`.
    const whole = this.#compile({ ...timing, includesClosedDays: true, clockChange: 'once', hours: null });
    if (!compiled.ok) return { ok: false, error: compiled.explanation ?? compiled.error };
    if (!whole.ok) return { ok: false, error: "the schedule can't be parsed" };
    const from =
      timing.startsAt !== null && compareInstants(timing.startsAt, after) > 0 ? justBefore(timing.startsAt) : after;
    const timesOf = (schedule: Schedule, most: number): ZonedInstant[] => {
      const times = this.#dueTimes(schedule, timing.timezone, anchorMs, { after: from, count: most });
      return times.filter(({ instant }) => !hasExpired({ expiresAt }, wallMsOfInstant(instant)));
    };
    const dueTimes = timesOf(compiled.schedule, count);
    const last = dueTimes.length < count ? null : (dueTimes.at(-1)?.instant ?? null);
    const isDue = new Set(dueTimes.map(({ instant }) => instant.join()));
    const plain = compiled.schedule.type === 'inHours' ? compiled.schedule.schedule : null;
    const isUpToHours = (atMs: WallMs): boolean =>
      plain !== null && nextDueMs(plain, wallMs(atMs - 1), anchorMs) === atMs;
    const leftOut = timesOf(whole.schedule, jobLimits.previewedDueTimes)
      .filter(({ instant }) => !isDue.has(instant.join()) && (last === null || compareInstants(instant, last) < 0))
      .filter(({ instant }) => !isUpToHours(wallMsOfInstant(instant)))
      .map((time) => ({ ...time, calendar: this.#closingCalendar(timing, time) }));
    const outside = plain === null ? [] : this.#outsideHours(plain, timing.timezone, anchorMs, from, dueTimes);
    return { ok: true, dueTimes, leftOut: [...leftOut, ...outside] };
  }

  /** Returns one entry for each gap between due times, because a frequent job has thousands of times in it. */
  #outsideHours(
    plain: Schedule,
    timezone: string,
    anchorMs: WallMs,
    from: Instant,
    dueTimes: readonly ZonedInstant[],
  ): readonly LeftOutTime[] {
    const firstAfter = (after: Instant) => this.#dueTimes(plain, timezone, anchorMs, { after, count: 1 })[0];
    const next = (afterMs: number) => nextDueMs(plain, wallMs(afterMs), anchorMs);
    return dueTimes.flatMap(({ instant }, at) => {
      const first = firstAfter(dueTimes[at - 1]?.instant ?? from);
      if (first === undefined || compareInstants(first.instant, instant) >= 0) return [];
      const lastMs = lastDueBefore(next, wallMsOfInstant(first.instant), wallMsOfInstant(instant));
      const until = lastMs > wallMsOfInstant(first.instant) && firstAfter(instantOfMs(wallMs(lastMs - 1)));
      return { ...first, calendar: null, isOutsideHours: true, ...(until && { until }) };
    });
  }

  #closingCalendar({ calendars }: Timing, { instant, offsetSeconds }: ZonedInstant): string | null {
    const day = Math.floor((instant[0] + offsetSeconds) / SECONDS_PER_DAY);
    return calendars ? findClosingCalendar(calendars, this.#calendars, day) : null;
  }

  #dueTimes(schedule: Schedule, timezone: string, anchorMs: WallMs, { after, count }: PreviewRange): ZonedInstant[] {
    const times: ZonedInstant[] = [];
    const zone = zoneOf(schedule);
    for (let from = wholeMsBefore(after); times.length < count; ) {
      const instant = nextInstant(schedule, from, anchorMs);
      if (instant === null) break;
      from = wallMsOfInstant(instant);
      if (compareInstants(instant, after) <= 0) continue;
      const offsetSeconds = zone === null ? this.#offsetFarAway(timezone, instant) : zone.offsetAt(instant[0]);
      if (!isWritable({ instant, offsetSeconds })) break;
      times.push({ instant, offsetSeconds });
    }
    return times;
  }

  *dueTimes(timing: Omit<Timing, 'startsAt'>, anchorMs: WallMs, afterMs: WallMs): Generator<WallMs> {
    const compiled = this.#compile(timing);
    if (!compiled.ok) return;
    for (let atMs = nextDueMs(compiled.schedule, afterMs, anchorMs); atMs !== null; ) {
      yield atMs;
      atMs = nextDueMs(compiled.schedule, atMs, anchorMs);
    }
  }

  addDueMinutes(counts: Float64Array, { timing, name, count }: TimedJobs, fromMs: WallMs): number {
    const { anchorMs, startsAtMs, expiresAtMs, ...spec } = readTimingText(timing);
    const compiled = this.#compile({ ...spec, name });
    if (!compiled.ok) return 1;
    const range = { fromMs, anchorMs, weight: count };
    if (startsAtMs === null && expiresAtMs === null) return addDueMinutes(counts, compiled.schedule, range);
    const due = new Float64Array(counts.length);
    const steps = addDueMinutes(due, compiled.schedule, range);
    const minuteOf = (atMs: number): number => Math.floor((atMs - fromMs) / 60_000);
    const first = startsAtMs === null ? 0 : minuteOf(startsAtMs);
    const last = expiresAtMs === null ? due.length : minuteOf(expiresAtMs);
    for (const [minute, times] of due.entries()) {
      if (minute >= first && minute <= last) counts[minute] = (counts[minute] ?? 0) + times;
    }
    return steps;
  }

  withSettings({ calendars, timezone, clockChange }: PlannedTimes): ScheduleRules {
    const [zones, stored] = [this.#zones, this.#calendars];
    const plannedZones: ZoneSource = {
      find: (name) => zones.find(timezone !== undefined && isDefaultZone(name) ? timezone : name),
      defaultClockChange: () => clockChange ?? this.defaultClockChange(),
      hasEarlierRules: () => this.hasEarlierRules(),
    };
    const days = (name: string): Calendar =>
      calendars.has(name) ? readCalendar(calendars.get(name)) : stored.days(name);
    return new ScheduleRules(plannedZones, this.#extensions, { ...stored, days });
  }

  offsetSeconds(timezone: string, at: Instant): number {
    if (timezone === '') return 0;
    const found = this.#zones.find(timezone);
    return found.ok ? found.zone.offsetAt(at[0]) : 0;
  }

  /**
   * Returns the UTC offset at a due time of an `@every` schedule. These due times may be years apart. So each offset is
   * looked up directly, because filling the offset table for it would take a hundred times as long.
   */
  #offsetFarAway(timezone: string, at: Instant): number {
    const found = this.#zones.find(timezone);
    return timezone !== '' && found.ok ? found.zone.offsetOnceAt(at[0]) : 0;
  }

  #compile(timing: Omit<Timing, 'startsAt'>): CompileResult {
    if (timing.schedule.length <= limits.scheduleCharacters) return this.#schedules.compile(timing, timing.name);
    return { ok: false, error: `a schedule can have at most ${limits.scheduleCharacters} characters` };
  }
}

const wholeMsBefore = ([seconds, nanos]: Instant): WallMs => wallMs(seconds * 1000 + Math.floor(nanos / 1_000_000));
const justBefore = ([seconds, nanos]: Instant): Instant =>
  nanos > 0 ? [seconds, nanos - 1] : [seconds - 1, 999_999_999];
