import { isJsonObject, type JsonObject, numberOf, textOf } from '../../encoding/json-object.ts';
import { writeValues } from '../../schedule/wrapped-ranges.ts';
import { type Difference, type ForeignJob, type ForeignJobs, ImportError } from '../foreign-jobs.ts';
import { scriptConfig } from '../script-config.ts';

/** Whether a text is the output of `control.sh export`. Each of its lines has the form `KEY - JSON`. */
export const isCronicleExport = (text: string): boolean =>
  /^(?:# Cronicle Data Export|global\/schedule(?:\/\d+)? - \{)/m.test(text);

/** The parts of an export that define jobs. */
interface Export {
  readonly events: readonly JsonObject[];
  readonly plugins: ReadonlyMap<string, JsonObject>;
  readonly categories: ReadonlyMap<string, JsonObject>;
  readonly groups: ReadonlyMap<string, JsonObject>;
  /** Names of all servers. */
  readonly servers: readonly string[];
}

function readExport(text: string): Export {
  const lists = new Map<string, JsonObject[]>();
  for (const [index, line] of text.split(/\r?\n/).entries()) {
    const [, list = '', content = ''] = /^global\/(\w+)\/-?\d+ - (\{.*)$/.exec(line) ?? [];
    if (list === '') continue;
    let page: unknown;
    try {
      page = JSON.parse(content);
    } catch {
      throw new ImportError(`line ${index + 1} is damaged: export the data again`);
    }
    const items = isJsonObject(page) && Array.isArray(page.items) ? page.items.filter(isJsonObject) : [];
    lists.set(list, [...(lists.get(list) ?? []), ...items]);
  }
  const byId = (list: string): ReadonlyMap<string, JsonObject> =>
    new Map((lists.get(list) ?? []).map((item) => [textOf(item, 'id'), item]));
  return {
    events: lists.get('schedule') ?? [],
    plugins: byId('plugins'),
    categories: byId('categories'),
    groups: byId('server_groups'),
    servers: (lists.get('servers') ?? []).map((server) => textOf(server, 'hostname')),
  };
}

/** Converts the events in an export of Cronicle. `timezone`: for events that specify none. */
export function convertCronicleExport(text: string, timezone: string | undefined): ForeignJobs {
  const data = readExport(text);
  const jobs: ForeignJob[] = [];
  const refused: ForeignJobs['refused'][number][] = [];
  const differences: Difference[] = [];
  for (const event of data.events) {
    const title = textOf(event, 'title') || textOf(event, 'id');
    const schedule = scheduleOf(event.timing);
    const work = workOf(event, data);
    if (typeof schedule !== 'string' || typeof work === 'string') {
      refused.push({ title, reason: typeof schedule === 'string' ? String(work) : schedule.reason });
      continue;
    }
    const place = placeOf(event, data);
    const category = data.categories.get(textOf(event, 'category'));
    jobs.push({
      id: textOf(event, 'id'),
      title,
      name: title,
      isStopped: !isOn(event.enabled) || (category !== undefined && !isOn(category.enabled)),
      settings: {
        displayname: title,
        schedule,
        timezone: textOf(event, 'timezone') || (timezone ?? 'UTC'),
        ...place.settings,
        ...overlapOf(event),
        // In Cronicle, this option starts all missed runs, however late they are.
        ...(isOn(event.catch_up) ? { catchup: { policy: 'all', window: '720h' } } : {}),
        ...retriesOf(event),
        ...notifyOf(event),
        metadata: {
          ...(category === undefined ? {} : { category: textOf(category, 'title') }),
          ...(textOf(event, 'notes') === '' ? {} : { description: textOf(event, 'notes') }),
        },
        ...work,
      },
    });
    for (const difference of [...place.differences, ...differencesOf(event, data)])
      differences.push({ title, text: difference });
  }
  const notes = ['The jobs run as the user of the Carillon agent. For another user, set "su" in executor_config'];
  if (data.events.some((event) => isJsonObject(event.timing) && textOf(event, 'timezone') === ''))
    notes.push(
      `Some events have no time zone, so they are imported in ${timezone ?? 'UTC'}. For another one, use --timezone`,
    );
  return { source: 'cronicle', jobs, refused, differences, notes };
}

/** Cronicle stores booleans as 0 and 1. */
const isOn = (value: unknown): boolean => value === true || value === 1 || value === '1';

/** Returns the numbers in a list of the timing. Null if all values are allowed. */
function valuesIn(timing: JsonObject, key: string, size: number): readonly number[] | null {
  const list = timing[key];
  const values = Array.isArray(list) ? [...new Set(list.map(Number))].sort((a, b) => a - b) : [];
  return values.length === 0 || values.length === size ? null : values;
}

const fieldOf = (values: readonly number[] | null): string => (values === null ? '*' : writeValues(values));

/** Converts the timing of an event. Events without one only run when somebody starts them. */
function scheduleOf(timing: unknown): string | { readonly reason: string } {
  if (!isJsonObject(timing)) return '@manually';
  if (valuesIn(timing, 'years', 0) !== null)
    return { reason: 'it only runs in certain years: create a job, and set its starts_at and expires_at' };
  const days = daysOf(valuesIn(timing, 'days', 31), valuesIn(timing, 'weekdays', 7));
  if (days === null) {
    const reason =
      'Cronicle runs this only if the day of the month and the weekday both match, but Carillon runs it if either matches: put one of them into the schedule, and check the other in the command';
    return { reason };
  }
  const [minutes, hours, months] = [
    valuesIn(timing, 'minutes', 60),
    valuesIn(timing, 'hours', 24),
    valuesIn(timing, 'months', 12),
  ];
  return ['0', fieldOf(minutes), fieldOf(hours), days.dayOfMonth, fieldOf(months), days.dayOfWeek].join(' ');
}

const weekdayNames = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT'];

/**
 * Converts days that must both match. This is possible if one of the lists contains all values, or if the days of the
 * month are whole weeks, such as 1 to 7 for the first Monday. Null if it is impossible.
 */
function daysOf(
  days: readonly number[] | null,
  weekdays: readonly number[] | null,
): { readonly dayOfMonth: string; readonly dayOfWeek: string } | null {
  if (days === null || weekdays === null) return { dayOfMonth: fieldOf(days), dayOfWeek: fieldOf(weekdays) };
  const weeks = [1, 2, 3, 4].filter((week) =>
    Array.from({ length: 7 }, (_, index) => (week - 1) * 7 + index + 1).every((day) => days.includes(day)),
  );
  if (weeks.length * 7 !== days.length) return null;
  const dayOfWeek = weekdays.flatMap((day) => weeks.map((week) => `${weekdayNames[day]}#${week}`)).join(',');
  return { dayOfMonth: '*', dayOfWeek };
}

/** Returns the executor and its settings, or a string with the reason if there is no counterpart. */
function workOf(event: JsonObject, { plugins }: Export): JsonObject | string {
  const params = isJsonObject(event.params) ? event.params : {};
  const timeout = numberOf(event, 'timeout');
  const id = textOf(event, 'plugin');
  const plugin = plugins.get(id) ?? {};
  if (id === 'shellplug') {
    const memory = numberOf(event, 'memory_limit');
    return {
      executor: 'shell',
      executor_config: {
        ...scriptConfig(textOf(params, 'script')),
        ...(textOf(plugin, 'cwd') === '' ? {} : { cwd: textOf(plugin, 'cwd') }),
        ...(textOf(plugin, 'uid') === '' ? {} : { su: textOf(plugin, 'uid') }),
        ...(timeout === 0 ? {} : { timeout: `${timeout}s` }),
        ...(memory === 0 ? {} : { mem_limit: `${memory}` }),
      },
    };
  }
  if (id !== 'urlplug')
    return `it uses the plugin ${JSON.stringify(textOf(plugin, 'title') || id)}, which only works in Cronicle: create a shell job that does the same`;
  const headers = textOf(params, 'headers')
    .split(/\r?\n/)
    .filter((line) => line.trim() !== '');
  const seconds = Number(params.timeout) || timeout;
  return {
    executor: 'http',
    executor_config: {
      url: textOf(params, 'url'),
      method: textOf(params, 'method') || 'GET',
      ...(headers.length === 0 ? {} : { headers: JSON.stringify(headers) }),
      ...(textOf(params, 'data') === '' ? {} : { body: textOf(params, 'data') }),
      ...(seconds === 0 ? {} : { timeout: `${seconds}` }),
      expectCode: '2xx',
      ...(textOf(params, 'success_match') === '' ? {} : { expectBody: textOf(params, 'success_match') }),
      ...(isOn(params.ssl_cert_bypass) ? { tlsNoVerifyPeer: 'true' } : {}),
    },
  };
}

interface Place {
  readonly settings: JsonObject;
  readonly differences: readonly string[];
}

/** How Cronicle chooses one of several servers, and the corresponding `placement`. */
const placements: ReadonlyMap<string, string> = new Map([
  ['round_robin', 'round_robin'],
  ['least_cpu', 'least_loaded'],
  ['least_mem', 'least_loaded'],
  ['prefer_first', 'sticky'],
  ['prefer_last', 'sticky'],
]);

function placeOf(event: JsonObject, { groups, servers }: Export): Place {
  const target = textOf(event, 'target');
  const group = groups.get(target);
  if (group === undefined) return { settings: { tags: { node: target } }, differences: [] };
  const members = servers.filter((server) => isMember(server, textOf(group, 'regexp')));
  const [only] = members;
  if (only !== undefined && members.length === 1) return { settings: { tags: { node: only } }, differences: [] };
  const placement = placements.get(textOf(event, 'algo'));
  return {
    settings: {
      tags: { group: isOn(event.multiplex) ? target : `${target}:1` },
      ...(placement === undefined || isOn(event.multiplex) ? {} : { placement }),
    },
    differences: [
      `it runs on nodes with the tag group=${target}. Start the nodes of the server group ${JSON.stringify(textOf(group, 'title'))} with this tag: ${members.join(', ') || 'none'}`,
    ],
  };
}

function isMember(server: string, expression: string): boolean {
  try {
    return new RegExp(expression, 'i').test(server);
  } catch {
    return false;
  }
}

function overlapOf(event: JsonObject): JsonObject {
  const most = numberOf(event, 'max_children');
  if (most === 0) return {};
  if (most > 1) return { max_executions: most };
  if (!isOn(event.queue)) return { concurrency: 'forbid' };
  return { concurrency: 'queue', queue_limit: Math.min(numberOf(event, 'queue_max') || 1000, 1000) };
}

function retriesOf(event: JsonObject): JsonObject {
  const retries = numberOf(event, 'retries');
  const delay = numberOf(event, 'retry_delay');
  return retries === 0 ? {} : { retries, retry: { interval: delay === 0 ? '1s' : `${delay}s` } };
}

function notifyOf(event: JsonObject): JsonObject {
  const to = [
    ...recipientsIn(textOf(event, 'notify_fail')).map((address) => `failure:mail:${address}`),
    ...recipientsIn(textOf(event, 'notify_success')).map((address) => `success:mail:${address}`),
  ];
  return to.length === 0 ? {} : { notify: { to } };
}

/** Returns the addresses in a list with commas. */
export const recipientsIn = (text: string): readonly string[] =>
  text
    .split(/[,;\s]+/)
    .map((address) => address.trim())
    .filter((address) => address !== '');

function* differencesOf(event: JsonObject, { events }: Export): Generator<string> {
  const titleOf = (id: string): string => {
    const found = events.find((other) => textOf(other, 'id') === id);
    return JSON.stringify(found === undefined ? id : textOf(found, 'title'));
  };
  for (const [key, on] of [
    ['chain', 'success'],
    ['chain_error', 'failure'],
  ] as const) {
    const next = textOf(event, key);
    if (next !== '')
      yield `after each ${on}, Cronicle starts ${titleOf(next)}. To keep this, set "after" in that job, with "on: ${on}"`;
  }
  if (textOf(event, 'web_hook') !== '')
    yield 'the web hook is not imported, because its messages have a different format. See "notify"';
  if (numberOf(event, 'cpu_limit') > 0)
    yield 'cpu_limit is not imported, because Carillon does not stop jobs that use much processor time';
  if (numberOf(event, 'stagger') > 0)
    yield 'stagger is not imported. To start the nodes one after the other, use "rollout"';
  const params = isJsonObject(event.params) ? event.params : {};
  if (textOf(params, 'error_match') !== '')
    yield 'the error match is not imported. Set "expectBody" to an expression that only matches successful responses';
  if (isOn(params.json)) yield 'JSON in the output is not interpreted: a run fails if its exit code is not 0';
}
