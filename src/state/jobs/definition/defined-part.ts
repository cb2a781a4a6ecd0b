import { isJsonObject, type JsonObject } from '../../../encoding/json-object.ts';
import { keyOf, namedFields, type Part } from '../job-fields.ts';

/** Read-only keys in responses. Clients may send them back, so they aren't reported as unknown. */
export const shownKeys: ReadonlySet<string> = new Set([
  'waits_for',
  'runs',
  'missed_runs',
  'usual_ms',
  'paused_after_failures',
  'blocked_by',
  'blocked_nodes',
  'failing_nodes',
  'paused_nodes',
  'next_until',
  'not_repeated',
  'undone_due_time',
  'undone_for',
  'attention',
  'runs_not_done',
  'held_until',
  'paused_steps',
  'runs_after_pause',
  'pause',
  // Upgrading from 0.13: that release sends this with the health of a job.
  'keeps_offsets',
  'verdict',
  'earlier_verdict',
  'verdict_text',
  'stopped_job',
  'is_lost',
  'skips_next',
  'first_due',
  'only_earlier',
  'actions',
  'waiting_deliveries',
  'applied',
]);

const computedKeys: ReadonlySet<string> = new Set([
  ...namedFields.filter((field) => field.isComputed ?? field.isRecorded).map(({ key }) => key),
  ...shownKeys,
]);

/** Whether the key is computed by the server. Such keys are never compared or sent. */
export const isComputedKey = (key: string): boolean => computedKeys.has(key);

/** For these keys, `false` isn't the same as no value. */
export const undecidedFlags: ReadonlySet<string> = new Set(
  namedFields.filter(({ type, unset }) => type.kind === 'flag' && unset !== undefined).map(({ key }) => key),
);

const partsByKey: ReadonlyMap<string, Readonly<Record<string, Part>>> = new Map(
  namedFields.flatMap(({ key, type }) => (type.kind === 'parts' ? [[key, type.parts] as const] : [])),
);

/** Returns the settings of a job from the API, without computed values and keys that have their default. */
export function definedPart(job: JsonObject): JsonObject {
  const defined = Object.entries(job).filter(([key, value]) => {
    // If `after` is set, `parent_job` only repeats the first job in it.
    const isRepeated = key === 'parent_job' && isJsonObject(job.after);
    return !isComputedKey(key) && !isRepeated && !isDefault(key, value);
  });
  return Object.fromEntries(defined);
}

function isDefault(key: string, value: unknown): boolean {
  if (key === 'concurrency' && value === 'allow') return true;
  if (key === 'retries' && value === 0) return true;
  if (value === false && undecidedFlags.has(key)) return false;
  if (Array.isArray(value)) return value.length === 0;
  // An empty `heartbeat` or `retry` turns on the defaults of its parts.
  if (isJsonObject(value)) return Object.keys(value).length === 0 && !partsByKey.has(key);
  return value === null || value === undefined || value === '' || value === false;
}

/** Returns the defaults that the API adds to the object under this key, such as `backoff` in `retry`. */
export function partDefaultsOf(key: string, given: JsonObject = {}): JsonObject {
  const parts = Object.entries(partsByKey.get(key) ?? {});
  const withDefault = parts.filter(([, part]) => part.default !== null && part.default !== false);
  const defaultOf = ({ beside, default: usual }: Part): unknown =>
    beside && given[beside.key] ? beside.default : usual;
  return Object.fromEntries(withDefault.map(([name, part]) => [keyOf(name), defaultOf(part)]));
}

/** Completes the objects of a job with their defaults, as the API does. */
export function withPartDefaults(job: JsonObject): JsonObject {
  const entries = Object.entries(job).map(([key, value]) => {
    const hasParts = isJsonObject(value) && partsByKey.has(key);
    return [key, hasParts ? { ...partDefaultsOf(key, value), ...value } : value];
  });
  return Object.fromEntries(entries);
}
