import { isJsonObject, type JsonObject } from '../../../encoding/json-object.ts';
import { shownKeys } from '../definition/defined-part.ts';
import { type Remark, remarks } from '../definition/remarks.ts';
import { configKeys, placeholderModeKey } from '../executor-keys.ts';
import { resolveConfigKey } from '../executors.ts';
import { confusedRetryKeys, describeUnknownKey, meaningOf, ownName, plain } from './foreign-keys.ts';
import { withImpliedParts, withImpliedSettings } from './implied-settings.ts';
import { withJsonContentType } from './json-body.ts';
import { localTimeKeysOf } from './local-times.ts';
import { readScriptList } from './script-lists.ts';
import { executorsBySetting } from './short-keys.ts';
import { findAmbiguousNodes, findListProblems } from './tag-lists.ts';
import { withUsualForms } from './usual-forms.ts';

export interface ReadJob {
  /** The job with the keys of the API. Its values may still be invalid. */
  readonly job: JsonObject;
  /** What is wrong with the keys. Empty if all of them are known. */
  readonly problems: readonly string[];
  readonly warnings: readonly string[];
  /** Remarks about spellings that may well be intended. */
  readonly notes: readonly string[];
  /** The keys that need `withZonedTimes` before the job is saved. */
  readonly localTimeKeys: readonly string[];
}

/**
 * Reads a job as people write it: in the short spelling, with the keys of the API, or with keys of other tools such as
 * `depends_on`. Job files and the job form get the meaning of a job only from here. `writeJob` is the inverse.
 */
export function readJob(given: JsonObject): ReadJob {
  const problems: string[] = [];
  const job = new Map<string, unknown>();
  const add = (key: string, members: JsonObject): void => {
    for (const [name, value] of Object.entries(members)) {
      // Generated clients send null for each key that isn't set.
      const before = job.get(name) ?? undefined;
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
  // A job from the API has read-only keys. In a job that a person wrote, a key such as `runs` is a mistake.
  const isShown = (key: string): boolean => 'success_count' in given && shownKeys.has(key);
  const others = Object.entries(given).filter(([key]) => ownName(key) === undefined && !isShown(key));
  const isInferred = others.length > 0 && !job.has('executor');
  const undecided: [string, unknown][] = [];
  const decided: [string, JsonObject][] = [];
  for (const [key, value] of others) {
    const members = meaningOf(key, value);
    if (members !== null) decided.push([key, members]);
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
    problems.push(...findAmbiguousNodes(key, members));
  }
  for (const [key, value] of undecided) {
    const name = settingName(executor, key);
    if (name !== undefined) add(key, { executor_config: { [name]: value } });
    else if (job.has('heartbeat') && plain(key) === 'successcodes') add(key, { heartbeat: { success_codes: value } });
    else problems.push(describeUnknownKey(key, executor));
  }
  const scriptKey = others.find(([key]) => ['script', 'run'].includes(plain(key)) && !ignored.includes(key))?.[0];
  const list = scriptKey === undefined ? null : readScriptList(scriptKey, Object.fromEntries(job));
  if (list !== null) job.set('executor_config', list.settings);
  const blankNotes = completeBlankKeys(job);
  const isShort = (name: string): boolean => !isJsonObject(long) || !Object.hasOwn(long, name);
  const described = withJsonContentType(
    withUsualForms(Object.fromEntries(job)),
    job.get('executor_config'),
    isShort('body'),
  );
  const completed = withImpliedSettings(described.job, isShort, isInferred);
  for (const key of ignored)
    problems.push(
      `${JSON.stringify(key)} has no effect, because the job uses the executor ${executor}: remove this key`,
    );
  const all = [...(list?.remarks ?? []), ...described.remarks, ...completed.remarks, ...blankNotes];
  return {
    job: withImpliedParts(completed.job),
    warnings: all.flatMap(({ isNote, text }) => (isNote ? [] : text)),
    problems: [...problems, ...(list?.problems ?? []), ...described.problems, ...findListProblems(described.job)],
    notes: all.flatMap(({ isNote, text }) => (isNote ? text : [])),
    localTimeKeys: localTimeKeysOf(Object.fromEntries(job)),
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

function executorFor(settings: readonly string[]): JsonObject {
  const [, executor] = executorsBySetting.find(([setting]) => settings.includes(setting)) ?? [];
  return executor === undefined ? {} : { executor };
}

/**
 * `heartbeat:` and `trigger:` without a value turn on their defaults, if the job would be incomplete otherwise. In other
 * jobs, null means that the key isn't set, as for all keys. Returns a note for each of those.
 */
function completeBlankKeys(job: Map<string, unknown>): readonly Remark[] {
  const replacedKeys = { heartbeat: ['executor', 'executor_config'], trigger: ['schedule', 'parent_job', 'after'] };
  const notes: Remark[] = [];
  for (const [key, replaced] of Object.entries(replacedKeys)) {
    if (job.get(key) !== null) continue;
    if (replaced.every((other) => (job.get(other) ?? '') === '')) job.set(key, {});
    else
      notes.push(
        ...remarks('blankKey', key, `"${key}" has no value, so it is ignored. To use its defaults, write ${key}: {}`),
      );
  }
  return notes;
}
