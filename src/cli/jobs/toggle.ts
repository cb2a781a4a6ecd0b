import type { Command } from 'commander';
import { visible } from '../../encoding/visible-text.ts';
import { objectIn, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions } from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';
import { jobPath } from '../runs/attempt-requests.ts';

export function addToggleCommand(jobs: Command, host: CliHost): void {
  addApiOptions(
    jobs
      .command('toggle <name>')
      .description('Disable an enabled job, or enable a disabled one')
      .usage('<name> [options]'),
  ).action((name: string, options: ApiOptions) => toggleJob(name, options, host));
}

async function toggleJob(name: string, { api, json }: ApiOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const answer = await client.ask({ method: 'POST', path: jobPath(name, '/toggle'), about: `job ${visible(name)}` });
    const isDisabled = objectIn(answer).disabled === true;
    host.output.out(json ? `${answer.text}\n` : `${visible(name)} is now ${isDisabled ? 'disabled' : 'enabled'}\n`);
  });
}
