import type { Command } from 'commander';
import { textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { objectIn, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions } from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';
import { jobPath } from '../runs/attempt-requests.ts';

interface UrlOptions extends ApiOptions {
  readonly replace?: true;
  readonly uuid?: string;
}

export function addUrlCommand(jobs: Command, host: CliHost): void {
  const url = jobs
    .command('url <name>')
    .description('Print the secret URL of a heartbeat, or of a job that a webhook starts')
    .option('--replace', 'Create a new URL; the old one stops working')
    .option('--uuid <uuid>', 'Replace the URL by one with this UUID, such as that of a check in Healthchecks');
  addApiOptions(url).action((name: string, { api, json, replace, uuid }: UrlOptions) =>
    withApi(api, host, async (client) => {
      const request = { method: 'POST', path: jobPath(name, '/url'), about: `job ${visible(name)}` } as const;
      const answer = await client.ask({ ...request, body: JSON.stringify({ replace, uuid }) });
      const hint = textOf(objectIn(answer), 'hint');
      if (!json && hint !== '') host.output.error(`${visible(hint)}\n`);
      host.output.out(`${json ? answer.text : visible(textOf(objectIn(answer), 'url'))}\n`);
    }),
  );
}
