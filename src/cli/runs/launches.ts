import { type Command, Option } from 'commander';
import { isJsonObject, type JsonObject, numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { formatDuration } from '../../state/schedules/local-time.ts';
import type { Answer, Listed } from '../client/answer-types.ts';
import { listOf, objectIn, objectsIn, objectsOf, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions, parseCount, settingsDifferencesIn } from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';
import { type Cell, type Column, painter, renderTable, type StyleName, shownTime } from '../show/table.ts';
import { shownReason } from './execution-requests.ts';

interface LaunchesOptions extends ApiOptions {
  readonly state?: string;
  readonly count: number;
}

const states = ['missed', 'skipped', 'held', 'queued', 'late', 'lost'];
const styles: Readonly<Record<string, StyleName>> = { missed: 'red', lost: 'red', held: 'yellow', queued: 'yellow' };

const columns: readonly Column[] = [
  { title: 'JOB' },
  { title: 'STATE' },
  { title: 'DUE' },
  { title: 'TIMES', align: 'right' },
  { title: 'WHY' },
];

export function addLaunchesCommand(program: Command, host: CliHost): void {
  const launches = program
    .command('launches [job]')
    .description(
      'List runs that were missed, skipped or held back, with the reasons. Without a job, lists those of all jobs',
    )
    .usage('[job] [options]')
    .addOption(
      new Option('--state <state>', 'Only runs in this state (default: missed, skipped and held)').choices(states),
    )
    .option('-n, --count <number>', 'Maximum number of rows', parseCount, 100);
  addApiOptions(launches).action((job: string | undefined, options: LaunchesOptions) =>
    listLaunches(job ?? null, options, host),
  );
}

async function listLaunches(
  job: string | null,
  { api, json, state, count }: LaunchesOptions,
  host: CliHost,
): Promise<void> {
  const query = new URLSearchParams({ _start: '0', _end: String(count) });
  if (state !== undefined) query.set('state', state);
  if (job !== null) query.set('job', job);
  await withApi(api, host, async (client) => {
    const about = job === null ? 'the launches' : `job ${visible(job)}`;
    const answer = await client.ask({ method: 'GET', path: `v1/launches?${query}`, about });
    const launches = objectsIn(answer);
    if (json) host.output.out(`${answer.text}\n`);
    else if (launches.length === 0)
      host.output.error(`${state === undefined ? 'No runs were missed, skipped or held' : 'No runs in this state'}\n`);
    else {
      host.output.out(renderTable(columns, launches.map(launchRow), painter(host)));
      const more = answer.total - launches.length;
      if (more > 0) host.output.error(`${more} more; use --count to show them\n`);
    }
  });
}

function launchRow(launch: Listed<'GET /v1/launches'>): readonly Cell[] {
  const state = textOf(launch, 'state');
  const style = styles[state];
  return [
    { text: textOf(launch, 'job') },
    style === undefined ? { text: state } : { text: state, style },
    { text: shownTime(textOf(launch, 'from') || textOf(launch, 'scheduled_at')) },
    { text: String(numberOf(launch, 'count') || 1) },
    { text: reasonOf(launch) },
  ];
}

function reasonOf(launch: Listed<'GET /v1/launches'>): string {
  const execution = textOf(launch, 'execution');
  switch (textOf(launch, 'state')) {
    case 'late':
      return `${execution} started ${formatDuration(numberOf(launch, 'late_ms'))} late`;
    case 'lost':
      return `the node that ran ${execution} failed`;
    default:
      return shownReason(textOf(launch, 'reason'));
  }
}

const causeColumns: readonly Column[] = [
  { title: 'CAUSE' },
  { title: 'SINCE' },
  { title: 'JOBS', align: 'right' },
  { title: 'STATE' },
  { title: 'WHAT' },
  { title: 'ACKNOWLEDGED BY' },
];

interface AcknowledgeOptions extends ApiOptions {
  readonly note?: string;
  readonly until?: string;
  readonly name?: string;
}

export function addProblemsCommand(program: Command, host: CliHost): void {
  const problems = program.command('problems').description('List and acknowledge problems, grouped by cause');
  addApiOptions(problems.command('list').description('List the causes of current problems').usage('[options]')).action(
    (options: ApiOptions) => listCauses(options, host),
  );
  addApiOptions(
    problems
      .command('acknowledge <cause>')
      .description('Acknowledge a problem, which stops its emails and chat messages until it gets worse')
      .usage('<cause> [options]')
      .option('--note <text>', 'Note for others, for example what is being done')
      .option('--until <time>', 'When to be notified again: morning (08:00), 06:00, 2h or 2030-01-31T09:00:00Z')
      .option('--name <name>', 'Your name, if you use no token'),
  ).action((cause: string, options: AcknowledgeOptions) => acknowledge(cause, options, host));
  addApiOptions(
    problems
      .command('reopen <cause>')
      .description('Remove the acknowledgement of a problem, so that its messages are sent again')
      .usage('<cause> [options]'),
  ).action((cause: string, options: ApiOptions) => reopen(cause, options, host));
}

async function listCauses({ api, json }: ApiOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const answer = await client.ask({ method: 'GET', path: 'v1/problems', about: 'the problems' });
    const rows = objectsOf(objectIn(answer), 'causes');
    const differences = settingsDifferencesIn(objectIn(answer));
    if (json) host.output.out(`${answer.text}\n`);
    else if (rows.length === 0 && differences === '') host.output.error('No problems\n');
    else {
      if (rows.length > 0) host.output.out(renderTable(causeColumns, rows.map(causeRow), painter(host)));
      host.output.out(rows.length > 0 && differences !== '' ? `\n${differences}` : differences);
      if (rows.some(isAboutCrontab))
        host.output.out('\nTo see the crontab lines and what is wrong: carillon fleet status\n');
    }
  });
}

const isAboutCrontab = (cause: JsonObject): boolean =>
  textOf(cause, 'state') === 'runs_twice' || textOf(cause, 'title') === 'Run by neither cron nor Carillon';

function causeRow(cause: Answer<'GET /v1/problems'>['causes'][number]) {
  const jobs = listOf(cause, 'jobs');
  const count = Number(cause.job_count ?? jobs.length);
  const [only = ''] = jobs;
  const { acknowledged } = cause;
  const title = textOf(cause, 'title');
  const state = textOf(cause, 'state').replace('_', ' ');
  return [
    { text: textOf(cause, 'id') },
    { text: shownTime(textOf(cause, 'since')) },
    { text: String(count) },
    { text: state },
    { text: count === 1 ? `${only}: ${title}` : title },
    { text: isJsonObject(acknowledged) ? textOf(acknowledged, 'who') : '' },
  ];
}

async function acknowledge(
  cause: string,
  { api, json, note, until, name }: AcknowledgeOptions,
  host: CliHost,
): Promise<void> {
  await withApi(api, host, async (client) => {
    const path = `v1/causes/${encodeURIComponent(cause)}/acknowledgement` as const;
    const body = JSON.stringify({ note, until, name });
    const answer = await client.ask({ method: 'PUT', path, about: `problem ${visible(cause)}`, body });
    const { acknowledged } = objectIn(answer);
    const end = isJsonObject(acknowledged) ? textOf(acknowledged, 'until') : '';
    host.output.out(
      json
        ? `${answer.text}\n`
        : `Acknowledged: no more messages until it gets worse${end === '' ? '' : `, or until ${shownTime(end)}`}\n`,
    );
  });
}

async function reopen(cause: string, { api, json }: ApiOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const path = `v1/causes/${encodeURIComponent(cause)}/acknowledgement` as const;
    const answer = await client.ask({ method: 'DELETE', path, about: `problem ${visible(cause)}` });
    host.output.out(json ? `${answer.text}\n` : 'Reopened: new failures are reported again\n');
  });
}
