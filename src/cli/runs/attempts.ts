import { memberOf, numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { runLimits } from '../../state/runs/limits.ts';
import type { AnyAttempt } from '../client/answer-types.ts';
import { objectIn, objectsIn, objectsOf, withApi } from '../client/api-client.ts';
import { timeFormatFor } from '../client/time-zones.ts';
import { type ApiOptions, showAnswer } from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';
import { type Cell, type Column, painter, renderTable, shownDuration } from '../show/table.ts';
import type { TimeFormat } from '../show/time-zone.ts';
import { httpStatusText, isRunning, jobPath, nestedText, stopText } from './attempt-requests.ts';
import { reasonOf } from './failure-notes.ts';

interface ListOptions extends ApiOptions {
  readonly since?: string;
  readonly before?: string;
}

export function listAttempts(job: string | undefined, options: ListOptions, host: CliHost): Promise<void> {
  const isPeriod = options.since !== undefined || options.before !== undefined;
  return job === undefined || isPeriod ? listAll(job, options, host) : listOfJob(job, options, host);
}

async function listOfJob(job: string, { api, json }: ListOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    // The outputs aren't requested, because the table doesn't contain them.
    const path = jobPath(job, `/executions?_sort=started_at&run${json ? '' : '&output_size_limit=0'}`);
    const answer = await client.ask({ method: 'GET', path, about: `job ${visible(job)}` });
    const attempts = objectsIn(answer);
    if (json) host.output.out(`${answer.text}\n`);
    else if (attempts.length === 0) host.output.error(`${visible(job)} has no runs yet\n`);
    else {
      const nowMs = host.clock.nowMs();
      const time = await timeFormatFor(client, job);
      const rows = attempts.map((attempt) => shortAttemptRow(attempt, nowMs, time));
      host.output.out(renderTable(shortAttemptColumns, rows, painter(host)));
    }
  });
}

/** Lists the attempts of all jobs, or those that ended in a period. */
async function listAll(job: string | undefined, options: ListOptions, host: CliHost): Promise<void> {
  const { api, json, since, before } = options;
  const isPeriod = since !== undefined || before !== undefined;
  const selection = {
    ...(job && { job }),
    ...(since && { from: since }),
    ...(before && { to: before }),
    ...(isPeriod && { _end: String(runLimits.listedLaunches) }),
  };
  await withApi(api, host, async (client) => {
    const path = `v1/executions?${new URLSearchParams(selection)}` as const;
    const answer = await client.ask({ method: 'GET', path, about: 'list of attempts' });
    const attempts = objectsIn(answer);
    if (json) host.output.out(`${answer.text}\n`);
    else if (attempts.length === 0)
      host.output.error(isPeriod ? 'No attempt ended in this period\n' : 'No job has run yet\n');
    else {
      const nowMs = host.clock.nowMs();
      const time = await timeFormatFor(client, job);
      const rows = attempts.map((attempt) => [
        textOf(attempt, 'job_name'),
        ...shortAttemptRow(attempt, nowMs, time),
        whyCell(attempt),
      ]);
      host.output.out(renderTable(['JOB', ...shortAttemptColumns, 'WHY'], rows, painter(host)));
      if (!isPeriod) host.output.error('These are only the latest attempts. For earlier ones, add --since 7d\n');
      else if (attempts.length >= runLimits.listedLaunches)
        host.output.error(`The list ends after ${runLimits.listedLaunches} attempts. For earlier ones, add --before\n`);
    }
  });
}

export const shortAttemptColumns: readonly Column[] = [
  'ID',
  'STARTED',
  { title: 'DURATION', align: 'right' },
  'STATUS',
  'NODE',
  { title: 'ATTEMPT', align: 'right', ifNarrow: 'omit' },
  { title: 'RUN', ifNarrow: 'omit' },
  { title: 'TRIGGER', ifNarrow: 'omit' },
];

/** If the attempt is still running, its duration is the time since its start. */
export function shortAttemptRow(attempt: AnyAttempt, nowMs: number, time: TimeFormat): readonly Cell[] {
  const startedAt = textOf(attempt, 'started_at');
  const end = isRunning(attempt) ? new Date(nowMs).toISOString() : textOf(attempt, 'finished_at');
  return [
    textOf(attempt, 'id'),
    time(startedAt),
    shownDuration(startedAt, end),
    statusCell(attempt),
    textOf(attempt, 'node_name'),
    String(numberOf(attempt, 'attempt')),
    textOf(attempt, 'run'),
    textOf(attempt, 'trigger'),
  ];
}

function statusCell(attempt: AnyAttempt): Cell {
  const waitingFor = textOf(attempt, 'waiting_for');
  if (waitingFor !== '') return { text: `waiting: ${waitingFor}`, style: 'yellow' };
  if (textOf(attempt, 'awaits_until') !== '') return { text: 'running elsewhere', style: 'cyan' };
  if (isRunning(attempt)) return { text: 'running', style: 'cyan' };
  if (memberOf(attempt, 'success') === true) return { text: 'succeeded', style: 'green' };
  if (textOf(attempt, 'state') === 'lost') return { text: 'lost', style: 'red' };
  return { text: textOf(attempt, 'stop') === '' ? 'failed' : 'stopped', style: 'red' };
}

export async function showRunWithAttempts(run: string, options: ApiOptions, host: CliHost): Promise<void> {
  const path = `v1/runs/${encodeURIComponent(run)}` as const;
  await showAnswer({ path, about: `run ${visible(run)}` }, options, host, async (answer, client) => {
    const found = objectIn(answer);
    const time = await timeFormatFor(client, textOf(found, 'job'));
    const about = [textOf(found, 'job'), time(textOf(found, 'scheduled_at')), textOf(found, 'trigger')];
    const heading = `${visible(about.filter((part) => part !== '').join(', '))}\n${visible(textOf(found, 'answer'))}.`;
    const nowMs = host.clock.nowMs();
    const rows = objectsOf(found, 'attempts').map((attempt) => attemptRow(attempt, nowMs, time));
    host.output.out(`${heading}\n\n${renderTable(attemptColumns, rows, painter(host))}`);
  });
}

const attemptColumns: readonly Column[] = [
  { title: 'ATTEMPT', align: 'right' },
  'STATUS',
  'STARTED',
  { title: 'DURATION', align: 'right' },
  'ID',
  'WHY',
];

/** For an attempt that hasn't started yet, `STARTED` is its earliest start time. */
function attemptRow(attempt: AnyAttempt, nowMs: number, time: TimeFormat): readonly Cell[] {
  const number = String(numberOf(attempt, 'attempt'));
  if (textOf(attempt, 'state') === 'waiting') {
    const due = time(textOf(attempt, 'due_at'));
    return [number, { text: 'waiting', style: 'yellow' }, due, '', '', textOf(attempt, 'reason')];
  }
  const [id = '', started = id, duration = id, status = id] = shortAttemptRow(attempt, nowMs, time);
  return [number, status, started, duration, id, whyCell(attempt)];
}

function whyCell(attempt: AnyAttempt): string {
  const parts = [nestedText(attempt, 'next_attempt', 'text'), httpStatusText(attempt), reasonOf(attempt)];
  return stopText(attempt) || parts.filter((part) => part !== '').join(': ');
}
