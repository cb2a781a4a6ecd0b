import type { Command } from 'commander';
import { type JsonObject, textOf } from '../../encoding/json-object.ts';
import { describeNames } from '../../encoding/name-ranges.ts';
import { visible } from '../../encoding/visible-text.ts';
import { type ApiClient, objectIn, withApi } from '../client/api-client.ts';
import type { ApiOptions } from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';
import { jobPath } from '../runs/attempt-requests.ts';
import { addParam, shownParams } from '../runs/params.ts';
import type { Permission } from '../runs/run-permission.ts';
import { checkRunOptions, inputOf, startRun } from '../runs/start-run.ts';

/* `rerun --again` and `rerun --failed-nodes`. They show a plan, and then start the job in the same way as `run`. */

export interface RepeatOptions extends ApiOptions, Permission {
  readonly again?: string;
  readonly failedNodes?: true;
  readonly param?: ReadonlyMap<string, string>;
  /** Value of `--run [plan]`: the ID of a plan, or true if the option has no value. */
  readonly run?: string | true;
  readonly wait?: true;
  readonly follow?: true;
}

interface Plan {
  readonly runs: readonly { readonly nodes: readonly string[]; readonly input: JsonObject }[];
  readonly left_out: readonly string[];
  readonly opens_at?: string;
}

export function addRepeatOptions(rerun: Command): void {
  rerun
    .option(
      '--failed-nodes',
      "Repeat the job's latest run on each node where it has not succeeded, with its parameters",
    )
    .option('--again <id>', 'Start a new run of the job with the parameters of this earlier run or attempt')
    .option('--param <name=value>', 'With --again: change this parameter; can be repeated', addParam)
    .option('--queue', 'With --again: wait like `run --queue`')
    .option('--anyway', 'Start the runs even outside the hours of their jobs')
    .option('-f, --follow', 'With --again or --failed-nodes: show the output until the job ends');
}

export const repeatsOneRun = ({ again, failedNodes, param, follow, queue }: RepeatOptions): boolean =>
  (again ?? failedNodes ?? param ?? follow ?? queue) !== undefined;

const generalOptions = ['--job', '--json', '--yes', '--api', '--cluster', '--ca-file'];

/** Refuses the options that one form of `rerun` doesn't support. Ignoring a selection would repeat more than the user wants. */
export function refuseOtherOptions(command: Command, form: string, supported: readonly string[]): void {
  const given = command.options.filter((option) => command.getOptionValue(option.attributeName()) !== undefined);
  const other = given.find(({ long = '' }) => !supported.includes(long) && !generalOptions.includes(long));
  if (other !== undefined) throw new CliError(`rerun: ${form} can't be combined with ${other.long}`);
}

function checkUsage(command: Command, jobs: readonly string[], options: RepeatOptions): void {
  if (options.again === undefined && options.param !== undefined) throw new CliError('rerun: --param requires --again');
  if (options.again === undefined && options.queue)
    throw new CliError('rerun: --queue requires --again. Other reruns wait for the hours without it');
  if ((options.again ?? options.failedNodes) === undefined)
    throw new CliError('rerun: --follow requires --again or --failed-nodes. To wait for other reruns, use --wait');
  if (options.again !== undefined && options.failedNodes)
    throw new CliError("rerun: --again can't be combined with --failed-nodes");
  const form = options.failedNodes ? '--failed-nodes' : '--again';
  refuseOtherOptions(command, form, [
    '--again',
    '--failed-nodes',
    '--param',
    '--run',
    '--wait',
    '--follow',
    '--queue',
    '--anyway',
  ]);
  if (typeof options.run === 'string')
    throw new CliError(`rerun: with ${form}, --run accepts no value, but got "${visible(options.run)}"`);
  if (new Set(jobs).size !== 1 || jobs.includes('')) throw new CliError(`rerun: ${form} requires the name of one job`);
  checkRunOptions(options);
}

export async function repeatRun(
  command: Command,
  jobs: readonly string[],
  options: RepeatOptions,
  host: CliHost,
): Promise<void> {
  checkUsage(command, jobs, options);
  const [name = ''] = jobs;
  await withApi(options.api, host, async (client) => {
    const input = await inputOf(client, name, options, host);
    const plan = input === null ? await readFailedNodes(client, name) : planOfInput(input);
    if (options.run === undefined) {
      showOnly(name, plan, options, host);
      return;
    }
    // Standard output is reserved for the result and the job's output.
    if (!options.json) host.output.error(describeRuns(name, plan));
    await startRun(client, name, input, options, host);
  });
}

const planOfInput = ({ node, ...input }: JsonObject): Plan => ({
  runs: [{ nodes: typeof node === 'string' ? [node] : [], input }],
  left_out: [],
});

async function readFailedNodes(client: ApiClient, name: string): Promise<Plan> {
  const about = `job ${visible(name)}`;
  return objectIn(await client.ask({ method: 'POST', path: jobPath(name, '/run-failed/plan'), about }));
}

function showOnly(name: string, plan: Plan, { json, failedNodes, anyway }: RepeatOptions, host: CliHost): void {
  if (json) {
    host.output.out(`${JSON.stringify(plan)}\n`);
    return;
  }
  host.output.out(describeRuns(name, plan));
  for (const sentence of plan.left_out) host.output.error(`Warning: ${visible(sentence)}\n`);
  if (plan.opens_at !== undefined && !anyway)
    host.output.error(
      `${visible(name)} is outside its hours, until ${plan.opens_at}. With --anyway, it starts at once\n`,
    );
  host.output.error(`To ${failedNodes ? 'repeat this work' : 'start this additional run'}, add --run\n`);
}

function describeRuns(name: string, { runs }: Plan): string {
  const lines = runs.map(({ nodes, input }) => {
    const overrides = ['command', 'env']
      .filter((key) => input[key] !== undefined)
      .map((key) => `the ${key} ${JSON.stringify(textOf(input, key))}`);
    const values = [shownParams(input.params), ...overrides].filter((value) => value !== '');
    const where = nodes.length === 0 ? '' : ` on ${describeNames(nodes)}`;
    const how = values.length === 0 ? '' : ` with ${values.join(' and ')}`;
    return `Will run ${visible(name + where + how)}\n`;
  });
  return lines.join('');
}
