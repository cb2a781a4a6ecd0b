import type { Command } from 'commander';
import { numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { findEnabledJobs, withSeekableFile } from '../backups/transfer.ts';
import type { Listed } from '../client/answer-types.ts';
import { type ApiClient, objectIn, objectsIn, withApi } from '../client/api-client.ts';
import {
  type ApiOptions,
  addApiOptions,
  addSelectorOptions,
  type SelectorOptions,
  selectorOf,
} from '../program/shared.ts';
import { CliError, type CliHost, exitCodes, untilInterrupted } from '../program/types.ts';
import { quantity } from '../show/words.ts';
import { standardInput } from './apply/job-files.ts';

interface BulkOptions extends ApiOptions, SelectorOptions {
  readonly backup?: string;
}

const POLL_MS = 100;

const results: Readonly<Record<string, string>> = {
  enable: 'Enabled',
  disable: 'Disabled',
  restore: 'Restored',
  change: 'Changed',
  revert: 'Reverted',
};

/** Adds `jobs enable` and `jobs disable`. */
export function addBulkCommands(jobs: Command, host: CliHost): void {
  for (const action of ['enable', 'disable'] as const) {
    const command = jobs
      .command(`${action} [names...]`)
      .description(`${action === 'enable' ? 'Enable' : 'Disable'} the named jobs, or all jobs that match the options`)
      .usage('[names...] [options]');
    if (action === 'enable')
      command.option(
        '--backup <file>',
        'All jobs that are enabled in this backup or JSON list; - reads standard input',
      );
    addApiOptions(addSelectorOptions(command)).action((names: readonly string[], options: BulkOptions) => {
      const selector = selectorOf(options);
      const hasSelector = Object.keys(selector).length > 0;
      if (options.backup !== undefined) {
        if (names.length > 0 || hasSelector)
          throw new CliError('jobs enable: --backup already selects the jobs, so it allows no names or other options');
        return enableAsInBackup(options.backup, options, host);
      }
      if (names.length > 0 === hasSelector)
        throw new CliError(`jobs ${action}: give either names of jobs, or options that select jobs, such as --owner`);
      const body = JSON.stringify({ action, ...(hasSelector ? { selector } : { names }) });
      return requestBulkChange('v1/bulk-changes', body, options, host);
    });
  }
}

/** Number of jobs per request. The server only stores the names of a change up to this number. */
const namesAtOnce = 500;

/** Enables the jobs that are enabled in a backup, after `restore --disabled`. Jobs that were deleted since are ignored. */
async function enableAsInBackup(file: string, options: BulkOptions, host: CliHost): Promise<void> {
  const name = file === standardInput ? 'standard input' : file;
  const enabled = await withSeekableFile(file, host, (path) => findEnabledJobs(path, name));
  const present = await withApi(options.api, host, async (client) => {
    const answer = await client.ask({ method: 'GET', path: 'v1/jobs?disabled=true', about: 'the jobs', timeoutMs: 0 });
    return new Set(objectsIn(answer).map((job) => textOf(job, 'name')));
  });
  const names = enabled.filter((job) => present.has(job));
  if (names.length === 0) host.output.error(`All jobs that are enabled in ${visible(name)} are already enabled\n`);
  for (let from = 0; from < names.length; from += namesAtOnce) {
    const body = JSON.stringify({ action: 'enable', names: names.slice(from, from + namesAtOnce) });
    await requestBulkChange('v1/bulk-changes', body, options, host);
  }
}

/** Undoes a change by `jobs enable`, `jobs disable` or `jobs change`. */
export const undoBulkChange = (id: string, options: ApiOptions, host: CliHost): Promise<void> =>
  requestBulkChange(`v1/bulk-changes/${encodeURIComponent(id)}/undo`, undefined, options, host);

type BulkChange = Listed<'GET /v1/bulk-changes'>;

/** Requests a change and waits until the server has completed it. The server continues if this process is ended. */
export async function requestBulkChange(
  path: 'v1/bulk-changes' | `v1/bulk-changes/${string}/undo`,
  body: string | undefined,
  options: ApiOptions,
  host: CliHost,
): Promise<void> {
  await withApi(options.api, host, async (client) => {
    const answer = await client.ask({
      method: 'POST',
      path,
      about: 'the jobs',
      ...(body === undefined ? {} : { body }),
    });
    const change = await untilInterrupted(host, (signal) => completion(client, objectIn(answer), host, signal));
    host.output.out(options.json ? `${JSON.stringify(change)}\n` : describe(change));
    const { planned_runs: planned, waiting_runs: waiting } = objectIn(answer);
    if (waiting !== undefined)
      host.output.error(`Note: ${quantity(waiting, 'waiting run')} won't start, unless the job is enabled in time\n`);
    if (planned !== undefined)
      host.output.error(
        `Note: ${quantity(planned, 'planned run')} can't start while the job is disabled, and will be listed as not done when due. To make them wait instead: carillon pause JOB --until TIME, and enable the job\n`,
      );
    const refused = numberOf(change, 'refused');
    if (refused > 0)
      throw new CliError(
        `${refused} ${refused === 1 ? 'job was' : 'jobs were'} not changed: ${visible(textOf(change, 'refusal'))}`,
        exitCodes.refused,
      );
  });
}

async function completion(
  client: ApiClient,
  begun: BulkChange,
  host: CliHost,
  signal: AbortSignal,
): Promise<BulkChange> {
  let change = begun;
  while (change.complete !== true && !signal.aborted) {
    await host.clock.pause(POLL_MS, signal);
    const answer = await client.ask({ method: 'GET', path: 'v1/bulk-changes', about: 'the bulk changes' });
    change = objectsIn(answer).find(({ id }) => id === begun.id) ?? { ...change, complete: true };
  }
  return change;
}

function describe(change: BulkChange): string {
  const changed = numberOf(change, 'changed');
  const count = quantity(changed, 'job');
  const id = visible(textOf(change, 'id'));
  if (change.complete !== true) return `The server continues to change jobs (${count} so far, ID ${id})\n`;
  const action = textOf(change, 'action');
  const isUndoable = changed > 0 && action !== 'restore';
  return `${results[action] ?? action} ${count}\n${!isUndoable ? '' : `To undo: carillon jobs undo --bulk-change ${id}\n`}`;
}
