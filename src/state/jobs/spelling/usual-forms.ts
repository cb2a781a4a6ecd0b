import { goDurationMs } from '../../../encoding/go-text.ts';
import { isJsonObject } from '../../../encoding/json-object.ts';
import { withSecondsField } from '../../../schedule/foreign-schedules.ts';
import { goDurationOf } from '../../../schedule/spelled-durations.ts';
import { writeEnvironment } from '../definition/environment-config.ts';
import type { ValueType } from '../executor-keys.ts';
import { executorKeys, keysByName } from '../executor-keys.ts';
import { type FieldType, keyOf, namedFields, type Part } from '../job-fields.ts';
import { rfc3339 } from './local-times.ts';
import { renamedFromKey } from './short-keys.ts';
import { joinTagList } from './tag-lists.ts';

type Values = Readonly<Record<string, unknown>>;

const fieldsByKey = new Map(namedFields.map((field) => [field.key, field]));

/** For keys with an object, the inner key that a single value means, as in `after: extract`. */
export const mainParts: Readonly<Record<string, string>> = {
  after: 'jobs',
  catchup: 'policy',
  retry: 'interval',
  rollout: 'at_once',
};

/**
 * Rewrites values that have an unusual type, but only one possible meaning: `after: extract`, `notify.on: failure`,
 * `headers: {Accept: text/plain}` or `"shell": true`. All other values stay the same. If they are invalid, the decoder
 * rejects them. The keys must be in lower case.
 */
export function withUsualForms(job: Values): Values {
  const entries = Object.entries(job).map(([key, value]): [string, unknown] => {
    const type = fieldsByKey.get(key)?.type;
    if (key === renamedFromKey) return [key, textOf(value)];
    if (type === undefined || value === null) return [key, value];
    if (key === 'schedule' && typeof value === 'string') return [key, usualSchedule(value)];
    if (key === 'tags' && isJsonObject(value)) return [key, mapValues(value, tagValueOf)];
    if (key === 'executor_config' && isJsonObject(value)) return [key, usualSettings(String(job.executor), value)];
    return [key, key === 'rollout' ? withPercentages(usualForm(type, value, key)) : usualForm(type, value, key)];
  });
  return Object.fromEntries(entries);
}

/** Rewrites `at_once: 5%` to `at_once_percent: 5`, and the same for `stop_after`. */
function withPercentages(rollout: unknown): unknown {
  if (!isJsonObject(rollout)) return rollout;
  const entries = Object.entries(rollout).map(([key, value]) => {
    const [, percent] = ['at_once', 'stop_after'].includes(key) ? (/^(\d{1,3}) ?%$/.exec(String(value)) ?? []) : [];
    return percent === undefined ? [key, value] : [`${key}_percent`, Number(percent)];
  });
  return Object.fromEntries(entries);
}

/** Converts the five fields of a crontab, and intervals in days, to a schedule that the API accepts. */
export const usualSchedule = (schedule: string): string => withSecondsField(withGoInterval(schedule));

/** Converts a duration such as `1 h 30 min` or `1,000 days` to the format of the API. Other texts stay the same. */
export function usualDuration(text: string): string {
  if (goDurationMs(text) !== null) return text;
  const plain = text.trim().replace(/(?<=\d),(?=\d{3}\b)/g, '');
  const joined = plain.replace(/(?<=\d) (?=[a-z])|(?<=[a-z]) (?=\d)/g, '');
  return goDurationOf(plain) ?? (goDurationMs(joined) === null ? text : joined);
}

/** Converts a duration to a number of seconds. Other texts stay the same. */
export function usualSeconds(text: string): string {
  const seconds = (goDurationMs(usualDuration(text)) ?? Number.NaN) / 1_000;
  return Number.isInteger(seconds) ? String(seconds) : text;
}

/** Converts intervals such as `@every 1d`, which Dkron rejects. */
function withGoInterval(schedule: string): string {
  const [, interval = '', afterEnd = ''] = /^@every (\S+)( after the last run)?$/.exec(schedule.trim()) ?? [];
  const duration = /[dw]/.test(interval) ? goDurationOf(interval) : null;
  return duration === null ? schedule : `@every ${duration}${afterEnd}`;
}

function usualForm(type: FieldType, value: unknown, key: string): unknown {
  switch (type.kind) {
    case 'text':
      return type.separator === undefined ? textOf(value) : joined(value, type.separator);
    case 'choice':
      return textOf(value);
    case 'duration':
      return typeof value === 'string' ? usualDuration(value) : textOf(value);
    case 'time':
      return typeof value === 'string' ? rfc3339(value, key) : value;
    case 'flag':
      return value === 'true' || value === 'false' ? value === 'true' : value;
    case 'integer':
      return typeof value === 'string' && /^\d{1,15}$/.test(value) ? Number(value) : value;
    case 'texts':
      return listOf(value);
    case 'textMap':
      return isJsonObject(value) ? mapValues(value, type.hasLists ? textOrListOf : textOf) : value;
    case 'textMaps':
      return processorsOf(value);
    case 'parts':
      return partsOf(type.parts, value, key);
    case 'partsList':
      return entriesOf(value).map((entry) => (isJsonObject(entry) ? partsOf(type.parts, entry, '') : entry));
    default:
      return value;
  }
}

const mapValues = (values: Values, convert: (value: unknown, key: string) => unknown): Values =>
  Object.fromEntries(Object.entries(values).map(([key, value]) => [key, convert(value, key)]));

/**
 * Converts booleans and whole numbers to text. Other numbers stay the same, because `1.10` would lose its zero, so the
 * decoder rejects them.
 */
const textOf = (value: unknown): unknown =>
  typeof value === 'boolean' || Number.isSafeInteger(value) ? String(value) : value;

/** Like `textOf`, but also joins a list of texts. */
function joined(value: unknown, separator: string): unknown {
  const texts = [value].flat().map(textOf);
  return texts.length > 0 && texts.every((text) => typeof text === 'string') ? texts.join(separator) : value;
}

function tagValueOf(value: unknown): unknown {
  if (!Array.isArray(value)) return textOf(value);
  const items = value.map(textOf);
  return joinTagList(items) ?? items;
}

/** Like `textOf`, but also converts a list of texts to JSON. */
function textOrListOf(value: unknown): unknown {
  if (!Array.isArray(value)) return textOf(value);
  const texts = value.map(textOf);
  return texts.every((text) => typeof text === 'string') ? JSON.stringify(texts) : value;
}

/** Converts a single text, or names that are separated by commas, to a list. */
function listOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(textOf);
  const text = textOf(value);
  if (typeof text !== 'string' || text === '') return value;
  return /^[\w-]+(?:\s*,\s*[\w-]+)+$/.test(text) ? text.split(/\s*,\s*/) : [text];
}

/** Converts `log` and `[log, syslog]` to processors without settings. */
function processorsOf(value: unknown): unknown {
  if (isJsonObject(value))
    return mapValues(value, (settings) => (isJsonObject(settings) ? mapValues(settings, textOf) : settings));
  const names = listOf(value);
  const isList = Array.isArray(names) && names.length > 0 && names.every((name) => typeof name === 'string');
  return isList ? Object.fromEntries(names.map((name) => [name, {}])) : value;
}

function partsOf(parts: Readonly<Record<string, Part>>, value: unknown, key: string): unknown {
  const main = mainParts[key];
  if (!isJsonObject(value)) return main === undefined ? value : partsOf(parts, { [main]: value }, key);
  const types = new Map(Object.entries(parts).map(([name, part]) => [keyOf(name), part.type]));
  return mapValues(value, (inner, name) => {
    const type = types.get(name.toLowerCase());
    return type === undefined || inner === null ? inner : usualForm(type, inner, '');
  });
}

/** Converts the short forms of `params`: `day`, `[day, month]`, and `{day: monday}` with default values. */
function entriesOf(value: unknown): readonly unknown[] {
  if (!isJsonObject(value))
    return [value].flat().map((entry) => (typeof textOf(entry) === 'string' ? { name: entry } : entry));
  if ('name' in value) return [value];
  return Object.entries(value).map(([name, settings]) => {
    if (settings === null) return { name };
    return isJsonObject(settings) ? { name, ...settings } : { name, default: settings };
  });
}

/** Joins items with commas. Null if an item contains a comma, because the text would then be split differently. */
const listed = (items: readonly unknown[]): string | null => {
  const texts = items.map(textOf);
  return texts.every((text) => typeof text === 'string' && !text.includes(',')) ? texts.join(',') : null;
};

type Writer = (value: readonly unknown[] | Values) => string | null;

const writeList: Writer = (value) => (Array.isArray(value) ? listed(value) : null);

/** How a list or a map is written as text, for the types of settings that allow this. Null if it is impossible. */
const writers: Readonly<Partial<Record<ValueType, Writer>>> = {
  headers: (value) => {
    const lines = pairsOf(value, ': ');
    return lines === null ? null : JSON.stringify(lines);
  },
  variables: (value) => listed(pairsOf(value, '=') ?? [null]),
  // A comma in the options of a mount, as in `/srv:/data:ro,z`, doesn't begin a new mount.
  mounts: (value) =>
    Array.isArray(value) && value.every((mount) => typeof textOf(mount) === 'string') ? value.join(',') : null,
  exitCodes: writeList,
  statuses: writeList,
  command: (value) => (Array.isArray(value) ? commandOf(value) : null),
  jsonMap: (value) => {
    const texts = isJsonObject(value) ? mapValues(value, textOf) : null;
    return texts !== null && Object.values(texts).every((one) => typeof one === 'string')
      ? JSON.stringify(texts)
      : null;
  },
  json: (value) => (findInexactNumber(value) === undefined ? JSON.stringify(value) : null),
};

/** Returns a number that has lost digits when it was parsed, such as an ID with 19 digits. */
export function findInexactNumber(value: unknown): number | undefined {
  if (typeof value === 'number') return Math.abs(value) > Number.MAX_SAFE_INTEGER ? value : undefined;
  const items = typeof value === 'object' && value !== null ? Object.values(value) : [];
  return items.map(findInexactNumber).find((found) => found !== undefined);
}

/** Converts a map, a list of texts, or a list of `{name, value}` to lines such as `NAME=value`. */
function pairsOf(value: readonly unknown[] | Values, separator: string): readonly string[] | null {
  const items = isJsonObject(value) ? Object.entries(value).map(([name, text]) => ({ name, value: text })) : value;
  const lines = (items as readonly unknown[]).map((item) => {
    const parts = (isJsonObject(item) ? [item.name, item.value] : [item]).map(textOf);
    return parts.every((part) => typeof part === 'string') ? parts.join(separator) : null;
  });
  return lines.every((line) => line !== null) ? lines : null;
}

/** Writes the words of a command in quotes where necessary. */
export function commandOf(words: readonly unknown[]): string | null {
  const texts = words.map(textOf);
  if (!texts.every((text) => typeof text === 'string')) return null;
  return texts.map((text) => (/^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`)).join(' ');
}

function writerOf(setting: string): Writer | undefined {
  const type = keysByName.get(setting)?.type;
  return type && writers[type];
}

/** Whether this setting of an executor can also be written as a list or a map. */
export const hasCollectionForm = (setting: string): boolean => writerOf(setting) !== undefined;

/** Converts the settings of an executor to texts. A value that has no such form stays the same. */
export function usualSettings(executor: string, config: Values): Values {
  const settings = mapValues(config, (value, key) => {
    if (typeof value !== 'object' || value === null) return textOf(value);
    return writerOf(key)?.(value as readonly unknown[] | Values) ?? value;
  });
  const { env, ...others } = settings;
  const acceptsCommas = executorKeys.get(executor)?.has('env_json') === true && !('env_json' in config);
  const lines = acceptsCommas && (isJsonObject(env) || Array.isArray(env)) ? pairsOf(env, '=') : null;
  if (lines === null || !lines.every((line) => line.includes('='))) return settings;
  return { ...others, ...writeEnvironment(lines.map((line) => splitAt(line, '='))) };
}

/** Splits a line such as `NAME=value` at the first separator. */
export function splitAt(line: string, separator: string): readonly [name: string, value: string] {
  const at = line.indexOf(separator);
  return [line.slice(0, at), line.slice(at + separator.length)];
}
