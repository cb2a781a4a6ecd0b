import { describeNames } from '../../encoding/name-ranges.ts';
import { visible } from '../../encoding/visible-text.ts';
import type { Answer } from '../client/answer-types.ts';
import type { ApiClient } from '../client/api-client.ts';
import { followRun } from '../outputs/output-follower.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { awaitRun } from './queued-run.ts';

/* `carillon run --chain`: the result of a run is that of its whole cycle. */

type Chain = NonNullable<Answer<'GET /v1/runs/{run}'>['chain']>;

interface Options {
  readonly follow?: true;
  readonly json?: true;
}

/** Follows each of these runs and the steps that it causes. Throws an error unless all of them succeed. */
export async function followChains(
  client: ApiClient,
  runs: readonly string[],
  options: Options,
  host: CliHost,
): Promise<void> {
  const failures: string[] = [];
  for (const run of runs) {
    if (options.follow) await printSteps(client, run, host);
    const { job, chain, text } = await readChain(client, run, 'end', host);
    if (options.json) host.output.out(`${text}\n`);
    else reportChain(job, chain, host);
    if (chain.state !== 'succeeded') failures.push(describeFailedCycle(run, chain));
  }
  const [first] = failures;
  if (first !== undefined) throw new CliError(first, exitCodes.jobFailed);
}

export const describeFailedCycle = (run: string, { answer }: Chain): string =>
  `${visible(answer)}. To see the cycle: carillon chain ${run}`;

/** Without `--chain`, says that the end of a run isn't that of its work. */
export async function nameSteps(client: ApiClient, run: string, host: CliHost): Promise<void> {
  const { job = '', chain } = (await awaitRun(client, run, { isChain: true, waits: false }, host)) ?? {};
  const names = (chain?.steps ?? [])
    .filter(({ state }) => state !== 'not_started' && state !== 'skipped')
    .map((step) => step.job);
  if (names.length > 0)
    host.output.error(
      `Steps after ${visible(job)}: ${visible(describeNames(names))}. To wait for them too, add --chain\n`,
    );
}

async function readChain(client: ApiClient, run: string, until: 'now' | 'end', host: CliHost) {
  const answer = await awaitRun(client, run, { isChain: true, waits: until === 'end' }, host);
  if (answer === null)
    throw new CliError(
      `the run ${run} is no longer stored, so the result of its cycle is unknown`,
      exitCodes.jobFailed,
    );
  const { job, chain } = answer;
  if (chain === undefined) throw new CliError('the server is too old to follow a chain: upgrade it', exitCodes.refused);
  return { job, chain, text: JSON.stringify(answer) };
}

/** Prints the outputs of the run and its steps, one after the other. */
async function printSteps(client: ApiClient, first: string, host: CliHost): Promise<void> {
  const printed = new Set<string>();
  for (;;) {
    const { job, chain } = await readChain(client, first, 'now', host);
    const runs = [{ job, run: first }, ...chain.steps].flatMap(({ job, run }) =>
      run === undefined || printed.has(run) ? [] : { job, run },
    );
    if (runs.length === 0) return;
    for (const { job, run } of runs) {
      printed.add(run);
      host.output.error(`==> ${visible(job)}\n`);
      if ((await followRun(client, run, host)) === null)
        throw new CliError(`the chain may still be running. To see it: carillon chain ${first}`, exitCodes.interrupted);
    }
  }
}

function reportChain(first: string, { state, answer, steps }: Chain, host: CliHost): void {
  for (const { job, state, reason } of steps)
    if (state === 'waiting' && reason !== undefined)
      host.output.error(`${visible(job)} has not started: it ${visible(reason)}\n`);
  if (state === 'succeeded') host.output.error(`${visible(first)}: ${visible(answer)}\n`);
}
