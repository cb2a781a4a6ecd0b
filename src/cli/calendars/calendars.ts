import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Command } from 'commander';
import type { StringMap } from '../../common/string-map.ts';
import { InputError } from '../../encoding/input-text.ts';
import { isJsonObject, numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { isICalendar, readCalendarFile } from '../../importers/calendars/calendar-file.ts';
import { calendarTextOf } from '../../importers/calendars/calendar-text.ts';
import { calendarEndWarning } from '../../schedule/calendars.ts';
import { HostZones } from '../../schedule/host-zones.ts';
import type { ZoneTable } from '../../schedule/zone-table.ts';
import { calendarLimits } from '../../state/calendars/limits.ts';
import type { Listed } from '../client/answer-types.ts';
import { listOf, objectIn, objectsIn, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions } from '../program/shared.ts';
import { CliError, type CliHost, InputFileError, messageOf } from '../program/types.ts';
import { type Column, painter, renderTable } from '../show/table.ts';
import { quantity } from '../show/words.ts';

const columns: readonly Column[] = [
  'CALENDAR',
  { title: 'DAYS', align: 'right' },
  'NEXT',
  { title: 'JOBS', align: 'right' },
];

interface SetOptions extends ApiOptions {
  readonly timezone?: string;
  readonly observances?: true;
}

export function addCalendarsCommand(program: Command, host: CliHost): void {
  const calendars = program
    .command('calendars')
    .description('Manage calendars: named days, such as holidays, that jobs skip or run on');
  addApiOptions(
    calendars
      .command('list')
      .description('List the calendars, and the number of jobs that use each')
      .usage('[options]'),
  ).action((options: ApiOptions) => listCalendars(options, host));
  addApiOptions(
    calendars
      .command('set <calendar> <file>')
      .description('Set the days of a calendar from an .ics file or a list of dates; - reads standard input')
      .usage('<calendar> <file> [options]')
      .option(
        '--timezone <zone>',
        "Time zone that determines the day of events with a start time (default: the calendar's time zone)",
      )
      .option('--observances', "Include observances, which are named days that aren't days off"),
  ).action((name: string, file: string, options: SetOptions) => setCalendar(name, file, options, host));
  addApiOptions(
    calendars
      .command('remove <calendar>')
      .description('Delete a calendar that no job uses')
      .usage('<calendar> [options]'),
  ).action((name: string, options: ApiOptions) => change('DELETE', name, null, options, host));
}

async function listCalendars({ api, json }: ApiOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const answer = await client.ask({ method: 'GET', path: 'v1/calendars', about: 'the calendars' });
    const calendars = objectsIn(answer);
    const today = new Date(host.clock.nowMs()).toISOString().slice(0, 10);
    if (json) host.output.out(`${answer.text}\n`);
    else
      host.output.out(
        renderTable(
          columns,
          calendars.map((calendar) => rowOf(calendar, today)),
          painter(host),
        ),
      );
    for (const calendar of calendars) warnOfEnd(textOf(calendar, 'name'), labelledDaysOf(calendar), host);
  });
}

function warnOfEnd(name: string, days: StringMap, host: CliHost): void {
  const warning = calendarEndWarning(name, days, host.clock.nowMs());
  if (warning !== null) host.output.error(`Warning: ${visible(warning)}\n`);
}

function rowOf(calendar: Listed<'GET /v1/calendars'>, today: string): readonly string[] {
  const days = Object.entries(labelledDaysOf(calendar));
  const next = (days.find(([day]) => day >= today) ?? []).join(' ').trim();
  return [textOf(calendar, 'name'), String(days.length), next, String(numberOf(calendar, 'jobs'))];
}

async function setCalendar(name: string, file: string, options: SetOptions, host: CliHost): Promise<void> {
  const zone = options.timezone === undefined ? null : findZone(options.timezone);
  const isKept = `the calendar ${visible(name)} was not changed`;
  const text = await readText(file, host);
  const { days, observances, notes } = await readCalendarFile(text, {
    nowMs: host.clock.nowMs(),
    zone,
    observances: options.observances === true,
  }).catch((error: unknown) => {
    throw error instanceof InputError ? new InputFileError(`${file}: ${error.message}; ${isKept}`) : error;
  });
  for (const note of notes) host.output.error(`${visible(note)}\n`);
  const [observance] = observances;
  if (observance !== undefined) {
    const others = observances.length === 1 ? '' : ` and ${observances.length - 1} more`;
    host.output.error(
      `Skipped ${visible(observance)}${others}, because observances aren't days off. To include them, use --observances\n`,
    );
  }
  // An empty JSON list removes all days of the calendar. An iCalendar file without days is more likely a mistake, so it
  // is rejected.
  if (isICalendar(text) && Object.keys(days).length === 0)
    throw new InputFileError(`${file}: contains no days; ${isKept}`);
  await change('PUT', name, JSON.stringify({ days }), options, host);
}

function findZone(name: string): ZoneTable {
  const found = new HostZones('UTC').find(name);
  if (!found.ok) throw new CliError(`--timezone: ${found.error}`);
  return found.zone;
}

async function readText(file: string, { input, config }: CliHost): Promise<string> {
  try {
    const most = calendarLimits.calendarFileBytes;
    const bytes = file === '-' ? await input.readAll(most) : readFileSync(resolve(config.workingDirectory, file));
    if (bytes === null) throw new Error(`is larger than ${most} bytes`);
    return calendarTextOf(bytes, most);
  } catch (error) {
    throw new CliError(`${file}: ${messageOf(error)}`);
  }
}

async function change(
  method: 'PUT' | 'DELETE',
  name: string,
  body: string | null,
  { api, json }: ApiOptions,
  host: CliHost,
): Promise<void> {
  await withApi(api, host, async (client) => {
    const path = `v1/calendars/${encodeURIComponent(name)}`;
    const answer = await client.ask({
      method,
      path,
      about: `the calendar ${name}`,
      ...(body === null ? {} : { body }),
    });
    const days = labelledDaysOf(objectIn(answer));
    const done =
      body === null
        ? `Deleted the calendar ${visible(name)}`
        : `The calendar ${visible(name)} now has ${quantity(Object.keys(days).length, 'day')}`;
    host.output.out(json ? `${answer.text}\n` : `${done}\n`);
    for (const effect of listOf(objectIn(answer), 'effects')) host.output.error(`Note: ${visible(effect)}\n`);
    if (body !== null) warnOfEnd(name, days, host);
  });
}

/** Returns the days of a calendar from the API, as a map from date to label. */
function labelledDaysOf({ days }: { readonly days?: unknown }): StringMap {
  const entries = isJsonObject(days) ? Object.entries(days) : [];
  return Object.fromEntries(entries.map(([date, label]) => [date, typeof label === 'string' ? label : '']));
}
