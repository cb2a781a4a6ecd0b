import type { Command } from 'commander';
import { textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { type ApiClient, listOf, objectIn, objectsIn, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions } from '../program/shared.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { jobPath } from '../runs/attempt-requests.ts';
import type { Plan } from './apply/plan.ts';

interface RenameOptions extends ApiOptions {
  readonly release?: true;
}

export function addRenameCommand(jobs: Command, host: CliHost): void {
  const rename = jobs
    .command('rename <name> [new-name]')
    .description('Rename a job, which keeps its history')
    .usage('<name> <new-name> [options]')
    .option('--release', 'Instead, allow new jobs to use <name>, which a renamed job had before');
  addApiOptions(rename).action((name: string, newName: string | undefined, options: RenameOptions) => {
    if ((newName === undefined) !== (options.release === true))
      throw new CliError('jobs rename: give either the new name or --release');
    return newName === undefined ? releaseName(name, options, host) : renameJob(name, newName, options, host);
  });
}

async function renameJob(name: string, to: string, { api, json }: ApiOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const request = { method: 'POST', path: jobPath(name, '/rename'), about: `job ${visible(name)}` } as const;
    const answer = await client.ask({ ...request, body: JSON.stringify({ name: to }) });
    const updated = listOf(objectIn(answer), 'updated').map(visible).join(', ');
    const others = updated === '' ? '' : `Updated the jobs that run after it: ${updated}\n`;
    const files = `If files for 'carillon apply' contain ${visible(name)}, change the name there, too\n`;
    host.output.out(json ? `${answer.text}\n` : `Renamed ${visible(name)} to ${visible(to)}\n${others}${files}`);
    for (const note of listOf(objectIn(answer), 'notes')) host.output.error(`Note: ${visible(note)}\n`);
  });
}

async function releaseName(name: string, { api, json }: ApiOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const path = `v1/former-names/${encodeURIComponent(name)}`;
    const answer = await client.ask({ method: 'DELETE', path, about: `former name ${visible(name)}` });
    host.output.out(json ? `${answer.text}\n` : `New jobs can now use the name ${visible(name)}\n`);
  });
}

/**
 * Throws an error if the plan would create jobs with former names of renamed jobs. This is probably not intended,
 * because both jobs would do the same work, and `--prune` would even delete the renamed ones.
 */
export async function refuseFormerNames(plan: Plan, client: ApiClient): Promise<void> {
  const created = plan.writes.flat().filter(({ changes }) => changes === null);
  if (created.length === 0) return;
  const answer = await client.send({ method: 'GET', path: 'v1/former-names', about: 'former names' });
  // Older servers and Dkron don't have this route.
  const names = new Map(
    answer.status === 200 ? objectsIn(answer).map((one) => [textOf(one, 'name'), textOf(one, 'job')]) : [],
  );
  const problems = created.flatMap(({ name, file }) => {
    const current = names.get(name);
    return current === undefined
      ? []
      : [
          `${file}: job ${visible(name)} was renamed to ${visible(current)}: change the name in the file. If ${visible(name)} is a different job, first run: carillon jobs rename ${visible(name)} --release`,
        ];
  });
  if (problems.length > 0) throw new CliError(problems, exitCodes.refused);
}
