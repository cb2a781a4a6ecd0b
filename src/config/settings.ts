import { isDeepStrictEqual } from 'node:util';
import { assert } from '../common/assert.ts';
import type { ConfigFile } from './file.ts';
import { environmentNames, type FlagDefinition, type FlagNameOf, flags } from './flag-table.ts';
import type { ConfigHost } from './host.ts';
import {
  ConfigError,
  type Notice,
  type Parsed,
  parseFileValue,
  parseTexts,
  type SettingValue,
  splitUnquoted,
} from './values.ts';

/** Flags from the command line, by name. A flag can be given several times, so each has a list of values. */
export type GivenFlags = ReadonlyMap<string, readonly string[]>;

interface Setting {
  readonly value: SettingValue;
  /** The flag, variable or file that has set the value, for messages. Null if the value is the default. */
  readonly source: string | null;
}

/**
 * The values of all flags. The command line takes precedence over environment variables, and these over the
 * configuration file.
 */
export class Settings {
  readonly #settings: ReadonlyMap<string, Setting>;

  constructor(settings: ReadonlyMap<string, Setting>) {
    this.#settings = settings;
  }

  text(name: FlagNameOf<'string'>): string {
    const value = this.#value(name);
    assert(typeof value === 'string', `flag ${name} must be a string`);
    return value;
  }

  boolean(name: FlagNameOf<'bool'>): boolean {
    const value = this.#value(name);
    assert(typeof value === 'boolean', `flag ${name} must be a boolean`);
    return value;
  }

  integer(name: FlagNameOf<'int'>): number {
    return this.#number(name);
  }

  durationMs(name: FlagNameOf<'duration'>): number {
    return this.#number(name);
  }

  list(name: FlagNameOf<'list'>): readonly string[] {
    const value = this.#value(name);
    assert(typeof value === 'object', `flag ${name} must be a list`);
    return value;
  }

  /** Returns where a flag was given, such as `--tag` or `DKRON_TAG`. Null if it has its default value. */
  source(name: string): string | null {
    return this.#settings.get(name)?.source ?? null;
  }

  #number(name: string): number {
    const value = this.#value(name);
    assert(typeof value === 'number', `flag ${name} must be a number`);
    return value;
  }

  #value(name: string): SettingValue {
    const setting = this.#settings.get(name);
    assert(setting !== undefined, `flag ${name} must have a value`);
    return setting.value;
  }
}

/** Determines the value of each flag. Throws `ConfigError` with all invalid values. */
export function mergeSettings(given: GivenFlags, host: ConfigHost, file: ConfigFile): Settings {
  const problems: string[] = [];
  const settings = new Map<string, Setting>();
  for (const flag of flags) {
    const { parsed, source, written } = findValue(flag, given, host, file);
    if (parsed.ok) settings.set(flag.name, { value: parsed.value, source });
    else problems.push(`${source ?? flag.name}: ${JSON.stringify(written)} is not ${parsed.expected}`);
  }
  if (problems.length > 0) throw new ConfigError(problems);
  return new Settings(settings);
}

interface Found {
  readonly parsed: Parsed<SettingValue>;
  readonly source: string | null;
  readonly written: unknown;
}

function findValue(flag: FlagDefinition, given: GivenFlags, host: ConfigHost, file: ConfigFile): Found {
  const texts = given.get(flag.name);
  if (texts !== undefined) {
    return { parsed: parseTexts(flag, texts), source: `--${flag.name}`, written: texts.at(-1) };
  }
  for (const name of environmentNames(flag.name)) {
    const text = host.environment[name];
    if (text === undefined || text === '') continue;
    const parsed: Parsed<SettingValue> =
      flag.kind === 'list' ? { ok: true, value: splitUnquoted(flag.name, text) } : parseTexts(flag, [text]);
    return { parsed, source: name, written: text };
  }
  const value = file.values.get(flag.name);
  if (value !== undefined) {
    return { parsed: parseFileValue(flag, value), source: `key ${flag.name} in ${file.path}`, written: value };
  }
  const text = host.environment[defaultVariable(flag.name)] ?? '';
  if (text !== '') return { parsed: parseTexts(flag, [text]), source: defaultVariable(flag.name), written: text };
  return { parsed: parseTexts(flag, flag.default === '' ? [] : [flag.default]), source: null, written: flag.default };
}

/** With this variable, a service file changes a default, so that the configuration file still takes precedence. */
const defaultVariable = (flagName: string): string => `${environmentNames(flagName)[0]}_DEFAULT`;

/** Returns a warning for each key of the file that has no effect, because a flag or a variable sets another value. */
export function overriddenKeys(given: GivenFlags, host: ConfigHost, file: ConfigFile): readonly Notice[] {
  const noticeOf = (key: string, source: string | null): Notice => ({
    level: 'warn',
    message: `ignoring the key ${key} in ${file.path}, because ${source} overrides it`,
  });
  return flags.flatMap((flag) => {
    const { parsed, source } = findValue(flag, given, host, file);
    const value = file.values.get(flag.name);
    const keys = value === undefined || isDeepStrictEqual(parseFileValue(flag, value), parsed) ? [] : [flag.name];
    if (flag.name === 'tag' && source !== null && file.values.has('tags')) keys.push('tags');
    return keys.map((key) => noticeOf(key, source));
  });
}

/** Returns the path of the configuration file from the command line or the environment. Empty if none is given. */
export function configPath(given: GivenFlags, host: ConfigHost): string {
  const fromEnvironment = environmentNames('config').map((name) => host.environment[name]);
  return [given.get('config')?.at(-1), ...fromEnvironment].find((path) => path !== undefined && path !== '') ?? '';
}

/**
 * Environment variables that start with `CARILLON_` but aren't settings of a node. Jobs receive them, other commands or
 * tests use them, or Kubernetes creates them.
 */
const foreignVariable =
  /^CARILLON_(API|CA_FILE|TOKEN|JOB_NAME|NODE|EXECUTION_ID|SCHEDULED_AT|ATTEMPT|TEST_FAULTS|FIRST_OPEN_FILES|SERVICE_.*|PORT(_.*)?)$/;

/** Returns warnings about environment variables that are probably misspelt. */
export function unknownVariables(host: ConfigHost): readonly Notice[] {
  const known = new Set(flags.flatMap(({ name }) => [...environmentNames(name), defaultVariable(name)]));
  return Object.keys(host.environment)
    .filter((name) => name.startsWith('CARILLON_') && !known.has(name) && !foreignVariable.test(name))
    .sort()
    .map((name) => ({
      level: 'warn',
      message: `ignoring the environment variable ${name}, which is not a known setting`,
    }));
}
