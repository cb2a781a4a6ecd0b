import { type Command, Option } from 'commander';
import { oncePerKey } from '../../common/caches.ts';
import { isJsonObject, numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { type Placement, withStatedTags } from '../../state/jobs/spelling/implied-tags.ts';
import { shortChange } from '../../state/jobs/spelling/short-change.ts';
import { jobSortFields } from '../../state/machine/reads.ts';
import { nodeTag } from '../../state/nodes/targets.ts';
import { verdictClasses, verdictStates } from '../../state/runs/verdict/verdict-states.ts';
import type { AnyJob, Listed } from '../client/answer-types.ts';
import { type ApiClient, codeOf, listOf, objectIn, objectsIn, objectsOf, withApi } from '../client/api-client.ts';
import { timeFormatFor } from '../client/time-zones.ts';
import { addUrlCommand } from '../inbound/url.ts';
import { type PauseEnds, readPauseEnds } from '../pauses/paused-jobs.ts';
import { addSkipCommand } from '../pauses/skip.ts';
import {
  type ApiOptions,
  addApiOptions,
  addSelector,
  addTag,
  forEachJob,
  nonEmpty,
  selectorTexts,
  showAnswer,
} from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';
import { addBackfillCommand } from '../reruns/backfill.ts';
import { addDismissCommand } from '../reruns/dismiss.ts';
import { addDoneCommand } from '../reruns/done.ts';
import { idOf, jobPath } from '../runs/execution-requests.ts';
import { addPlannedCommand, readPlanLines } from '../runs/planned-runs.ts';
import { addRunCommand } from '../runs/start-run.ts';
import { healthText } from '../runs/unrepeated.ts';
import { addMoveCommand } from '../schedules/move.ts';
import { addNextCommand, isPaused, isPausedAnywhere, markedNext, pausedText, timingText } from '../schedules/next.ts';
import { lineDifferences } from '../show/line-differences.ts';
import { type Cell, type Column, painter, renderTable, shownTime } from '../show/table.ts';
import type { TimeFormat } from '../show/time-zone.ts';
import { quantity } from '../show/words.ts';
import { addApplyCommand, addCheckCommand, addDiffCommand } from './apply/command.ts';
import { jobYaml } from './apply/job-yaml.ts';
import { addBulkCommands, undoBulkChange } from './bulk-changes.ts';
import { addChangeSettingsCommand } from './change.ts';
import { addExportCommand } from './export.ts';
import { addImportCommand } from './import/command.ts';
import { jobNotes, readPlacement, warningsOf } from './job-notes.ts';
import { describeDeletedWork, readRemainingWork } from './remaining-work.ts';
import { addRenameCommand } from './rename.ts';
import { addSchemaCommand } from './schema.ts';

/**
 * Formats a job as a file for `jobs apply`: the settings as YAML, preceded by comments with the values that the server
 * has computed.
 */
export function jobDocument(job: AnyJob, time: TimeFormat, placement: Placement): string {
  const children = listOf(job, 'dependent_jobs');
  const facts = [
    ['status', healthText(job) || 'not run yet'],
    ['not done', job.not_repeated === undefined ? '' : quantity(numberOf(job, 'not_repeated'), 'run')],
    ['runs', `${numberOf(job, 'success_count')} succeeded, ${numberOf(job, 'error_count')} failed`],
    ['last success', time(textOf(job, 'last_success'))],
    ['last error', time(textOf(job, 'last_error'))],
    ['next', markedNext(job, time)],
    ['paused', isPausedAnywhere(job) ? pausedText(job) : ''],
    ['waiting deliveries', job.waiting_deliveries === undefined ? '' : String(job.waiting_deliveries)],
    ['children', children.join(', ')],
  ] as const;
  const comments = facts.filter(([, text]) => text !== '').map(([title, text]) => `# ${title}: ${visible(text)}\n`);
  return `${comments.join('')}${jobYaml(withStatedTags(job, placement), 'short')}`;
}

interface ListOptions extends ApiOptions {
  readonly search?: string;
  readonly owner?: string;
  readonly host?: string;
  readonly tag?: ReadonlyMap<string, string>;
  readonly selector?: ReadonlyMap<string, string>;
  readonly status?: string;
  readonly notDone?: true;
  readonly sort: string;
  readonly desc?: true;
  readonly secrets?: true;
}

interface GetOptions extends ApiOptions {
  readonly secrets?: true;
}

/** The option that includes secrets, which the API hides by default. */
const secretsTexts = ['--secrets', 'Include values that are hidden by default, such as passwords'] as const;

/** The API calls the first status `success`, which scripts may pass. */
const statuses = ['succeeded', 'failed', 'partially_failed', 'untriggered', 'success'];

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
  addSchemaCommand(jobs, host);
  addImportCommand(jobs, host);
  addApiOptions(
    jobs
      .command('delete <names...>')
      .description('Delete jobs and their runs')
      .usage('<names...> [options]')
      .option('--stop', 'Also stop their active runs'),
  ).action((names: readonly string[], options: DeleteOptions) => deleteJobs(names, options, host));
  addRunCommand(jobs, host);
  addPlannedCommand(jobs, host);
  addSkipCommand(jobs, host);
  addBackfillCommand(jobs, host);
  addDoneCommand(jobs, host);
  addDismissCommand(jobs, host);
  addApiOptions(
    jobs
      .command('toggle <name>')
      .description('Disable an enabled job, or enable a disabled one')
      .usage('<name> [options]'),
  ).action((name: string, options: ApiOptions) => toggleJob(name, options, host));
  addRenameCommand(jobs, host);
  addUrlCommand(jobs, host);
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
      'Only jobs that may run on this node: by its name, by tags, or as steps of such jobs',
      nonEmpty('--host'),
    )
    .option('--tag <key=value>', 'Only jobs with this tag; can be repeated', addTag)
    .option(...selectorTexts, addSelector)
    .addOption(new Option('--status <status>', 'Only jobs with this status').choices(statuses))
    .option('--not-done', 'Only jobs with runs whose work is not done')
    .addOption(new Option('--sort <field>', 'Sort by this field').choices(jobSortFields).default('name'))
    .option('--desc', 'Sort in descending order')
    .option(...secretsTexts);
  addApiOptions(list).action((options: ListOptions) => listJobs(options, host));
}

async function listJobs(options: ListOptions, host: CliHost): Promise<void> {
  const query = new URLSearchParams({ _sort: options.sort, health: 'true' });
  if (options.desc) query.set('_order', 'DESC');
  if (options.secrets) query.set('secrets', 'shown');
  if (options.search !== undefined) query.set('q', options.search);
  if (options.status !== undefined) query.set('status', options.status === 'succeeded' ? 'success' : options.status);
  if (options.notDone) query.set('not_repeated', 'true');
  if (options.owner !== undefined) query.set('owner', options.owner);
  for (const [key, value] of options.tag ?? []) query.set(`tags[${key}]`, value);
  for (const [key, value] of options.selector ?? []) query.set(`metadata[${key}]`, value);
  await withApi(options.api, host, async (client) => {
    if (options.host !== undefined) query.set(await nodeParameter(client), options.host);
    const answer = await client.ask({ method: 'GET', path: `v1/jobs?${query}`, about: 'list of jobs' });
    const jobs = objectsIn(answer);
    if (options.json) host.output.out(`${answer.text}\n`);
    else if (jobs.length === 0) host.output.error('No jobs found\n');
    else {
      const [notes, timeFormat, pauseEnds] = await Promise.all([
        jobNotes(client),
        timeFormatFor(client),
        readPauseEnds(client),
      ]);
      // Thousands of jobs are often due at the same time.
      const time = oncePerKey(timeFormat);
      const isTold = jobs.some((job) => notes.has(textOf(job, 'name')));
      // The last column is omitted if there are no notes, so that the other columns have more space.
      const rows = jobs.map((job) => [
        ...jobRow(job, host.clock.nowMs(), time, pauseEnds),
        ...(isTold ? [notes.get(textOf(job, 'name')) ?? ''] : []),
      ]);
      host.output.out(
        renderTable(isTold ? [...jobColumns, { title: 'WHY', ifNarrow: 'below' }] : jobColumns, rows, painter(host)),
      );
    }
  });
}

/** A server without the route for the work of a node would ignore the parameter `node`, and list all jobs. */
async function nodeParameter(client: ApiClient): Promise<string> {
  const answer = await client.send({ method: 'GET', path: 'v1/members/-/work', about: 'the nodes' });
  return answer.status === 404 && codeOf(answer) !== 'node_not_found' ? `tags[${nodeTag}]` : 'node';
}

const jobColumns: readonly Column[] = [
  'NAME',
  { title: 'SCHEDULE', ifNarrow: 'omit' },
  'NEXT',
  { title: 'LAST RUN', ifNarrow: 'omit' },
  'STATUS',
  { title: 'SUCCESSES', align: 'right', ifNarrow: 'omit' },
  { title: 'ERRORS', align: 'right', ifNarrow: 'omit' },
];

function jobRow(job: AnyJob, nowMs: number, time: TimeFormat, pauseEnds: PauseEnds): readonly Cell[] {
  return [
    textOf(job, 'name'),
    timingText(job),
    pauseCell(job, time(pauseEnds(job))) ??
      (job.disabled === true ? '' : waitText(job, nowMs) || markedNext(job, time)),
    time(lastEnd(job)),
    job.disabled === true ? { text: 'disabled', style: 'dim' } : statusCell(job),
    String(numberOf(job, 'success_count')),
    String(numberOf(job, 'error_count')),
  ];
}

/** Null if the job isn't paused, or is also disabled. `until`: the end of its pause, if it has one. */
function pauseCell(job: AnyJob, until: string): Cell | null {
  if (job.disabled === true) return null;
  if (isPaused(job)) return { text: 'paused', style: 'yellow' };
  if (until === '' && job.paused_nodes !== undefined)
    return { text: `paused on ${quantity(job.paused_nodes, 'node')}`, style: 'yellow' };
  return until === '' ? null : { text: `paused until ${until}`, style: 'yellow' };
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

/** A job is only green if it works, and if all of its work was done. */
function statusCell(job: AnyJob): Cell {
  const missing = numberOf(job, 'not_repeated');
  const health = job.verdict === 'new' && job.last_success === null ? '' : healthText(job);
  const parts = missing === 0 ? [health] : [health, `${missing} not done`];
  const text = parts.filter((part) => part !== '').join(', ');
  const classes = verdictStates
    .filter((state) => state === job.verdict || state === job.earlier_verdict)
    .map((state) => verdictClasses[state]);
  if (classes.includes('failure') || textOf(job, 'status').endsWith('failed')) return { text, style: 'red' };
  if (classes.includes('undone') || missing > 0) return { text, style: 'yellow' };
  return classes.includes('success') ? { text, style: 'green' } : text;
}

async function getJob(name: string, { api, json, secrets }: GetOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const answer = await client.ask({
      method: 'GET',
      path: `${jobPath(name)}?health=true${secrets ? '&secrets=shown' : ''}`,
      about: `job ${visible(name)}`,
    });
    const job = objectIn(answer);
    if (json) host.output.out(`${answer.text}\n`);
    else host.output.out(jobDocument(job, await timeFormatFor(client, name), await readPlacement(client)));
    host.output.error(await warningsOf(client, [job], host));
  });
}

interface DeleteOptions extends ApiOptions {
  readonly stop?: true;
}

async function deleteJobs(names: readonly string[], { api, json, stop }: DeleteOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const remaining = await readRemainingWork(client, names);
    const warnings = new Map(remaining.map((work) => [work.job, describeDeletedWork(work)]));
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
        host.output.error(warnings.get(name) ?? '');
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
  return `Still running: ${ids.map(visible).join(', ')}. To stop: carillon stop --all ${visible(name)}\n`;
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
