import type { Command } from 'commander';
import { numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { type ApiClient, objectIn, withApi } from '../client/api-client.ts';
import { timeFormatFor } from '../client/time-zones.ts';
import { type ApiOptions, addApiOptions } from '../program/shared.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { attemptPath, attemptsOfRun, idOf, isRunning, jobPath, reportHttpStatus } from '../runs/attempt-requests.ts';
import { readJobNodes } from '../runs/node-requests.ts';
import { commandForKey, readAttemptOfKey } from '../runs/planned-key.ts';
import { describeRest } from './missing-output.ts';
import { followOutput } from './output-follower.ts';
import { OutputPrinter } from './output-printer.ts';
import { printWholeOutput } from './whole-output.ts';

interface LogsOptions extends ApiOptions {
  readonly follow?: true;
  readonly full?: true;
  readonly key?: string;
}

export function addLogsCommand(parent: Command, host: CliHost): void {
  addApiOptions(
    parent
      .command('logs <job> [attempt]')
      .description('Show the output of an attempt (default: the latest one or, on many nodes, a failed one)')
      .usage('<job> [attempt] [options]')
      .option('--key <key>', 'Instead of an attempt: the latest attempt of the planned run with this key')
      .option('--full', 'If only the end of the output is stored, fetch all of it from its node')
      .option('-f, --follow', 'Show new output until the attempt ends. The exit code is 5 if it fails'),
  ).action((job: string, attempt: string | undefined, options: LogsOptions) => showOutput(job, attempt, options, host));
}

async function showOutput(
  job: string,
  given: string | undefined,
  { api, json, follow, full, key }: LogsOptions,
  host: CliHost,
): Promise<void> {
  if (follow && json) throw new CliError('--follow and --json cannot be used together');
  if (full && (follow || json))
    throw new CliError(`--full and ${follow ? '--follow' : '--json'} cannot be used together`);
  if (key !== undefined && given !== undefined)
    throw new CliError("logs: --key selects the attempt, so it can't be combined with the ID of one");
  await withApi(api, host, async (client) => {
    const attempt = key === undefined ? given : await readAttemptOfKey(client, job, key);
    if (follow) {
      await followOutput(client, job, attempt ?? null, host);
      return;
    }
    const id = attempt ?? (await newestAttempt(client, job, host));
    if (full) {
      await printWholeOutput(client, job, id, host);
      return;
    }
    const answer = await client.ask({
      method: 'GET',
      path: attemptPath(job, id),
      about: `attempt ${visible(id)} of job ${visible(job)}`,
    });
    const found = objectIn(answer);
    if (json) {
      host.output.out(`${answer.text}\n`);
      return;
    }
    const output = textOf(found, 'output');
    const bytes = output.includes(replacementCharacter) ? await bytesOf(client, job, id) : null;
    const printer = new OutputPrinter(host);
    await printer.print(bytes ?? Buffer.from(output === '' || output.endsWith('\n') ? output : `${output}\n`));
    printer.end();
    reportHttpStatus(found, host);
    if (isRunning(found)) {
      host.output.error(`${visible(id)} is still running. To follow its output: ${followCommand(job, key)}\n`);
    } else if (output === '') host.output.error(`${visible(id)} has no output\n`);
    if (typeof found.dropped_bytes !== 'number') return;
    const missing = `The first ${found.dropped_bytes.toLocaleString('en')} bytes of the output are missing`;
    host.output.error(`${missing}, because it was too long. ${await describeRest(client, job, found)}\n`);
  });
}

const followCommand = (job: string, key: string | undefined): string =>
  key === undefined ? `carillon logs -f ${visible(job)}` : commandForKey('logs -f', job, key);

/** The replacement character of Unicode. In JSON, the output contains it in place of bytes that aren't valid UTF-8. */
const replacementCharacter = '\ufffd';

/** Returns the output as the original bytes. Null if the execution is still running, or if the server is Dkron. */
async function bytesOf(client: ApiClient, job: string, id: string): Promise<Uint8Array | null> {
  const pieces: Uint8Array[] = [];
  const request = { method: 'GET', path: attemptPath(job, id, '/output'), about: 'output' } as const;
  try {
    for await (const piece of client.follow(request, new AbortController().signal)) pieces.push(piece);
    return Buffer.concat(pieces);
  } catch (error) {
    if (error instanceof CliError && error.exitCode !== exitCodes.unreachable) return null;
    throw error;
  }
}

/** An older output gets its date, because it could be mistaken for that of a run that was missed. */
const RECENT_OUTPUT_MS = 12 * 3_600_000;

async function newestAttempt(client: ApiClient, job: string, host: CliHost): Promise<string> {
  const shown = visible(job);
  const nodes = await readJobNodes(client, job);
  const [group] = nodes?.groups.filter(({ state }) => state === 'failed' || state === 'lost') ?? [];
  const { node = '', execution } = (group ?? (nodes?.per_node ? nodes.groups.at(-1) : undefined))?.example ?? {};
  if (execution !== undefined) {
    const which = group === undefined ? 'one of its nodes' : `where it has not succeeded`;
    host.output.error(`Output of ${shown} on ${visible(node)}, ${which}. For all nodes: carillon status ${shown}\n`);
    return execution;
  }
  const [newest] = await attemptsOfRun(client, job, 'latest');
  if (newest === undefined) {
    const stored = objectIn(await client.ask({ method: 'GET', path: jobPath(job), about: `job ${shown}` }));
    const hasRun = numberOf(stored, 'success_count') + numberOf(stored, 'error_count') > 0;
    const lack = hasRun ? `the outputs of ${shown} are no longer stored` : `job ${shown} has no runs yet`;
    throw new CliError(`${lack}. To run it: carillon jobs run ${shown}`, exitCodes.notFound);
  }
  if (host.clock.nowMs() - Date.parse(newest.started_at) > RECENT_OUTPUT_MS) {
    const time = await timeFormatFor(client, job);
    host.output.error(`The latest attempt of ${shown} started at ${time(newest.started_at)}\n`);
  }
  return idOf(newest);
}
