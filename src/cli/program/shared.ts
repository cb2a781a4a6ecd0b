import type { Command } from 'commander';
import { goDurationMs } from '../../encoding/go-text.ts';
import { textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import type { Answer, AnswerTo, ItemIn } from '../client/answer-types.ts';
import {
  type ApiAnswer,
  type ApiClient,
  apiVariable,
  caVariable,
  codeOf,
  defaultApi,
  objectsIn,
  objectsOf,
  refusalOf,
  withApi,
} from '../client/api-client.ts';
import { type Cell, type Column, painter, renderTable } from '../show/table.ts';
import { CliError, type CliHost } from './types.ts';

/** Asks the user a question. Returns whether the answer is `y` or `yes`. Without a terminal, returns false. */
export const answersYes = async (question: string, { terminal }: Pick<CliHost, 'terminal'>): Promise<boolean> =>
  /^y(es)?$/i.test(((await terminal.ask?.(`${question} [y/N] `)) ?? '').trim());

/** Options of every command that sends requests to a server. */
export interface ApiOptions {
  readonly api?: string;
  readonly json?: true;
}

/** The options that select a server. Many commands have them, but only program.ts reads their values. */
export interface ServerOptions {
  readonly caFile?: string;
  readonly cluster?: string;
}

/** Adds the options that select the server. */
export function addServerOptions(command: Command): Command {
  return command
    .option('--api <url>', `URL of the HTTP API of any server (default ${defaultApi}, or ${apiVariable})`)
    .option('--cluster <name>', 'Name of a cluster in ~/.carillon/clusters.yaml; connects to any of its servers')
    .option('--ca-file <path>', `File with trusted CA certificates in PEM format, for https (default ${caVariable})`);
}

/** Adds `--json` and the options that select the server. */
export function addApiOptions(command: Command): Command {
  return addServerOptions(command.option('--json', 'Print JSON'));
}

/** Requests a path. With `--json`, prints the response as it is, and otherwise passes it to `show`. */
export async function showAnswer<Path extends string>(
  request: { readonly path: Path; readonly about: string },
  { api, json }: ApiOptions,
  host: CliHost,
  show: (answer: ApiAnswer<AnswerTo<'GET', Path>>, client: ApiClient) => Promise<void> | void,
): Promise<void> {
  await withApi(api, host, async (client) => {
    const answer = await client.ask({ method: 'GET', ...request });
    if (json) host.output.out(`${answer.text}\n`);
    else await show(answer, client);
  });
}

interface ApiList<Path extends string> {
  readonly path: Path;
  /** What the list contains, such as `the pauses`. Used in error messages. */
  readonly about: string;
  readonly columns: readonly Column[];
  readonly rowOf: (item: ItemIn<AnswerTo<'GET', Path>>) => readonly Cell[];
}

/** Requests a list, and prints it as a table or as JSON. */
export async function showList<Path extends string>(
  { path, about, columns, rowOf }: ApiList<Path>,
  options: ApiOptions,
  host: CliHost,
): Promise<void> {
  await showAnswer({ path, about }, options, host, (answer) =>
    host.output.out(renderTable(columns, objectsIn(answer).map(rowOf), painter(host))),
  );
}

export const selectorTexts = ['--selector <key=value>', 'Only jobs with this metadata; can be repeated'] as const;

/** Collects the values of an option that can be repeated. */
export const collect = (text: string, before: readonly string[] = []): readonly string[] => [...before, text];

/** Collects the values of an option `key=value` that can be repeated. */
export const pairsOf =
  (option: string) =>
  (text: string, before: ReadonlyMap<string, string> = new Map()): ReadonlyMap<string, string> => {
    const separator = text.indexOf('=');
    if (separator < 1) throw new CliError(`${option}: "${text}" must have the form key=value, such as team=billing`);
    const [key, value] = [text.slice(0, separator), text.slice(separator + 1)];
    const first = before.get(key) ?? value;
    if (first !== value)
      throw new CliError(`${option}: ${key} can only have one value, but got "${first}" and "${value}"`);
    return new Map([...before, [key, value]]);
  };

export const addSelector = pairsOf('--selector');
export const addTag = pairsOf('--tag');

/**
 * Returns a parser for an option that selects jobs. It rejects empty values, because the API ignores empty conditions.
 * Otherwise, `--owner "$TEAM"` would select all jobs if the variable isn't set.
 */
export const nonEmpty =
  (option: string) =>
  (text: string): string => {
    if (text === '') throw new CliError(`${option}: the value is empty, perhaps because a variable is not set`);
    return text;
  };

/** Options that select jobs by their properties. If several are given, a job must match all of them. */
export interface SelectorOptions {
  readonly owner?: string;
  readonly jobs?: string;
  readonly tag?: ReadonlyMap<string, string>;
  readonly selector?: ReadonlyMap<string, string>;
}

export function addSelectorOptions(command: Command): Command {
  return command
    .option('--owner <name>', 'Only jobs of this owner', nonEmpty('--owner'))
    .option('--jobs <prefix>', 'Only jobs whose names begin with this text', nonEmpty('--jobs'))
    .option('--tag <key=value>', 'Only jobs with this tag; can be repeated', addTag)
    .option(...selectorTexts, addSelector);
}

/** Returns the selector for the API. It only contains the conditions that the user has specified. */
export const selectorOf = ({ owner, jobs, tag, selector }: SelectorOptions): Readonly<Record<string, unknown>> => ({
  ...(jobs === undefined ? {} : { jobs }),
  ...(owner === undefined ? {} : { owner }),
  ...(tag === undefined ? {} : { tags: Object.fromEntries(tag) }),
  ...(selector === undefined ? {} : { metadata: Object.fromEntries(selector) }),
});

/** Parses a duration of Go, such as `12h`, or a number of days, such as `7d`. Null if the text is neither. */
export function parseDurationMs(text: string): number | null {
  const days = /^(\d{1,5})d$/.exec(text)?.[1];
  return days === undefined ? goDurationMs(text) : Number(days) * 86_400_000;
}

/** Of `--count`. */
export function parseCount(text: string): number {
  if (!/^[1-9]\d{0,14}$/.test(text)) throw new CliError(`--count: "${text}" must be a whole number, at least 1`);
  return Number(text);
}

interface EachJob {
  /** The server rejects a job with this error code until its parents or children have been processed. */
  readonly waitsAt: string;
  readonly send: (name: string) => Promise<ApiAnswer>;
  readonly done: (name: string, answer: ApiAnswer) => Promise<void> | void;
}

/**
 * Sends the same request for each job. Some jobs can only be processed after their parents or children, so they are
 * tried again later. Throws at the first other error.
 */
export async function forEachJob(names: readonly string[], { waitsAt, send, done }: EachJob): Promise<void> {
  const refusals = new Map<string, ApiAnswer>();
  for (const name of names) {
    const answer = await send(name);
    if (answer.status < 300) await done(name, answer);
    else if (codeOf(answer) === waitsAt) refusals.set(name, answer);
    else throw refusalOf(answer, `job ${visible(name)}`);
  }
  const [first] = refusals;
  if (first === undefined) return;
  if (refusals.size === names.length) throw refusalOf(first[1], `job ${visible(first[0])}`);
  await forEachJob([...refusals.keys()], { waitsAt, send, done });
}

/**
 * Returns the lines that list settings that differ between the servers. `problems`: the response of `GET /v1/problems`.
 * Empty if there are none, or if the server is older than this comparison.
 */
export function settingsDifferencesIn(problems: Answer<'GET /v1/problems'>): string {
  const lines = objectsOf(problems, 'settings').map((one) => visible(textOf(one, 'text')));
  if (lines.length === 0) return '';
  return `These settings must be the same on all servers, because each of them can become the leader:\n${lines.map((line) => `  ${line}\n`).join('')}`;
}

/** The option that includes secrets, which the API hides by default. */
export const secretsTexts = ['--secrets', 'Include values that are hidden by default, such as passwords'] as const;
