import type { StringMap } from '../../../common/string-map.ts';
import { isJsonObject } from '../../../encoding/json-object.ts';

/*
 * Dkron's `env` separates variables with commas, and has no way to escape one. So variables that contain a comma are
 * stored in `env_json`, as a JSON object. If both keys have the same variable, `env` wins.
 */

export type Variable = readonly [name: string, value: string];

export const isEnvironmentKey = (key: string): boolean => key === 'env' || key === 'env_json';

/** Returns the keys of `executor_config` that store these variables. Keys that would be empty are left out. */
export function writeEnvironment(variables: Iterable<Variable>): StringMap {
  const distinct = [...new Map(variables)];
  const hasComma = ([name, value]: Variable): boolean => name.includes(',') || value.includes(',');
  const plain = distinct.filter((variable) => !hasComma(variable));
  const withCommas = distinct.filter(hasComma);
  return {
    ...(plain.length === 0 ? {} : { env: plain.map(([name, value]) => `${name}=${value}`).join(',') }),
    ...(withCommas.length === 0 ? {} : { env_json: JSON.stringify(Object.fromEntries(withCommas)) }),
  };
}

/** Returns the variables that a job sets. Entries of `env` without a name are ignored, and so is an invalid `env_json`. */
export function readEnvironment({ env = '', env_json: json = '' }: StringMap): ReadonlyMap<string, string> {
  const variables = new Map<string, string>();
  for (const entry of env.split(',')) {
    const equals = entry.indexOf('=');
    if (equals > 0) variables.set(entry.slice(0, equals), entry.slice(equals + 1));
  }
  for (const [name, value] of parseEnvironmentJson(json) ?? []) {
    if (!variables.has(name)) variables.set(name, value);
  }
  return variables;
}

/** Returns the variables in `env_json`. Null if it is not an object of strings whose keys can be names of variables. */
export function parseEnvironmentJson(json: string): readonly Variable[] | null {
  if (json === '') return [];
  let parsed: unknown;
  try {
    parsed = JSON.parse(json);
  } catch {
    return null;
  }
  if (!isJsonObject(parsed)) return null;
  const variables: Variable[] = [];
  for (const [name, value] of Object.entries(parsed)) {
    if (typeof value !== 'string' || name === '' || name.includes('=')) return null;
    variables.push([name, value]);
  }
  return variables;
}
