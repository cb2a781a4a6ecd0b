import { type Command, Option } from 'commander';
import { isJsonObject, numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { jobLimits } from '../../state/jobs/limits.ts';
import { jobSortFields } from '../../state/machine/reads.ts';
import { nodeTag } from '../../state/nodes/targets.ts';
import type { AnyJob, Listed } from '../client/answer-types.ts';
import {
  type ApiClient,
  codeOf,
  listOf,
  objectIn,
  objectsIn,
  objectsOf,
  parentsIn,
  refusalOf,
  withApi,
} from '../client/api-client.ts';
import {
  type ApiOptions,
  addApiOptions,
  addSelector,
  addTag,
  forEachJob,
  nonEmpty,
  selectorTexts,
} from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';
import { addRerunCommand } from '../reruns/rerun.ts';
import { idOf, jobPath } from '../runs/execution-requests.ts';
import { addPlannedCommand, addSkipCommand } from '../runs/planned-runs.ts';
import { addBackfillCommand, addRunCommand } from '../runs/start-run.ts';
import { addMoveCommand } from '../schedules/move.ts';
import { lineDifferences } from '../show/line-differences.ts';
import { type Cell, type Column, painter, renderTable, shownTime } from '../show/table.ts';
import { addApplyCommand, addCheckCommand, addDiffCommand } from './apply/command.ts';
import { jobYaml } from './apply/job-yaml.ts';
import { addBulkCommands, undoBulkChange } from './bulk-changes.ts';
import { addChangeSettingsCommand } from './change.ts';
import { addExportCommand } from './export.ts';
import { addImportCommand } from './import/command.ts';
import { jobNotes, warningsOf } from './job-notes.ts';
import { addRenameCommand } from './rename.ts';

interface NextOptions extends ApiOptions {
  readonly count: number;
}

/** The maximum number of due times that the server returns in a preview. */
const maxTimes = jobLimits.previewedDueTimes;

function addNextCommand(jobs: Command, host: CliHost): void {
  const next = jobs
    .command('next <name>')
    .description('Show the next times at which a job is due')
    .usage('<name> [options]')
    .option('-n, --count <number>', 'Number of due times to show', parseCount, 5);
  addApiOptions(next).action((name: string, options: NextOptions) => showNext(name, options, host));
}

function parseCount(text: string): number {
  const count = Number(text);
  if (!/^\d+$/.test(text) || count < 1 || count > maxTimes) {
    throw new CliError(`--count: "${text}" must be a number from 1 to ${maxTimes}`);
  }
  return count;
}

async function showNext(name: string, { api, json, count }: NextOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const job = objectIn(await client.ask({ method: 'GET', path: jobPath(name), about: `job ${visible(name)}` }));
    const idle = reasonWithoutTimes(job);
    const times = idle === null ? await dueTimes(client, job, count, host) : [];
    if (json) host.output.out(`${JSON.stringify({ next: times })}\n`);
    else if (times.length > 0) host.output.out(times.map((time) => `${time}\n`).join(''));
    else host.output.error(`${visible(name)} ${idle ?? expiryText(job)}\n`);
  });
}

/** Says when the job runs next, or why it doesn't. */
export async function nextText(client: ApiClient, job: AnyJob): Promise<string> {
  const name = textOf(job, 'name');
  const idle = reasonWithoutTimes(job);
  if (idle !== null) return `${name} ${idle}`;
  // The other times are also in UTC.
  const query = new URLSearchParams({ at: textOf(job, 'next'), timezone: 'UTC' });
  const answer = await client.ask({
    method: 'GET',
    path: jobPath(name, `/why?${query}`),
    about: `job ${visible(name)}`,
  });
  const explanation = objectIn(answer);
  // The job is due, but can't run, for example because of a pause.
  const isPrevented = ['leader', 'nodes', 'pause'].includes(textOf(explanation, 'decided_by'));
  return `Next run: ${isPrevented ? textOf(explanation, 'answer') : shownNext(job)}`;
}

/** Returns why the job has no due times. Null if it has some. */
function reasonWithoutTimes(job: AnyJob): string | null {
  if (job.disabled === true) return "is disabled. To enable it, run 'carillon jobs toggle'";
  if (isPaused(job)) return `is paused ${pausedText(job)}`;
  const parent = textOf(job, 'parent_job');
  if (isJsonObject(job.after)) return `has no schedule: it runs ${visible(afterText(job))}`;
  if (parent !== '') return `has no schedule: it runs after each success of ${visible(parent)}`;
  const schedule = textOf(job, 'schedule');
  if (schedule === '@manually') return 'has no schedule: it only runs when it is started manually';
  if (shownTime(textOf(job, 'next')) === '') return `will not run again: its schedule is ${visible(schedule)}`;
  return isBefore(textOf(job, 'next'), textOf(job, 'expires_at')) ? null : expiryText(job);
}

const expiryText = (job: AnyJob): string => `will not run again: its expires_at is ${textOf(job, 'expires_at')}`;

/**
 * Returns the due times of the job, starting with its `next`. As in Dkron, `next` may also be the start time of the
 * job, or a time after its expiry, at which the job isn't due. The server needs the name of the job, because schedules
 * such as `@every 1h` start at a different time for each job.
 */
async function dueTimes(client: ApiClient, job: AnyJob, count: number, host: CliHost): Promise<readonly string[]> {
  const first = textOf(job, 'next');
  const query = new URLSearchParams({
    spec: textOf(job, 'schedule'),
    tz: textOf(job, 'timezone'),
    n: String(count),
    name: textOf(job, 'name'),
    // The preview only contains times after `from`. So `from` is 1 ms before the first due time.
    from: new Date(Date.parse(first) - 1).toISOString(),
  });
  const request = { method: 'GET', path: `v1/schedule/preview?${query}`, about: 'preview of the schedule' } as const;
  const answer = await client.send(request);
  if (answer.status === 404 && (codeOf(answer) === '' || codeOf(answer) === 'route_not_found')) {
    if (count > 1)
      host.output.error(
        'Only the next time can be shown, because the server does not support GET /v1/schedule/preview\n',
      );
    return [first];
  }
  if (answer.status !== 200) throw refusalOf(answer, request.about);
  const end = textOf(job, 'expires_at');
  return listOf(objectIn(answer), 'next').filter(
    (time) => Date.parse(time) >= Date.parse(first) && isBefore(time, end),
  );
}

/** Whether the time is not after `end`. If `end` is empty, there is no limit. */
const isBefore = (time: string, end: string): boolean => end === '' || Date.parse(time) <= Date.parse(end);

/**
 * Formats a job as a file for `jobs apply`: the settings as YAML, preceded by comments with the values that the server
 * has computed.
 */
export function jobDocument(job: AnyJob): string {
  const status = textOf(job, 'status');
  const children = listOf(job, 'dependent_jobs');
  const facts = [
    ['status', status === '' ? 'not run yet' : status],
    ['runs', `${numberOf(job, 'success_count')} successful, ${numberOf(job, 'error_count')} failed`],
    ['last success', shownTime(textOf(job, 'last_success'))],
    ['last error', shownTime(textOf(job, 'last_error'))],
    ['next', shownNext(job)],
    ['paused', isPaused(job) ? pausedText(job) : ''],
    ['children', children.join(', ')],
  ] as const;
  const comments = facts.filter(([, text]) => text !== '').map(([title, text]) => `# ${title}: ${visible(text)}\n`);
  return `${comments.join('')}${jobYaml(job)}`;
}

/** Whether the schedule is paused because the job has failed too often. */
const isPaused = (job: AnyJob): boolean => job.paused_after_failures !== undefined;

function pausedText(job: AnyJob): string {
  const failures = numberOf(job, 'paused_after_failures');
  return `after ${failures} ${failures === 1 ? 'failure' : 'failures'} in a row; to resume: carillon resume ${textOf(job, 'name')}`;
}

interface ListOptions extends ApiOptions {
  readonly search?: string;
  readonly owner?: string;
  readonly host?: string;
  readonly tag?: ReadonlyMap<string, string>;
  readonly selector?: ReadonlyMap<string, string>;
  readonly status?: string;
  readonly sort: string;
  readonly desc?: true;
  readonly secrets?: true;
}

interface GetOptions extends ApiOptions {
  readonly secrets?: true;
}

/** The option that includes secrets, which the API hides by default. */
const secretsTexts = ['--secrets', 'Include values that are hidden by default, such as passwords'] as const;

const statuses = ['success', 'failed', 'partially_failed', 'untriggered'];

export function addJobsCommand(program: Command, host: CliHost): void {
  const jobs = program.command('jobs').description('List, change and run jobs');
  addListCommand(jobs, host);
  addApiOptions(
    jobs
      .command('get <name>')
      .description('Show a job in YAML, as accepted by jobs apply')
      .usage('<name> [options]')
      .option(...secretsTexts),
  ).action((name: string, options: GetOptions) => getJob(name, options, host));
  addApplyCommand(jobs, host);
  addCheckCommand(jobs, host);
  addDiffCommand(jobs, host);
  addExportCommand(jobs, host);
  addImportCommand(jobs, host);
  addApiOptions(
    jobs
      .command('delete <names...>')
      .description('Delete jobs and their executions')
      .usage('<names...> [options]')
      .option('--stop', 'Also stop their running executions'),
  ).action((names: readonly string[], options: DeleteOptions) => deleteJobs(names, options, host));
  addRunCommand(jobs, host);
  addPlannedCommand(jobs, host);
  addSkipCommand(jobs, host);
  addBackfillCommand(jobs, host);
  addRerunCommand(jobs, host);
  addApiOptions(
    jobs
      .command('toggle <name>')
      .description('Disable an enabled job, or enable a disabled one')
      .usage('<name> [options]'),
  ).action((name: string, options: ApiOptions) => toggleJob(name, options, host));
  addRenameCommand(jobs, host);
  addBulkCommands(jobs, host);
  addChangeSettingsCommand(jobs, host);
  addMoveCommand(jobs, host);
  addNextCommand(jobs, host);
  addChangeCommands(jobs, host);
}

function addListCommand(jobs: Command, host: CliHost): void {
  const list = jobs
    .command('list')
    .description('List jobs')
    .option('--search <text>', 'Only jobs whose name or displayname contains this text')
    .option('--owner <name>', 'Only jobs of this owner', nonEmpty('--owner'))
    .option(
      '--host <name>',
      'Only jobs that always run on this node, such as those from its crontabs',
      nonEmpty('--host'),
    )
    .option('--tag <key=value>', 'Only jobs with this tag; can be repeated', addTag)
    .option(...selectorTexts, addSelector)
    .addOption(new Option('--status <status>', 'Only jobs with this status').choices(statuses))
    .addOption(new Option('--sort <field>', 'Sort by this field').choices(jobSortFields).default('name'))
    .option('--desc', 'Sort in descending order')
    .option(...secretsTexts);
  addApiOptions(list).action((options: ListOptions) => listJobs(options, host));
}

async function listJobs(options: ListOptions, host: CliHost): Promise<void> {
  const query = new URLSearchParams({ _sort: options.sort });
  if (options.desc) query.set('_order', 'DESC');
  if (options.secrets) query.set('secrets', 'shown');
  if (options.search !== undefined) query.set('q', options.search);
  if (options.status !== undefined) query.set('status', options.status);
  if (options.owner !== undefined) query.set('owner', options.owner);
  for (const [key, value] of options.tag ?? []) query.set(`tags[${key}]`, value);
  if (options.host !== undefined) query.set(`tags[${nodeTag}]`, options.host);
  for (const [key, value] of options.selector ?? []) query.set(`metadata[${key}]`, value);
  await withApi(options.api, host, async (client) => {
    const answer = await client.ask({ method: 'GET', path: `v1/jobs?${query}`, about: 'list of jobs' });
    const jobs = objectsIn(answer);
    if (options.json) host.output.out(`${answer.text}\n`);
    else if (jobs.length === 0) host.output.error('No jobs found\n');
    else {
      const notes = await jobNotes(client);
      const isTold = jobs.some((job) => notes.has(textOf(job, 'name')));
      // The last column is omitted if there are no notes, so that the other columns have more space.
      const rows = jobs.map((job) => [
        ...jobRow(job, host.clock.nowMs()),
        ...(isTold ? [{ text: notes.get(textOf(job, 'name')) ?? '' }] : []),
      ]);
      host.output.out(renderTable(isTold ? [...jobColumns, { title: 'WHY' }] : jobColumns, rows, painter(host)));
    }
  });
}

const jobColumns: readonly Column[] = [
  { title: 'NAME' },
  { title: 'SCHEDULE' },
  { title: 'NEXT' },
  { title: 'LAST RUN' },
  { title: 'STATUS' },
  { title: 'SUCCESSES', align: 'right' },
  { title: 'ERRORS', align: 'right' },
];

function jobRow(job: AnyJob, nowMs: number): readonly Cell[] {
  const errors = numberOf(job, 'error_count');
  return [
    { text: textOf(job, 'name') },
    { text: parentsIn(job).length === 0 ? textOf(job, 'schedule') : afterText(job) },
    { text: job.disabled === true ? '' : isPaused(job) ? 'paused' : waitText(job, nowMs) || shownNext(job) },
    { text: lastEnd(job) },
    job.disabled === true ? { text: 'disabled', style: 'dim' } : statusCell(textOf(job, 'status')),
    { text: String(numberOf(job, 'success_count')) },
    { text: String(errors) },
  ];
}

/**
 * Formats the time of the job's next run. Like Dkron, the API also returns a time for jobs that have expired, are paused
 * after failures, or only run after other jobs. For these jobs, the result is empty.
 */
function shownNext(job: AnyJob): string {
  if (isPaused(job)) return '';
  const next = textOf(job, 'next');
  return parentsIn(job).length === 0 && isBefore(next, textOf(job, 'expires_at')) ? shownTime(next) : '';
}

/** Describes after which jobs this job runs, for example `after extract and load`. */
function afterText(job: AnyJob): string {
  const { when, on } = isJsonObject(job.after) ? job.after : {};
  const names = parentsIn(job).join(when === 'any' ? ' or ' : ' and ');
  if (on === 'failure') return `after a failure of ${names}`;
  return on === 'end' ? `after ${names} succeeds or fails` : `after ${names}`;
}

/** Describes which parent jobs have to finish before this job starts. Empty if it isn't waiting for any. */
function waitText({ waits_for: waits }: AnyJob, nowMs: number): string {
  if (!isJsonObject(waits) || Date.parse(textOf(waits, 'until')) <= nowMs) return '';
  return `waits for ${listOf(waits, 'jobs').join(', ')}`;
}

/** Returns when the last run ended, whether it succeeded or failed. Its result is shown in another column. */
function lastEnd(job: AnyJob): string {
  const ends = (['last_success', 'last_error'] as const).map((key) => shownTime(textOf(job, key)));
  return ends.sort().at(-1) ?? '';
}

function statusCell(status: string): Cell {
  switch (status) {
    case 'success':
      return { text: status, style: 'green' };
    case 'failed':
    case 'partially_failed':
      return { text: status, style: 'red' };
    default:
      return { text: status };
  }
}

async function getJob(name: string, { api, json, secrets }: GetOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const answer = await client.ask({
      method: 'GET',
      path: `${jobPath(name)}${secrets ? '?secrets=shown' : ''}`,
      about: `job ${visible(name)}`,
    });
    const job = objectIn(answer);
    host.output.out(json ? `${answer.text}\n` : jobDocument(job));
    host.output.error(await warningsOf(client, [job], host));
  });
}

interface DeleteOptions extends ApiOptions {
  readonly stop?: true;
}

async function deleteJobs(names: readonly string[], { api, json, stop }: DeleteOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    await forEachJob(names, {
      waitsAt: 'has_dependents',
      send: (name) =>
        client.send({
          method: 'DELETE',
          path: jobPath(name, stop === true ? '?stop=true' : ''),
          about: `job ${visible(name)}`,
        }),
      done: async (name, { text }) => {
        host.output.out(json ? `${text}\n` : `Deleted ${visible(name)}\n`);
        if (stop !== true) host.output.error(await stillRunning(client, name));
      },
    });
  });
}

/** Describes the executions of a deleted job that are still running. Empty if there are none. */
async function stillRunning(client: ApiClient, name: string): Promise<string> {
  const path = jobPath(name, '/executions?output_size_limit=0');
  const answer = await client.send({ method: 'GET', path, about: `job ${visible(name)}` });
  const ids = answer.status === 200 ? objectsIn(answer).map(idOf) : [];
  if (ids.length === 0) return '';
  return `Still running: ${ids.map(visible).join(', ')}. To stop: carillon executions stop --all ${visible(name)}\n`;
}

async function toggleJob(name: string, { api, json }: ApiOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const answer = await client.ask({ method: 'POST', path: jobPath(name, '/toggle'), about: `job ${visible(name)}` });
    const isDisabled = objectIn(answer).disabled === true;
    host.output.out(json ? `${answer.text}\n` : `${visible(name)} is now ${isDisabled ? 'disabled' : 'enabled'}\n`);
  });
}

interface UndoOptions extends ApiOptions {
  readonly bulkChange?: string;
}

/** Adds the commands that show, restore and undo changes of jobs. */
function addChangeCommands(jobs: Command, host: CliHost): void {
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

async function showHistory(name: string, { api, json }: ApiOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const answer = await client.ask({ method: 'GET', path: jobPath(name, '/changes'), about: `job ${visible(name)}` });
    host.output.out(json ? `${answer.text}\n` : objectsIn(answer).map(changeText).join(''));
  });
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

function settingText({ key, before, after }: Listed<'GET /v1/jobs/{job}/changes'>['settings'][number]): string {
  const lines = before === after ? null : lineDifferences(String(key), before, after);
  if (lines !== null) return `${lines}\n`;
  const shown = (value: unknown): string => (typeof value === 'string' ? visible(value) : '(not set)');
  const values = before === after ? 'changed (value hidden)' : `${shown(before)} → ${shown(after)}`;
  return `    ${visible(String(key))}: ${values}\n`;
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
  });
}
