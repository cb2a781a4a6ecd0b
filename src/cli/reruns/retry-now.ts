import type { Command } from 'commander';
import { visible } from '../../encoding/visible-text.ts';
import { type ApiClient, objectIn, withApi } from '../client/api-client.ts';
import type { ApiOptions } from '../program/shared.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { jobPath } from '../runs/attempt-requests.ts';
import { commandForKey, nameOfKey, phaseClause, readPlannedRun } from '../runs/planned-key.ts';
import { countPlannedRuns } from '../runs/planned-runs.ts';
import { quantity } from '../show/words.ts';
import { refuseOtherOptions } from './repeat-run.ts';

/* `rerun JOB --retrying` starts the retries of planned runs without waiting for their times. */

interface RetryOptions extends ApiOptions {
  readonly key?: string;
  readonly run?: string | true;
}

export async function retryNow(
  command: Command,
  jobs: readonly string[],
  { key, run, json, api }: RetryOptions,
  host: CliHost,
): Promise<void> {
  refuseOtherOptions(command, '--retrying', ['--retrying', '--key', '--run']);
  if (typeof run === 'string')
    throw new CliError(`rerun: with --retrying, --run accepts no value, but got "${visible(run)}"`);
  const [job = ''] = jobs;
  if (new Set(jobs).size !== 1 || job === '') throw new CliError('rerun: --retrying requires the name of one job');
  await withApi(api, host, async (client) => {
    if (key !== undefined) await checkRetrying(client, job, key);
    const about = `job ${visible(job)}`;
    const request = { method: 'POST', path: jobPath(job, '/planned-retries'), about } as const;
    const { retrying, changed } = run
      ? objectIn(await client.ask({ ...request, body: JSON.stringify({ key }) }))
      : { retrying: key === undefined ? await countRetrying(client, job) : 1, changed: false };
    const runs = key === undefined ? `${quantity(retrying, 'planned run')} of ${about}` : nameOfKey(job, key);
    if (json) host.output.out(`${JSON.stringify({ retrying, changed })}\n`);
    else if (retrying === 0) host.output.error(`No planned run of ${about} waits for a retry\n`);
    else if (run) host.output.out(`Retrying ${runs} now\n`);
    else {
      host.output.out(`Will retry ${runs} now\n`);
      host.output.error(`To start ${retrying === 1 ? 'this retry' : 'these retries'}, add --run\n`);
    }
  });
}

async function countRetrying(client: ApiClient, job: string): Promise<number> {
  const about = `job ${visible(job)}`;
  return objectIn(await client.ask({ method: 'GET', path: jobPath(job, '/planned-counts'), about })).retrying;
}

async function checkRetrying(client: ApiClient, job: string, key: string): Promise<void> {
  const run = objectIn(await readPlannedRun(client, job, key));
  if (run.phase === 'retrying') return;
  const advice = run.phase === 'not_done' ? `. To repeat it: ${commandForKey('rerun', job, key)}` : '';
  throw new CliError(`${nameOfKey(job, key)} waits for no retry: it ${phaseClause(run)}${advice}`, exitCodes.refused);
}

/** Returns a line for each of these jobs whose planned runs wait for retries. A rerun leaves such runs out. */
export async function readRetryHints(client: ApiClient, jobs: readonly string[]): Promise<string> {
  let hints = '';
  for (const job of jobs) {
    const { retrying } = await countPlannedRuns(client, job);
    if (retrying > 0)
      hints += `${quantity(retrying, 'planned run')} of ${visible(job)} ${retrying === 1 ? 'waits' : 'wait'} for a retry. To retry now: carillon rerun ${visible(job)} --retrying\n`;
  }
  return hints;
}
