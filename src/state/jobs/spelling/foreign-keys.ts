import { findNearest } from '../../../common/nearest-word.ts';
import { isJsonObject, type JsonObject } from '../../../encoding/json-object.ts';
import { configKeys, placeholderModeKey } from '../executor-keys.ts';
import { keyOf, namedFields } from '../job-fields.ts';
import { describeMisplacedKey } from './misplaced-keys.ts';
import { config, inUnit, type Meaning, renamedFromKey, seconds, setting, shortKeys } from './short-keys.ts';

/** Names that keys of Carillon have in other tools. They are compared in lower case, without `-` and `_`. */
const renames: Readonly<Record<string, string>> = {
  cron: 'schedule',
  crontab: 'schedule',
  cronexpression: 'schedule',
  scheduleinterval: 'schedule',
  oncalendar: 'schedule',
  tz: 'timezone',
  startdate: 'starts_at',
  enddate: 'expires_at',
  suspend: 'disabled',
  suspended: 'disabled',
  paused: 'disabled',
  dependson: 'after',
  needs: 'after',
  upstream: 'after',
  maxretries: 'retries',
  backofflimit: 'retries',
  maxconsecutivefaileddagruns: 'pause_after_failures',
  maxactiveruns: 'max_executions',
  maxinstances: 'max_executions',
  title: 'displayname',
  labels: 'metadata',
  dagid: 'name',
  renamedfrom: renamedFromKey,
  formername: renamedFromKey,
  previousname: renamedFromKey,
};

const negated = (value: unknown): unknown => ({ true: false, false: true })[String(value).toLowerCase()] ?? null;
const lower = (value: unknown): unknown => (typeof value === 'string' ? value.toLowerCase() : value);
const every = (value: unknown): unknown => `@every ${seconds(value)}`;

/** Keys of other tools that have exactly one meaning, but a different form. */
const meanings: Readonly<Record<string, Meaning>> = {
  // What the job does
  cmd: config('command'),
  run: config('command'),
  bashcommand: config('command'),
  execstart: config('command'),
  environment: config('env'),
  timeoutseconds: config('timeout', seconds),
  timeoutminutes: config('timeout', inUnit('m')),
  activedeadlineseconds: config('timeout', seconds),
  workdir: config('cwd'),
  workingdir: config('cwd'),
  workingdirectory: config('cwd'),
  volumes: config('mounts'),
  [placeholderModeKey]: config(placeholderModeKey),
  // When it runs
  interval: setting('schedule', every),
  every: setting('schedule', every),
  enabled: setting('disabled', negated),
  active: setting('disabled', negated),
  startingdeadlineseconds: (value) => ({ catchup: { policy: 'once', window: seconds(value) } }),
  // How it runs
  concurrencypolicy: setting('concurrency', lower),
  retrydelay: (value) => ({ retry: { interval: seconds(value) } }),
  retryinterval: (value) => ({ retry: { interval: seconds(value) } }),
  // About the job
  description: (value) => ({ metadata: { description: value } }),
};

const sameFor = (keys: string, example: string): Readonly<Record<string, string>> =>
  Object.fromEntries(keys.split(' ').map((key) => [key, example]));

/** Keys of other tools for which Carillon needs a decision, with an example of how to write it. */
const examples: Readonly<Record<string, string>> = {
  ...sameFor(
    'email emails mailto emailonfailure onfailure',
    'notify:\n  on:\n    - failure\n  to:\n    - mail:ann@example.com',
  ),
  ...sameFor('node host', 'node: web1'),
  ...sameFor('nodes hosts runson nodeselector', 'tags:\n  role: web'),
  queue: 'pool: database',
  ...sameFor('allowedhours timewindow runwindow maintenancewindow', 'hours: 22:00-05:00'),
  secrets: 'env_secrets:\n  DB_PASSWORD: db-password',
  ...sameFor('inputs parameters', 'params:\n  - name: day\n    default: monday'),
  args: 'command: backup --full',
  ...sameFor('priorityclassname priorityweight', 'priority: high'),
  nice: 'command: nice -n 19 backup --full',
  ionice: 'command: ionice -c 3 backup --full',
  user: 'su: backup',
  on: 'schedule: 0 6 * * *',
  catchupwindow: 'catchup:\n  policy: once\n  window: 6h',
  ...sameFor(
    'steps stages',
    'jobs:\n  - name: first\n    schedule: 30 2 * * *\n    command: ./first.sh\n  - name: second\n    after: first\n    placement: parent\n    command: ./second.sh',
  ),
  tasks: 'name: second\nafter: first',
  ...sameFor('team teams maintainer author contact responsible', 'owner: billing'),
  ...sameFor(
    'overlap overlaps onoverlap allowoverlap concurrent parallel singleton exclusive lock',
    'concurrency: forbid',
  ),
  ...sameFor('attempts maxattempts tries maxtries retrycount retrylimit numretries', 'retries: 3'),
  ...sameFor(
    'notification notifications alert alerts slack webhook',
    'notify:\n  on:\n    - failure\n  to:\n    - webhook:chat',
  ),
  ...sameFor('at time when frequency', 'schedule: 30 2 * * *'),
  ...sameFor('holidays calendar', 'calendars:\n  except:\n    - holidays'),
  ...sameFor('history keep', 'retention:\n  count: 50'),
  ...sameFor('memory memorylimit', 'mem_limit: 512MB'),
  dst: 'clock_change: once',
  ...sameFor('enabled active', 'disabled: true'),
};

/** Returns a key in the form in which keys are compared. */
export const plain = (key: string): string => key.toLowerCase().replace(/[-_ ]/g, '');
const knownKeys: ReadonlyMap<string, string> = new Map([
  ...namedFields.map(({ key }) => [plain(key), key] as const),
  ...Object.entries(renames),
]);

/** Returns Carillon's name of a key, such as `parent_job` for `parentJob`. Undefined if there is none. */
export const ownName = (key: string): string | undefined => knownKeys.get(plain(key));

const allMeanings: ReadonlyMap<string, Meaning | undefined> = new Map([
  ...Object.entries(meanings),
  ...Object.entries(shortKeys).map(([key, { meaning }]) => [plain(key), meaning] as const),
]);

/** Returns the keys of the API that a key with this value stands for. Null if that depends on the executor, or is unknown. */
export const meaningOf = (key: string, value: unknown): JsonObject | null =>
  allMeanings.get(plain(key))?.(value) ?? null;

/** The paths of keys such as `slow_after`, which end up next to the name if their indentation is missing. */
const innerKeys: ReadonlyMap<string, string> = new Map(
  namedFields.flatMap(({ key, type }) =>
    Object.keys(type.kind === 'parts' ? type.parts : {}).map((name) => [plain(name), `${key}.${keyOf(name)}`] as const),
  ),
);

/** `retry` and `retries` are easily confused, and the error about the value wouldn't name the other key. */
export function confusedRetryKeys({ retry, retries }: JsonObject): readonly string[] {
  const countKey = Object.keys(isJsonObject(retry) ? retry : {}).find((key) =>
    /^(?:max)?(?:count|attempts|retries|tries|times|limit)?$/.test(plain(key)),
  );
  const count = isJsonObject(retry) ? retry[countKey ?? ''] : retry;
  if (/^\d+$/.test(String(count)))
    return [`"retry" only sets the delays. For the number of retries, write retries: ${count}`];
  const isDelay = isJsonObject(retries) || /^\d+[smhd]$/.test(String(retries));
  return isDelay ? ['"retries" is only the number of retries. For their delays, write retry: {interval: 30s}'] : [];
}

export function describeUnknownKey(key: string, executor: string): string {
  const example = Object.hasOwn(examples, plain(key)) ? examples[plain(key)] : undefined;
  if (example === undefined) {
    const nearest = findNearest(key, [
      ...knownKeys.values(),
      ...Object.keys(shortKeys),
      ...(configKeys.get(executor) ?? []),
    ]);
    const meant = (Object.hasOwn(shortKeys, key) ? undefined : innerKeys.get(plain(key))) ?? nearest;
    const misplaced = meant === key ? describeMisplacedKey(key, executor) : null;
    if (misplaced !== null) return misplaced;
    const advice = meant === undefined ? 'docs/api/jobs.md lists all keys of a job' : `did you mean ${meant}?`;
    return `unknown key ${JSON.stringify(key)}: ${advice}`;
  }
  const problem = Object.hasOwn(shortKeys, plain(key))
    ? `${JSON.stringify(key)} must have a single value`
    : `unknown key ${JSON.stringify(key)}`;
  return `${problem}. Write it like this:\n${example.replace(/^/gm, '    ')}`;
}
