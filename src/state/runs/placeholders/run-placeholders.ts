import type { StringMap } from '../../../common/string-map.ts';
import { idOfStamp } from '../../../common/units.ts';
import { isEnvironmentKey } from '../../jobs/definition/environment-config.ts';
import { hasStrictPlaceholders, isBasicPlaceholder } from '../../jobs/definition/placeholder-modes.ts';
import { jobOfInstance } from '../../jobs/instances/names.ts';
import {
  findPlaceholders,
  hasPlaceholders,
  isDotSegment,
  type Placeholder,
  type PlaceholderKind,
  type PlaceholderLookup,
} from '../../jobs/params.ts';
import type { AttemptStart } from '../../machine/changes.ts';
import { missingVariableReason } from '../../variables/variables.ts';
import { dateFormatError, runDateError, timeWithMilliseconds } from './run-dates.ts';
import { fillRunFacts, hasRunFacts, type RunFacts } from './run-facts.ts';

/** Returns the values for the placeholders in the settings of an attempt. */
export function placeholderLookupOf(start: AttemptStart): PlaceholderLookup {
  const { params = {}, secrets, parents = [], clusterValues = {} } = start;
  const values = parents.flatMap((parent) => Object.entries(parent.values));
  // The mode `basic` only replaces the due time in runs that have other values too.
  const hasDueTime =
    hasStrictPlaceholders(start.executorConfig) ||
    start.params !== undefined ||
    secrets !== undefined ||
    values.length > 0;
  const own: Readonly<Partial<Record<PlaceholderKind, StringMap>>> = {
    param: params,
    secret: secrets?.values ?? {},
    value: Object.fromEntries(values),
  };
  return (kind, name) => {
    if (hasDueTime && kind === 'run' && name === 'scheduled_at') return timeWithMilliseconds(start.scheduledAtMs);
    return ownValue(own[kind] ?? {}, name) ?? ownValue(clusterValues, `${kind}.${name}`);
  };
}

const ownValue = (values: StringMap, name: string): string | undefined =>
  Object.hasOwn(values, name) ? values[name] : undefined;

/** Returns why a placeholder that begins with `run.` is invalid. Null if it is valid. */
export const runPlaceholderError = ({ name, text }: Placeholder): string | null =>
  name === 'key' || hasRunFacts(text) ? null : (runDateError(text) ?? dateFormatError(text));

/** What only the servers know. */
export interface ClusterValues {
  readonly variable: (name: string) => string | undefined;
  /** Returns the default values of the job's parameters. */
  readonly defaults: () => StringMap;
  /** Replaces the dates of the run in these texts. */
  readonly fillDates: (texts: StringMap) => StringMap;
}

/**
 * Replaces the dates in the parameters of an attempt, and adds the variables and dates that its settings contain.
 * `problem`: why the attempt must not start, if a placeholder has no value. Otherwise null.
 */
export function resolvePlaceholders(
  given: AttemptStart,
  { variable, defaults, fillDates }: ClusterValues,
): { readonly start: AttemptStart; readonly problem: string | null } {
  const { params, executor, executorConfig } = given;
  // The values of a webhook or a planned run come from outside, so they stay as they are.
  const isData = given.delivery !== undefined || given.isData === true;
  const own = isData ? params && withDefaultValue(params, defaults()) : params;
  const isStrict = hasStrictPlaceholders(executorConfig);
  const withFacts = ([name, value]: [string, string]) => [name, isStrict ? fillRunFacts(value, factsOf(given)) : value];
  const dated =
    own === undefined
      ? given
      : { ...given, params: { ...params, ...fillDates(Object.fromEntries(Object.entries(own).map(withFacts))) } };
  const inParams = isStrict ? Object.values(own ?? {}).flatMap((value) => dateFormatError(value) ?? []) : [];
  const used = findPlaceholders(executorConfig ?? {}).filter(
    (one) => hasPlaceholders(executor, one.key) && (isStrict || isBasicPlaceholder(one, Object.keys(params ?? {}))),
  );
  if (used.length === 0) return { start: dated, problem: inParams[0] ?? null };
  const values = used.flatMap((placeholder): [string, string][] => {
    const { kind, name, text } = placeholder;
    if (hasRunFacts(text)) return [[`${kind}.${name}`, fillRunFacts(text, factsOf(given))]];
    if (kind === 'run' && name === 'key') return [['run.key', given.planKey ?? '']];
    const isDate = kind === 'run' && name !== 'scheduled_at' && runPlaceholderError(placeholder) === null;
    const value = isDate ? fillDates({ text }).text : kind === 'var' ? variable(name) : undefined;
    return value === undefined ? [] : [[`${kind}.${name}`, value]];
  });
  const start = values.length === 0 ? dated : { ...dated, clusterValues: Object.fromEntries(values) };
  const lookup = placeholderLookupOf(start);
  const inSettings = used.flatMap((placeholder) => {
    const reason = reasonOf(placeholder, lookup(placeholder.kind, placeholder.name));
    return reason === null
      ? []
      : `${placeholder.text} in executor_config.${placeholder.key} can't be replaced: ${reason}`;
  });
  return { start, problem: inParams[0] ?? inSettings[0] ?? null };
}

/** Returns the parameters that have their default value, which the job's owner has written. */
const withDefaultValue = (params: StringMap, defaults: StringMap): StringMap =>
  Object.fromEntries(Object.entries(params).filter(([name, value]) => ownValue(defaults, name) === value));

const factsOf = ({ job, runStamp, attempt }: AttemptStart): RunFacts => ({
  'run.id': idOfStamp(runStamp),
  'run.attempt': String(attempt),
  'job.name': jobOfInstance(job),
});

function reasonOf(placeholder: Placeholder, value: string | undefined): string | null {
  const { key, kind, name } = placeholder;
  // Missing secrets are reported when the secrets are decrypted.
  if (kind === 'secret') return isEnvironmentKey(key) ? 'use env_secrets for secrets' : null;
  if (value !== undefined) return key === 'url' && isDotSegment(value) ? `${value} would change the path` : null;
  if (kind === 'run') return runPlaceholderError(placeholder);
  if (kind === 'var') return missingVariableReason(name);
  return kind === 'param' ? `the job has no parameter ${name}` : `no parent job has set the value ${name}`;
}
