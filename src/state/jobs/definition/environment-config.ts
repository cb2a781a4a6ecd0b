import type { StringMap } from '../../../common/string-map.ts';
import { isJsonObject } from '../../../encoding/json-object.ts';

/*
 * In Dkron's `env`, a comma before `NAME=` begins the next variable, and there is no way to escape it. So variables that
 * contain a comma are stored in `env_json`, as a JSON object. If both keys have the same variable, `env` wins.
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

/** Splits `env` into its variables. Text without a name continues the value before it, as in `HOSTS=a,b,c`. */
export function splitEnvironment(env: string): readonly Variable[] {
  const variables: [string, string][] = [];
  const entries = env.split(',');
  while (entries.at(-1)?.trim() === '') entries.pop();
  let commas = ',';
  for (const entry of entries) {
    const equals = entry.indexOf('=');
    const previous = variables.at(-1);
    if (equals > 0) variables.push([entry.slice(0, equals), entry.slice(equals + 1)]);
    else if (previous !== undefined && entry !== '') previous[1] += commas + entry;
    commas = entry === '' ? `${commas},` : ',';
  }
  return variables;
}

/** Returns the variables that a job sets. An invalid `env_json` is ignored. */
export function readEnvironment({ env = '', env_json: json = '' }: StringMap): ReadonlyMap<string, string> {
  const variables = new Map(splitEnvironment(env));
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
