import type { Command } from 'commander';
import { goDurationMs } from '../../encoding/go-text.ts';
import { isJsonObject, numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { shortSchedule } from '../../schedule/foreign-schedules.ts';
import { objectIn, objectsOf, withApi } from '../client/api-client.ts';
import { requestBulkChange } from '../jobs/bulk-changes.ts';
import { type ApiOptions, addApiOptions, answersYes } from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';
import { type Column, painter, renderTable } from '../show/table.ts';
import { quantity } from '../show/words.ts';

interface MoveOptions extends ApiOptions {
  readonly by?: number;
  readonly spread?: number;
  readonly dryRun?: true;
  readonly yes?: true;
}

export function addMoveCommand(jobs: Command, host: CliHost): void {
  const move = jobs
    .command('move <names...>')
    .description(
      'Move jobs to other times, together with the jobs that run after them. Shows the new times first, and how many runs will be active at the same time',
    )
    .summary('Move jobs to other times, or spread them to reduce the load')
    .usage('<names...> (--by <duration> | --spread <duration>) [options]')
    .option('--by <duration>', 'Move all jobs by this time, such as 30m, or -1h for earlier', minutesOf('--by'))
    .option(
      '--spread <duration>',
      'Move each job by up to this time, so that as few runs as possible overlap',
      minutesOf('--spread'),
    )
    .option('--dry-run', 'Only show the new times')
    .option('--yes', 'Move the jobs without asking for confirmation');
  addApiOptions(move).action((names: readonly string[], options: MoveOptions) => moveJobs(names, options, host));
}

const minutesOf =
  (option: string) =>
  (text: string): number => {
    const durationMs = goDurationMs(text.replace(/^-/, ''));
    if (durationMs === null || durationMs % 60_000 !== 0 || durationMs === 0)
      throw new CliError(`${option}: "${text}" must be a number of whole minutes, such as 30m or 1h30m`);
    return (text.startsWith('-') ? -1 : 1) * (durationMs / 60_000);
  };

const columns: readonly Column[] = ['JOB', 'SCHEDULE', 'NEW SCHEDULE'];

async function moveJobs(names: readonly string[], options: MoveOptions, host: CliHost): Promise<void> {
  const { api, by, spread, dryRun, yes, json } = options;
  if ((by === undefined) === (spread === undefined)) throw new CliError('jobs move: give either --by or --spread');
  if (!dryRun && !yes && host.terminal.ask === null)
    throw new CliError(
      "can't ask for confirmation without a terminal: use --yes to move the jobs, or --dry-run to only show the new times",
    );
  const amount = by === undefined ? { spread_minutes: spread } : { move_minutes: by };
  const answer = await withApi(api, host, (client) =>
    client.ask({
      method: 'POST',
      path: 'v1/forecast/plan',
      about: 'the jobs',
      body: JSON.stringify({ jobs: names, ...amount }),
    }),
  );
  const plan = objectIn(answer);
  const moves = objectsOf(plan, 'moves');
  for (const one of objectsOf(plan, 'problems'))
    host.output.error(`${visible(textOf(one, 'job'))} is not moved: it ${visible(textOf(one, 'problem'))}\n`);
  if (json && dryRun) host.output.out(`${answer.text}\n`);
  else if (!json) {
    const rows = moves.map(({ job, before, after }) => [job, shortSchedule(before), shortSchedule(after)]);
    const peak = `Highest number of active runs in the next 24 hours: ${peakOf(plan.before)} → ${peakOf(plan.after)}\n`;
    if (moves.length > 0) host.output.out(`${renderTable(columns, rows, painter(host))}${peak}`);
    else host.output.error('No job is moved\n');
  }
  if (dryRun || moves.length === 0) return;
  const question = `Move ${quantity(moves.length, 'job')}?`;
  if (!yes && !(await answersYes(question, host))) return;
  await requestBulkChange(
    'v1/bulk-changes',
    JSON.stringify({ action: 'change', each: plan.each, moved_minutes: plan.moved_minutes }),
    options,
    host,
  );
}

const peakOf = (load: unknown): number =>
  isJsonObject(load) && isJsonObject(load.peak) ? numberOf(load.peak, 'runs') : 0;
