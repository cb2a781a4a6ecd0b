import type { SubmittedJob } from '../../../../../dist/api-types.d.ts';
import { flatValues } from '../../../../encoding/json-object.ts';
import { notForHeartbeats } from '../../../../state/inbound/job-rules.ts';
import { lacksModeForSecrets } from '../../../../state/jobs/definition/placeholder-modes.ts';
import { placeholderModeKey } from '../../../../state/jobs/executor-keys.ts';
import { importKeys } from '../../../../state/jobs/import-keys.ts';
import { keyOf } from '../../../../state/jobs/job-fields.ts';
import { DEFAULT, NOBODY } from '../../../../state/notifications/job-recipients.ts';
import { readAddresses } from '../../../../state/notifications/recipients.ts';
import { readInterval } from '../../../format/schedule-text.ts';

/** A job in the form. It only contains settings that differ from their defaults. */
export type Draft = Readonly<Record<string, unknown>>;

export const isMap = (value: unknown): value is Draft =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const isNothing = (value: unknown): boolean =>
  value === null ||
  value === undefined ||
  value === '' ||
  (Array.isArray(value) && value.length === 0) ||
  (isMap(value) && Object.keys(value).length === 0);

/** The keys that are replaced together if the user selects another kind of trigger, or another kind of work. */
export const timingKeys = ['schedule', 'parent_job', 'after'];
export const actionKeys = ['executor', 'executor_config', 'heartbeat'];

/** The other keys that a heartbeat can't have, because they concern runs that Carillon starts. */
export const startKeys = [...notForHeartbeats.map(keyOf), 'concurrency', 'queue_limit', 'latest_only'].filter(
  (key) => !timingKeys.includes(key) && !actionKeys.includes(key),
);

export const isHeartbeat = (draft: Draft): boolean => isMap(draft.heartbeat);

export function valueAt(draft: Draft, path: string): unknown {
  return path.split('.').reduce<unknown>((value, key) => (isMap(value) ? value[key] : undefined), draft);
}

export const textAt = (draft: Draft, path: string): string => {
  const value = valueAt(draft, path);
  return value === undefined || value === null || isMap(value) ? '' : String(value);
};

/**
 * Returns the draft with a changed setting. Empty values and empty maps are removed. Only a processor or a heartbeat may
 * be an empty map, which means that it has no settings.
 */
export function withValue(draft: Draft, path: string, value: unknown, keepsEmptyMaps = false): Draft {
  const [key = '', ...rest] = path.split('.');
  const inner = draft[key];
  const next =
    rest.length === 0 ? value : withValue(isMap(inner) ? inner : {}, rest.join('.'), value, key === 'processors');
  if (isNothing(next) && !((keepsEmptyMaps || key === 'heartbeat') && isMap(next))) {
    return Object.fromEntries(Object.entries(draft).filter(([name]) => name !== key));
  }
  return { ...draft, [key]: next };
}

/**
 * Returns a copy of a job, without the metadata that identifies its origin. `carillon jobs import` would
 * otherwise confuse the copy with the original.
 */
export const copyOf = (draft: Draft): Draft =>
  [...importKeys].reduce<Draft>(
    (copy, key) => withValue(copy, `metadata.${key}`, undefined),
    withValue(draft, 'name', `${textAt(draft, 'name')}-copy`),
  );

const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);

export interface Change {
  readonly path: string;
  /** The previous value. Undefined if the setting didn't exist. */
  readonly before: string | undefined;
  readonly after: string | undefined;
}

/** Returns the settings that differ between two versions of a job. */
export function changes(before: Draft, after: Draft): readonly Change[] {
  const old = new Map(flatValues(before));
  const fresh = new Map(flatValues(after));
  return [...new Set([...fresh.keys(), ...old.keys()])]
    .map((path) => ({ path, before: old.get(path), after: fresh.get(path) }))
    .filter((change) => change.before !== change.after);
}

/**
 * `owner_email` alone would replace the default recipients. So the recipients follow it, together with `default`, until
 * the user edits them.
 */
export function withTeamRecipients(draft: Draft, before: Draft): Draft {
  const recipientsFor = (job: Draft): readonly string[] | undefined => {
    const email = textAt(job, 'owner_email');
    return email === '' ? undefined : [DEFAULT, ...readAddresses(email).addresses.map((address) => `mail:${address}`)];
  };
  const follows =
    draft.owner_email !== before.owner_email && isSame(valueAt(before, 'notify.to'), recipientsFor(before));
  return follows ? withValue(draft, 'notify.to', recipientsFor(draft)) : draft;
}

/** The events that are selected automatically when the user adds the first recipient of notifications. */
const usualEvents = ['failure'];

/**
 * Without `notify`, the address in `owner_email` is notified of each run, as in Dkron. For a new job, that is rarely
 * wanted.
 */
export function withEvents(draft: Draft, before: Draft, isNew: boolean): Draft {
  if ([valueAt(draft, 'notify.to')].flat().includes(DEFAULT)) return draft;
  const isFirst = (path: string): boolean => valueAt(before, path) === undefined && valueAt(draft, path) !== undefined;
  const hasRecipients = (job: Draft): boolean =>
    String(valueAt(job, 'notify.to')) !== NOBODY && (valueAt(job, 'notify.to') ?? job.owner_email) !== undefined;
  // The events were selected for the recipients that are now removed.
  if (hasRecipients(before) && !hasRecipients(draft) && isSame(valueAt(draft, 'notify.on'), usualEvents))
    return withValue(draft, 'notify.on', undefined);
  const hadRecipients = hasRecipients(before) && !isFirst('notify.to');
  const isAdded = hasRecipients(draft) && !hadRecipients && (isNew || valueAt(draft, 'notify.to') !== undefined);
  return isAdded && valueAt(draft, 'notify.on') === undefined ? withValue(draft, 'notify.on', usualEvents) : draft;
}

/** Returns the events about which the job's recipients are notified, even if `notify.on` doesn't list them. */
export function eventsOf(draft: Draft): readonly unknown[] {
  const listed = valueAt(draft, 'notify.on');
  if (Array.isArray(listed)) return listed;
  const hasOnlyOwner = draft.notify === undefined && draft.owner_email !== undefined;
  return hasOnlyOwner ? [] : usualEvents;
}

/** Returns the draft as a request body. Its values may have wrong types, because the server checks them. */
export const bodyOf = (draft: Draft): SubmittedJob => ({ name: '', ...withStatedSecrets(draft) });

/** Somebody who types `${secret.NAME}` into the form means the secret. */
function withStatedSecrets(draft: Draft): Draft {
  const config = isMap(draft.executor_config) ? draft.executor_config : {};
  const texts = Object.fromEntries(Object.entries(config).map(([key, value]) => [key, String(value)]));
  if (!lacksModeForSecrets(String(draft.executor), texts)) return draft;
  return { ...draft, executor_config: { ...config, [placeholderModeKey]: 'strict' } };
}

const quoted = String.raw`"(?:[^"\\]|\\.)*"`;
/** A list of texts in JSON, as in the conditions of a webhook. Its commas don't separate pairs. */
const list = String.raw`\[\s*${quoted}(?:\s*,\s*${quoted})*\s*\]`;
const wholeList = new RegExp(`^${list}$`);
const onePair = new RegExp(
  String.raw`\s*(${quoted}(?=\s*=)|[^=,\n]*)(?:=[^\S\n]*((?:${quoted}|${list})(?=\s*(?:[,\n]|$))|[^,\n]*))?(?:[,\n]|$)`,
  'g',
);

/** Parses `a=1, b="2, 3"` to a map. A word without `=` gets an empty value. */
export function readPairs(text: string): Readonly<Record<string, string>> {
  const pairs = [...text.matchAll(onePair)].map(
    ([, key = '', value = '']) => [unquoted(key), unquoted(value)] as const,
  );
  return Object.fromEntries(pairs.filter(([key]) => key !== ''));
}

export const writePairs = (value: unknown): string =>
  isMap(value)
    ? Object.entries(value)
        .map(([key, one]) => `${quotedIf(/[=,\n"]|^\s|\s$/, key)}=${writeValue(String(one))}`)
        .join(', ')
    : '';

const writeValue = (text: string): string => (wholeList.test(text) ? text : quotedIf(/[,\n]|^["\s]|\s$/, text));

/** Adds quotes and escapes as in JSON, if the text contains special characters. */
const quotedIf = (special: RegExp, text: string): string => (special.test(text) ? JSON.stringify(text) : text);

function unquoted(text: string): string {
  const trimmed = text.trim();
  if (!/^".*"$/s.test(trimmed)) return trimmed;
  try {
    return String(JSON.parse(trimmed));
  } catch {
    return trimmed;
  }
}

export const readLines = (text: string): readonly string[] =>
  text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '');

export const writeLines = (value: unknown): string => (Array.isArray(value) ? value.join('\n') : '');

export type Kind = 'cron' | 'every' | 'once' | 'parent' | 'webhook' | 'manual';

/** Returns the type of schedule that a job has. Schedules for which the form has no fields are edited as text. */
export function kindOf(draft: Draft): Kind {
  if (textAt(draft, 'parent_job') !== '' || isMap(draft.after)) return 'parent';
  const schedule = textAt(draft, 'schedule').trim();
  if (isMap(draft.trigger) && (schedule === '' || schedule === '@manually')) return 'webhook';
  if (readInterval(schedule) !== null) return 'every';
  if (/^@at(?: [^;]*)?$/.test(schedule)) return 'once';
  return schedule === '@manually' ? 'manual' : 'cron';
}
