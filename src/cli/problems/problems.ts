import type { Command } from 'commander';
import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import type { Answer } from '../client/answer-types.ts';
import { listOf, objectIn, objectsOf, withApi } from '../client/api-client.ts';
import { timeFormatFor } from '../client/time-zones.ts';
import { type ApiOptions, addApiOptions, settingsDifferencesIn } from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';
import { type Column, painter, renderTable, shownTime } from '../show/table.ts';
import type { TimeFormat } from '../show/time-zone.ts';
import { problemStateWords, quantity } from '../show/words.ts';
import { showProblem } from './show-problem.ts';

export const problemColumns: readonly Column[] = [
  'ID',
  'SINCE',
  { title: 'JOBS', align: 'right' },
  'STATE',
  'WHAT',
  { title: 'ACKNOWLEDGED BY', ifNarrow: 'below' },
];

interface AcknowledgeOptions extends ApiOptions {
  readonly note?: string;
  readonly until?: string;
  readonly name?: string;
}

export function addProblemsCommand(program: Command, host: CliHost): void {
  const problems = program.command('problems').description('List, show and acknowledge problems, grouped by cause');
  addApiOptions(
    problems.command('list', { isDefault: true }).description('List the current problems').usage('[options]'),
  ).action((options: ApiOptions) => listProblems(options, host));
  addApiOptions(
    problems
      .command('show <id>')
      .description('Show an open or resolved problem: its jobs, its error, what it blocks, and what was done')
      .usage('<id> [options]'),
  ).action((id: string, options: ApiOptions) => showProblem(id, options, host));
  addApiOptions(
    problems
      .command('acknowledge <id>')
      .description('Acknowledge a problem, which stops its alerts by email and chat until it gets worse')
      .usage('<id> [options]')
      .option('--note <text>', 'Note for others, for example what is being done')
      .option('--until <time>', 'When to be notified again: morning (08:00), 06:00, 2h or 2030-01-31T09:00:00Z')
      .option('--name <name>', 'Your name, if you use no token'),
  ).action((id: string, options: AcknowledgeOptions) => acknowledge(id, options, host));
  addApiOptions(
    problems
      .command('reopen <id>')
      .description('Remove the acknowledgement of a problem, so that its alerts are sent again')
      .usage('<id> [options]'),
  ).action((id: string, options: ApiOptions) => reopen(id, options, host));
}

async function listProblems({ api, json }: ApiOptions, host: CliHost): Promise<void> {
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  await withApi(api, host, async (client) => {
    // The table has a row for each cause, and needs no list of their jobs. With `_end=0`, it wouldn't get the causes.
    const path = json ? 'v1/problems' : 'v1/problems?_end=1';
    const answer = await client.ask({ method: 'GET', path, about: 'the problems' });
    const rows = objectsOf(objectIn(answer), 'causes');
    const nodes = objectsOf(objectIn(answer), 'nodes');
    const leaderless = textOf(objectIn(answer), 'no_leader_since');
    const differences = settingsDifferencesIn(objectIn(answer));
    if (!json) for (const { text } of objectIn(answer).stopping ?? []) host.output.out(`${visible(text)}\n`);
    if (json) host.output.out(`${answer.text}\n`);
    else if (rows.length + nodes.length === 0 && differences === '' && leaderless === '')
      host.output.error('No problems\n');
    else {
      const time = await timeFormatFor(client);
      if (leaderless !== '') host.output.out(`There has been no leader since ${time(leaderless)}, so no jobs start.\n`);
      if (rows.length + nodes.length > 0)
        host.output.out(renderTable(problemColumns, problemRows(objectIn(answer), time), painter(host)));
      const unlisted = (objectIn(answer).open?.causes ?? 0) - rows.filter(({ acknowledged }) => !acknowledged).length;
      if (unlisted > 0) host.output.out(`and ${quantity(unlisted, 'more problem')}\n`);
      host.output.out(rows.length > 0 && differences !== '' ? `\n${differences}` : differences);
      if (rows.some(isAboutCrontab))
        host.output.out('\nTo see the crontab lines and what is wrong: carillon fleet status\n');
    }
  });
}

const isAboutCrontab = (cause: JsonObject): boolean =>
  textOf(cause, 'state') === 'runs_twice' || textOf(cause, 'kind') === 'crontab';

/** `status` only shows the first rows. One broken channel leads the list, because no alert may have told of it. */
export function problemRows(problems: Answer<'GET /v1/problems'>, time: TimeFormat): readonly (readonly string[])[] {
  const withoutJobs = objectsOf(problems, 'nodes');
  const channel = withoutJobs.find(({ kind }) => kind === 'channel');
  return [
    ...(channel === undefined ? [] : [nodeRow(channel, time)]),
    ...objectsOf(problems, 'causes').map((cause) => causeRow(cause, time)),
    ...withoutJobs.filter((one) => one !== channel).map((one) => nodeRow(one, time)),
  ];
}

/** The title is only one of the errors of a job on many nodes. */
const spreadText = (job: Answer<'GET /v1/problems'>['problems'][number] | undefined): string =>
  job?.spread === undefined ? '' : ` fails on ${job.spread.failing} of ${job.spread.nodes} nodes, for example`;

function causeRow(cause: Answer<'GET /v1/problems'>['causes'][number], time: TimeFormat) {
  const jobs = listOf(cause, 'jobs');
  const count = Number(cause.job_count ?? jobs.length);
  const [only = ''] = jobs;
  const { acknowledged } = cause;
  const title = textOf(cause, 'title');
  const state = problemStateWords(textOf(cause, 'state'), cause.latest);
  return [
    textOf(cause, 'id'),
    time(textOf(cause, 'since')),
    String(count),
    state,
    count === 1 && !title.startsWith(`${only} `) ? `${only}${spreadText(cause.latest)}: ${title}` : title,
    isJsonObject(acknowledged) ? textOf(acknowledged, 'who') : '',
  ];
}

const nodeRow = (
  { id, kind, job, since, title, acknowledged }: Answer<'GET /v1/problems'>['nodes'][number],
  time: TimeFormat,
) => [
  id,
  time(since),
  job === undefined ? '0' : '1',
  kind === 'node' ? 'down' : 'failed',
  title,
  acknowledged?.who ?? '',
];

async function acknowledge(
  id: string,
  { api, json, note, until, name }: AcknowledgeOptions,
  host: CliHost,
): Promise<void> {
  await withApi(api, host, async (client) => {
    const path = `v1/problems/${encodeURIComponent(id)}/acknowledgement` as const;
    const body = JSON.stringify({ note, until, name });
    const answer = await client.ask({ method: 'PUT', path, body, about: `problem ${visible(id)}` });
    const { acknowledged } = objectIn(answer);
    const end = isJsonObject(acknowledged) ? textOf(acknowledged, 'until') : '';
    host.output.out(
      json
        ? `${answer.text}\n`
        : `Acknowledged: no more alerts until it gets worse${end === '' ? '' : `, or until ${shownTime(end)}`}\n`,
    );
  });
}

async function reopen(id: string, { api, json }: ApiOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    // Upgrading from 0.13: its servers have no such route under `v1/problems`.
    const path = `v1/causes/${encodeURIComponent(id)}/acknowledgement` as const;
    const answer = await client.ask({ method: 'DELETE', path, about: `problem ${visible(id)}` });
    host.output.out(json ? `${answer.text}\n` : 'Reopened: new failures are reported again\n');
  });
}
