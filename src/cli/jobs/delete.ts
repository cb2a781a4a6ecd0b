import type { Command } from 'commander';
import { visible } from '../../encoding/visible-text.ts';
import { type ApiClient, objectsIn, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions, forEachJob } from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';
import { idOf, jobPath } from '../runs/attempt-requests.ts';
import { checkOnServer } from './job-checks.ts';
import { describeDeletedWork } from './remaining-work.ts';

interface DeleteOptions extends ApiOptions {
  readonly stop?: true;
}

export function addDeleteCommand(jobs: Command, host: CliHost): void {
  addApiOptions(
    jobs
      .command('delete <names...>')
      .description('Delete jobs and their runs')
      .usage('<names...> [options]')
      .option('--stop', 'Also stop their active runs'),
  ).action((names: readonly string[], options: DeleteOptions) => deleteJobs(names, options, host));
}

async function deleteJobs(names: readonly string[], { api, json, stop }: DeleteOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const remaining = (await checkOnServer(client, { jobs: [], deleted: names }))?.deleted ?? [];
    const warnings = new Map(remaining.map((work) => [work.job, describeDeletedWork(work)]));
    await forEachJob(names, {
      waitsAt: 'has_dependents',
      send: (name) =>
        client.send({
          method: 'DELETE',
          path: jobPath(name, stop === true ? '?stop=true' : ''),
          about: `job ${visible(name)}`,
        }),
      done: async (name, { text }) => {
        host.output.out(json ? `${text}\n` : `Deleted ${visible(name)}\n`);
        host.output.error(warnings.get(name) ?? '');
        if (stop !== true) host.output.error(await stillRunning(client, name));
      },
    });
  });
}

/** Describes the attempts of a deleted job that are still running. Empty if there are none. */
async function stillRunning(client: ApiClient, name: string): Promise<string> {
  const path = jobPath(name, '/executions?output_size_limit=0');
  const answer = await client.send({ method: 'GET', path, about: `job ${visible(name)}` });
  const ids = answer.status === 200 ? objectsIn(answer).map(idOf) : [];
  if (ids.length === 0) return '';
  return `Still running: ${ids.map(visible).join(', ')}. To stop: carillon stop --all ${visible(name)}\n`;
}
