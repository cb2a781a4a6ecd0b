import type { Command } from 'commander';
import { type JsonObject, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { objectIn, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions, nonEmpty, showList } from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';
import type { Column } from '../show/table.ts';

const columns: readonly Column[] = ['SUMMARY', 'PERIOD', 'TIME ZONE', 'JOBS', 'TO'];

interface SetOptions extends ApiOptions {
  readonly at: string;
  readonly since?: string;
  readonly timezone?: string;
  readonly owner?: string;
  readonly to: readonly string[];
}

const pathOf = (name: string): string => `v1/summaries/${encodeURIComponent(name)}`;

export function addSummariesCommand(program: Command, host: CliHost): void {
  const summaries = program
    .command('summaries')
    .description('Send a daily summary of the runs: what failed, what did not run, and what is late or still running');
  addApiOptions(summaries.command('list').description('List the summaries').usage('[options]')).action(
    (options: ApiOptions) => showList({ path: 'v1/summaries', about: 'the summaries', columns, rowOf }, options, host),
  );
  addApiOptions(
    summaries
      .command('set <summary>')
      .description('Create or replace a summary')
      .usage('<summary> --at <time> --to <recipients…> [options]')
      .requiredOption('--at <time>', 'When the summary is sent, such as 07:30')
      .requiredOption('--to <recipients...>', 'Email addresses, or recipients such as slack:URL and webhook:NAME')
      .option('--since <time>', 'When the period begins, such as 18:00 (default: 24 hours before the summary)')
      .option('--timezone <zone>', "Time zone of both times, such as Europe/Berlin (default: the cluster's time zone)")
      .option('--owner <name>', 'Only jobs of this owner', nonEmpty('--owner')),
  ).action((name: string, options: SetOptions) => setSummary(name, options, host));
  addApiOptions(
    summaries
      .command('send <summary>')
      .description('Send a summary of the runs until now, to see what it looks like')
      .usage('<summary> [options]'),
  ).action((name: string, options: ApiOptions) =>
    change('POST', `${pathOf(name)}/send`, name, options, host, (answer) =>
      textOf(answer, 'text')
        .split('\n')
        .map((line) => (line === '' ? '\n' : `${visible(line)}\n`))
        .join(''),
    ),
  );
  addApiOptions(
    summaries.command('remove <summary>').description('Delete a summary').usage('<summary> [options]'),
  ).action((name: string, options: ApiOptions) =>
    change('DELETE', pathOf(name), name, options, host, () => `Deleted the summary ${visible(name)}\n`),
  );
}

const recipientsIn = ({ to }: JsonObject): string => (Array.isArray(to) ? to.join(', ') : '');

const rowOf = (summary: JsonObject) => {
  const [at, since] = [textOf(summary, 'at'), textOf(summary, 'since')];
  return [
    textOf(summary, 'name'),
    `${since || at} to ${at}`,
    textOf(summary, 'timezone') || 'default',
    textOf(summary, 'owner') || 'all',
    recipientsIn(summary),
  ].map(visible);
};

function setSummary(name: string, options: SetOptions, host: CliHost): Promise<void> {
  const { at, since = '', timezone = '', owner = '', to } = options;
  const body = JSON.stringify({ at, since, timezone, owner, to });
  const done = (summary: JsonObject): string =>
    `The summary ${visible(name)} is sent daily at ${at} to ${visible(recipientsIn(summary))}. To see what it looks like: carillon summaries send ${visible(name)}\n`;
  return change('PUT', pathOf(name), name, options, host, done, body);
}

async function change(
  method: 'PUT' | 'POST' | 'DELETE',
  path: string,
  name: string,
  { api, json }: ApiOptions,
  host: CliHost,
  textFor: (answer: JsonObject) => string,
  body?: string,
): Promise<void> {
  await withApi(api, host, async (client) => {
    const request = { method, path, about: `the summary ${name}`, ...(body === undefined ? {} : { body }) };
    const answer = await client.ask(request);
    host.output.out(json ? `${answer.text}\n` : textFor(objectIn(answer)));
  });
}
