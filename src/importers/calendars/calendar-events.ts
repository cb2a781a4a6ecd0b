import type ical from 'ical.js';
import { InputError } from '../../encoding/input-text.ts';
import type { JsonObject } from '../../encoding/json-object.ts';
import { IntlZones } from '../../schedule/time-zones.ts';
import type { ZoneTable } from '../../schedule/zone-table.ts';
import { type Conclusion, mapOfMembers, Refusal, TrackedValue, textKey } from '../tracked-value.ts';

export type Library = typeof ical;
export type Component = InstanceType<Library['Component']>;

/** A property and a component as ical.js parses them (jCal, RFC 7265). */
type ParsedProperty = readonly [name: string, parameters: JsonObject, type: string, ...values: unknown[]];
export type ParsedComponent = readonly [name: string, readonly ParsedProperty[], readonly ParsedComponent[]];

export interface CalendarEvent {
  readonly uid: string;
  readonly title: string;
  /** How errors name the event. */
  readonly name: string;
  readonly isCancelled: boolean;
  /** Whether it is a named day, but not a day off. */
  readonly isObservance: boolean;
  /** Whether it is marked as an all-day event, although it may have times. */
  readonly isAllDay: boolean;
  /** The time zone of its calendar. Null if it is unknown. */
  readonly zone: ZoneTable | null;
  /** Its dates and rules. It only contains what was read, so ical.js has nothing that it could overlook. */
  readonly component: Component;
}

interface CalendarEvents {
  readonly events: readonly CalendarEvent[];
  /** The time zones that the events name. */
  readonly zones: ReadonlyMap<string, ZoneTable>;
  readonly conclusions: readonly Conclusion[];
}

const knownZones = new IntlZones('UTC');

/** Reads the events of all calendars in a file, and accounts for every property and parameter. Throws `InputError`. */
export function readEvents(library: Library, parsed: readonly ParsedComponent[]): CalendarEvents {
  const conclusions: Conclusion[] = [];
  const zones = new Map<string, ZoneTable>();
  const read = <Result>(what: string, component: ParsedComponent, use: (value: TrackedValue) => Result): Result => {
    const value = track(component);
    try {
      const result = use(value);
      for (const key of value.keys) {
        if (descriptive.test(key)) value.at(key).harmless('no effect on the days');
        else if (/RULE$|DATE$|^DT|CALSCALE$|^VEVENT$/.test(key)) value.at(key).essential();
      }
      conclusions.push(value.conclude());
      return result;
    } catch (error) {
      throw error instanceof Refusal ? new InputError(`${what} can't be read: ${error.message}`) : error;
    }
  };
  const events = read('the file', ['', [], parsed], (file) => componentsIn(file.at('VCALENDAR'))).flatMap((one) => {
    const calendar = read('the calendar', one, (value) => readCalendar(library, value));
    return calendar.events.map((event) => {
      const name = nameOf(event);
      return { ...read(`the event ${name}`, event, (value) => readEvent(library, value, calendar, zones)), name };
    });
  });
  return { events, zones, conclusions };
}

/** Standard properties, and those of common programs, that only describe a calendar or an event. */
const descriptive = new RegExp(
  `^(?:${[
    'VERSION|PRODID|NAME|SOURCE|REFRESH-INTERVAL|COLOR|IMAGE|DTSTAMP|CREATED|LAST-MODIFIED|SEQUENCE|CLASS|TRANSP|URL',
    'CATEGORIES|COMMENT|LOCATION|GEO|PRIORITY|RESOURCES|ORGANIZER|ATTENDEE|CONTACT|ATTACH|CONFERENCE|RELATED-TO|VALARM',
    'X-WR-(?:CALNAME|CALDESC|RELCALID)|X-PUBLISHED-TTL|X-ALT-DESC|X-(?:APPLE|GOOGLE|MS-OLK|MOZ)-.*',
    'X-MICROSOFT-(?:CDO-(?:BUSYSTATUS|INTENDEDSTATUS|IMPORTANCE|INSTTYPE|APPT-SEQUENCE)|DISALLOW-COUNTER)',
  ].join('|')})$`,
);

const upperCase = (object: object): JsonObject =>
  Object.fromEntries(Object.entries(object).map(([key, value]) => [key.toUpperCase(), value]));

const timeProperties = ['DTSTART', 'DTEND', 'DURATION', 'RECURRENCE-ID', 'RRULE', 'RDATE', 'EXDATE'];

/** Each property becomes a map of its parameters and its value. Exact repetitions have no meaning, and are removed. */
function track([, properties, components]: ParsedComponent): TrackedValue {
  const distinct = new Map(properties.map((property) => [JSON.stringify(property), property]));
  const members = [...distinct.values()].map(([written, parameters, type, ...values]) => {
    const [name, [first]] = [written.toUpperCase(), values];
    const isRule = name === 'RRULE' && typeof first === 'object' && first !== null;
    const content = timeProperties.includes(name)
      ? { VALUE: type, [textKey]: isRule ? upperCase(first) : values }
      : { [textKey]: values.map((value) => (typeof value === 'string' ? value : JSON.stringify(value))).join() };
    return [name, { ...upperCase(parameters), ...content }] as const;
  });
  const parts = components.map((component) => [component[0].toUpperCase(), { [textKey]: component }] as const);
  return new TrackedValue(mapOfMembers([...members, ...parts]));
}

const componentsIn = (list: TrackedValue): readonly ParsedComponent[] =>
  list.items().map((item) => item.at(textKey).whole() as ParsedComponent);

/** Reads a text. Further ones are translations. */
function textIn(property: TrackedValue): string {
  const [first, ...others] = property.items();
  for (const other of others) other.harmless('only the first one is used');
  first?.harmlessKeys({ 'no effect on the days': ['LANGUAGE', 'ALTREP'] });
  return first?.text() ?? '';
}

interface Calendar extends Pick<CalendarEvent, 'zone' | 'isCancelled'> {
  readonly events: readonly ParsedComponent[];
  /** Contains the definitions of its time zones. */
  readonly component: Component;
}

function readCalendar(library: Library, calendar: TrackedValue): Calendar {
  calendar.harmlessKeys({ 'no effect on the days': ['UID', 'DESCRIPTION'] });
  for (const scale of [calendar.at('CALSCALE'), calendar.at('X-MICROSOFT-CALSCALE')])
    if (!/^(?:gregorian)?$/i.test(textIn(scale))) throw new Refusal(`${scale.path} must be GREGORIAN`);
  // Google and Apple write the time zone of a calendar into this property.
  const zoneName = textIn(calendar.at('X-WR-TIMEZONE'));
  const found = knownZones.find(zoneName || 'none');
  if (!found.ok && zoneName !== '') calendar.note(unknownZone(zoneName));
  return {
    zone: found.ok ? found.zone : null,
    isCancelled: textIn(calendar.at('METHOD')).toUpperCase() === 'CANCEL',
    events: componentsIn(calendar.at('VEVENT')),
    component: new library.Component(['vcalendar', [], componentsIn(calendar.at('VTIMEZONE'))]),
  };
}

const unknownZone = (name: string): string =>
  `the time zone ${JSON.stringify(name)} is unknown, so times are not converted to or from it`;

/** Outlook, Outlook.com and Funambol mark all-day events with these properties, because they write times, not dates. */
const allDayMarks = ['X-MICROSOFT-CDO-ALLDAYEVENT', 'X-MICROSOFT-MSNCALENDAR-ALLDAYEVENT', 'X-FUNAMBOL-ALLDAY'];

/** `zones`: the time zones that the event names are added. */
function readEvent(
  library: Library,
  event: TrackedValue,
  calendar: Calendar,
  zones: Map<string, ZoneTable>,
): Omit<CalendarEvent, 'name'> {
  const times = timeProperties.flatMap((name) => {
    const properties = event.at(name).essential().items();
    if (properties.length > 1 && !['RRULE', 'RDATE', 'EXDATE'].includes(name))
      throw new Refusal(`it has several values for ${name}: keep only one`);
    return properties.map((property) => timeIn(name, property));
  });
  for (const [, { tzid }] of times) {
    if (typeof tzid !== 'string') continue;
    const found = knownZones.find(tzid);
    if (found.ok) zones.set(tzid, found.zone);
    else if (calendar.component.getTimeZoneByID(tzid) === null) event.note(unknownZone(tzid));
  }
  const [uid, description] = [textIn(event.at('UID')), textIn(event.at('DESCRIPTION'))];
  // In Google's holiday calendars, only the description shows that a day is an observance. Its first line is
  // translated, so this looks for the second one, which explains how to hide such days in Google Calendar.
  const isGoogleHoliday = /^\d{8}_\w+@google\.com$/.test(uid);
  return {
    uid,
    title: textIn(event.at('SUMMARY')),
    isCancelled: textIn(event.at('STATUS')).toUpperCase() === 'CANCELLED' || calendar.isCancelled,
    isObservance: /^observance\s*(?:\n|$)/i.test(description) || (isGoogleHoliday && /\n.*Google/.test(description)),
    isAllDay: allDayMarks.filter((name) => /^(?:true|1)$/i.test(textIn(event.at(name)))).length > 0,
    zone: calendar.zone,
    component: new library.Component(['vevent', times, []], calendar.component),
  };
}

/** The parts of a rule that ical.js expands. */
const ruleParts =
  'FREQ INTERVAL COUNT UNTIL WKST BYSECOND BYMINUTE BYHOUR BYDAY BYMONTHDAY BYYEARDAY BYWEEKNO BYMONTH BYSETPOS'.split(
    ' ',
  );

/** Reads a property with dates, a duration or a rule. */
function timeIn(name: string, property: TrackedValue): ParsedProperty {
  const partsOf = (map: TrackedValue, keys: readonly string[]): JsonObject =>
    Object.fromEntries(
      map.keys.flatMap((key) => (keys.includes(key) ? [[key.toLowerCase(), map.at(key).whole()]] : [])),
    );
  for (const key of property.keys.filter((one) => one.startsWith('X-')))
    property.at(key).report(`${name}.${key} is not imported, because Carillon has no counterpart`);
  const content = property.at(textKey);
  const values = content.isMap ? [partsOf(content, ruleParts)] : [content.whole()].flat();
  const parameters = partsOf(property, name === 'RECURRENCE-ID' ? ['TZID', 'RANGE'] : ['TZID']);
  return [name.toLowerCase(), parameters, property.at('VALUE').text(), ...values];
}

function nameOf([, properties]: ParsedComponent): string {
  const first = (name: string): string => String(properties.find(([key]) => key === name)?.[3] ?? '');
  return nameEvent(first('summary'), /^\d{4}-\d\d-\d\d/.exec(first('dtstart'))?.[0] ?? '');
}

export const nameEvent = (summary: string, date: string): string =>
  `${summary === '' ? 'without a title (SUMMARY)' : JSON.stringify(summary)}${date === '' ? '' : ` of ${date}`}`;
