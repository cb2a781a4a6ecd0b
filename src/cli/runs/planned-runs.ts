import { type Command, Option } from 'commander';
import { describePhase } from '../../common/plan-words.ts';
import { type JsonObject, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { planStates } from '../../state/runs/planned/plan-state.ts';
import type { Listed } from '../client/answer-types.ts';
import { type ApiClient, codeOf, objectIn, objectsIn, refusalOf, withApi } from '../client/api-client.ts';
import { eachAtOnce } from '../client/each-at-once.ts';
import { timeFormatFor } from '../client/time-zones.ts';
import { type ApiOptions, addApiOptions, answersYes } from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';
import { type Column, painter, renderTable, shownTime } from '../show/table.ts';
import type { TimeFormat } from '../show/time-zone.ts';
import { quantity } from '../show/words.ts';
import { jobPath, shownReason } from './attempt-requests.ts';
import { shownParams } from './params.ts';

/** Plans a run of a job for a later time. Used by `jobs run --at`. */
export async function planRun(
  client: ApiClient,
  name: string,
  run: JsonObject,
  { json }: ApiOptions,
  host: CliHost,
): Promise<void> {
  const about = `job ${visible(name)}`;
  const path = jobPath(name, '/planned-runs');
  const answer = await client.ask({ method: 'POST', path, about, body: JSON.stringify(run) });
  const planned = objectIn(answer);
  host.output.out(
    json
      ? `${answer.text}\n`
      : `${visible(name)} will run at ${shownTime(textOf(planned, 'at'))}, with the definition that it has at that time.\n` +
          `To cancel the run: carillon jobs planned ${visible(name)} --cancel ${visible(textOf(planned, 'id'))}\n`,
  );
}

/** A deleted job has none, but its attempts may still be running. */
export async function countPlannedRuns(client: ApiClient, name: string) {
  const answer = await client.send({ method: 'GET', path: jobPath(name, '/planned-counts'), about: 'planned runs' });
  return answer.status === 200 ? objectIn(answer) : { waiting: 0, later: 0, retrying: 0, held: false };
}

/** Returns a sentence about the planned runs of a job, if it has any. */
export async function readPlanLines(client: ApiClient, name: string): Promise<readonly string[]> {
  const { waiting, later, held } = await countPlannedRuns(client, name);
  if (waiting + later === 0) return [];
  return [
    `Planned runs: ${waiting} due or waiting for a retry, ${later} for later${held ? '. A pause holds them' : ''}`,
  ];
}

interface PlannedOptions extends ApiOptions {
  readonly cancel?: string;
  readonly cancelAll?: true;
  readonly yes?: true;
  readonly prefix?: string;
  readonly phase?: string;
}

/** With one of these, the list also has the runs that have started. */
type Filter = Pick<PlannedOptions, 'prefix' | 'phase'>;

const queryOf = ({ prefix, phase }: Filter) => ({
  ...(prefix !== undefined && { prefix }),
  ...(phase !== undefined && { phase }),
});

const columns: readonly Column[] = ['ID', 'JOB', 'AT', 'PARAMETERS', 'BY', 'NOT RUN BECAUSE'];

export function addPlannedCommand(jobs: Command, host: CliHost): void {
  const planned = jobs
    .command('planned [name]')
    .description('List runs that are planned for a later time, or cancel them')
    .usage('[name] [options]')
    .option('--prefix <text>', 'List the runs of the job whose ids begin with this text, whatever their state is')
    .addOption(new Option('--phase <phase>', 'List the runs of the job in this phase').choices([...planStates, 'all']))
    .option('--cancel <id>', 'Cancel this run of the job')
    .option('--cancel-all', 'Cancel all runs of the job that have not started')
    .option('--yes', 'With --cancel-all: cancel the runs without asking for confirmation');
  addApiOptions(planned).action((name: string | undefined, options: PlannedOptions) =>
    options.cancelAll ? cancelAll(name, options, host) : listOrCancel(name, options, host),
  );
}

const cancellationOf = (name: string, id: string) =>
  ({
    method: 'DELETE',
    path: `${jobPath(name, '/planned-runs')}/${encodeURIComponent(id)}`,
    about: `planned run ${visible(id)}`,
  }) as const;

async function cancelAll(name: string | undefined, options: PlannedOptions, host: CliHost): Promise<void> {
  const { api, json, cancel, prefix, yes } = options;
  if (name === undefined) throw new CliError('--cancel-all requires the name of the job');
  if ((cancel ?? prefix) !== undefined) throw new CliError("--cancel-all can't be combined with --cancel or --prefix");
  if (options.phase !== undefined) throw new CliError("--cancel-all can't be combined with --phase");
  if (!yes && host.terminal.ask === null)
    throw new CliError("can't ask for confirmation without a terminal: use --yes to cancel the runs");
  await withApi(api, host, async (client) => {
    const listed = await readAll(client, name, {});
    const runs = listed.filter(({ state }) => state === 'planned');
    const question = `Cancel ${quantity(runs.length, 'planned run')} of ${visible(name)}?`;
    if (runs.length > 0 && !yes && !(await answersYes(question, host))) return;
    let started = 0;
    await eachAtOnce(runs, async ({ id }) => {
      const request = cancellationOf(name, id);
      const answer = await client.send(request);
      if (codeOf(answer) === 'planned_run_started') started += 1;
      else if (answer.status !== 200) throw refusalOf(answer, request.about);
    });
    const cancelled = runs.length - started;
    if (json) host.output.out(`${JSON.stringify({ cancelled, started })}\n`);
    else host.output.out(`Cancelled ${quantity(cancelled, 'planned run')} of ${visible(name)}\n`);
    if (started > 0) host.output.error(`Not cancelled: ${quantity(started, 'run')} that started in the meantime\n`);
  });
}

async function listOrCancel(name: string | undefined, options: PlannedOptions, host: CliHost): Promise<void> {
  const { api, json, cancel } = options;
  const [filter] = Object.keys(queryOf(options));
  if (cancel !== undefined && filter !== undefined)
    throw new CliError(`--cancel takes one id, so it can't be combined with --${filter}`);
  if ((cancel ?? filter) !== undefined && name === undefined)
    throw new CliError(`--${filter ?? 'cancel'} requires the name of the job`);
  await withApi(api, host, async (client) => {
    if (cancel === undefined || name === undefined) {
      if (json) host.output.out(`${JSON.stringify(await readAll(client, name, options))}\n`);
      else await showFirstPage(client, name, options, host);
      return;
    }
    const answer = await client.ask(cancellationOf(name, cancel));
    host.output.out(json ? `${answer.text}\n` : `Cancelled the planned run of ${visible(name)}\n`);
  });
}

async function readPage(client: ApiClient, name: string | undefined, query: Readonly<Record<string, string>>) {
  const path = name === undefined ? 'v1/planned-runs' : jobPath(name, '/planned-runs');
  const answer = await client.ask({
    method: 'GET',
    path: `${path}?${new URLSearchParams(query)}`,
    about: 'planned runs',
  });
  return { runs: objectsIn(answer), total: answer.total };
}

async function readAll(client: ApiClient, name: string | undefined, filter: Filter) {
  const all: Listed<'GET /v1/planned-runs'>[] = [];
  let after: string | undefined;
  do {
    const { runs } = await readPage(client, name, {
      ...queryOf(filter),
      ...(after !== undefined && { after }),
    });
    all.push(...runs);
    after = runs.at(-1)?.cursor;
  } while (after !== undefined);
  return all;
}

const ROWS_PER_PAGE = 200;

async function showFirstPage(
  client: ApiClient,
  name: string | undefined,
  filter: Filter,
  host: CliHost,
): Promise<void> {
  const { runs, total } = await readPage(client, name, {
    _end: String(ROWS_PER_PAGE + 1),
    ...queryOf(filter),
  });
  const isFiltered = (filter.prefix ?? filter.phase) !== undefined;
  const time = await timeFormatFor(client, name);
  const stateOf = (run: (typeof runs)[number]) => (isFiltered ? [run.last_error ?? '', describePhase(run)] : []);
  const rows = runs.slice(0, ROWS_PER_PAGE).map((run) => [...rowOf(run, time), ...stateOf(run)]);
  host.output.out(renderTable(isFiltered ? [...columns, 'LAST ERROR', 'STATE'] : columns, rows, painter(host)));
  const notes = [
    runs.length > ROWS_PER_PAGE &&
      `These are the first ${ROWS_PER_PAGE}${isFiltered ? '' : ` of ${total}`}. To find some, use --prefix. To get all, use --json`,
    ...(name === undefined ? [] : await readPlanLines(client, name)),
    !isFiltered &&
      runs.some(({ state }) => state === 'not_run') &&
      'Only the latest runs that could not start are shown. For all of them: carillon rerun --not-done',
  ];
  for (const note of notes) if (note !== false) host.output.error(`${note}\n`);
}

const rowOf = (run: Listed<'GET /v1/planned-runs'>, time: TimeFormat) => [
  textOf(run, 'id'),
  textOf(run, 'job'),
  time(textOf(run, 'at')),
  shownParams(run.params),
  textOf(run, 'by'),
  shownReason(run),
];
