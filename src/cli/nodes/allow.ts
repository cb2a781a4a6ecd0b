import type { Command } from 'commander';
import { textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { listOf, objectIn, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions } from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';

interface AllowOptions extends ApiOptions {
  readonly all?: true;
  readonly none?: true;
  readonly reset?: true;
}

export function addAllowCommand(nodes: Command, host: CliHost): void {
  addApiOptions(nodes.command('allow <nodes> [prefix...]'))
    .description(
      'Set which jobs a node accepts from operators: those whose names begin with one of the prefixes. Separate several nodes with commas',
    )
    .option('--all', 'Accept all jobs')
    .option('--none', 'Only accept the jobs of admins')
    .option(
      '--reset',
      'Remove the list. An agent then accepts all jobs, and a server only HTTP and broker jobs without files',
    )
    .action((names: string, prefixes: readonly string[], options: AllowOptions) =>
      setLists(names.split(','), chosenPrefixes(prefixes, options), options, host),
    );
}

function chosenPrefixes(prefixes: readonly string[], { all, none, reset }: AllowOptions): readonly string[] | null {
  if ([prefixes.length > 0, all, none, reset].filter(Boolean).length !== 1 || prefixes.includes(''))
    throw new CliError('give either prefixes such as data-, or one of --all, --none and --reset');
  if (reset) return null;
  return all ? [''] : prefixes;
}

async function setLists(
  nodes: readonly string[],
  prefixes: readonly string[] | null,
  { api, json }: ApiOptions,
  host: CliHost,
): Promise<void> {
  await withApi(api, host, async (client) => {
    for (const node of nodes) {
      const path = `v1/members/${encodeURIComponent(node)}/allow`;
      const about = `the node ${visible(node)}`;
      const answer = await client.ask({ method: 'PUT', path, body: JSON.stringify({ prefixes }), about });
      const result = objectIn(answer);
      const text = visible(`${node} accepts ${textOf(result, 'accepts')} from operators`);
      host.output.out(`${json ? answer.text : text}\n`);
      const lost = listOf(result, 'lost_jobs');
      if (lost.length > 0)
        host.output.error(`These jobs no longer run on ${visible(node)}: ${visible(lost.join(', '))}\n`);
    }
  });
}
