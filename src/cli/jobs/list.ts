import { type Command, Option } from 'commander';
import { oncePerKey } from '../../common/caches.ts';
import { isJsonObject, numberOf, textOf } from '../../encoding/json-object.ts';
import { jobSortFields } from '../../state/machine/reads.ts';
import { verdictClasses, verdictStates } from '../../state/runs/verdict/verdict-states.ts';
import type { AnyJob } from '../client/answer-types.ts';
import { listOf, objectsIn, withApi } from '../client/api-client.ts';
import { timeFormatFor } from '../client/time-zones.ts';
import { type PauseEnds, readPauseEnds } from '../pauses/paused-jobs.ts';
import {
  type ApiOptions,
  addApiOptions,
  addSelector,
  addTag,
  nonEmpty,
  secretsTexts,
  selectorTexts,
} from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';
import { jobNotes } from '../runs/failure-notes.ts';
import { healthText } from '../runs/not-done.ts';
import { isPaused, markedNext, timingText } from '../schedules/next.ts';
import { type Cell, type Column, painter, renderTable, shownTime } from '../show/table.ts';
import type { TimeFormat } from '../show/time-zone.ts';
import { quantity } from '../show/words.ts';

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

/** The API calls the first status `success`, which scripts may pass. */
const statuses = ['succeeded', 'failed', 'partially_failed', 'untriggered', 'success'];

export function addListCommand(jobs: Command, host: CliHost): void {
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
  if (options.host !== undefined) query.set('node', options.host);
  for (const [key, value] of options.tag ?? []) query.set(`tags[${key}]`, value);
  for (const [key, value] of options.selector ?? []) query.set(`metadata[${key}]`, value);
  await withApi(options.api, host, async (client) => {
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
