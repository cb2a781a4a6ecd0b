import type { Command } from 'commander';
import { Option } from 'commander';
import { isJsonObject, numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { expiredBefore } from '../../state/runs/explanations/incomplete-periods.ts';
import { runWord } from '../../state/runs/explanations/run-words.ts';
import { runLimits } from '../../state/runs/limits.ts';
import type { Answer, Listed } from '../client/answer-types.ts';
import { type ApiClient, objectIn, objectsIn, refusalOf, withApi } from '../client/api-client.ts';
import { timeFormatFor } from '../client/time-zones.ts';
import { periodName, periodText, searchOutputs, widerPeriodText } from '../outputs/search.ts';
import { type ApiOptions, addApiOptions, nonEmpty, parseCount } from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';
import { CliError } from '../program/types.ts';
import { someNames } from '../show/groups.ts';
import { type Cell, type Column, painter, renderTable, type StyleName } from '../show/table.ts';
import { type TimeFormat, timesIn } from '../show/time-zone.ts';
import { quantity } from '../show/words.ts';
import { attemptsOfRun, jobPath, nestedText, shownReason } from './attempt-requests.ts';
import { listAttempts, shortAttemptColumns, shortAttemptRow, showRunWithAttempts } from './attempts.ts';
import { daysText } from './days.ts';
import { dueTimeOf } from './due-time.ts';
import { reasonOf } from './failure-notes.ts';
import { listLaunches, startStates } from './launches.ts';
import { readNotDoneText } from './not-done.ts';
import { readUnknownOwnerText } from './unknown-owner.ts';

interface RunsOptions extends ApiOptions {
  readonly since: string;
  readonly before?: string;
  readonly owner?: string;
  readonly reason?: string;
  readonly status?: string;
  readonly search?: string;
  readonly all?: true;
  readonly attempts?: true;
  readonly id?: string;
  readonly starts?: string;
  readonly count: number;
}

/** Statuses of runs that somebody may have to look at. */
const notable = 'failed,repeated,stopped,missed';

const defaultCount = 100;

/** For longer periods, the days of a job are shown too, with their durations. The extra hour is for clock changes. */
const shortPeriodMs = (7 * 24 + 1) * 3_600_000;

/** Options that only the report and the search understand. */
const filters = ['owner', 'reason', 'status', 'search', 'all'];

export function addRunsCommand(program: Command, host: CliHost): void {
  const runs = program
    .command('runs [job]')
    .description(
      'Show how the runs of a period went, by default of the last 24 hours: what failed and what did not run. With a job, list all its runs or, for more than 31 days, count them by day',
    )
    .usage('[job] [options]')
    .option(
      '--since <time>',
      'Only runs that were due after this time, such as 22:00, 365d or 2026-12-24T22:00:00Z',
      '24h',
    )
    .option('--before <time>', 'Only runs that were due before this time')
    .option('--owner <name>', 'Only jobs of this owner', nonEmpty('--owner'))
    .option('--reason <text>', 'Only runs that were stopped, missed or skipped for a reason that contains this text')
    .option(
      '--status <list>',
      `succeeded, failed, repeated, stopped, missed (also lists blocked runs) or skipped (default: ${notable})`,
    )
    .addOption(
      new Option('--search <text>', 'List the runs whose stored output contains this text').conflicts([
        'status',
        'reason',
      ]),
    )
    .option('--match-case', 'With --search: distinguish upper and lower case')
    .addOption(
      new Option('--attempts', 'List the latest attempts instead, with their nodes').conflicts([...filters, 'count']),
    )
    .addOption(
      new Option(
        '--starts <state>',
        'List the runs that are held back or queued, or were late, missed, skipped or lost, with the reasons',
      )
        .choices(startStates)
        .conflicts([...filters, 'since', 'before', 'attempts']),
    )
    .addOption(
      new Option('--id <run>', 'Show one run with all its attempts').conflicts([
        ...filters,
        'since',
        'before',
        'starts',
      ]),
    )
    .option('--all', 'List all runs, also successful and skipped ones')
    .option('-n, --count <number>', 'Maximum number of listed runs', parseCount, defaultCount);
  addApiOptions(runs).action((job: string | undefined, options: RunsOptions) => {
    const { id, starts, attempts, search } = options;
    if (id !== undefined) return showRunWithAttempts(id, options, host);
    if (starts !== undefined) return listLaunches(job ?? null, { ...options, state: starts }, host);
    if (search !== undefined) return searchOutputs(search, { ...options, job }, host);
    if (attempts === undefined) return showRuns(job, options, host);
    // A period would leave out the attempts that are still running.
    const { since: _, ...latest } = options;
    return listAttempts(job, runs.getOptionValueSource('since') === 'default' ? latest : options, host);
  });
}

const columns: readonly Column[] = ['JOB', 'DUE', 'STATUS', 'RUN', { title: 'WHY', ifNarrow: 'below' }];
const styles: Readonly<Record<string, StyleName>> = {
  failed: 'red',
  'partly failed': 'red',
  lost: 'red',
  missed: 'red',
  blocked: 'red',
  succeeded: 'green',
  'partly done': 'yellow',
};
/** The server returns at most this number of runs per request. */
const pageLength = 100;

async function showRuns(job: string | undefined, options: RunsOptions, host: CliHost): Promise<void> {
  const { api, json, since, before, owner, reason, all, count } = options;
  const period = new URLSearchParams({
    from: since,
    ...(before && { to: before }),
    ...(owner && { owner }),
    ...(job && { job }),
  });
  const statuses = options.status ?? (all || job || reason !== undefined ? '' : notable);
  const filter = {
    status: statuses.replace(runWord('recovered'), 'recovered'),
    ...(reason && { reason }),
  };
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  await withApi(api, host, async (client) => {
    const report =
      json && job === undefined
        ? null
        : await client.send({ method: 'GET', path: `v1/runs/summary?${period}`, about: 'the runs' });
    // Reports refuse long periods. If a time is invalid instead, the request for the days fails too.
    if (job !== undefined && report?.status === 400) return showDays(client, job, options, host);
    if (report !== null && report.status !== 200) throw refusalOf(report, 'the runs');
    const summary = report && objectIn(report);
    // With exactly the same period, the server takes the list from the report that it has just created.
    if (summary !== null) for (const end of ['from', 'to'] as const) period.set(end, textOf(summary, end));
    const runs: Listed<'GET /v1/runs'>[] = [];
    let total = 0;
    for (let start = 0; start < Math.min(count, runLimits.listedLaunches); start += pageLength) {
      const page = { _start: String(start), _end: String(Math.min(count, start + pageLength)) };
      const query = new URLSearchParams([...period, ...Object.entries({ ...filter, ...page })]);
      const answer = await client.ask({ method: 'GET', path: `v1/runs?${query}`, about: 'the runs' });
      runs.push(...objectsIn(answer));
      total = answer.total;
      if (runs.length >= total) break;
    }
    const unknownOwner = runs.length === 0 ? await readUnknownOwnerText(client, owner) : null;
    if (unknownOwner !== null) {
      if (json) host.output.out('[]\n');
      host.output.error(`${unknownOwner}\n`);
      return;
    }
    const expired = summary && expiredBefore(summary);
    const isLong = summary !== null && Date.parse(summary.to) - Date.parse(summary.from) > shortPeriodMs;
    const days = job !== undefined && (isLong || expired !== null) ? await readDays(client, job, options) : null;
    const gapEnd = expired !== null && (days === null || lacksRunsBefore(objectIn(days), expired)) ? expired : null;
    if (summary === null || json) {
      host.output.out(`${JSON.stringify(runs)}\n`);
      if (gapEnd !== null)
        host.output.error(
          `Incomplete: not all runs before ${gapEnd} are still stored. For counts by day, use --since 365d\n`,
        );
      return;
    }
    if (days !== null && (gapEnd !== null || runs.length > 0) && owner === undefined)
      host.output.out(
        `${daysText(objectIn(days), host)}\n${gapEnd === null ? 'In the exact period, instead of whole days: ' : 'Still stored: '}`,
      );
    const counts = isJsonObject(summary.statuses) ? summaryOf(summary.statuses) : '';
    host.output.out(
      `${counts || `No runs have ended that were due in ${before === undefined ? periodName(since) : 'this period'}`}\n`,
    );
    if (summary.partly_done !== undefined)
      host.output.out(
        `Of the successful runs, ${summary.partly_done} ${summary.partly_done === 1 ? 'is' : 'are'} not done on all nodes\n`,
      );
    const time = await timeFormatFor(client, job);
    if (gapEnd !== null) host.output.out(`Incomplete: not all runs before ${time(gapEnd)} are still stored\n`);
    else if (summary.incomplete_jobs > 0)
      host.output.out(`Incomplete: some runs of ${quantity(summary.incomplete_jobs, 'job')} are no longer stored\n`);
    const rows = runs.map((run) => rowOf(run, time));
    const showsLatest =
      rows.length === 0 && job !== undefined && filter.status === '' && (reason ?? before) === undefined;
    if (rows.length > 0) host.output.out(`\n${renderTable(columns, rows, painter(host))}`);
    if (showsLatest) host.output.out(await readLatestRunsText(client, job, summary.to, time, host));
    host.output.out(await readNotDoneText(client, { job, owner }, time, host));
    const advice =
      total > runLimits.listedLaunches ? 'use --count, or choose a shorter period' : 'use --count to show them';
    if (total > runs.length) host.output.error(`${total - runs.length} more; ${advice}\n`);
    host.output.error(`${showsLatest ? widerPeriodText(since) : periodText(since)}\n`);
  });
}

/** The report only knows when results expire. The days know whether the job had any runs before then that are deleted. */
const lacksRunsBefore = ({ is_complete: isComplete, days }: Answer<'GET /v1/jobs/{job}/days'>, time: string): boolean =>
  !isComplete || days.some((day) => day.deleted_runs > 0 && Date.parse(day.from) < Date.parse(time));

function readDays(client: ApiClient, job: string, { since, before }: RunsOptions) {
  const query = new URLSearchParams({ from: since, ...(before && { to: before }) });
  return client.ask({ method: 'GET', path: jobPath(job, `/days?${query}`), about: `job ${visible(job)}` });
}

async function showDays(client: ApiClient, job: string, options: RunsOptions, host: CliHost): Promise<void> {
  const answer = await readDays(client, job, options);
  const { status, reason, owner, count, json } = options;
  if ((status ?? reason ?? owner) !== undefined || count !== defaultCount)
    throw new CliError(
      'runs of more than 31 days are only counted. Remove --status, --reason, --owner and --count, or choose a shorter period',
    );
  const days = objectIn(answer);
  host.output.out(json ? `${answer.text}\n` : daysText(days, host));
  if (!json) host.output.out(await readNotDoneText(client, { job }, timesIn(days.timezone), host));
}

const latestAttempts = 5;

/** A job that runs once a month is hardly ever in the period. Its latest run may also have been missed. */
async function readLatestRunsText(
  client: ApiClient,
  job: string,
  until: string,
  time: TimeFormat,
  host: CliHost,
): Promise<string> {
  const answer = await client.send({ method: 'GET', path: jobPath(job, '/why'), about: `job ${visible(job)}` });
  if (answer.status !== 200) return '';
  const latest = objectIn(answer);
  const attempts = (await attemptsOfRun(client, job, 'latest')).slice(0, latestAttempts);
  const rows = attempts.map((one) => shortAttemptRow(one, host.clock.nowMs(), time));
  const table =
    rows.length === 0
      ? ''
      : `\nLatest attempts, regardless of the period:\n${renderTable(shortAttemptColumns, rows, painter(host))}`;
  // For a job that was never due, the server explains its first due time.
  const title = Date.parse(latest.at) > Date.parse(until) ? 'Next run' : 'Latest run';
  return `${title}, ${time(latest.at)}: ${visible(latest.answer)}\n${table}`;
}

/** For example `1,200 succeeded, 3 failed, 2 missed`. Empty if there are no runs. */
function summaryOf(counts: Partial<Answer<'GET /v1/runs/summary'>['statuses']>): string {
  const parts = (['succeeded', 'failed', 'recovered', 'stopped', 'missed', 'blocked', 'skipped'] as const)
    .map((key) => [numberOf(counts, key), key] as const)
    .filter(([count]) => count > 0)
    .map(([count, key]) => `${count.toLocaleString('en')} ${runWord(key)}`);
  return parts.join(', ');
}

function statusOf(run: Listed<'GET /v1/runs'>): string {
  if (run.missing_nodes !== undefined) return 'partly done';
  return run.status === 'recovered' ? runWord(run.status) : runWord(textOf(run, 'result'), run);
}

function rowOf(run: Listed<'GET /v1/runs'>, time: TimeFormat): readonly Cell[] {
  const status = statusOf(run);
  const missing = run.missing_nodes === undefined ? '' : `not done on ${someNames(run.missing_nodes)}`;
  const repeated = nestedText(run, 'repeated_by', 'text');
  return [
    textOf(run, 'job'),
    time(dueTimeOf(run)),
    { text: status, style: styles[status] },
    textOf(run, 'run'),
    visible([shownReason(run) || reasonOf(run), missing, repeated].filter((part) => part !== '').join('; ')),
  ];
}
