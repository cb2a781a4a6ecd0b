import type { Command } from 'commander';
import { describeBackfill } from '../../common/backfill-counts.ts';
import { isJsonObject, numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { runWord } from '../../state/runs/explanations/run-words.ts';
import type { Answer } from '../client/answer-types.ts';
import { type ApiClient, objectIn, objectsOf, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions } from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';
import { jobPath, nestedText } from '../runs/attempt-requests.ts';
import { addParam, paramTexts } from '../runs/params.ts';
import { readHealth, warnOfPausedSteps } from '../runs/run-warnings.ts';
import { type Column, painter, renderTable, shownTime } from '../show/table.ts';
import { quantity } from '../show/words.ts';
import { describeEnd } from './closed-jobs.ts';

type DueTime = Answer<'GET /v1/jobs/{job}/backfill'>['due_times'][number];

interface BackfillOptions extends ApiOptions {
  readonly from?: string;
  readonly to?: string;
  readonly all?: true;
  readonly atOnce: string;
  readonly param?: ReadonlyMap<string, string>;
  readonly run?: true;
  readonly stop?: true;
}

export function addBackfillCommand(jobs: Command, host: CliHost): void {
  const backfill = jobs
    .command('backfill <name>')
    .description('List past runs that did not succeed, and run them again in order')
    .usage('<name> [options]')
    .option('--from <time>', "First due time: a time, or a day in the job's time zone such as 2026-12-01")
    .option('--to <time>', 'Last due time, or last day (default: now)')
    .option('--all', 'Include runs that succeeded, or may have succeeded')
    .option('--run', 'Start the runs instead of only listing them')
    .option('--at-once <number>', 'Maximum number of concurrent runs', '1')
    .option(...paramTexts, addParam)
    .option('--stop', 'Cancel runs of the backfill that have not started; running ones continue');
  addApiOptions(backfill).action((name: string, options: BackfillOptions) => runBackfill(name, options, host));
}

async function runBackfill(name: string, options: BackfillOptions, host: CliHost): Promise<void> {
  const about = `job ${visible(name)}`;
  const path = jobPath(name, '/backfill');
  await withApi(options.api, host, async (client) => {
    if (options.stop) {
      await client.ask({ method: 'DELETE', path, about });
      host.output.out(`Stopped the backfill of ${visible(name)}; its active runs continue\n`);
    } else if (options.from === undefined) await showProgress(client, name, options, host);
    else await listOrRun(client, name, options, host);
  });
}

async function showProgress(client: ApiClient, name: string, { json }: BackfillOptions, host: CliHost): Promise<void> {
  const about = `job ${visible(name)}`;
  const answer = await client.ask({ method: 'GET', path: jobPath(name, '/backfill'), about });
  const { under_way: state } = objectIn(answer);
  if (json) host.output.out(`${answer.text}\n`);
  else if (isJsonObject(state)) {
    const [left, running, cancelled] = [
      numberOf(state, 'left'),
      numberOf(state, 'running'),
      numberOf(state, 'cancelled'),
    ];
    const { finished } = state;
    const title = state.stopping ? 'Cancelled backfill' : 'Backfill';
    const counts = describeBackfill({ finished, running, left, cancelled, stopping: state.stopping });
    host.output.out(`${title} of ${quantity(finished + running + left + cancelled, 'run')}: ${counts}\n`);
  } else host.output.error(`${visible(name)} has no backfill in progress. To list past runs, use --from\n`);
}

const columns: readonly Column[] = ['DUE', 'THEN', 'DETAILS'];

/** Says when a failed run is retried, or which run has repeated it. */
const detailsOf = (time: DueTime): string =>
  nestedText(time, 'next_attempt', 'text') || nestedText(time, 'repeated_by', 'text');

async function listOrRun(client: ApiClient, name: string, options: BackfillOptions, host: CliHost): Promise<void> {
  const { from = '', to, all, atOnce, param = new Map(), run, json } = options;
  const about = `job ${visible(name)}`;
  const query = new URLSearchParams({ from, ...(to === undefined ? {} : { to }) });
  const answer = objectIn(await client.ask({ method: 'GET', path: jobPath(name, `/backfill?${query}`), about }));
  const isWanted = (time: DueTime): boolean =>
    all === true || !(time.may_have_succeeded || ['succeeded', 'running'].includes(textOf(time, 'state')));
  const known = objectsOf(answer, 'due_times');
  const times = known.filter(isWanted);
  const dueTimes = times.map((time) => textOf(time, 'time'));
  if (json) host.output.out(`${JSON.stringify({ due_times: times })}\n`);
  else if (times.length > 0) {
    const hasDetails = times.some((time) => detailsOf(time) !== '');
    const rows = times.map((time) => [
      shownTime(textOf(time, 'time')),
      runWord(textOf(time, 'state')),
      ...(hasDetails ? [detailsOf(time)] : []),
    ]);
    host.output.out(renderTable(hasDetails ? columns : columns.slice(0, 2), rows, painter(host)));
  }
  const uncertain = all ? 0 : known.filter((time) => time.may_have_succeeded).length;
  if (uncertain > 0)
    host.output.error(
      `Incomplete: left out ${quantity(uncertain, 'run')} that may have succeeded, because the results are no longer stored. To include such runs, use --all\n`,
    );
  if (uncertain > 0 && times.length === 0) return;
  if (times.length > 0) warnOfPausedSteps(await readHealth(client, name), host);
  const cycles = Math.ceil(times.length / Number(atOnce));
  if (cycles > 1 && cycles <= times.length && !json) {
    const path = jobPath(name, `/backfill?cycles=${cycles}`);
    host.output.error(describeEnd(name, objectIn(await client.ask({ method: 'GET', path, about })).ends_at));
  }
  if (known.length === 0) host.output.error(`${visible(name)} was not scheduled to run in this period\n`);
  else if (times.length === 0)
    host.output.error(
      `All runs of ${visible(name)} in this period succeeded or are running. To list them, use --all\n`,
    );
  else if (run !== true)
    host.output.error(`To run ${times.length === 1 ? 'it' : `these ${times.length}`} again, add --run\n`);
  else {
    const body = { due_times: dueTimes, at_once: Number(atOnce), params: Object.fromEntries(param) };
    await client.ask({ method: 'POST', path: jobPath(name, '/backfill'), about, body: JSON.stringify(body) });
    host.output.error(`Started the backfill. To see its progress: carillon jobs backfill ${visible(name)}\n`);
  }
}
