import type { JobName } from '../../../common/units.ts';
import { isJsonObject } from '../../../encoding/json-object.ts';
import { findMovedSecrets } from '../../secrets/job-secrets.ts';
import { findReferencedSecrets } from '../../secrets/stored-secrets.ts';
import type { BulkChange } from '../bulk-changes.ts';
import { placeholderModeKey } from '../executor-keys.ts';
import { isSameSetting, withoutResults } from '../job-changes.ts';
import { definitionFields, keyOf } from '../job-fields.ts';
import type { JobDefinition, SubmittedJob } from '../records.ts';
import { decodeJob, draftOfStored, explain, settingsJson, submittedJob } from './job-json.ts';
import { type RefusalContext, refusalsOfSave } from './job-refusals.ts';
import { findJobError, type JobError } from './job-rules.ts';
import { unstatedSecretRefusals } from './placeholder-modes.ts';

/**
 * New values for some settings of a job, as a JSON merge patch (RFC 7396). The keys are those of a job. An object, such
 * as `tags`, only replaces the keys that it contains, and null removes a setting. In addition, a list
 * can be changed with `{"add": [...], "remove": [...]}`.
 */
export type JobPatch = Readonly<Record<string, unknown>>;

const patchableKeys = definitionFields.map(({ key }) => key).filter((key) => key !== 'name');

/** The same relation between jobs, in Dkron's form and in Carillon's. Changing one of them replaces the other one. */
const parentKeys: readonly string[] = [keyOf('parentJob'), keyOf('after')];

/** No setting is an object with these keys and lists as their values, so this can't be mistaken for a new value. */
function isListEdit(patch: JobPatch): patch is Readonly<Partial<Record<'add' | 'remove', readonly unknown[]>>> {
  const entries = Object.entries(patch);
  return entries.length > 0 && entries.every(([key, value]) => ['add', 'remove'].includes(key) && Array.isArray(value));
}

/** Applies a merge patch to a JSON value. Null stands for a missing value. */
function merge(current: unknown, patch: unknown): unknown {
  if (!isJsonObject(patch)) return patch ?? null;
  if (isListEdit(patch)) {
    const { add = [], remove = [] } = patch;
    const kept = (Array.isArray(current) ? current : []).filter((item) => !remove.includes(item));
    const list = [...new Set([...kept, ...add])];
    return list.length === 0 ? null : list;
  }
  const result = new Map(isJsonObject(current) ? Object.entries(current) : []);
  for (const [key, value] of Object.entries(patch)) {
    const next = merge(result.get(key), value);
    if (next === null) result.delete(key);
    else result.set(key, next);
  }
  return Object.fromEntries(result);
}

/** Returns why this patch can't be applied to any job. Null if it can. `path`: where the patch is in the request. */
export function findPatchError(patch: JobPatch, path: string): JobError | null {
  const errorAt = (field: string, problem: string): JobError => ({ field, message: `${field}${problem}` });
  const keys = Object.keys(patch);
  if (keys.length === 0) return errorAt(path, ' must contain at least one setting, such as "retries": 3');
  if (keys.includes('name')) return errorAt(`${path}.name`, " can't be changed: rename each job separately");
  const unknown = keys.find((key) => !patchableKeys.includes(key));
  if (unknown !== undefined) return errorAt(`${path}.${unknown}`, ` is unknown: expected ${patchableKeys.join(', ')}`);
  const read = readSettings(JSON.stringify(merge(null, patch)));
  return 'problem' in read ? errorAt(path, `: ${read.problem}`) : null;
}

/** The settings in a patch, as a job in which all other settings have their default values. */
export function settingsIn(patch: JobPatch): SubmittedJob {
  const read = readSettings(JSON.stringify(merge(null, patch)));
  if ('problem' in read) throw new TypeError(read.problem);
  return read.job;
}

type Settings = { readonly job: SubmittedJob } | { readonly problem: string };

function readSettings(json: string): Settings {
  const decoded = decodeJob(new TextEncoder().encode(json));
  return decoded.ok ? { job: submittedJob(decoded.value) } : { problem: explain(decoded) };
}

/** The new definition of a job, or why the job can't be changed. Null if it already has these settings. */
export type PatchedJob = { readonly job: SubmittedJob } | { readonly problem: string } | null;

/** Returns a function that applies the patch to a job and checks the result. */
export function jobPatcher(patch: JobPatch, context: RefusalContext): (job: JobDefinition) => PatchedJob {
  const keys = Object.keys(patch);
  const changesParents = keys.some((key) => parentKeys.includes(key));
  const properties = definitionFields
    .filter(({ key }) => keys.includes(key) || (changesParents && parentKeys.includes(key)))
    .map(({ property }) => property);
  const needsCurrent = Object.values(patch).some(isJsonObject);
  const sameForAll = needsCurrent ? null : JSON.stringify(merge(null, patch));
  // Most jobs get the same settings, so the latest ones are only read once.
  let latest: { readonly json: string; readonly values: Values | { readonly problem: string } } | null = null;
  const read = (json: string): Values | { readonly problem: string } => {
    if (latest?.json === json) return latest.values;
    const settings = readSettings(json);
    const values = 'problem' in settings ? settings : { values: picked(settings.job, properties) };
    latest = { json, values };
    return values;
  };
  const patchedSettings = (stored: JobDefinition): string => {
    const current: JobPatch = JSON.parse(settingsJson(stored, properties));
    return JSON.stringify(merge(Object.fromEntries(keys.map((key) => [key, current[key]])), patch));
  };
  const named = merge(null, patch);
  const statesMode = hasPath(named, ['executor_config', placeholderModeKey]);
  const findRefusal = (job: SubmittedJob, stored: JobDefinition): string | undefined => {
    const moved = findMovedSecrets(job, stored).find((path) => !hasPath(named, path));
    if (moved !== undefined)
      return `${moved.join('.')} contains a hidden password, which is only kept for the same host. Set it in the same change`;
    return [...refusalsOfSave(job, () => stored, context), ...unstatedSecretRefusals(job, statesMode, () => stored)][0]
      ?.text;
  };
  return (stored) => {
    const settings = read(sameForAll ?? patchedSettings(stored));
    if ('problem' in settings) return settings;
    const { values } = settings;
    if (properties.every((property) => isSameSetting(stored[property], values[property]))) return null;
    const job: SubmittedJob = Object.assign(withoutResults(stored), values);
    const error = findJobError(draftOfStored(job), context.rules, 'plain');
    const problem = error?.message ?? findRefusal(job, stored);
    return problem === undefined ? { job } : { problem };
  };
}

const hasPath = (value: unknown, [key, ...rest]: readonly string[]): boolean =>
  key === undefined || (isJsonObject(value) && Object.hasOwn(value, key) && hasPath(value[key], rest));

interface Values {
  readonly values: Partial<JobDefinition>;
}

const picked = (job: JobDefinition, properties: readonly (keyof JobDefinition)[]): Partial<JobDefinition> =>
  Object.fromEntries(properties.map((property) => [property, job[property]]));

/** Returns a function that computes the new definition of each job of a bulk change. */
export function bulkEditor(
  { names, edit }: Pick<BulkChange, 'names' | 'edit'>,
  context: RefusalContext,
): (job: JobDefinition) => PatchedJob {
  const { patches = [], secrets = [] } = edit ?? {};
  const patchers = patches.map((patch) => jobPatcher(JSON.parse(patch), context));
  const [only, other] = patchers;
  const byName = new Map<JobName, (job: JobDefinition) => PatchedJob>();
  if (other !== undefined) for (const [at, patcher] of patchers.entries()) byName.set(names[at] as JobName, patcher);
  return (job) => {
    const patched = (other === undefined ? only : byName.get(job.name))?.(job) ?? null;
    if (patched === null || 'problem' in patched) return patched;
    const problem = findSecretProblem(patched.job, secrets);
    return problem === null ? patched : { problem };
  };
}

/** Whoever changes a job could read its secrets, so this requires permission to use them. */
export function findSecretProblem(job: JobDefinition, prefixes: readonly string[]): string | null {
  const secret = findReferencedSecrets(job).find((name) => !prefixes.some((prefix) => name.startsWith(prefix)));
  return secret === undefined ? null : `the job uses the secret ${secret}, for which you don't have the role operator`;
}
