import type { Command } from 'commander';
import { isJsonObject, numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { afterEndWords } from '../../schedule/after-end.ts';
import { shortSchedule } from '../../schedule/foreign-schedules.ts';
import { jobLimits } from '../../state/jobs/limits.ts';
import type { AnyJob } from '../client/answer-types.ts';
import { type ApiClient, objectIn, parentsIn, withApi } from '../client/api-client.ts';
import { briefWhy } from '../client/brief-explanation.ts';
import { type ApiOptions, addApiOptions } from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';
import { jobPath } from '../runs/attempt-requests.ts';
import { shownTime } from '../show/table.ts';
import type { TimeFormat } from '../show/time-zone.ts';
import { quantity } from '../show/words.ts';

interface NextOptions extends ApiOptions {
  readonly count: number;
}

/** The maximum number of due times that the server returns in a preview. */
const maxTimes = jobLimits.previewedDueTimes;

const nextDue = (job: AnyJob): string => textOf(job, 'first_due') || textOf(job, 'next');

/** Whether the job has a trigger, but neither a schedule nor parents. */
const isOnWebhook = (job: AnyJob): boolean =>
  job.trigger !== undefined && parentsIn(job).length === 0 && ['', '@manually'].includes(textOf(job, 'schedule'));

/** Describes what starts the job, for a column of a table. */
export function timingText(job: AnyJob): string {
  if (isOnWebhook(job)) return 'On webhook';
  return parentsIn(job).length === 0 ? shortSchedule(textOf(job, 'schedule')) : afterText(job);
}

const skippedMark = ' (skipped)';
const pausedMark = ' (paused)';
type Mark = '' | typeof skippedMark | typeof pausedMark;

interface DueTime {
  readonly at: string;
  /** Why no run starts at this time. */
  readonly mark: Mark;
  /** Set if the run waits for the hours of its job. */
  readonly startsAt?: string | undefined;
}

interface DueTimes {
  readonly due: readonly DueTime[];
  /** The times in between that the hours leave out. `until`: the last of several in a row. */
  readonly outside: readonly { readonly time: string; readonly until?: string | undefined }[];
}

function linesOf({ due, outside }: DueTimes): string {
  const lines = [
    ...due.map(({ at, mark, startsAt }) => ({
      at,
      note: startsAt === undefined ? mark : ` (waits until ${startsAt})`,
    })),
    ...outside.map(({ time, until }) => ({ at: time, note: `${until ? ` to ${until}` : ''} (outside the hours)` })),
  ];
  return lines
    .sort((a, b) => Date.parse(a.at) - Date.parse(b.at))
    .map(({ at, note }) => `${at}${note}\n`)
    .join('');
}

/** Like `shownNext`, but marks a run that a user has skipped. */
export function markedNext(job: AnyJob, time: TimeFormat): string {
  if (job.held_until !== undefined && !isPaused(job)) return time(shownTime(job.held_until));
  const next = time(shownNext(job));
  return next !== '' && job.skips_next === true ? next + skippedMark : next;
}

export function addNextCommand(jobs: Command, host: CliHost): void {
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
    const { due, outside } = idle === null ? await dueTimes(client, job, count) : { due: [], outside: [] };
    const timesWith = (mark: Mark) => due.filter((time) => time.mark === mark).map(({ at }) => at);
    const paused = timesWith(pausedMark);
    const waiting = due.flatMap(({ at, startsAt }) =>
      startsAt === undefined ? [] : { time: at, starts_at: startsAt },
    );
    const shown = {
      next: timesWith(''),
      skipped: timesWith(skippedMark)[0],
      ...(paused.length > 0 && { paused }),
      ...(waiting.length > 0 && { waiting }),
      ...(outside.length > 0 && { outside_hours: outside }),
    };
    if (json) host.output.out(`${JSON.stringify(shown)}\n`);
    else if (due.length > 0) host.output.out(linesOf({ due, outside }));
    else host.output.error(`${visible(name)} ${idle ?? expiryText(job)}\n`);
    if (!json && due.length > 0 && job.next_until !== undefined)
      host.output.error(
        `These are the times of the first node. The last one is next due at ${job.next_until}. For one node: carillon jobs next ${visible(name)}@NODE\n`,
      );
  });
}

/** Says when the job runs next, or why it doesn't. */
export async function nextText(client: ApiClient, job: AnyJob, time: TimeFormat): Promise<string> {
  const name = textOf(job, 'name');
  if (isOnWebhook(job) && job.disabled !== true && !isPaused(job)) return `Next run: ${timingText(job)}`;
  const idle = reasonWithoutTimes(job, time);
  if (idle !== null) return `${name} ${idle}`;
  const last = job.next_until === undefined ? '' : ` on the first node, ${time(job.next_until)} on the last`;
  const next = time(shownNext(job)) + last;
  if (isPausedAnywhere(job)) return `Next run: ${next}. Paused ${pausedText(job)}`;
  const explanation = objectIn(await client.ask(briefWhy(name, { at: nextDue(job) })));
  // The job is due, but can't run, for example because of a pause.
  const isPrevented = ['leader', 'nodes', 'pause'].includes(textOf(explanation, 'decided_by'));
  return `Next run: ${isPrevented ? textOf(explanation, 'answer') : next}`;
}

/** Returns why the job has no due times. Null if it has some. */
function reasonWithoutTimes(job: AnyJob, time?: TimeFormat): string | null {
  if (job.disabled === true) return `is disabled. To enable it: carillon jobs enable ${visible(textOf(job, 'name'))}`;
  if (isPaused(job)) return `is paused ${pausedText(job)}`;
  const parent = textOf(job, 'parent_job');
  if (isJsonObject(job.after)) return `has no schedule: it runs ${visible(afterText(job))}`;
  if (parent !== '') return `has no schedule: it runs after each success of ${visible(parent)}`;
  const schedule = shortSchedule(textOf(job, 'schedule'));
  if (isOnWebhook(job)) return 'runs on webhook: it has no schedule';
  if (schedule === '@manually') return 'has no schedule: it only runs when it is started manually';
  if (shownTime(textOf(job, 'next')) === '' && schedule.endsWith(afterEndWords))
    return `is running, and its next interval begins when this run ends: ${visible(schedule)}`;
  if (shownTime(textOf(job, 'next')) === '') return `will not be due again: its schedule is ${visible(schedule)}`;
  return isBefore(textOf(job, 'next'), textOf(job, 'expires_at')) ? null : expiryText(job, time);
}

const expiryText = (job: AnyJob, time: TimeFormat = (text) => text): string =>
  `will not be due again: its expires_at is ${time(textOf(job, 'expires_at'))}`;

/**
 * Returns the due times of the job, starting with its `next`. The request only names the job, so that the server
 * applies all its settings, as the scheduler does.
 */
async function dueTimes(client: ApiClient, job: AnyJob, count: number): Promise<DueTimes> {
  const first = textOf(job, 'next');
  const query = new URLSearchParams({
    n: String(count),
    name: textOf(job, 'name'),
    // The preview only contains times after `from`. So `from` is 1 ms before the first due time.
    from: new Date(Date.parse(first) - 1).toISOString(),
  });
  const request = { method: 'GET', path: `v1/schedule/preview?${query}`, about: 'preview of the schedule' } as const;
  const answer = await client.ask(request);
  const { next, left_out: leftOut = [], waiting = [], paused_until: pausedUntil } = objectIn(answer);
  const skipped = leftOut
    .filter(({ by }) => by === 'user')
    .map(({ time }): DueTime => ({ at: time, mark: skippedMark }));
  const isInPause = (at: string): boolean => pausedUntil !== undefined && Date.parse(at) < Date.parse(pausedUntil);
  const startOf = (at: string) => waiting.find(({ time }) => time === at)?.starts_at;
  const others = next.map(
    (at): DueTime => (isInPause(at) ? { at, mark: pausedMark } : { at, mark: '', startsAt: startOf(at) }),
  );
  const all = [...skipped, ...others].sort((a, b) => Date.parse(a.at) - Date.parse(b.at));
  const outside = leftOut.filter(({ by }) => by === 'hours').map(({ time, until }) => ({ time, until }));
  return { due: all.slice(0, count), outside };
}

/** Whether the time is not after `end`. If `end` is empty, there is no limit. */
export const isBefore = (time: string, end: string): boolean => end === '' || Date.parse(time) <= Date.parse(end);

/** Whether the schedule is paused because the job has failed too often. */
export const isPaused = (job: AnyJob): boolean => job.paused_after_failures !== undefined;

/** Like `isPaused`, but also true if a job with `per_node` is only paused on some nodes. */
export const isPausedAnywhere = (job: AnyJob): boolean => isPaused(job) || job.paused_nodes !== undefined;

export function pausedText(job: AnyJob): string {
  const failures = numberOf(job, isPaused(job) ? 'paused_after_failures' : 'pause_after_failures');
  const where = isPaused(job) ? '' : `on ${quantity(numberOf(job, 'paused_nodes'), 'node')} `;
  return `${where}after ${quantity(failures, 'failure')} in a row; to resume: carillon resume ${textOf(job, 'name')}`;
}

/**
 * Formats the time of the job's next run. Like Dkron, the API also returns a time for jobs that have expired, are paused
 * after failures, or only run after other jobs. For these jobs, the result is empty.
 */
export function shownNext(job: AnyJob): string {
  if (isPaused(job)) return '';
  const next = nextDue(job);
  return parentsIn(job).length === 0 && isBefore(next, textOf(job, 'expires_at')) ? shownTime(next) : '';
}

/** Describes after which jobs this job runs, for example `after extract and load`. */
export function afterText(job: AnyJob): string {
  const { when, on } = isJsonObject(job.after) ? job.after : {};
  const names = parentsIn(job).join(when === 'any' ? ' or ' : ' and ');
  if (on === 'failure') return `after a failure of ${names}`;
  return on === 'end' ? `after ${names} succeeds or fails` : `after ${names}`;
}
