import type { StringMap } from '../../common/string-map.ts';
import { findPlaceholders, hasPlaceholders } from '../jobs/params.ts';
import type { JobParameter, JobRecord } from '../jobs/records.ts';
import type { Variable } from './records.ts';

const placeholder = /\$\{var\.([\w-]+)\}/g;

/** Returns the names of the variables in the default values of a job's parameters. */
export const findVariables = ({ params }: Pick<JobRecord, 'params'>): readonly string[] => [
  ...new Set(
    (params ?? []).flatMap((param) => [...(param.default ?? '').matchAll(placeholder)].map(([, name = '']) => name)),
  ),
];

/** Returns the names of the variables that a job uses, in its parameters or in the settings of its executor. */
export function findUsedVariables(job: Pick<JobRecord, 'params' | 'executor' | 'executorConfig'>): readonly string[] {
  const inSettings = findPlaceholders(job.executorConfig ?? {}).filter(
    ({ kind, key }) => kind === 'var' && hasPlaceholders(job.executor, key),
  );
  return [...new Set([...findVariables(job), ...inSettings.map(({ name }) => name)])];
}

/**
 * Variables and secrets share the index that lists the jobs that use them. This key can't be the name of a secret,
 * because it contains a dot.
 */
export const variableKey = (name: string): string => `var.${name}`;

export const missingVariableReason = (name: string): string => `the variable ${name} does not exist`;

type Lookup = (name: string) => Pick<Variable, 'value'> | undefined;

/** Replaces the variables in a text. Returns null if one of them doesn't exist. */
function filled(value: string, lookup: Lookup): string | null {
  let isComplete = true;
  const result = value.replace(placeholder, (_, name: string) => {
    const found = lookup(name);
    isComplete &&= found !== undefined;
    return found?.value ?? '';
  });
  return isComplete ? result : null;
}

/**
 * Replaces the variables in the default values of a job's parameters. If a variable doesn't exist, the parameter is
 * required instead, so that the job doesn't run with an incomplete value.
 */
export function withVariables(job: JobRecord, lookup: Lookup): JobRecord {
  if (findVariables(job).length === 0) return job;
  const fill = (param: JobParameter): JobParameter => {
    const value = filled(param.default ?? '', lookup);
    return value === null ? { ...param, default: null, required: true } : { ...param, default: value };
  };
  return { ...job, params: (job.params ?? []).map(fill) };
}

/**
 * Replaces the variables in given parameters, because the form for a run contains the default values as they are
 * defined. If a variable doesn't exist, the parameter is left out.
 */
export const withGivenVariables = (params: StringMap, lookup: Lookup): StringMap =>
  Object.fromEntries(
    Object.entries(params).flatMap(([name, given]) => {
      const value = filled(given, lookup);
      return value === null ? [] : [[name, value]];
    }),
  );
