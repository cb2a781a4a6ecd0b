import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { writeEnvironment } from '../../state/jobs/definition/environment-config.ts';
import { configKeys } from '../../state/jobs/executor-keys.ts';
import { chosenShellOf, readValue, withScript } from '../../state/jobs/spelling/edit-job.ts';
import { headerRows, variableRows } from '../../state/jobs/spelling/rows.ts';
import { renamedFromKey, shortKeys } from '../../state/jobs/spelling/short-keys.ts';
import { usualSettings } from '../../state/jobs/spelling/usual-forms.ts';
import { type ApiClient, objectIn, objectsIn } from '../client/api-client.ts';
import type { SelectorOptions } from '../program/shared.ts';
import { CliError } from '../program/types.ts';
import { jobPath } from '../runs/attempt-requests.ts';

/* What a key such as `timeout` stores depends on the executor, so `jobs change` reads it for each job. */

/** A path such as `timeout` or `env.TZ`, and its new value. Null removes it. */
export type ShortSetting = readonly [path: string, value: string | null];

/** Whether the value of `--set` or `--unset` begins with a short key for a setting of the executor. */
export function isShortSetting(text: string): boolean {
  const [key = ''] = text.split(/[.=]/, 1);
  return Object.hasOwn(shortKeys, key) && key !== 'node' && key !== renamedFromKey;
}

export async function readSelectedJobs(
  client: ApiClient,
  names: readonly string[],
  options: SelectorOptions,
): Promise<readonly JsonObject[]> {
  const read = (name: string) => client.ask({ method: 'GET', path: jobPath(name), about: `job ${visible(name)}` });
  if (names.length > 0) return (await Promise.all(names.map(read))).map((answer) => objectIn(answer));
  const { owner = '', jobs: prefix = '', tag = [], selector = [] } = options;
  const query = new URLSearchParams({ owner, q: prefix });
  for (const [key, value] of tag) query.set(`tags[${key}]`, value);
  for (const [key, value] of selector) query.set(`metadata[${key}]`, value);
  const answer = await client.ask({ method: 'GET', path: `v1/jobs?${query}`, about: 'list of jobs', timeoutMs: 0 });
  return objectsIn(answer).filter(({ name }) => name.startsWith(prefix));
}

const configOf = ({ executor_config: config }: JsonObject): JsonObject => (isJsonObject(config) ? config : {});
const keyOf = (path: string): string => path.replace(/\..*/s, '').replace(/^script$/, 'command');

/** Returns a key that the executor of the job doesn't have. */
export const findForeignKey = (job: JsonObject, settings: readonly ShortSetting[]): string | undefined =>
  settings.map(([path]) => keyOf(path)).find((key) => !configKeys.get(textOf(job, 'executor'))?.includes(key));

/** Returns the merge patch for the job's `executor_config`. */
export function configPatchOf(job: JsonObject, settings: readonly ShortSetting[]): JsonObject {
  const before = configOf(job);
  const after = settings.reduce((config, one) => changedConfig({ ...job, executor_config: config }, one), before);
  // With the named keys in all patches, most jobs have the same one.
  const named = settings.map(([path]) => keyOf(path));
  const keys = Object.keys({ ...before, ...after }).filter(
    (key) => named.includes(key) || (before[key] ?? null) !== (after[key] ?? null),
  );
  return Object.fromEntries(keys.sort().map((key) => [key, after[key] ?? null]));
}

function changedConfig(job: JsonObject, [path, value]: ShortSetting): JsonObject {
  const [key, config, executor] = [keyOf(path), configOf(job), textOf(job, 'executor')];
  if (path.includes('.')) return { ...config, ...changedMap(job, key, path.slice(key.length + 1), value) };
  if (key === 'command') return configOf(withScript(job, value ?? '', chosenShellOf(job)).job);
  if (key === 'shell') return configOf(withScript(job, textOf(config, 'command'), value ?? '').job);
  const stored = value === null ? null : readValue(executor, `executor_config.${key}`, value);
  return { ...config, ...(key === 'env' && { env_json: null }), [key]: stored };
}

/** Changes one variable or header, and keeps the others. */
function changedMap(job: JsonObject, key: string, name: string, value: string | null): JsonObject {
  if (key !== 'env' && key !== 'headers') throw new CliError(`${key} has no setting "${name}"`);
  const rows = (key === 'env' ? variableRows : headerRows)(configOf(job));
  if (rows === null)
    throw new CliError(`job ${visible(textOf(job, 'name'))}: its ${key} can only be replaced as a whole`);
  const map = new Map(rows);
  if (value === null) map.delete(name);
  else map.set(name, value);
  if (key === 'env') return { env: null, env_json: null, ...writeEnvironment([...map]) };
  return usualSettings(textOf(job, 'executor'), { headers: Object.fromEntries(map) });
}
