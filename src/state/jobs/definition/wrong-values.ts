import { isJsonObject } from '../../../encoding/json-object.ts';
import type { JsonKind } from '../../../encoding/json-reader.ts';
import { isSecretName } from '../../secrets/job-secrets.ts';
import { keysByName } from '../executor-keys.ts';

/** An example for each key of a job. Error messages show them. */
export const exampleJob = {
  id: 'backup',
  name: 'backup',
  displayname: 'Nightly backup',
  timezone: 'Europe/Berlin',
  schedule: '0 30 2 * * *',
  owner: 'Ann',
  owner_email: 'ann@example.com',
  success_count: 0,
  error_count: 0,
  last_success: '2027-01-04T09:00:00Z',
  last_error: '2027-01-04T09:00:00Z',
  disabled: true,
  tags: { role: 'web' },
  metadata: { team: 'web' },
  retries: 2,
  dependent_jobs: ['report'],
  parent_job: 'extract',
  processors: { log: {} },
  concurrency: 'forbid',
  executor: 'shell',
  executor_config: Object.fromEntries(
    [...keysByName].flatMap(([name, { example }]) => (example ? [[name, example]] : [])),
  ),
  status: 'success',
  next: '2027-01-04T09:00:00Z',
  ephemeral: true,
  starts_at: '2027-01-04T09:00:00Z',
  expires_at: '2027-12-31T09:00:00Z',
  catchup: { policy: 'once', window: '6h', cap: 10 },
  on_lost: 'rerun',
  queue_limit: 5,
  max_executions: 2,
  latest_only: true,
  hours: '22:00-05:00',
  saved_by_operator: true,
  retry: { interval: '30s', backoff: 2, max_interval: '1h', elsewhere: true },
  retention: { count: 50, age: '720h' },
  notify: {
    on: ['failure'],
    to: ['mail:ann@example.com'],
    repeat: 'once',
    slow_after: '10m',
    overdue_after: '26h',
    done_by: '07:00',
    memory_over: '2GB',
    cpu_over: '1h',
    faster_than: '30s',
    after_failures: 3,
  },
  placement: 'least_loaded',
  pool: 'database',
  clock_change: 'once',
  calendars: { except: ['holidays'], only: ['workdays'] },
  params: [{ name: 'day', default: 'monday', choices: ['monday', 'friday'], help: 'Day to import', required: true }],
  env_secrets: { DB_PASSWORD: 'db-password' },
  after: { jobs: ['extract'], when: 'all', on: 'success', within: '12h' },
  rollout: { at_once: 1, stop_after: 2 },
  per_node: true,
  pause_after_failures: 10,
  priority: 'high',
  run_timeout: '2h',
  heartbeat: { grace: '10m', timeout: '2h' },
  trigger: { from: 'github', secret: 'deploy-hook', when: { ref: 'refs/heads/main' }, params: { commit: 'after' } },
} as const;

const firstKeys = (value: Readonly<Record<string, unknown>>): object =>
  Object.fromEntries(Object.entries(value).slice(0, MAX_KEYS));

/** Returns the example for a key, or undefined. Keys of lists, such as `params`, refer to their entries. */
function exampleOf(path: readonly string[]): unknown {
  let value: unknown = exampleJob;
  for (const key of path) {
    if (Array.isArray(value)) [value] = value;
    value = isJsonObject(value) && Object.hasOwn(value, key) ? value[key] : undefined;
  }
  return value;
}

type WantedKind = JsonKind | 'time';

const nouns: Readonly<Record<WantedKind, string>> = {
  string: 'a string',
  number: 'a whole number',
  bool: 'true or false',
  object: 'an object',
  array: 'a list',
  null: 'null',
  time: 'a time',
};

const shownCharacters = 60;

/** Keys with maps whose values can be any text, such as `"true"`. */
const freeTexts: ReadonlySet<string> = new Set(['tags', 'metadata', 'executor_config', 'processors']);

/** A value of the wrong type. */
export interface WrongValue {
  /** The keys that lead to the value. Empty for the job itself. */
  readonly path: readonly string[];
  readonly wanted: WantedKind;
  readonly found: JsonKind;
  /** The value as JSON. */
  readonly json: string;
  /** Whether the value is an entry of the list at `path`. */
  readonly isEntry?: boolean | undefined;
}

const hasCommaInString = (json: string): boolean =>
  [...json.matchAll(/"(?:[^"\\]|\\.)*"/g)].some(([text]) => text.includes(','));

/** Explains what is wrong with a value, and what it should look like. */
export function describeWrongValue({ path, wanted, found, json, isEntry = false }: WrongValue): string {
  // Without such a comma, a map or list would have been converted to a string.
  if (path.join('.') === 'executor_config.env' && hasCommaInString(json))
    return `a value in env contains a comma, but commas separate the variables. Set this variable in the command, or store its value with carillon vars set, and write \${var.NAME}`;
  const name = path.length === 0 ? 'a job' : `${isEntry ? 'each entry of ' : ''}${path.join('.')}`;
  const example = suggested(path, { wanted, found, json, isEntry });
  const form = wanted === 'bool' ? nouns.bool : `${nouns[wanted]} such as ${example}`;
  const isHidden = path.some(isSecretName) || (found !== 'bool' && isSecretName(json));
  const shown = json.length > shownCharacters ? `${json.slice(0, shownCharacters)}…` : json;
  return `${name} must be ${form}, but is ${isHidden ? nouns[found] : shown}`;
}

/** Returns the given value in the right form if it is obvious. Otherwise, returns a general example. */
function suggested(path: readonly string[], { wanted, found, json, isEntry }: Omit<WrongValue, 'path'>): string {
  const isSimple = json.length <= shownCharacters && !path.some(isSecretName) && !isSecretName(json);
  const general = exampleOf(path);
  const example = isEntry && Array.isArray(general) ? general[0] : general;
  const isKnown = typeof example !== 'object' || wanted === (Array.isArray(example) ? 'array' : 'object');
  const isText = path.length > 1 && freeTexts.has(path[0] ?? '');
  if (isText && (found === 'number' || found === 'bool') && isSimple) return JSON.stringify(json);
  if (wanted === 'array' && found === 'string' && isSimple && path[0] !== 'params') return `[${json}]`;
  if (path.length === 0) return '{"name": "backup", "schedule": "@daily"}';
  return example === undefined || !isKnown ? '"text"' : spaced(example);
}

/** Maximum number of keys that an error message shows in its example of a JSON object. */
const MAX_KEYS = 2;

/** Writes the first keys of an object, or another value, as JSON with a space after each comma and colon. */
const spaced = (value: unknown): string =>
  JSON.stringify(value, (_, part) => (isJsonObject(part) ? firstKeys(part) : part), 1)
    .replace(/\n\s*/g, ' ')
    .replace(/([[{]) | (?=[\]}])/g, '$1');
