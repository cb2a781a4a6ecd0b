import type { Command } from 'commander';
import { describeNames } from '../../encoding/name-ranges.ts';
import { visible } from '../../encoding/visible-text.ts';
import { objectIn, refusalOf, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions } from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';
import { CliError } from '../program/types.ts';
import { shownTime } from '../show/table.ts';
import { quantity } from '../show/words.ts';
import { type NodeTagOptions, type NodeTags, nodesWithTags, nodeTagOption } from './node-tags.ts';
import { readStrandedText } from './node-work.ts';

/** Commands for the maintenance of a node that remains in the cluster. */
export function addCordonCommands(program: Command, host: CliHost): void {
  const ask = (method: 'POST' | 'DELETE', node: string, { api, json }: ApiOptions): Promise<void> =>
    withApi(api, host, async (client) => {
      const path = `v1/members/${encodeURIComponent(node)}/cordon`;
      const answer = await client.ask({ method, path, about: `the node ${visible(node)}` });
      const name = visible(node);
      const { by, since, status = 'alive' } = objectIn(answer);
      const again =
        status === 'alive'
          ? `${name} starts new jobs again`
          : `${name} is no longer cordoned, but it is not running (${visible(String(status))})`;
      const text =
        method === 'DELETE'
          ? again
          : `${name} starts no new jobs (cordoned by ${visible(String(by))} on ${shownTime(String(since))}). Its running jobs continue. To undo this: carillon nodes uncordon ${name}`;
      host.output.out(json ? `${answer.text}\n` : `${text}\n`);
      if (method === 'POST') host.output.error(await readStrandedText(client, node));
    });
  const act = (method: 'POST' | 'DELETE') => (node: string | undefined, options: CordonOptions) => {
    const { nodeTag } = options;
    if (node !== undefined && nodeTag === undefined) return ask(method, node, options);
    if (node === undefined && nodeTag !== undefined) return askEach(method, nodeTag, options, host);
    throw new CliError('name either a node, or several with --node-tag');
  };
  addApiOptions(program.command('cordon [node]'))
    .description('Cordon a node, so that it starts no new runs. Its running jobs continue, and it stays in the cluster')
    .usage('[node] [options]')
    .option(...nodeTagOption('Instead of one node:'))
    .action(act('POST'));
  addApiOptions(program.command('uncordon [node]'))
    .description('Let a cordoned node start runs again')
    .usage('[node] [options]')
    .option(...nodeTagOption('Instead of one node:'))
    .action(act('DELETE'));
}

type CordonOptions = ApiOptions & NodeTagOptions;

/** A node that is refused doesn't keep the others from being changed. */
async function askEach(
  method: 'POST' | 'DELETE',
  tags: NodeTags,
  { api, json }: ApiOptions,
  host: CliHost,
): Promise<void> {
  await withApi(api, host, async (client) => {
    const [changed, refusals]: [string[], CliError[]] = [[], []];
    for (const { Name: node } of await nodesWithTags(client, tags)) {
      const about = `the node ${visible(node)}`;
      const answer = await client.send({ method, path: `v1/members/${encodeURIComponent(node)}/cordon`, about });
      if (answer.status < 300) changed.push(node);
      else refusals.push(refusalOf(answer, about));
    }
    const effect = method === 'POST' ? 'Cordoned' : 'Uncordoned';
    if (json) host.output.out(`${JSON.stringify(changed)}\n`);
    else if (changed.length > 0)
      host.output.out(`${effect} ${quantity(changed.length, 'node')}: ${visible(describeNames(changed))}\n`);
    for (const { message } of refusals.slice(1)) host.output.error(`${message}\n`);
    if (refusals[0] !== undefined) throw refusals[0];
  });
}
