import type { Command } from 'commander';
import { visible } from '../../encoding/visible-text.ts';
import { objectIn, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions } from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';
import { shownTime } from '../show/table.ts';
import { readStrandedText } from './node-work.ts';

/** Commands for the maintenance of a node that remains in the cluster. */
export function addCordonCommands(program: Command, host: CliHost): void {
  const ask = (method: 'POST' | 'DELETE', node: string, { api, json }: ApiOptions): Promise<void> =>
    withApi(api, host, async (client) => {
      const path = `v1/members/${encodeURIComponent(node)}/cordon`;
      const answer = await client.ask({ method, path, about: `the node ${visible(node)}` });
      const name = visible(node);
      const { by, since } = objectIn(answer);
      const text =
        method === 'DELETE'
          ? `${name} starts new jobs again`
          : `${name} starts no new jobs (cordoned by ${visible(String(by))} on ${shownTime(String(since))}). Its running jobs continue. To undo this: carillon uncordon ${name}`;
      host.output.out(json ? `${answer.text}\n` : `${text}\n`);
      if (method === 'POST') host.output.error(await readStrandedText(client, node));
    });
  addApiOptions(program.command('cordon <node>'))
    .description('Start no new jobs on a node. Its running jobs continue, and it stays in the cluster')
    .usage('<node> [options]')
    .action((node: string, options: ApiOptions) => ask('POST', node, options));
  addApiOptions(program.command('uncordon <node>'))
    .description('Start new jobs on a cordoned node again')
    .usage('<node> [options]')
    .action((node: string, options: ApiOptions) => ask('DELETE', node, options));
}
