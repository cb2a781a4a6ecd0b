import { numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { type ApiAnswer, type ApiClient, ConnectionFailedError, objectIn, sentenceOf } from '../client/api-client.ts';
import { eachAtOnce } from '../client/each-at-once.ts';
import { type FiledJob, jobsInText } from '../jobs/apply/job-files.ts';
import { originOf } from '../jobs/apply/scopes.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { Progress } from '../show/table.ts';
import { quantity } from '../show/words.ts';
import { type FleetOptions, type FleetReport, hostsIn, hostsText, missingHosts, readFleet } from './fleet-report.ts';

/** Options of the commands that change crontabs. */
export interface MoveOptions extends FleetOptions {
  readonly all?: true;
  readonly yes?: true;
}

/** Reads the report of the selected hosts. Changes require that the user has selected some. */
export async function readSelected(
  names: readonly string[],
  options: MoveOptions,
  client: ApiClient,
): Promise<FleetReport> {
  const isSelected = names.length > 0 || options.tag !== undefined;
  if (isSelected === (options.all === true))
    throw new CliError('select hosts either by name, such as web1, by --tag, or with --all');
  return await readFleet(names, options, client);
}

/** Returns a function that prints messages for people. With `--json`, stdout only contains the result. */
export const messagesOf =
  ({ json }: MoveOptions, { output }: CliHost) =>
  (text: string): void =>
    json ? output.error(text) : output.out(text);

/** The result for one host. `problem` is empty if all of its lines were moved. */
export interface Moved {
  readonly node: string;
  readonly lines: number;
  readonly problem: string;
}

/** Warns about hosts that can't be changed now, before the user confirms. Returns the same as `missingHosts`. */
export function warnOfMissingHosts(
  report: FleetReport,
  names: readonly string[],
  { output }: CliHost,
): readonly string[] {
  for (const [state, text] of [
    ['offline', 'offline. Repeat the command later'],
    ['not_managed', 'skipped, because `manage-crontabs` is not set there'],
    ['failed', 'skipped, because the crontabs could not be read'],
  ] as const) {
    const hosts = hostsIn(report, state);
    if (hosts.length > 0) output.error(`Warning: ${quantity(hosts.length, 'host')} ${text}: ${hostsText(hosts)}\n`);
  }
  return missingHosts(report, names);
}

/** `result`: what has happened to these hosts, such as `not switched`. */
export function failIfHostsAreMissing(missing: readonly string[], result: string): void {
  if (missing.length > 0)
    throw new CliError(
      `${quantity(missing.length, 'host')} ${result}. Repeat the command for: ${missing.join(', ')}`,
      exitCodes.hostsMissing,
    );
}

export const send = (node: string, action: 'switch' | 'undo', client: ApiClient, body?: string): Promise<ApiAnswer> =>
  client.send({
    method: 'POST',
    path: `v1/crontabs/${encodeURIComponent(node)}/${action}`,
    about: `the host ${node}`,
    timeoutMs: 0,
    ...(body === undefined ? {} : { body }),
  });

export function movedBy(node: string, answer: ApiAnswer): Moved {
  if (answer.status >= 300) return { node, lines: 0, problem: sentenceOf(answer) };
  const result = objectIn(answer);
  return { node, lines: numberOf(result, 'lines'), problem: textOf(result, 'problem') };
}

/** Moves the lines of all hosts. If the connection is lost, the hosts that were already changed are still reported. */
export async function moveEach(
  nodes: readonly string[],
  host: Pick<CliHost, 'output' | 'terminal'>,
  move: (node: string) => Promise<Moved>,
): Promise<readonly Moved[]> {
  const moved: Moved[] = [];
  const progress = new Progress(host, 'Hosts', nodes.length);
  try {
    await eachAtOnce(nodes, async (node) => {
      const result = await move(node).catch((error: unknown): Moved => {
        if (!(error instanceof ConnectionFailedError)) throw error;
        return { node, lines: 0, problem: error.message };
      });
      moved.push(result);
      progress.advance();
    });
  } finally {
    progress.end();
  }
  return moved;
}

/** Prints the results, and fails if some lines were not moved. */
export function showResult(
  moved: readonly Moved[],
  missing: readonly string[],
  what: string,
  options: MoveOptions,
  host: CliHost,
): void {
  const lines = moved.reduce((sum, one) => sum + one.lines, 0);
  const failed = moved.filter(({ problem }) => problem !== '');
  if (options.json) host.output.out(`${JSON.stringify(moved)}\n`);
  else {
    const hosts = moved.filter((one) => one.lines > 0).length;
    host.output.out(`${quantity(lines, 'line')} of ${quantity(hosts, 'host')} ${what}\n`);
  }
  if (failed.length === 0) return;
  const reasons = new Map<string, string[]>();
  for (const { node, problem } of failed) reasons.set(problem, [...(reasons.get(problem) ?? []), node]);
  throw new CliError(
    [
      'some lines were not moved. The command can be repeated',
      ...[...reasons].map(([problem, nodes]) => `${hostsText(nodes)}: ${visible(problem)}`),
      ...(missing.length === 0 ? [] : [`Also repeat it for: ${missing.join(', ')}`]),
    ],
    exitCodes.refused,
  );
}

/** The jobs that the agents have made from their crontabs, and the hosts that did not respond. */
export interface HostJobs {
  /** `file` is the name of the host. */
  readonly jobs: readonly FiledJob[];
  readonly failed: readonly Moved[];
}

/** Requests jobs from the agents: those that can replace lines, or those that the comments would become. */
export async function readJobs(
  nodes: readonly string[],
  which: 'ready' | 'replaced',
  client: ApiClient,
  host: CliHost,
): Promise<HostJobs> {
  const jobs: FiledJob[] = [];
  const failed: Moved[] = [];
  const progress = new Progress(host, 'Reading crontabs', nodes.length);
  try {
    await eachAtOnce(nodes, async (node) => {
      const path = `v1/crontabs/${encodeURIComponent(node)}/jobs${which === 'replaced' ? '?replaced' : ''}`;
      const answer = await client.send({ method: 'GET', path, about: `the crontabs of ${node}`, timeoutMs: 0 });
      progress.advance();
      if (answer.status >= 300) failed.push({ node, lines: 0, problem: sentenceOf(answer) });
      else
        for (const job of jobsInText(answer.text, true)) {
          const origin = originOf(job);
          if (origin !== null) jobs.push({ file: node, job, origin });
        }
    });
  } finally {
    progress.end();
  }
  return { jobs, failed };
}
