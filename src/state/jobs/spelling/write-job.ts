import { isJsonObject, type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { listIn } from '../../inbound/conditions.ts';
import { definedPart, partDefaultsOf, withPartDefaults } from '../definition/defined-part.ts';
import { hasTimeoutInSeconds } from '../executor-keys.ts';
import { hoursSeparator } from '../job-fields.ts';
import { impliedPartsOf, impliedSettings } from './implied-settings.ts';
import { readJob } from './read-job.ts';
import { headerRows, variableRows } from './rows.ts';
import { shortKeys } from './short-keys.ts';
import { withTagLists } from './tag-lists.ts';
import { mainParts } from './usual-forms.ts';

/** Proposes a shorter spelling of a job. It may have another meaning. */
type Shortening = (job: JsonObject) => JsonObject;

/**
 * Writes a job of the API in the short spelling, so that `readJob` returns the same job. The writer has no rules about
 * meanings: it proposes shorter spellings, and keeps those that the reader reads as this job. So a setting stays in
 * `executor_config` if the short key would add a default that the job doesn't have.
 */
export function writeJob(job: JsonObject): JsonObject {
  const long = definedPart(job);
  const wanted = normalText(long);
  const isSameJob = (written: JsonObject): boolean => {
    const read = readJob(written);
    return read.problems.length === 0 && normalText(read.job) === wanted;
  };
  const shortenings = shorteningsFor(long);
  // Most jobs allow all of them, which takes one reading instead of twenty.
  const shortest = shortenings.reduce((before, shorten) => shorten(before), long);
  if (isSameJob(shortest)) return inUsualOrder(shortest);
  let written = long;
  for (const shorten of shortenings) {
    const proposed = shorten(written);
    if (proposed !== written && isSameJob(proposed)) written = proposed;
  }
  return inUsualOrder(written);
}

function shorteningsFor(job: JsonObject): readonly Shortening[] {
  const settings = isJsonObject(job.executor_config) ? Object.keys(job.executor_config) : [];
  return [
    ...settings.map(settingNextToName),
    ...impliedSettings.map((group) => (before: JsonObject) => without(before, ...group)),
    // Otherwise, removing the last short key would also remove the executor.
    (before) => ('executor_config' in before ? before : without(before, 'executor')),
    environmentAsMap,
    headersAsMap,
    conditionsAsLists,
    hoursAsList,
    timeoutWithUnit,
    commandAsScript,
    withTagLists,
    nodeByName,
    scheduleWithoutSeconds,
    ...Object.keys(job).map(partsWithoutDefaults),
  ];
}

/** Returns a text that is equal for two jobs if the API stores the same definition for them. */
const normalText = (job: JsonObject): string =>
  JSON.stringify(withPartDefaults(definedPart(job)), (_, value: unknown) =>
    isJsonObject(value) ? Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)) : value,
  );

/** Returns the same object if it has none of the keys. */
function without(values: JsonObject, ...keys: readonly string[]): JsonObject {
  if (!keys.some((key) => Object.hasOwn(values, key))) return values;
  return Object.fromEntries(Object.entries(values).filter(([key]) => !keys.includes(key)));
}

/** Sets a map, or removes it if it is empty. */
const withMap = (job: JsonObject, key: string, map: JsonObject): JsonObject =>
  Object.keys(map).length === 0 ? without(job, key) : { ...job, [key]: map };

const settingNextToName =
  (key: string): Shortening =>
  (job) => {
    const { executor_config: settings } = job;
    if (!isJsonObject(settings) || Object.hasOwn(job, key)) return job;
    return { ...withMap(job, 'executor_config', without(settings, key)), [key]: settings[key] };
  };

function environmentAsMap(job: JsonObject): JsonObject {
  const rows = variableRows(job) ?? [];
  return rows.length === 0 ? job : { ...without(job, 'env_json'), env: Object.fromEntries(rows) };
}

function headersAsMap(job: JsonObject): JsonObject {
  const rows = headerRows(job) ?? [];
  return rows.length === 0 ? job : { ...job, headers: Object.fromEntries(rows) };
}

function conditionsAsLists(job: JsonObject): JsonObject {
  const { trigger } = job;
  if (!isJsonObject(trigger) || !isJsonObject(trigger.when)) return job;
  const when = Object.entries(trigger.when).map(([path, value]) => [path, listIn(String(value)) ?? value]);
  return { ...job, trigger: { ...trigger, when: Object.fromEntries(when) } };
}

function hoursAsList(job: JsonObject): JsonObject {
  const periods = textOf(job, 'hours').split(hoursSeparator);
  return periods.length > 1 ? { ...job, hours: periods } : job;
}

function timeoutWithUnit(job: JsonObject): JsonObject {
  const timeout = textOf(job, 'timeout');
  const isSeconds = 'url' in job || hasTimeoutInSeconds(textOf(job, 'executor'));
  return isSeconds && /^\d+$/.test(timeout) ? { ...job, timeout: `${timeout}s` } : job;
}

const commandAsScript: Shortening = (job) =>
  textOf(job, 'command').includes('\n') ? { ...without(job, 'command'), script: job.command } : job;

function nodeByName(job: JsonObject): JsonObject {
  const { tags } = job;
  if (!isJsonObject(tags) || (tags.node ?? '') === '') return job;
  return { ...withMap(job, 'tags', without(tags, 'node')), node: tags.node };
}

function scheduleWithoutSeconds(job: JsonObject): JsonObject {
  const schedule = textOf(job, 'schedule');
  return /^0(?: \S+){5}$/.test(schedule) ? { ...job, schedule: schedule.slice('0 '.length) } : job;
}

/** Leaves out the defaults in an object such as `after`. If only its main part remains, writes just that. */
const partsWithoutDefaults =
  (key: string): Shortening =>
  (job) => {
    const value = job[key];
    if (!isJsonObject(value)) return job;
    const defaults = Object.entries({ ...partDefaultsOf(key, value), ...impliedPartsOf(key, value) });
    const unchanged = defaults.filter(([name, usual]) => JSON.stringify(value[name]) === JSON.stringify(usual));
    const parts = without(value, ...unchanged.map(([name]) => name));
    const main = mainParts[key];
    if (main === undefined || Object.keys(parts).join() !== main)
      return parts === value ? job : { ...job, [key]: parts };
    const only = parts[main];
    return { ...job, [key]: Array.isArray(only) && only.length === 1 ? only[0] : only };
  };

/** Name and timing come first, then what the job does. */
const firstKeys = [
  ...['name', 'displayname', 'schedule', 'timezone', 'hours', 'parent_job', 'after', 'executor'],
  ...Object.keys(shortKeys),
  'executor_config',
];

function inUsualOrder(job: JsonObject): JsonObject {
  const rankOf = (key: string): number => (firstKeys.includes(key) ? firstKeys.indexOf(key) : firstKeys.length);
  return Object.fromEntries(Object.entries(job).sort(([a], [b]) => rankOf(a) - rankOf(b)));
}
