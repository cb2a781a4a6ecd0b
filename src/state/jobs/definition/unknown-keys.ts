import { findNearest } from '../../../common/nearest-word.ts';
import { isJsonObject } from '../../../encoding/json-object.ts';
import { configKeys, placeholderModeKey } from '../executor-keys.ts';
import { resolveConfigKey } from '../executors.ts';
import { namedFields } from '../job-fields.ts';
import type { JobDefinition } from '../records.ts';
import { meaningOf, ownName, plain } from '../spelling/foreign-keys.ts';
import type { Refusal } from './refusal.ts';

/*
 * Dkron ignores unknown keys, and its clients send some. But a key that resembles a real one was meant to have an effect,
 * and without it a job runs at once, everywhere, or as another user.
 */

/** Keys that only describe a job, so that it runs the same without them. */
const descriptive: ReadonlySet<string> = new Set(['name', 'displayname', 'metadata', 'owner']);
const effectiveKeys = namedFields
  .filter(({ key, isComputed }) => !isComputed && !descriptive.has(key))
  .map(({ key }) => key);

/** Dkron had these before 1.0, and clients still send them beside `executor_config`. */
const formerKeys: ReadonlySet<string> = new Set(['command', 'shell', 'environment_variables']);
/** Dkron's Terraform provider sends these for each job. */
const providerSettings: ReadonlySet<string> = new Set(['mem_limit_kb', 'allowed_exitcodes', 'project']);

/** Returns the path that an unknown key of a job was meant to be. Undefined if it is unrelated. */
function findMeantKey(key: string, executor: string): string | undefined {
  if (formerKeys.has(key)) return undefined;
  if (/^(?:node|host)s?$/.test(plain(key))) return 'tags.node';
  const [translated] = Object.keys(meaningOf(key, 'true') ?? {});
  const own = ownName(key) ?? translated ?? findNearest(key, effectiveKeys);
  if (own !== undefined && own !== 'executor_config') return effectiveKeys.includes(own) ? own : undefined;
  const setting = findMeantSetting(key, executor);
  return setting === undefined ? findNearest(key, ['executor_config']) : `executor_config.${setting}`;
}

/** Like `findMeantKey`, for a key in `executor_config`. */
export function findMeantSetting(key: string, executor: string): string | undefined {
  const known = configKeys.get(executor) ?? [];
  if (providerSettings.has(key)) return undefined;
  const settings = meaningOf(key, '')?.executor_config;
  const synonyms = ['user', 'su'].includes(plain(key))
    ? ['su', 'user']
    : Object.keys(isJsonObject(settings) ? settings : {});
  return synonyms.find((name) => known.includes(name)) ?? findNearest(key, known);
}

/** Returns the keys with a value that the job's executor doesn't have. Plugins may have any. */
export function unknownSettingsOf({ executor, executorConfig }: JobDefinition): readonly string[] {
  const known = configKeys.get(executor);
  const isUnknown = (key: string): boolean =>
    key !== placeholderModeKey && known?.includes(resolveConfigKey(executor, key)) === false;
  return Object.entries(executorConfig ?? {}).flatMap(([key, value]) => (value !== '' && isUnknown(key) ? key : []));
}

/** These keys aren't stored, so each save with one of them is refused. */
export const unknownKeyRefusals = (keys: readonly string[], executor: string): readonly Refusal[] =>
  keys.flatMap((key) => {
    const meant = findMeantKey(key, executor);
    return meant === undefined
      ? []
      : { field: key, text: `unknown key ${JSON.stringify(key)}: did you mean ${meant}?` };
  });

/** Names the keys that are dropped. Those that resemble a real key only get here in a restore. */
export const describeIgnoredKeys = (keys: readonly string[], executor: string): readonly string[] =>
  keys.map((key) => {
    const meant = formerKeys.has(key) ? `executor_config.${key.replace(/^env.*/, 'env')}` : findMeantKey(key, executor);
    return `unknown key ${JSON.stringify(key)} is ignored${meant === undefined ? '' : `: did you mean ${meant}?`}`;
  });
