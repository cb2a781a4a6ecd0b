import type { Command } from 'commander';
import { textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { shortChange } from '../../state/jobs/spelling/short-change.ts';
import type { Listed } from '../client/answer-types.ts';
import { objectsIn, objectsOf, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions, forEachJob, showAnswer } from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';
import { jobPath } from '../runs/attempt-requests.ts';
import { readPlanLines } from '../runs/planned-runs.ts';
import { lineDifferences } from '../show/line-differences.ts';
import { shownTime } from '../show/table.ts';
import { undoBulkChange } from './bulk-changes.ts';

interface UndoOptions extends ApiOptions {
  readonly bulkChange?: string;
}

/** Adds the commands that show, restore and undo changes of jobs. */
export function addHistoryCommands(jobs: Command, host: CliHost): void {
  addApiOptions(
    jobs
      .command('history <name>')
      .description('Show who changed a job, when, and what was changed, latest change first')
      .usage('<name> [options]'),
  ).action((name: string, options: ApiOptions) => showHistory(name, options, host));
  addApiOptions(
    jobs
      .command('restore <name> <change>')
      .description("Restore the job's settings after a previous change. 'jobs history' shows the numbers of changes")
      .usage('<name> <change> [options]'),
  ).action((name: string, change: string, options: ApiOptions) => {
    if (!/^\d+$/.test(change))
      throw new CliError(`jobs restore: "${change}" is not the number of a change: 'jobs history' shows them`);
    return takeBack([name], `${change}/restore`, 'Restored', options, host);
  });
  addApiOptions(
    jobs
      .command('undo [names...]')
      .description('Undo the last change of each job, including a deletion')
      .usage('<names...> [options]')
      .option('--bulk-change <id>', "Instead, undo a change by 'jobs enable', 'jobs disable' or 'jobs change'"),
  ).action((names: readonly string[], options: UndoOptions) => {
    if (names.length > 0 === (options.bulkChange !== undefined))
      throw new CliError('jobs undo: give either names of jobs or --bulk-change');
    if (options.bulkChange !== undefined) return undoBulkChange(options.bulkChange, options, host);
    return takeBack(names, 'latest/undo', 'Undone:', options, host);
  });
}

async function showHistory(name: string, options: ApiOptions, host: CliHost): Promise<void> {
  const request = { path: jobPath(name, '/changes'), about: `job ${visible(name)}` };
  await showAnswer(request, options, host, (answer) => host.output.out(objectsIn(answer).map(changeText).join('')));
}

function changeText(change: Listed<'GET /v1/jobs/{job}/changes'>): string {
  const type = textOf(change, 'type');
  if (type === 'not_kept') return `${textOf(change, 'id')}  older history isn't stored\n`;
  const by = `${shownTime(textOf(change, 'at'))}  ${type} by ${textOf(change, 'who')} from ${textOf(change, 'from')}`;
  const settings = objectsOf(change, 'settings');
  // Settings are only listed for changes of existing jobs. Those of a new job are shown by 'jobs get'.
  const lines = type === 'changed' ? settings.map(settingText) : [];
  return `${visible(`${textOf(change, 'id')}  ${by}`)}\n${lines.join('')}`;
}

function settingText(setting: Listed<'GET /v1/jobs/{job}/changes'>['settings'][number]): string {
  const { key, before, after } = shortChange(setting);
  const lines = before === after ? null : lineDifferences(key, before, after);
  if (lines !== null) return `${lines}\n`;
  const shown = (value: unknown): string => (typeof value === 'string' ? visible(value) : '(not set)');
  const values = before === after ? 'changed (value hidden)' : `${shown(before)} → ${shown(after)}`;
  return `    ${visible(key)}: ${values}\n`;
}

async function takeBack(
  names: readonly string[],
  rest: string,
  verb: string,
  { api, json }: ApiOptions,
  host: CliHost,
): Promise<void> {
  await withApi(api, host, async (client) => {
    await forEachJob(names, {
      waitsAt: 'parent_not_found',
      send: (name) =>
        client.send({ method: 'POST', path: jobPath(name, `/changes/${rest}`), about: `job ${visible(name)}` }),
      done: (name, { text }) => host.output.out(json ? `${text}\n` : `${verb} ${visible(name)}\n`),
    });
    for (const name of json ? [] : names)
      for (const line of await readPlanLines(client, name)) host.output.error(`${visible(name)}: ${line}\n`);
  });
}
