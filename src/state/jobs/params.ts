import type { StringMap } from '../../common/string-map.ts';
import { runDateError } from '../runs/placeholders/run-dates.ts';
import { withoutRunFacts } from '../runs/placeholders/run-facts.ts';
import type { RunInput } from '../runs/records.ts';
import { isEnvironmentKey, readEnvironment } from './definition/environment-config.ts';
import { hasPlaceholdersOff, isLiteralKey } from './executor-keys.ts';
import { executorsWithEnvironment } from './executors.ts';
import type { JobParameter } from './records.ts';

const limits = {
  /** Maximum size of a run's parameters as JSON, in bytes. They are stored with each attempt. */
  runInputBytes: 32 << 10,
} as const;

/** Why the parameters of a run are invalid: a code, the parameter, and details. Runs that didn't start store it. */
export type ParameterProblem = readonly string[];

type Resolved =
  | { readonly ok: true; readonly values: StringMap }
  | { readonly ok: false; readonly problem: ParameterProblem; readonly message: string };

const refuse = (problem: ParameterProblem): Resolved => ({
  ok: false,
  problem,
  message: describeParameterProblem(...problem),
});

export function describeParameterProblem(code = '', name = '', ...details: readonly string[]): string {
  const [value, ...choices] = details;
  if (code === 'unknown')
    return `there is no parameter ${JSON.stringify(name)}: the job ${value === undefined ? 'has none' : `has ${details.join(', ')}`}`;
  if (code === 'required') return `the parameter ${name} is required`;
  if (code === 'zero_byte') return `the parameter ${name} has a zero byte`;
  return `the parameter ${name} must be one of ${choices.join(', ')}, and not ${JSON.stringify(value)}`;
}

/** Returns the parameters of a job. Those that its trigger sets don't have to be declared. */
export function paramsOf({
  params,
  trigger,
}: {
  readonly params: readonly JobParameter[] | null;
  readonly trigger?: { readonly params: StringMap | null } | null;
}): readonly JobParameter[] {
  const implied = Object.keys(trigger?.params ?? {}).filter((name) => !params?.some((one) => one.name === name));
  return [...(params ?? []), ...implied.sort().map((name) => ({ name, default: null, choices: null, help: null }))];
}

/** Returns the values of all parameters for a run, given the values that were passed to it. */
export function resolveParams(declared: readonly JobParameter[], given: StringMap): Resolved {
  const unknown = Object.keys(given).find((name) => !declared.some((param) => param.name === name));
  if (unknown !== undefined) return refuse(['unknown', unknown, ...declared.map(({ name }) => name)]);
  const values: Record<string, string> = {};
  for (const param of declared) {
    const value = Object.hasOwn(given, param.name) ? (given[param.name] ?? '') : (param.default ?? '');
    const problem = findValueProblem(param, value);
    if (problem !== null) return refuse(problem);
    values[param.name] = value;
  }
  return { ok: true, values };
}

function findValueProblem({ name, required, choices }: JobParameter, value: string): ParameterProblem | null {
  if (value === '') return required === true ? ['required', name] : null;
  if (value.includes('\0')) return ['zero_byte', name];
  return choices === null || choices.length === 0 || choices.includes(value)
    ? null
    : ['choice', name, value, ...choices];
}

/** Checks parameter declarations. Returns an error message, or null if they are valid. */
export function declarationError(declared: readonly JobParameter[]): string | null {
  const names = new Set<string>();
  for (const param of declared) {
    const { name } = param;
    if (!/^[a-z][a-z0-9_]{0,63}$/.test(name))
      return `${JSON.stringify(name)} is not a valid name: use lower-case letters, digits and _, starting with a letter`;
    if (names.has(name)) return `${name} is declared twice`;
    names.add(name);
    const usual = param.default ?? '';
    const problem = findValueProblem(param, usual);
    const error =
      usual === '' ? null : (runDateError(withoutRunFacts(usual)) ?? (problem && describeParameterProblem(...problem)));
    if (error !== null) return `the default: ${error}`;
  }
  return null;
}

/** Returns the name of a required parameter that has no default. Null if there is none. */
export const findParameterWithoutValue = (declared: readonly JobParameter[]): string | null =>
  declared.find((param) => param.required === true && (param.default ?? '') === '')?.name ?? null;

export const describeMissingParameter = (name: string): string =>
  `${name} is required and has no default, so that only who gives it can run the job: give it a default, or the job the schedule @manually`;

/** Returns why the job can't run on a schedule. Null if it can. */
export function unattendedError(declared: readonly JobParameter[]): string | null {
  const name = findParameterWithoutValue(declared);
  return name === null ? null : describeMissingParameter(name);
}

/** Whether the parameters of a run are short enough to be stored with its attempts. */
export const isWithinInputLimit = (input: RunInput): boolean =>
  Buffer.byteLength(JSON.stringify(input)) <= limits.runInputBytes;

/** The prefix prevents parameters from replacing variables such as `PATH`. */
export const getParamVariableName = (name: string): string => `PARAM_${name.toUpperCase()}`;

/** Returns the parameters as environment variables for programs. */
export const createParamVariables = (values: StringMap): readonly (readonly [name: string, value: string])[] =>
  Object.entries(values).map(([name, value]) => [getParamVariableName(name), value]);

/**
 * Kinds of placeholders in settings, such as `${param.day}`, `${secret.token}`, `${value.rows}`, `${var.region}`,
 * `${run.date-1d}` and `${job.name}`.
 */
export type PlaceholderKind = 'param' | 'secret' | 'value' | 'var' | 'run' | 'job';

/** Returns the value for a placeholder. If there is none, returns undefined, and the placeholder is left unchanged. */
export type PlaceholderLookup = (kind: PlaceholderKind, name: string) => string | undefined;

const placeholder = /\$\{(param|secret|value|var|run|job(?=\.name\}))\.([\w-]+|(?<=run\.)[^${}"]+)\}/g;
const stringOrPlaceholder = new RegExp(`${/"(?:[^"\\]|\\.)*"/.source}|${placeholder.source}`, 'g');

export interface Placeholder {
  /** The setting that contains the placeholder. */
  readonly key: string;
  /** The placeholder as it is written. */
  readonly text: string;
  readonly kind: PlaceholderKind;
  readonly name: string;
}

/** Returns all placeholders in the settings, even those that aren't replaced. With `placeholders: off`, there are none. */
export function findPlaceholders(settings: StringMap): readonly Placeholder[] {
  const found: Placeholder[] = [];
  for (const key of hasPlaceholdersOff(settings) ? [] : Object.keys(settings)) {
    const value = settings[key] ?? '';
    if (!value.includes('${')) continue;
    // Each run passes here several times, and `matchAll` would copy the expression each time.
    for (let match = placeholder.exec(value); match !== null; match = placeholder.exec(value))
      found.push({ key, text: match[0], kind: match[1] as PlaceholderKind, name: match[2] ?? '' });
  }
  return found;
}

/** Whether `fillPlaceholders` or `fillEnvironment` reads the placeholders in this setting. Otherwise they are just text. */
export const hasPlaceholders = (executor: string, key: string): boolean =>
  isEnvironmentKey(key)
    ? executorsWithEnvironment.includes(executor)
    : executor !== 'shell' && !isLiteralKey(executor, key);

/** Returns the job's variables whose values contain placeholders, with the placeholders replaced. */
export function fillEnvironment(config: StringMap, lookup: PlaceholderLookup): StringMap {
  if (hasPlaceholdersOff(config)) return {};
  const withoutSecrets: PlaceholderLookup = (kind, name) => (kind === 'secret' ? undefined : lookup(kind, name));
  const filled = [...readEnvironment(config)].flatMap(([name, value]) => {
    const text = fillText('env', value, withoutSecrets);
    return text === value ? [] : [[name, text]];
  });
  return Object.fromEntries(filled);
}

/**
 * Replaces the placeholders in the settings of an executor or processor. This is done in a single pass, so placeholders
 * in values aren't replaced. Within a URL or JSON, values are escaped to prevent injection. Programs of the `shell`
 * executor get the values as environment variables instead. `executor` is empty for the settings of a processor.
 */
export function fillPlaceholders(settings: StringMap, lookup: PlaceholderLookup, executor = ''): StringMap {
  if (hasPlaceholdersOff(settings)) return settings;
  const filled = Object.entries(settings).map(([key, text]): [string, string] => [
    key,
    isLiteralKey(executor, key) || !text.includes('${') ? text : fillText(key, text, lookup),
  ]);
  return Object.fromEntries(filled);
}

function fillText(key: string, text: string, lookup: PlaceholderLookup): string {
  const fill = (part: string, escaped: (value: string, at: number) => string | null): string =>
    part.replace(placeholder, (all, kind: PlaceholderKind, name: string, at: number) => {
      const value = lookup(kind, name);
      return value === undefined ? all : (escaped(value, at) ?? all);
    });
  if (key === 'url') return fill(text, escapeInUrl);
  if (!isJson(text.replace(placeholder, '0'))) return fill(text, (value) => value);
  return text.replace(stringOrPlaceholder, (part) =>
    fill(part, part.startsWith('"') ? (value) => JSON.stringify(value).slice(1, -1) : jsonValue),
  );
}

/**
 * Escapes a value that is inserted into a URL. At the start of the URL it isn't escaped, since it may be a whole URL.
 * Returns null if the value can't be used, because `.` and `..` change the path even if they are escaped.
 */
function escapeInUrl(value: string, at: number): string | null {
  if (at === 0) return value;
  return isDotSegment(value) ? null : encodeURIComponent(value.replace(/\p{Surrogate}/gu, '\ufffd'));
}

export const isDotSegment = (value: string): boolean => value === '.' || value === '..';

/** Returns numbers, booleans and null unchanged, and anything else as a JSON string. */
const jsonValue = (value: string): string =>
  /^(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?)$/.test(value) ? value : JSON.stringify(value);

/**
 * Whether the text is a JSON document, so that inserted values must be escaped. A text that consists of a single
 * placeholder doesn't count, because its value may be the whole document.
 */
function isJson(text: string): boolean {
  if (!/^\s*["[{]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Returns the names of all placeholders of this kind that `fillPlaceholders` would replace. */
export function findPlaceholderNames(settings: StringMap, wanted: PlaceholderKind, executor = ''): readonly string[] {
  const found = findPlaceholders(settings).filter(({ key, kind }) => kind === wanted && !isLiteralKey(executor, key));
  return [...new Set(found.map(({ name }) => name))];
}
