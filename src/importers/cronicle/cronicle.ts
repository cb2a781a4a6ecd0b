import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { DEFAULT } from '../../state/notifications/job-recipients.ts';
import { legal } from '../crontab/cron-job-names.ts';
import {
  type Converted,
  convertEach,
  type ForeignJobs,
  ImportError,
  type ServerDefaults,
  sharedTexts,
  withoutEmpty,
  wordsIn,
} from '../foreign-jobs.ts';
import { readableName } from '../readable-names.ts';
import { manually, type TrackedValue } from '../tracked-value.ts';
import { readWork, refuseSecrets } from './plugins.ts';
import { countOf, readTiming } from './timing.ts';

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

/** Converts the events in an export of Cronicle or cronicle-edge. */
export function convertCronicleExport(text: string, defaults: ServerDefaults): ForeignJobs {
  const data = readExport(text);
  const converted = convertEach(data.events, {
    identify: (event) => {
      const id = event.at('id').text();
      return { id: id || null, title: event.at('title').text() || id };
    },
    convert: (event, { title }) => convert(event, title, data, defaults),
  });
  return { source: 'cronicle', ...converted, notes: defaults.user === undefined ? [sharedTexts.user] : [] };
}

function convert(
  event: TrackedValue,
  title: string,
  data: Export,
  { timezone: usualZone, user }: ServerDefaults,
): Converted {
  const category = event.relate('category', data.categories.get(event.at('category').text()));
  const plugin = event.relate('plugin', data.plugins.get(event.at('plugin').text()));
  for (const record of [event, category, plugin]) leaveOutOthers(record);
  refuseSecrets(category);
  const { schedule, ...period } = readTiming(event);
  const after = afterOf(event, data);
  if (after !== null && schedule !== '@manually')
    event.reject('it runs both on a schedule and after other events, but a job does only one: copy the event');
  if (schedule !== '@manually' && !event.at('timezone').isSet && (period.timezone ?? usualZone) === undefined)
    event.note(sharedTexts.timezone);
  const inherited = (key: string): string => {
    const [own = '', general = ''] = [event, category].map((one) =>
      one
        .at(key)
        .text()
        .replace(/^(?:0|false)$/, ''),
    );
    return own || general;
  };
  const [retries, delaySeconds] = [countOf(event.at('retries')), countOf(event.at('retry_delay'))];
  const ofEvent = event.at('timezone').text() || (usualZone ?? 'UTC');
  const timezone = textOf(period, 'timezone') || ofEvent;
  const settings = withoutEmpty({
    displayname: title,
    ...(after === null ? { schedule } : { after }),
    ...period,
    timezone,
    ...placeOf(event, data),
    ...overlapOf(event),
    pool: poolOf(category),
    // In Cronicle, this option starts all missed runs, however late they are.
    catchup: event.at('catch_up').flag() ? { policy: 'all', window: '720h' } : null,
    ...(retries === 0 ? {} : { retries, retry: { interval: `${delaySeconds || 1}s` } }),
    notify: notifyOf(event, inherited),
    metadata: withoutEmpty({ category: category.at('title').text(), description: event.at('notes').text() }),
    ...event.at('params').attempt(() => readWork(event, plugin, memoryLimitOf(event, inherited), user), {}),
  });
  const switches = [event.at('enabled').flag(), category.at('enabled').flag(true), plugin.at('enabled').flag(true)];
  return { name: title, isStopped: switches.includes(false), settings };
}

function leaveOutOthers(record: TrackedValue): void {
  record.harmlessKeys({
    'Cronicle uses it for its own records': ['id', 'created', 'modified', 'username', 'api_key', 'salt'],
    'it only affects the pages of Cronicle': ['color', 'gcolor', 'description', 'graph_icon', 'theme', 'silent'],
    'a node waits for its running jobs before it stops': ['detached'],
  });
  if (record.at('debug_sudo').flag())
    record.reject(
      'it runs as another user than its plugin, because of debug_sudo: turn this off, and name this user with --user',
    );
  for (const key of ['concurrent_arg', 'log_expire_days'])
    if (!/^(?:|0|false)$/.test(record.at(key).text()))
      record.note(`${record.at(key).path} is not imported, because Carillon has no counterpart`);
}

/** Returns the value that an event has, or otherwise that of its category. Empty if neither is set. */
type Inherited = (key: string) => string;

function memoryLimitOf(event: TrackedValue, inherited: Inherited): number {
  const [bytes, sustain, cpu] = ['memory_limit', 'memory_sustain', 'cpu_limit', 'cpu_sustain'].map(inherited);
  if (bytes !== '' && sustain !== '') event.note('a run is stopped as soon as it exceeds its memory limit');
  if (cpu !== '')
    event.note('cpu_limit is not imported, because Carillon does not stop jobs that use much processor time');
  if (inherited('log_max_size') !== '')
    event.note('log_max_size is not imported. Carillon does not stop a run because of its output');
  return Number(bytes);
}

function notifyOf(event: TrackedValue, inherited: Inherited): JsonObject | null {
  const hooks = [
    ['web_hook', ['start', 'success', 'failure']],
    // Only cronicle-edge has these.
    ['web_hook_start', ['start']],
    ['web_hook_error', ['failure']],
  ] as const;
  const webhooks = hooks.flatMap(([key, events]) => {
    const url = inherited(key);
    if (url !== '' && !/^https?:\/\//.test(url))
      event.reject(`its ${key} is defined in the configuration of Cronicle: replace it with the URL`);
    return url === '' ? [] : events.map((name) => `${name}:webhook:${url}`);
  });
  if (webhooks.length > 0) event.note(sharedTexts.webhook);
  const to = [
    ...wordsIn(inherited('notify_fail')).map((address) => `failure:mail:${address}`),
    ...wordsIn(inherited('notify_success')).map((address) => `success:mail:${address}`),
    ...webhooks,
  ];
  return to.length === 0 ? null : { to: [DEFAULT, ...new Set(to)] };
}

function poolOf(category: TrackedValue): string | null {
  const size = countOf(category.at('max_children'));
  if (size === 0) return null;
  const [title, id] = [category.at('title').text(), category.at('id').text()];
  const pool = legal(title) === '' ? legal(id) : readableName(title);
  category.note(
    `its category limits concurrent runs, so further runs wait. Set this limit before you apply the jobs: carillon pools set ${pool} ${size}`,
  );
  return pool;
}

/** In Cronicle, an event names the next one. In Carillon, a job names those before it. Null if there are none. */
function afterOf(event: TrackedValue, { events }: Export): JsonObject | null {
  for (const key of ['chain', 'chain_error']) event.at(key).harmless('it becomes "after" in the next job');
  const id = event.at('id').text();
  const parents = events.flatMap((other) => {
    const [onSuccess, onFailure] = [other.chain === id, other.chain_error === id];
    if (id === '' || !(onSuccess || onFailure)) return [];
    return [{ id: textOf(other, 'id'), on: onSuccess && onFailure ? 'end' : onSuccess ? 'success' : 'failure' }];
  });
  const [first] = parents;
  if (first === undefined) return null;
  if (parents.some(({ on }) => on !== first.on))
    event.reject('it runs after the success of one event and the failure of another: copy the event');
  return { jobs: parents.map((parent) => parent.id), when: 'any', on: first.on };
}

function placeOf(event: TrackedValue, { groups, servers }: Export): JsonObject {
  const target = event.at('target').text();
  const isOnAll = event.at('multiplex').flag();
  const algorithm = event.at('algo').text() || 'random';
  const isStaggered = countOf(event.at('stagger')) > 0;
  const group = groups.get(target);
  if (group === undefined) return { tags: { node: target } };
  const members = servers.filter((server) => isMember(server, textOf(group, 'regexp')));
  const [only] = members;
  if (only !== undefined && members.length === 1) return { tags: { node: only } };
  event.note(
    `it runs on nodes with the tag group=${target}. Start the nodes of the server group ${JSON.stringify(textOf(group, 'title'))} with this tag: ${members.join(', ') || 'none'}`,
  );
  if (isOnAll && isStaggered)
    event.reject(`its servers start it at different times: ${manually}, for example with "rollout"`);
  if (isOnAll) return { tags: { group: target } };
  if (algorithm !== 'random' && algorithm !== 'round_robin')
    event.reject(
      `Carillon can't choose its server with ${algorithm}: if any of its servers will do, select "Random" or "Round Robin"`,
    );
  return { tags: { group: `${target}:1` }, placement: algorithm === 'random' ? null : algorithm };
}

function isMember(server: string, expression: string): boolean {
  try {
    return new RegExp(expression).test(server);
  } catch {
    return false;
  }
}

/** The highest `queue_limit`. It is also the default in Cronicle. */
const maxWaiting = 1000;

function overlapOf(event: TrackedValue): JsonObject {
  const [most, queueLimit] = [countOf(event.at('max_children')), countOf(event.at('queue_max'))];
  // With catch-up, Cronicle tries to start each run until it succeeds.
  const [hasQueue, catchesUp] = [event.at('queue').flag(), event.at('catch_up').flag()];
  const waiting = catchesUp ? maxWaiting : hasQueue ? Math.min(queueLimit || maxWaiting, maxWaiting) : 0;
  if (most === 0) return {};
  if (most === 1) return waiting === 0 ? { concurrency: 'forbid' } : { concurrency: 'queue', queue_limit: waiting };
  if (waiting < maxWaiting)
    event.reject(
      `Cronicle skips runs if ${most} are active${hasQueue ? ' and its queue is full' : ''}, but in Carillon, they would wait: if there are never so many, set the concurrency to no limit`,
    );
  return { max_executions: most };
}
