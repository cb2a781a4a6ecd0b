import type { StringMap } from '../../../common/string-map.ts';
import { dateFormatError } from '../../runs/placeholders/run-dates.ts';
import { hasRunFacts } from '../../runs/placeholders/run-facts.ts';
import { hasPlaceholdersOff, placeholderModeKey } from '../executor-keys.ts';
import { findPlaceholders, hasPlaceholders, type Placeholder } from '../params.ts';
import type { SubmittedJob } from '../records.ts';
import { isEnvironmentKey } from './environment-config.ts';
import type { Refusal } from './refusal.ts';

/* Each stored job whose results depend on the mode states it. Files and the API add `strict`, and a restore of Dkron's jobs `basic`. */

export type PlaceholderMode = 'strict' | 'basic';

/** With `off`, the settings have no placeholders, and the full rules apply to the defaults of parameters. */
export const hasStrictPlaceholders = (config: StringMap | null | undefined): boolean =>
  config?.[placeholderModeKey] === 'strict' || hasPlaceholdersOff(config);

type CheckedJob = Pick<SubmittedJob, 'schedule' | 'timezone' | 'executor' | 'executorConfig' | 'params'>;

/** Whether a placeholder in the settings works in the same way in both modes. `params`: the names of the job's parameters. */
export function isBasicPlaceholder({ key, kind, name }: Placeholder, params: readonly string[]): boolean {
  if (isEnvironmentKey(key)) return false;
  if (kind === 'run') return name === 'scheduled_at' && params.length > 0;
  return kind === 'secret' || (kind === 'param' && params.includes(name));
}

/** Returns the first placeholder whose result depends on the mode. Null if there is none. */
export function findStrictPlaceholder(job: CheckedJob): string | null {
  const params = job.params ?? [];
  const names = params.map(({ name }) => name);
  const inSettings = findPlaceholders(job.executorConfig ?? {}).filter(
    (one) => hasPlaceholders(job.executor, one.key) && !isBasicPlaceholder(one, names),
  );
  const inDefaults = findPlaceholders(Object.fromEntries(params.map((one) => [one.name, one.default ?? '']))).filter(
    ({ kind, text }) => hasRunFacts(text) || (kind === 'run' && dateFormatError(text) !== null),
  );
  return (inSettings[0] ?? inDefaults[0])?.text ?? null;
}

/** Whether the job names no mode, although its results depend on it. */
export const lacksPlaceholderMode = (job: CheckedJob): boolean =>
  job.executorConfig?.[placeholderModeKey] === undefined && findStrictPlaceholder(job) !== null;

/** Returns the mode that a job must state, or null. `mode`: the one to choose if its results depend on it. */
export function missingPlaceholderMode(job: CheckedJob, mode: PlaceholderMode): PlaceholderMode | null {
  if (lacksPlaceholderMode(job)) return mode;
  return lacksModeForSecrets(job.executor, job.executorConfig ?? {}) ? 'strict' : null;
}

/** Sets the mode if the job lacks one. */
export function withPlaceholderMode<Job extends CheckedJob>(job: Job, mode: PlaceholderMode): Job {
  const missing = missingPlaceholderMode(job, mode);
  return missing === null ? job : { ...job, executorConfig: { ...job.executorConfig, [placeholderModeKey]: missing } };
}

const secretsOutsideHeaders = (executor: string, config: StringMap): readonly Placeholder[] =>
  findPlaceholders(config).filter(
    ({ key, kind }) =>
      kind === 'secret' && key !== 'headers' && !isEnvironmentKey(key) && hasPlaceholders(executor, key),
  );

export const lacksModeForSecrets = (executor: string, config: StringMap): boolean =>
  config[placeholderModeKey] === undefined && secretsOutsideHeaders(executor, config).length > 0;

/**
 * A program may put a customer's text into a job, and that text must not be able to read a secret. So the program has to
 * state that it means placeholders, unless the setting is the same as in the stored job.
 */
export function unstatedSecretRefusals(
  { executor, executorConfig }: CheckedJob,
  statesMode: boolean,
  readStored: () => CheckedJob | undefined,
): readonly Refusal[] {
  const config = executorConfig ?? {};
  const found = statesMode ? [] : secretsOutsideHeaders(executor, config);
  const stored = found.length === 0 ? undefined : readStored()?.executorConfig;
  return found
    .filter(({ key }) => stored?.[key] !== config[key])
    .map(({ key, text }) => ({
      field: `executor_config.${key}`,
      text: `executor_config.${key} contains ${text}, which could come from somebody else's text. To insert the secret, set "${placeholderModeKey}": "strict" in executor_config. To send the text as it is, set "${placeholderModeKey}": "off"`,
    }));
}

/** Returns the mode for a definition that replaces `stored`. Saving a job again doesn't change what its placeholders do. */
export const inheritedPlaceholderMode = (stored: CheckedJob | undefined): PlaceholderMode =>
  stored === undefined || hasStrictPlaceholders(stored.executorConfig) || findStrictPlaceholder(stored) === null
    ? 'strict'
    : 'basic';
