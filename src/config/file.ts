import { basename, dirname, isAbsolute, join } from 'node:path';
import { parse as parseToml, TomlError } from 'smol-toml';
import { findNearest } from '../common/nearest-word.ts';
import { describeJsonError } from '../encoding/json-reader.ts';
import { describePastedCharacters } from '../encoding/pasted-text.ts';
import { type ReadAs, YamlFault, YamlText } from '../encoding/yaml.ts';
import { inEtc, system } from '../platform/system.ts';
import { fileOnlyKeys, flags } from './flag-table.ts';
import { type ConfigHost, exists } from './host.ts';
import { isEarlyNode } from './node-age.ts';
import { ConfigError, type Notice, scalarText } from './values.ts';

/** Thrown if a configuration file is invalid. `line` starts at 1, or is 0 if unknown. */
export class FileSyntaxError extends Error {
  override readonly name = 'FileSyntaxError';
  readonly line: number;

  constructor(line: number, message: string) {
    super(message);
    this.line = line;
  }
}

/** Parses a file and returns its top-level keys and values. Throws `FileSyntaxError`. */
type FormatReader = (text: string) => ReadonlyMap<string, unknown>;

/**
 * Parsers by file extension, in the order in which Dkron tries them. Null for formats that Dkron supports but Carillon
 * doesn't.
 */
export const formatReaders: ReadonlyMap<string, FormatReader | null> = new Map<string, FormatReader | null>([
  ['json', readJson],
  ['toml', readToml],
  ['yaml', readYaml],
  ['yml', readYaml],
  ['properties', null],
  ['props', null],
  ['prop', null],
  ['hcl', null],
  ['tfvars', null],
  ['dotenv', readDotenv],
  ['env', readDotenv],
  ['ini', null],
]);

function readYaml(text: string): ReadonlyMap<string, unknown> {
  return entriesOf(yamlValue(text, 'core'));
}

/**
 * Checks the JSON syntax, and then reads the text with the YAML parser, which detects duplicate keys and preserves how
 * numbers were written.
 */
function readJson(text: string): ReadonlyMap<string, unknown> {
  const [, line = '0', fault = ''] = /^line (\d+): (.*)$/s.exec(describeJsonError(text) ?? '') ?? [];
  if (fault !== '') throw new FileSyntaxError(Number(line), fault);
  return entriesOf(yamlValue(text, 'json'));
}

function readToml(text: string): ReadonlyMap<string, unknown> {
  try {
    const values = entriesOf(parseToml(text));
    return new Map([...values].map(([key, value]) => [key, withTypedNumbers(value, key, text, readAs(key))]));
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;
    throw new FileSyntaxError(error.line, `${firstLine(error.message)}${describePastedCharacters(text, error.line)}`);
  }
}

/**
 * Parses lines of the form `NAME=value`, with optional `export`, quotes and comments. Names are those of the
 * environment variables, with or without their prefix, because this format doesn't support names such as `node-name`.
 */
function readDotenv(text: string): ReadonlyMap<string, unknown> {
  const values = new Map<string, unknown>();
  for (const [index, line] of text.split(/\r?\n/).entries()) {
    if (/^\s*(#|$)/.test(line)) continue;
    const match = /^\s*(?:export\s+)?([\w.-]+)\s*=\s*(?:'([^']*)'|"((?:[^"\\]|\\.)*)"|([^'"#]*?))\s*(?:#.*)?$/.exec(
      line,
    );
    if (match === null) throw new FileSyntaxError(index + 1, 'expected NAME=value');
    const key = (match[1] ?? '').replace(/^(?:CARILLON|DKRON)_/i, '').replaceAll('_', '-');
    if (values.has(key)) throw new FileSyntaxError(index + 1, `${match[1]} is set twice`);
    values.set(key, match[2] ?? match[3]?.replace(/\\(.)/g, unescapeCharacter) ?? match[4] ?? '');
  }
  return values;
}

const unescapeCharacter = (_: string, character: string): string =>
  character === 'n' ? '\n' : character === 't' ? '\t' : character;

const texts: ReadAs = { member: () => 'text' };
const kinds = new Map(flags.map(({ name, kind }) => [name, kind]));

/**
 * Returns how to interpret the value of a key. The values of string settings and tags must not be converted to numbers,
 * as in `node-name: 007` or the tag `python: 3.10`.
 */
function readAs(key: string): ReadAs {
  const kind = kinds.get(key);
  return key === 'tags' ? texts : kind === 'string' || kind === 'list' ? 'text' : 'typed';
}

/** The TOML parser doesn't preserve how a number was written, so this function finds it in the original text. */
function withTypedNumbers(value: unknown, key: string, text: string, as: ReadAs): unknown {
  if (typeof value === 'object' && value !== null && typeof as === 'object' && !Array.isArray(value)) {
    const members = Object.entries(value).map(([name, item]) => [
      name,
      withTypedNumbers(item, name, text, as.member(name)),
    ]);
    return Object.fromEntries(members);
  }
  if (typeof value !== 'number' || as !== 'text') return value;
  const name = key.replace(/[.*+?^${}()|[\]\\]/g, '\\$&');
  const typed = text.matchAll(new RegExp(`(?:^|[\\s{,.])["']?${name}["']?\\s*=\\s*([-+\\w.]+)`, 'gm'));
  return (
    [...typed].map(([, number = '']) => number).find((number) => Number(number.replaceAll('_', '')) === value) ?? value
  );
}

function yamlValue(text: string, schema: 'core' | 'json'): unknown {
  try {
    const yaml = new YamlText(text, schema);
    const [document, other] = yaml.documents;
    if (other !== undefined) throw new FileSyntaxError(0, 'expected a single YAML document, but found several');
    return document === undefined ? null : yaml.read(document.contents, { member: readAs });
  } catch (error) {
    throw error instanceof YamlFault ? new FileSyntaxError(error.line, error.message) : error;
  }
}

function entriesOf(value: unknown): ReadonlyMap<string, unknown> {
  if (value === null || value === undefined) return new Map();
  if (typeof value !== 'object' || Array.isArray(value)) {
    throw new FileSyntaxError(1, 'expected keys and values at the top level');
  }
  return new Map(Object.entries(value));
}

/** Removes the position and the excerpt that the parsers append to their error messages. */
const firstLine = (message: string): string =>
  (message.split('\n')[0] ?? '').replace(/ at line \d+, column \d+:?$/, '');

/** The contents of a configuration file. Keys are in lower case, as in Dkron. */
export interface ConfigFile {
  readonly path: string | null;
  readonly values: ReadonlyMap<string, unknown>;
  readonly notices: readonly Notice[];
}

const baseNames = ['carillon', 'dkron'] as const;
const knownKeys: ReadonlySet<string> = new Set([
  ...flags.map(({ name }) => name).filter((name) => name !== 'config'),
  ...fileOnlyKeys,
]);

/**
 * Reads the file given by `--config` or, if there is none, the first one in the default locations. A file that can't be
 * read is an error, because its author expects it to be used. Dkron would continue with the defaults.
 */
export function readConfigFile(host: ConfigHost, explicitPath: string): ConfigFile {
  const path = explicitPath === '' ? undefined : resolvePath(host, explicitPath);
  if (path !== undefined) {
    const content = readText(host, path);
    if (content === undefined) throw new ConfigError([`${path}: the file given with --config does not exist`]);
    return parse(path, content);
  }
  const closed = new Set<string>();
  let found: ConfigFile = {
    path: null,
    values: new Map(),
    notices: [{ level: 'info', message: 'No valid config found: Applying default values.' }],
  };
  const candidates = candidatePaths(host);
  for (const candidate of candidates) {
    const content = lookFor(host, candidate, closed);
    if (content === undefined) continue;
    const file = parse(candidate, content);
    if (givesWayToDkron(host, file, candidates)) continue;
    found = file;
    break;
  }
  const notices = [...closed].map(
    (directory): Notice => ({
      level: 'warn',
      message: `${directory}: no permission to search this directory for a configuration file`,
    }),
  );
  const unused = [...unusedFileNotices(host, found.path, candidates), ...misplacedFileNotices(host, found.path)];
  return { ...found, notices: [...notices, ...found.notices, ...unused] };
}

/** The settings in the file that the Debian and RPM packages install, including those of earlier releases. */
const packagedValues: ReadonlyMap<string, unknown> = new Map<string, unknown>([
  ['server', true],
  ['log-format', 'text'],
  ['untagged-jobs', 'one'],
  ['clock-change', 'once'],
  ['catchup-window', 'half_interval'],
]);

/** Nobody has chosen the unchanged file of a package, so it doesn't hide one that somebody has written for Dkron. */
function givesWayToDkron(host: ConfigHost, { path, values }: ConfigFile, candidates: readonly string[]): boolean {
  if (!inEtc('carillon/carillon.yml').some((packaged) => packaged === path)) return false;
  const isUnchanged =
    values.has('log-format') && [...values].every(([key, value]) => packagedValues.get(key) === value);
  return isUnchanged && findDkronFiles(host, candidates).length > 0 && !isEarlyNode(host, system.serviceData);
}

const findDkronFiles = (host: ConfigHost, candidates: readonly string[]): readonly string[] =>
  candidates.filter((path) => basename(path).startsWith('dkron.') && exists(host, path));

/** Many programs read their file from the working directory, so users expect this here too. */
function misplacedFileNotices(host: ConfigHost, used: string | null): readonly Notice[] {
  const folder = join(host.workingDirectory, 'config');
  const paths = used === null ? ['yaml', 'yml'].map((ending) => join(host.workingDirectory, `carillon.${ending}`)) : [];
  return paths
    .filter((path) => exists(host, path))
    .map((path) => ({ level: 'warn', message: `${path} is not used: move it to ${folder}, or pass it with --config` }));
}

/** Returns a warning for each of Dkron's configuration files that is ignored, because there is one with Carillon's name. */
function unusedFileNotices(host: ConfigHost, used: string | null, candidates: readonly string[]): readonly Notice[] {
  if (used === null || !basename(used).startsWith('carillon.')) return [];
  return findDkronFiles(host, candidates).map((path) => ({
    level: 'warn',
    message: `${path} is not used, because ${used} exists: copy its settings to that file, or remove one of the files`,
  }));
}

/** Returns the default locations of the configuration file, in the order in which they are searched. */
export function candidatePaths(host: ConfigHost): readonly string[] {
  const endings = [...formatReaders.keys()];
  return baseNames.flatMap((name) =>
    configPlaces(host).flatMap((directory) => endings.map((ending) => join(directory, `${name}.${ending}`))),
  );
}

export const configPlaces = (host: ConfigHost): readonly string[] => [
  ...inEtc('carillon', 'dkron'),
  ...homePlaces(host),
  join(host.workingDirectory, 'config'),
];

const homePlaces = ({ homeDirectory }: ConfigHost): readonly string[] =>
  homeDirectory === null ? [] : [join(homeDirectory, '.carillon'), join(homeDirectory, '.dkron')];

export function resolvePath(host: ConfigHost, path: string): string {
  return isAbsolute(path) ? path : join(host.workingDirectory, path);
}

function readText(host: ConfigHost, path: string): string | undefined {
  try {
    return host.readFile(path);
  } catch (error) {
    throw unreadable(path, error);
  }
}

/**
 * Reads a file in one of the default locations. If the node's user has no access to the home directory, the directory
 * belongs to another user. In this case, the file is skipped, and the directory is added to `closed`. In any other
 * location, missing permissions are an error: the file may specify the data directory, and without it the node would
 * start as a new one without jobs.
 */
function lookFor(host: ConfigHost, path: string, closed: Set<string>): string | undefined {
  try {
    return host.readFile(path);
  } catch (error) {
    const { code, syscall }: Partial<NodeJS.ErrnoException> = error instanceof Error ? error : {};
    const directory = dirname(path);
    const isForeignHome = code === 'EACCES' && homePlaces(host).includes(directory);
    if (syscall !== 'stat' || !(isForeignHome || code === 'ENOTDIR')) throw unreadable(path, error);
    if (isForeignHome) closed.add(directory);
    return undefined;
  }
}

const unreadable = (path: string, error: unknown): ConfigError =>
  new ConfigError([`${path}: can't be read: ${error instanceof Error ? error.message : String(error)}`]);

function parse(path: string, content: string): ConfigFile {
  const ending = /\.([^./\\]+)$/.exec(path)?.[1]?.toLowerCase() ?? '';
  const read = formatReaders.get(ending);
  if (read === null || read === undefined) {
    throw new ConfigError([`${path}: unsupported format; expected .yaml, .json, .toml or .env`]);
  }
  try {
    return lowerKeys(path, read(content.replace(/^\uFEFF/, '')));
  } catch (error) {
    if (!(error instanceof FileSyntaxError)) throw error;
    const position = error.line > 0 ? `${path}:${error.line}` : path;
    throw new ConfigError([`${position}: ${error.message}; correct this line or remove the file`]);
  }
}

function lowerKeys(path: string, written: ReadonlyMap<string, unknown>): ConfigFile {
  const values = new Map<string, unknown>();
  const notices: Notice[] = [{ level: 'info', message: `Using config file ${path}` }];
  if (written.size === 0) notices.push({ level: 'warn', message: `${path}: the file is empty` });
  for (const [writtenKey, value] of written) {
    const key = writtenKey.toLowerCase();
    if (values.has(key)) throw new ConfigError([`${path}: key ${key} occurs twice; remove one of them`]);
    if (!knownKeys.has(key)) {
      // Without the setting that was meant, the node could put its data elsewhere, or start another cluster.
      const meant = findNearest(key, [...knownKeys]);
      if (meant !== undefined) throw new ConfigError([`${path}: unknown key ${writtenKey}; did you mean ${meant}?`]);
      notices.push({ level: 'warn', message: `${path}: ignoring unknown key ${writtenKey}` });
    } else if (value !== null && value !== undefined) {
      values.set(key, value);
    }
  }
  return { path, values, notices };
}

/** Converts a value to a map of strings, with keys in lower case. Undefined if the value is not such a map. */
export function textMap(value: unknown): ReadonlyMap<string, string> | undefined {
  const maps = Array.isArray(value) ? value : [value];
  const result = new Map<string, string>();
  for (const map of maps) {
    if (typeof map !== 'object' || map === null || Array.isArray(map)) return undefined;
    for (const [key, item] of Object.entries(map)) {
      const text = item === null ? '' : scalarText(item);
      if (text === undefined) return undefined;
      result.set(key.toLowerCase(), text);
    }
  }
  return result;
}
