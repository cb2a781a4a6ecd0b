import type { StringMap } from '../../../src/common/string-map.ts';
import {
  count,
  flag,
  listOf,
  named,
  objectOf,
  optional,
  readJson,
  type Schema,
  stringMap,
  text,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { calendarEndWarning, dayOfDate } from '../../../src/schedule/calendars.ts';
import { calendarLimits } from '../../../src/state/calendars/limits.ts';
import type { CalendarRecord } from '../../../src/state/calendars/records.ts';
import { isJobName } from '../../../src/state/jobs/definition/job-rules.ts';
import { mayAccessJob } from '../access/authentication.ts';
import { filePart } from '../backups/backup.ts';
import { fileContent, writeCodes } from '../server/documentation.ts';
import { describeError, headerText } from '../server/errors.ts';
import { refuse, reject } from '../server/refusals.ts';
import { propose, type Reply, route } from '../server/route.ts';
import { checkCapacity, type Services } from '../server/services.ts';
import {
  checkVersion,
  entryChanged,
  entryVersion,
  versionJson,
  versionQuery,
  versionsQuery,
} from '../settings/entry-versions.ts';
import { calendarChange } from './calendar-change.ts';
import { calendarEffects } from './calendar-effects.ts';

const limits = {
  /** Maximum size of a request that creates or changes a calendar, in bytes. */
  calendarBytes: 1 << 20,
} as const;

const effects = {
  ...listOf(text),
  description: 'A sentence for each job with working days that repeats or leaves out a run.',
};

const calendar = named(
  'Calendar',
  objectOf({
    name: text,
    days: { ...stringMap, description: 'Names of the days, by date.' },
    jobs: count,
    version: entryVersion,
    effects: optional({ ...effects, description: `Only after a change that has any. ${effects.description}` }),
  }),
);

const calendarJson = (
  { state }: Pick<Services, 'state'>,
  { name, days }: CalendarRecord,
): ValueOf<typeof calendar> => ({
  name,
  days,
  jobs: state.jobsNaming('calendarUsers', name).length,
});

const listCalendars = route('GET /v1/calendars', {
  id: 'getCalendars',
  tag: 'settings',
  summary: 'List calendars: days that jobs skip, or on which they run.',
  access: 'viewer',
  query: versionsQuery,
  answers: { 200: ['The calendars, by name.', listOf(calendar)] },
  handle: ({ query }, services: Pick<Services, 'state'>) =>
    services.state
      .list('calendars')
      .map((each) => ({ ...calendarJson(services, each), ...versionJson(query, each.days) })),
});

/** A name that begins like this continues a range or a list, of which only the first day would count. */
const furtherDate = /^\W*(?:(?:to|until|through|and)\s+)?\d{4}-\d\d?-\d/;

/** Reads the days of a calendar in chronological order, as a map from date to name. */
const givenDays: Schema<StringMap> = {
  type: 'object',
  read(given, field) {
    const form = `${field} must be an object such as {"2026-12-25":"Christmas Day"}, or a list such as ["2026-12-25"]`;
    if (typeof given !== 'object' || given === null) return reject(field, form);
    const entries = Array.isArray(given) ? given.map((date) => [date, '']) : Object.entries(given);
    if (entries.length > calendarLimits.calendarDays)
      reject(field, `${field} can contain at most ${calendarLimits.calendarDays} days`);
    const days: Record<string, string> = {};
    for (const [date, label] of entries) {
      if (
        typeof date !== 'string' ||
        typeof label !== 'string' ||
        label.length > calendarLimits.calendarLabelCharacters
      )
        return reject(field, form);
      if (dayOfDate(date) === null) reject(field, `${JSON.stringify(date)} is not a valid date such as "2026-12-25"`);
      if (furtherDate.test(label))
        reject(field, `${date} is followed by another date: write each day in a line of its own`);
      days[date] = label;
    }
    return Object.fromEntries(Object.entries(days).sort(([a], [b]) => (a < b ? -1 : 1)));
  },
};

const daysBody = { ...objectOf({ days: givenDays }), example: '{"days":{"2026-12-25":"Christmas Day"}}' };

function checkName(name: string): void {
  if (!isJobName(name)) reject('name', 'the name of a calendar must consist of lower-case letters, digits, - and _');
}

const setCalendar = route('PUT /v1/calendars/:calendar', {
  id: 'setCalendar',
  tag: 'settings',
  summary: 'Set the days of a calendar: a list of dates, or an object with a name for each date.',
  access: 'admin',
  bodyBytes: limits.calendarBytes,
  query: versionQuery,
  body: daysBody,
  invalid: 'calendar_invalid',
  answers: { 200: ['The calendar.', calendar] },
  errors: [entryChanged, 'limit_reached', 'servers_too_old', ...writeCodes],
  handle({ path, query, body }, services: Changing) {
    checkName(path.calendar);
    checkVersion(query, 'calendar', services.state.get('calendars', path.calendar)?.days);
    checkCapacity(services, 'calendars', path.calendar);
    return changeDays(services, path.calendar, body.days);
  },
});

const previewCalendar = route('POST /v1/calendars/:calendar/preview', {
  id: 'previewCalendar',
  tag: 'settings',
  summary: 'Show which jobs would repeat or leave out a run if a calendar got these days. Nothing is saved.',
  access: 'viewer of their jobs',
  needsLatestState: () => false,
  bodyBytes: limits.calendarBytes,
  body: daysBody,
  invalid: 'calendar_invalid',
  answers: { 200: ['The effects.', objectOf({ effects })] },
  handle({ path: { calendar: name }, body: { days }, caller }, services: Pick<Services, 'state' | 'rules' | 'nowMs'>) {
    checkName(name);
    return { effects: calendarEffects(services, { name, days }, (job) => mayAccessJob(caller, job)) };
  },
});

const removeCalendar = route('DELETE /v1/calendars/:calendar', {
  id: 'deleteCalendar',
  tag: 'settings',
  summary: 'Delete a calendar that no job uses.',
  access: 'admin',
  answers: { 200: ['The calendar.', calendar] },
  errors: ['calendar_not_found', 'calendar_in_use', 'servers_too_old', ...writeCodes],
  handle({ path: { calendar: name } }, services: Changing) {
    const isThere = isJobName(name) && services.state.get('calendars', name) !== undefined;
    return isThere ? changeDays(services, name, null) : refuse('calendar_not_found');
  },
});

type Changing = Pick<Services, 'state' | 'rules' | 'nowMs' | 'writes'>;

function changeDays(services: Changing, name: string, days: StringMap | null): Reply<ValueOf<typeof calendar>> {
  const { state, nowMs, writes } = services;
  const moved = days === null ? [] : calendarEffects(services, { name, days });
  return propose(writes, calendarChange(services, name, days), () => ({ answer }) => {
    const warning = days === null ? null : calendarEndWarning(name, days, nowMs());
    const stored = calendarJson(services, state.get('calendars', name) ?? { name, days: {} });
    answer(
      { ...stored, effects: moved.length === 0 ? undefined : moved },
      warning === null ? {} : { headers: [['Carillon-Warning', headerText(warning)]] },
    );
  });
}

const fileInvalid = describeError('calendar_file_invalid', 400, 'The calendar file is invalid: see the message.');

const readCalendarFile = route('POST /v1/calendar-files', {
  id: 'readCalendarFile',
  tag: 'settings',
  summary: 'Convert an `.ics` file, or a list of dates, to the days of a calendar. Nothing is saved.',
  access: 'admin',
  needsLatestState: () => false,
  query: {
    observances: { ...flag, description: "Include observances, which are named days that aren't days off." },
  },
  bodyBytes: calendarLimits.calendarFileBytes,
  rawBody: fileContent,
  invalid: fileInvalid,
  answers: {
    200: [
      'The days.',
      objectOf({
        days: { ...stringMap, description: 'The name of each day, by date.' },
        observances: {
          ...listOf(text),
          description: 'Names of days that were left out because they are only observances, not days off.',
        },
        notes: { ...listOf(text), description: 'What else the file contains that was not imported.' },
      }),
    ],
  },
  handle:
    ({ query, call: { request } }, { readCalendar, nowMs }: Pick<Services, 'readCalendar' | 'nowMs'>) =>
    ({ reply }) => {
      const file = filePart(request.body, request.headers.contentType, 'file') ?? request.body;
      readCalendar({ file, nowMs: nowMs(), observances: query.observances === true }, (outcome) =>
        reply(() => {
          if (!outcome.ok) return refuse(fileInvalid, outcome.error);
          const { days, observances, notes } = outcome.calendar;
          if (Object.keys(days).length === 0 && observances.length === 0)
            refuse(fileInvalid, 'the file contains no days');
          return {
            days: readJson(givenDays, days, 'days'),
            observances: observances.slice(0, calendarLimits.calendarDays),
            notes: notes.slice(0, calendarLimits.calendarDays),
          };
        }),
      );
    },
});

export const calendarRoutes = [listCalendars, setCalendar, previewCalendar, removeCalendar, readCalendarFile];
