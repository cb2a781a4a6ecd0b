import { createContext, Script } from 'node:vm';
import { dayNumber, SECONDS_PER_DAY } from '../../encoding/calendar.ts';
import { InputError } from '../../encoding/input-text.ts';
import { dayOfDate } from '../../schedule/calendars.ts';
import type { ZoneTable } from '../../schedule/zone-table.ts';
import { calendarLimits } from '../../state/calendars/limits.ts';
import type { Conclusion } from '../tracked-value.ts';
import { allDayShift, wholeDays } from './all-day.ts';
import {
  type CalendarEvent,
  type Component,
  type Library,
  nameEvent,
  type ParsedComponent,
  readEvents,
} from './calendar-events.ts';

type Event = InstanceType<Library['Event']>;
type Time = InstanceType<Library['Time']>;

export interface EventOptions {
  readonly nowMs: number;
  /**
   * Time zone in which the day of an event with a time is determined. Null to use the time zone of the event's
   * calendar.
   */
  readonly zone: ZoneTable | null;
  /** Whether to include observances: days that have a name, but aren't days off. */
  readonly observances: boolean;
  /** Time limit for expanding one part of a recurring event. */
  readonly expansionMs: number;
}

export interface EventDays {
  /** Labels by day number (days since 1970). */
  readonly days: ReadonlyMap<number, string>;
  /** Titles of observances that were ignored. */
  readonly observances: readonly string[];
  readonly conclusions: readonly Conclusion[];
}

/** Number of future years for which the occurrences of recurring events are determined. */
const YEARS_AHEAD = 10;

/** Number of occurrences that are expanded under one time limit. */
const stepsPerPart = 500;
/** Maximum number of occurrences per event. This is enough for a daily event over more than two centuries. */
const MAX_OCCURRENCES = 100_000;

/**
 * Returns the days of all events in an iCalendar file, which may contain several calendars. Throws an error with the
 * name of the event if one can't be read. If it were skipped, jobs could run on a holiday.
 */
export async function readEventDays(text: string, options: EventOptions): Promise<EventDays> {
  const { default: library } = await import('ical.js');
  // Accepts dates without VALUE=DATE, as in the holiday calendars of the US government.
  library.design.strict = false;
  const { events, zones, conclusions } = readEvents(library, parseCalendars(library, text));
  registerZones(library, zones);
  const changes = new Map<string, CalendarEvent[]>();
  for (const change of events.filter(isChangedOccurrence))
    changes.set(change.uid, [...(changes.get(change.uid) ?? []), change]);
  const expansion = new Expansion(library, options);
  for (const event of events) if (!isChangedOccurrence(event)) expansion.addSeries(event, changes.get(event.uid) ?? []);
  // Some files contain a changed occurrence without its series, for example an invitation to a single meeting.
  for (const event of events) if (isChangedOccurrence(event)) expansion.addSingle(event);
  return { days: expansion.days, observances: expansion.observances, conclusions };
}

const isChangedOccurrence = ({ component }: CalendarEvent): boolean => component.hasProperty('recurrence-id');

/** Collects the days of events. */
class Expansion {
  readonly days = new Map<number, string>();
  readonly observances: string[] = [];
  readonly #library: Library;
  readonly #options: EventOptions;
  readonly #lastYear: number;
  readonly #context = createContext({ work: null });
  readonly #script = new Script('work()');
  /** Changed occurrences that have replaced an occurrence of their series. */
  readonly #replacements = new Set<CalendarEvent>();

  constructor(library: Library, options: EventOptions) {
    this.#library = library;
    this.#options = options;
    this.#lastYear = new Date(options.nowMs).getUTCFullYear() + YEARS_AHEAD;
  }

  addSeries(entry: CalendarEvent, changes: readonly CalendarEvent[]): void {
    if (entry.isCancelled || this.#isLeftOut(entry)) return;
    const tooMany = (): InputError => new InputError(`the event ${entry.name} has too many occurrences for a calendar`);
    if (repeatsEveryMinute(entry.component)) throw tooMany();
    const steps = this.#addOccurrences(entry, changes);
    let isDone = false;
    // Each part of the series has its own time limit, because on a busy machine, the whole series may take longer.
    for (let step = 0; !isDone; step += stepsPerPart) {
      if (step > MAX_OCCURRENCES) throw tooMany();
      this.#guard(entry, () => {
        for (let at = 0; at < stepsPerPart && !isDone; at++) isDone = steps.next().done === true;
      });
    }
  }

  /**
   * Adds the days of an event and all its occurrences. Each `yield` follows one occurrence, so that the caller can
   * limit the time of each step.
   */
  *#addOccurrences(entry: CalendarEvent, changes: readonly CalendarEvent[]): Generator<void, void> {
    const { component } = entry;
    checkDates(component);
    const dates = valuesOf(component, 'rdate');
    const start = startOf(component);
    const isExcluded = this.#exclusionOf(entry, start);
    for (const change of changes) this.#alignWithSeries(change, start);
    const event = new this.#library.Event(component, { exceptions: changes.map((change) => change.component) });
    for (const date of dates) {
      const period = date instanceof this.#library.Period ? date : null;
      const first = period === null ? date : period.start;
      if (first instanceof this.#library.Time && !isExcluded(first))
        this.#addOccurrence(entry, changes, event, first, period?.getEnd() ?? null);
    }
    const isRepeated = component.hasProperty('rrule');
    const isInRule = ruleFilterOf(component, start);
    const occurrences = event.iterator();
    for (let next = occurrences.next(); next; next = occurrences.next()) {
      if (isRepeated && next.year > this.#lastYear) break;
      if (!isExcluded(next) && isInRule(next)) this.#addOccurrence(entry, changes, event, next, null);
      yield;
    }
  }

  /** Adds a changed occurrence if its series is missing or doesn't contain this occurrence. */
  addSingle(entry: CalendarEvent): void {
    if (this.#replacements.has(entry) || entry.isCancelled || this.#isLeftOut(entry)) return;
    this.#guard(entry, () => {
      const { component } = entry;
      checkDates(component);
      const start = startOf(component);
      this.#addDays(entry, start, endAfter(new this.#library.Event(component), start));
    });
  }

  #isLeftOut(entry: CalendarEvent): boolean {
    if (this.#options.observances || !entry.isObservance) return false;
    this.observances.push(entry.title);
    return true;
  }

  /** Runs `work` with a time limit, because ical.js searches forever if a rule never matches. */
  #guard(entry: CalendarEvent, work: () => void): void {
    try {
      this.#context.work = work;
      this.#script.runInContext(this.#context, { timeout: this.#options.expansionMs });
    } catch (error) {
      throw new InputError(`the event ${entry.name} can't be read: ${reasonOf(error, entry.component)}`);
    }
  }

  /**
   * Writes the original start of a changed occurrence in the same format as the start of its series, because ical.js
   * compares the two as text.
   */
  #alignWithSeries(entry: CalendarEvent, start: Time): void {
    const change = entry.component;
    const original = change.getFirstPropertyValue('recurrence-id');
    if (!(original instanceof this.#library.Time)) return;
    const aligned = start.clone();
    if (start.isDate || original.isDate) {
      const day = start.isDate ? new Date(this.#dayOf(entry, original) * SECONDS_PER_DAY * 1000) : null;
      aligned.year = day?.getUTCFullYear() ?? original.year;
      aligned.month = day === null ? original.month : day.getUTCMonth() + 1;
      aligned.day = day?.getUTCDate() ?? original.day;
      change.updatePropertyWithValue('recurrence-id', aligned);
    } else if (original.zone !== start.zone) {
      change.updatePropertyWithValue('recurrence-id', original.convertToZone(start.zone));
    }
  }

  #addOccurrence(
    series: CalendarEvent,
    changes: readonly CalendarEvent[],
    event: Event,
    start: Time,
    end: Time | null,
  ): void {
    if (changes.length === 0) {
      this.#addDays(series, start, end ?? endAfter(event, start));
      return;
    }
    const { item, startDate } = event.getOccurrenceDetails(start);
    const entry = changes.find(({ component }) => component === item.component) ?? series;
    this.#replacements.add(entry);
    if (!entry.isCancelled) this.#addDays(entry, startDate, end ?? endAfter(item, startDate));
  }

  /**
   * Adds the days from `start` to `end`. `end` itself isn't part of the event, but an event without a duration still
   * counts for its day.
   */
  #addDays(entry: CalendarEvent, start: Time, end: Time): void {
    const shift = allDayShift(entry.isAllDay, start, end, this.#zoneFor(entry));
    const isTimed = shift === null;
    const first = isTimed ? this.#dayOf(entry, start) : ownDay(start) + shift;
    const lastTimed = end.compare(start) <= 0 ? first : this.#dayBefore(entry, end);
    const last = isTimed ? lastTimed : first + wholeDays(start, end) - 1;
    const label = entry.title.slice(0, calendarLimits.calendarLabelCharacters);
    for (let day = first; day <= Math.min(last, first + calendarLimits.calendarDays); day++) this.days.set(day, label);
  }

  #dayBefore(entry: CalendarEvent, end: Time): number {
    const before = end.clone();
    before.adjust(end.isDate ? -1 : 0, 0, 0, end.isDate ? 0 : -1);
    return this.#dayOf(entry, before);
  }

  #dayOf(entry: CalendarEvent, time: Time): number {
    const zone = this.#zoneFor(entry);
    const seconds = utcSeconds(time);
    if (time.isDate || zone === null || seconds === null) return ownDay(time);
    return Math.floor((seconds + zone.offsetAt(seconds)) / SECONDS_PER_DAY);
  }

  /** Returns the time zone that determines the days of events with a time. Null to use the time zone of each event. */
  #zoneFor(entry: CalendarEvent): ZoneTable | null {
    const zone = this.#options.zone ?? entry.zone;
    // Many programs write UTC as the calendar's time zone even if the calendar uses another one.
    return this.#options.zone === null && zone?.name === 'UTC' ? null : zone;
  }

  /**
   * Removes the EXDATEs and returns a filter for them, because ical.js misses some if one is repeated or doesn't match
   * the rule.
   */
  #exclusionOf(entry: CalendarEvent, first: Time): (start: Time) => boolean {
    const end = endAfter(new this.#library.Event(entry.component), first);
    const shift = allDayShift(entry.isAllDay, first, end, this.#zoneFor(entry)) ?? 0;
    const times = valuesOf(entry.component, 'exdate').filter((value) => value instanceof this.#library.Time);
    const days = new Set(times.map((time) => this.#dayOf(entry, time)));
    const dates = new Set(times.filter((time) => time.isDate).map((time) => this.#dayOf(entry, time)));
    const instants = new Set(times.filter((time) => !time.isDate).map((time) => time.toUnixTime()));
    return (start) => {
      const day = ownDay(start) + shift;
      return start.isDate ? days.has(day) : dates.has(day) || instants.has(start.toUnixTime());
    };
  }
}

/** Returns the day of a time in its own time zone. */
const ownDay = ({ year, month, day }: Time): number => dayNumber(year, month, day);

/** Removes a property and returns all its values. */
function valuesOf(component: Component, name: string): readonly unknown[] {
  const values = component.getAllProperties(name).flatMap((property) => property.getValues());
  component.removeAllProperties(name);
  return values;
}

function startOf(component: Component): Time {
  const start = component.getFirstPropertyValue('dtstart');
  if (start === null || typeof start === 'string' || !('isDate' in start)) throw new Error('it has no DTSTART');
  return start;
}

/** Adds the event's duration to `start` in calendar days, because days with a clock change have 23 or 25 hours. */
function endAfter(event: Event, start: Time): Time {
  const end = start.clone();
  const isSameZone = event.endDate.zone === event.startDate.zone;
  end.addDuration(isSameZone ? event.endDate.subtractDate(event.startDate) : event.duration);
  return end;
}

const ruleParts = ['BYDAY', 'BYWEEKNO', 'BYYEARDAY', 'BYSETPOS'];

/**
 * Whether the event repeats every few minutes or seconds without an end. Such an event is rejected immediately, because
 * expanding it up to the limit would take seconds.
 */
const repeatsEveryMinute = (component: Component): boolean =>
  component
    .getAllProperties('rrule')
    .some((property) => /FREQ=(?:MINUTE|SECOND)LY(?!.*(?:COUNT|UNTIL)=)/.test(String(property.getFirstValue())));

/**
 * Returns a filter for the occurrences of a yearly event. If the event is on 29 February, ical.js moves it to 1 March
 * in years without this day. The standard and other programs skip these years.
 */
function ruleFilterOf(component: Component, start: Time): (occurrence: Time) => boolean {
  const all = (): boolean => true;
  const rules = component.getAllProperties('rrule').map((property) => property.getFirstValue());
  const [rule] = rules;
  if (rules.length !== 1 || typeof rule !== 'object' || rule === null || !('freq' in rule)) return all;
  const parts: Readonly<Record<string, unknown>> = rule.parts;
  if (rule.freq !== 'YEARLY' || ruleParts.some((part) => part in parts)) return all;
  const days = Array.isArray(parts.BYMONTHDAY) ? parts.BYMONTHDAY : [start.day];
  return days.some((day) => day < 0) ? all : (occurrence) => days.includes(occurrence.day);
}

/** Returns the Unix time of an event in seconds. Null for a time without a time zone. */
const utcSeconds = (time: Time): number | null => (time.zone.tzid === 'floating' ? null : time.toUnixTime());

/** Defines time zones for ical.js, because some files use names such as America/New_York without defining them. */
function registerZones(library: Library, zones: ReadonlyMap<string, ZoneTable>): void {
  class KnownZone extends library.Timezone {
    readonly #table: ZoneTable;

    constructor(table: ZoneTable) {
      super({ tzid: table.name });
      this.#table = table;
    }

    override utcOffset(time: Time): number {
      const local = dayNumber(time.year, time.month, time.day) * SECONDS_PER_DAY + time.hour * 3600 + time.minute * 60;
      return this.#table.offsetAt(local - this.#table.offsetAt(local));
    }
  }
  for (const [name, zone] of zones)
    if (!library.TimezoneService.has(name)) library.TimezoneService.register(new KnownZone(zone), name);
}

const dateProperties = ['dtstart', 'dtend', 'rdate', 'exdate', 'recurrence-id'];

/** Throws an error if a date is invalid. ical.js would accept it, and for example convert month 13 to January. */
function checkDates(component: Component): void {
  for (const property of dateProperties.flatMap((name) => component.getAllProperties(name))) {
    const [name, , , ...values] = property.toJSON();
    for (const value of values.flat()) {
      const isDate = /^\d{4}-/.test(value) && dayOfDate(value.slice(0, 10)) !== null;
      if (!isDate && !/^P/.test(value)) throw new Error(`${String(name).toUpperCase()} has no valid date`);
    }
  }
}

/**
 * Returns the error message of ical.js without the allowed values, because they can be wrong, such as "must be < 1" for
 * a month.
 */
const messageOf = (error: unknown): string =>
  (error instanceof Error ? error.message : String(error)).replace(/ must be .*$/, '');

function reasonOf(error: unknown, event: Component): string {
  const rule = event.getFirstProperty('rrule')?.toICALString() ?? 'its recurrence rule';
  // If the time limit is exceeded, the error comes from the separate context in which `work` runs, and isn't an
  // instance of this context's `Error`.
  if (typeof error === 'object' && error !== null && 'code' in error) return `${rule} takes too long to expand`;
  return error instanceof TypeError ? `${rule} is incomplete` : messageOf(error);
}

function parseCalendars(library: Library, text: string): readonly ParsedComponent[] {
  const unfolded = unfoldLines(text);
  try {
    const parsed = library.parse(unfolded);
    return typeof parsed[0] === 'string' ? [parsed] : parsed;
  } catch (error) {
    throw new InputError(describeParseError(library, unfolded, messageOf(error)));
  }
}

/**
 * Joins folded lines, even if the space after the line break is missing, and removes empty lines and trailing spaces.
 */
const unfoldLines = (text: string): string =>
  text
    .trim()
    .replace(/\r?\n(?:[ \t]|(?![A-Za-z0-9-]+[;:]))/g, '')
    .replace(/[ \t]+(?=\r?$)/gm, '');

/** The errors of ical.js don't say which event can't be parsed. */
function describeParseError(library: Library, text: string, reason: string): string {
  const events = text.split(/^(?=BEGIN:VEVENT\s*$)/im).slice(1);
  for (const event of events) {
    const [whole] = /^[\s\S]*?^END:VEVENT\s*?$/im.exec(event) ?? [];
    if (whole === undefined) return `the event ${nameInText(event)} has no END line: the file may be truncated`;
    try {
      library.parse(whole);
    } catch (error) {
      return `the event ${nameInText(whole)} can't be read: ${messageOf(error)}`;
    }
  }
  const last = events.at(-1);
  const isCut = last !== undefined && !/^END:VCALENDAR\s*$/im.test(last);
  return isCut
    ? `it ends after the event ${nameInText(last)}: the file may be truncated`
    : `not a valid calendar: ${reason}`;
}

function nameInText(event: string): string {
  const [, summary = ''] = /^SUMMARY(?:;[^:]*)?:(.*?)\s*$/im.exec(event) ?? [];
  const [, year, month, day] = /^DTSTART(?:;[^:]*)?:(\d{4})(\d\d)(\d\d)/im.exec(event) ?? [];
  return nameEvent(summary, year === undefined ? '' : `${year}-${month}-${day}`);
}
