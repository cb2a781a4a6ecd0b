import { stringify } from 'yaml';
import { isJsonObject, type JsonObject } from '../../../encoding/json-object.ts';
import { renamedFromKey } from '../../../state/jobs/definition/file-format.ts';
import { findNearest } from '../../../state/jobs/definition/job-warnings.ts';
import { placeholderModeKey } from '../../../state/jobs/definition/placeholder-modes.ts';
import { withUsualForms } from '../../../state/jobs/definition/usual-forms.ts';
import { configKeys } from '../../../state/jobs/executor-keys.ts';
import { resolveConfigKey } from '../../../state/jobs/executors.ts';
import { keyOf, namedFields } from '../../../state/jobs/job-fields.ts';
import { withJsonContentType } from './json-body.ts';
import { withShortKeyDefaults } from './short-keys.ts';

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

/** What a key of another tool means: the settings that replace it. Null if the value makes no sense for the key. */
type Meaning = (value: unknown) => JsonObject | null;

const setting =
  (key: string, convert: (value: unknown) => unknown = (value) => value): Meaning =>
  (value) => {
    const converted = convert(value);
    return converted === null ? null : { [key]: converted };
  };
const config =
  (key: string, convert?: (value: unknown) => unknown): Meaning =>
  (value) => {
    const inner = setting(key, convert)(value);
    return inner === null ? null : { executor_config: inner };
  };

/** A number without a unit. */
const inUnit =
  (unit: string) =>
  (value: unknown): unknown =>
    typeof value === 'number' || (typeof value === 'string' && /^\d+$/.test(value)) ? `${value}${unit}` : value;
const seconds = inUnit('s');
const negated = (value: unknown): unknown => ({ true: false, false: true })[String(value).toLowerCase()] ?? null;
const lower = (value: unknown): unknown => (typeof value === 'string' ? value.toLowerCase() : value);
const every = (value: unknown): unknown => `@every ${seconds(value)}`;

/** Keys of other tools that have exactly one meaning, but a different form. */
const meanings: Readonly<Record<string, Meaning>> = {
  // What the job does
  command: config('command'),
  cmd: config('command'),
  script: config('command'),
  run: config('command'),
  bashcommand: config('command'),
  execstart: config('command'),
  env: config('env'),
  environment: config('env'),
  timeout: config('timeout', seconds),
  timeoutseconds: config('timeout', seconds),
  timeoutminutes: config('timeout', inUnit('m')),
  activedeadlineseconds: config('timeout', seconds),
  cwd: config('cwd'),
  workdir: config('cwd'),
  workingdir: config('cwd'),
  workingdirectory: config('cwd'),
  image: config('image'),
  volumes: config('mounts'),
  url: config('url'),
  method: config('method'),
  headers: config('headers'),
  body: config('body'),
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

const sameFor = (keys: string, example: JsonObject): Readonly<Record<string, JsonObject>> =>
  Object.fromEntries(keys.split(' ').map((key) => [key, example]));

/** Keys of other tools for which Carillon needs a decision, with an example of how to write it. */
const examples: Readonly<Record<string, JsonObject>> = {
  email: { notify: { on: ['failure'], to: ['mail:ann@example.com'] } },
  emails: { notify: { on: ['failure'], to: ['mail:ann@example.com'] } },
  mailto: { notify: { on: ['failure'], to: ['mail:ann@example.com'] } },
  emailonfailure: { notify: { on: ['failure'], to: ['mail:ann@example.com'] } },
  onfailure: { notify: { on: ['failure'], to: ['mail:ann@example.com'] } },
  node: { tags: { role: 'web' } },
  nodes: { tags: { role: 'web' } },
  host: { tags: { role: 'web' } },
  hosts: { tags: { role: 'web' } },
  runson: { tags: { role: 'web' } },
  nodeselector: { tags: { role: 'web' } },
  queue: { pool: 'database' },
  secrets: { env_secrets: { DB_PASSWORD: 'db-password' } },
  inputs: { params: [{ name: 'day', default: 'monday' }] },
  parameters: { params: [{ name: 'day', default: 'monday' }] },
  args: { executor_config: { command: 'backup --full' } },
  priorityclassname: { priority: 'high' },
  priorityweight: { priority: 'high' },
  nice: { priority: 'low' },
  user: { executor_config: { su: 'backup' } },
  on: { schedule: '0 0 6 * * *' },
  catchupwindow: { catchup: { policy: 'once', window: '6h' } },
  steps: { executor_config: { command: 'first && second' } },
  tasks: { name: 'second', after: 'first' },
  ...sameFor('team teams maintainer author contact responsible', { owner: 'billing' }),
  ...sameFor('overlap overlaps onoverlap allowoverlap concurrent parallel singleton exclusive lock', {
    concurrency: 'forbid',
  }),
  ...sameFor('attempts maxattempts tries maxtries retrycount retrylimit numretries', { retries: 3 }),
  ...sameFor('notification notifications alert alerts slack webhook', {
    notify: { on: ['failure'], to: ['webhook:chat'] },
  }),
  ...sameFor('at time when frequency', { schedule: '0 30 2 * * *' }),
  ...sameFor('holidays calendar', { calendars: { except: ['holidays'] } }),
  ...sameFor('history keep', { retention: { count: 50 } }),
  ...sameFor('memory memorylimit', { mem_limit: '512MB' }),
  ...sameFor('dst', { clock_change: 'once' }),
  ...sameFor('enabled active', { disabled: true }),
};

const plain = (key: string): string => key.toLowerCase().replace(/[-_ ]/g, '');
const knownKeys: ReadonlyMap<string, string> = new Map([
  ...namedFields.map(({ key }) => [plain(key), key] as const),
  ...Object.entries(renames),
]);

/** Returns Carillon's name of a key, such as `parent_job` for `parentJob`. Undefined if there is none. */
export const ownName = (key: string): string | undefined => knownKeys.get(plain(key));

export interface OwnKeys {
  readonly job: JsonObject;
  /** What is wrong with the keys. Empty if all of them are known. */
  readonly problems: readonly string[];
  readonly warnings: readonly string[];
}

/**
 * Rewrites keys that people know from other tools, such as `command`, `env` or `depends_on`, and keys of Carillon in a
 * different spelling, such as `parentJob`. Settings of the executor are moved into `executor_config`.
 */
export function withOwnKeys(given: JsonObject): OwnKeys {
  const problems: string[] = [];
  const job = new Map<string, unknown>();
  const add = (key: string, members: JsonObject): void => {
    for (const [name, value] of Object.entries(members)) {
      const before = job.get(name);
      const isMerged = isJsonObject(before) && isJsonObject(value) && !Object.keys(value).some((one) => one in before);
      if (before !== undefined && !isMerged) problems.push(`the key "${key}" sets ${pathOf(members)} a second time`);
      else job.set(name, isMerged ? { ...before, ...value } : value);
    }
  };
  // The keys of Carillon come first, so that a problem is reported for the other one.
  for (const [key, value] of Object.entries(given)) {
    const name = ownName(key);
    if (name !== undefined) add(key, { [name]: value });
  }
  problems.push(...confusedRetryKeys(Object.fromEntries(job)));
  const long = job.get('executor_config');
  const others = Object.entries(given).filter(([key]) => ownName(key) === undefined);
  const isInferred = others.length > 0 && !job.has('executor');
  const undecided: [string, unknown][] = [];
  const decided: [string, JsonObject][] = [];
  for (const [key, value] of others) {
    const members = Object.hasOwn(meanings, plain(key)) ? meanings[plain(key)]?.(value) : undefined;
    if (members !== undefined && members !== null) decided.push([key, members]);
    else undecided.push([key, value]);
  }
  const settings = [long, ...decided.map(([, members]) => members.executor_config)].flatMap(keysOf);
  if (isInferred) add('executor', executorFor(settings));
  const executor = String(job.get('executor'));
  const isIgnored = (name: string): boolean =>
    name !== placeholderModeKey && configKeys.get(executor)?.includes(name) === false;
  const ignored: string[] = [];
  for (const [key, members] of decided) {
    if (keysOf(members.executor_config).some(isIgnored)) ignored.push(key);
    else add(key, members);
  }
  for (const [key, value] of undecided) {
    const name = settingName(executor, key);
    if (name !== undefined) add(key, { executor_config: { [name]: value } });
    else problems.push(describeUnknownKey(key, executor));
  }
  const isShort = (name: string): boolean => !isJsonObject(long) || !Object.hasOwn(long, name);
  const described = withJsonContentType(withUsualForms(Object.fromEntries(job)), job.get('executor_config'));
  const completed = withShortKeyDefaults(described.job, isShort, isInferred);
  const warnings = ignored.map(
    (key) => `${JSON.stringify(key)} is ignored, because the job uses the executor ${executor}: remove this key`,
  );
  return {
    job: completed.job,
    warnings: [...warnings, ...described.warnings, ...completed.warnings],
    problems: [...problems, ...described.problems],
  };
}

const keysOf = (value: unknown): readonly string[] => (isJsonObject(value) ? Object.keys(value) : []);

/** Returns the name that a key has in `executor_config`. Undefined if the executor has no such setting. */
function settingName(executor: string, key: string): string | undefined {
  const base = resolveConfigKey(executor, key);
  const name = configKeys.get(executor)?.find((known) => plain(known) === plain(base));
  return name === undefined ? undefined : name + key.slice(base.length);
}

/** For example `executor_config.command`. */
const pathOf = (members: JsonObject): string =>
  Object.entries(members)
    .map(([key, value]) => (isJsonObject(value) ? `${key}.${Object.keys(value).join(', ')}` : key))
    .join(', ');

/** The paths of keys such as `slow_after`, which end up next to the name if their indentation is missing. */
const innerKeys: ReadonlyMap<string, string> = new Map(
  namedFields.flatMap(({ key, type }) =>
    Object.keys(type.kind === 'parts' ? type.parts : {}).map((name) => [plain(name), `${key}.${keyOf(name)}`] as const),
  ),
);

/** `retry` and `retries` are easily confused, and the error about the value wouldn't name the other key. */
function confusedRetryKeys({ retry, retries }: JsonObject): readonly string[] {
  const countKey = keysOf(retry).find((key) =>
    /^(?:max)?(?:count|attempts|retries|tries|times|limit)?$/.test(plain(key)),
  );
  const count = isJsonObject(retry) ? retry[countKey ?? ''] : retry;
  if (/^\d+$/.test(String(count)))
    return [`"retry" only sets the delays. For the number of retries, write retries: ${count}`];
  const isDelay = isJsonObject(retries) || /^\d+[smhd]$/.test(String(retries));
  return isDelay ? ['"retries" is only the number of retries. For their delays, write retry: {interval: 30s}'] : [];
}

function describeUnknownKey(key: string, executor: string): string {
  const example = Object.hasOwn(examples, plain(key)) ? examples[plain(key)] : undefined;
  if (example === undefined) {
    const nearest = findNearest(key, [...knownKeys.values(), ...(configKeys.get(executor) ?? [])]);
    const meant = innerKeys.get(plain(key)) ?? nearest;
    const advice = meant === undefined ? 'docs/api/jobs.md lists all keys of a job' : `did you mean ${meant}?`;
    return `unknown key ${JSON.stringify(key)}: ${advice}`;
  }
  const yaml = stringify(example, { lineWidth: 0 }).trimEnd();
  return `unknown key ${JSON.stringify(key)}. Write it like this:\n${yaml.replace(/^/gm, '    ')}`;
}

/** If the job doesn't name its executor, the settings show which one is meant. */
function executorFor(settings: readonly string[]): JsonObject {
  if (settings.includes('image')) return { executor: 'container' };
  if (settings.includes('url')) return { executor: 'http' };
  return settings.includes('command') ? { executor: 'shell' } : {};
}
