import type { Command } from 'commander';
import { type JsonObject, numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { type ApiClient, listOf, objectsIn, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions, answersYes, showList } from '../program/shared.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { type Column, shownTime } from '../show/table.ts';

const columns: readonly Column[] = ['NAME', 'VALUE', 'CHANGED', { title: 'JOBS', align: 'right' }, 'USED BY'];

interface SetOptions extends ApiOptions {
  readonly yes?: true;
}

export function addVarsCommand(program: Command, host: CliHost): void {
  const vars = program.command('vars').description('Manage values that several jobs share');
  addApiOptions(
    vars.command('list').description('List the values, and the jobs that use them').usage('[options]'),
  ).action((options: ApiOptions) =>
    showList({ path: 'v1/vars', about: 'the variables', columns, rowOf }, options, host),
  );
  addApiOptions(
    vars
      .command('set <name> <value>')
      .description('Set a value. First shows which jobs use it')
      .usage('<name> <value> [options]')
      .option('--yes', 'Change the value without confirmation'),
  ).action((name: string, value: string, options: SetOptions) => setVariable(name, value, options, host));
  addApiOptions(
    vars.command('delete <name>').description('Delete a value that no job uses').usage('<name> [options]'),
  ).action((name: string, options: ApiOptions) => deleteVariable(name, options, host));
}

const rowOf = (variable: JsonObject) => [
  textOf(variable, 'name'),
  textOf(variable, 'value'),
  shownTime(textOf(variable, 'changed_at')),
  String(numberOf(variable, 'jobs')),
  usersOf(variable),
];

function usersOf(variable: JsonObject): string {
  const names = listOf(variable, 'used_by');
  return names.join(', ') + (numberOf(variable, 'jobs') > names.length ? ', …' : '');
}

const pathOf = (name: string): string => `v1/vars/${encodeURIComponent(name)}`;

async function setVariable(name: string, value: string, { api, json, yes }: SetOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    if (yes !== true) await confirm(name, value, client, host);
    const about = `the variable ${visible(name)}`;
    const answer = await client.ask({ method: 'PUT', path: pathOf(name), body: JSON.stringify({ value }), about });
    host.output.out(json ? `${answer.text}\n` : `Set ${visible(name)}; jobs use it from their next run\n`);
  });
}

/** Shows which jobs a change affects. In a terminal, also asks whether to make it. */
async function confirm(name: string, value: string, client: ApiClient, host: CliHost): Promise<void> {
  const all = objectsIn(await client.ask({ method: 'GET', path: 'v1/vars', about: 'the variables' }));
  const stored = all.find((variable) => textOf(variable, 'name') === name);
  if (stored === undefined || numberOf(stored, 'jobs') === 0 || textOf(stored, 'value') === value) return;
  const change = `${visible(name)}: ${visible(textOf(stored, 'value'))} → ${visible(value)}`;
  host.output.error(`${change}\nUsed by ${visible(usersOf(stored))}\n`);
  if (host.terminal.ask !== null && !(await answersYes('Change the value?', host)))
    throw new CliError('the value was not changed', exitCodes.refused);
}

async function deleteVariable(name: string, { api, json }: ApiOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const about = `the variable ${visible(name)}`;
    const answer = await client.ask({ method: 'DELETE', path: pathOf(name), about });
    host.output.out(json ? `${answer.text}\n` : `Deleted ${visible(name)}\n`);
  });
}
