import type { ProblemAccount, Problems } from '../../../../dist/api-types.d.ts';
import { duration, roughly } from '../../format/duration.ts';
import { locale } from '../../format/formats.ts';
import { plainError } from '../../format/plain-error.ts';
import { errorWords, type Problem, problemStates, timeLimitOf } from '../../format/problem.ts';
import type { StateName } from '../../format/states.ts';
import { timeOfDay } from '../../format/time-of-day.ts';

export type Cause = Problems['causes'][number];

export const problemPath = (id: string): string => `/problems/${id}`;

/** An outage that still lasts can't be stored, so it has no page yet. */
export const hasPage = ({ code }: Cause): boolean => code !== 'no_leader' && code !== 'no_space';

/** A node that is down has the same icon on all pages, whatever this has done to its jobs. */
export const stateOfCause = ({ state, is_node_down: isNodeDown, latest }: Cause): StateName =>
  isNodeDown ? 'failed' : state === 'missed' && latest.blocked ? 'blocked' : problemStates[state];

const isToday = (at: string): boolean => new Date(at).toDateString() === new Date(Date.now()).toDateString();

/** Formats a time of day within a sentence: "at 14:32" or, for a different day, "Thu 14:32". */
const atClock = (at: string): string => `${isToday(at) ? 'at ' : ''}${timeOfDay(at)}`;

const number = (value: number): string => value.toLocaleString(locale);

/** A text that may begin with the name of a job, which links to it. */
export interface Sentence {
  readonly job: string | null;
  readonly words: string;
}

/**
 * Returns the time limit that the run of a job has exceeded, such as "10 min". Null for other problems, and for those
 * of several jobs.
 */
const exceededTime = ({ job_count: count, latest }: Cause): string | null => (count === 1 ? timeLimitOf(latest) : null);

/** Whether the runs are due, but haven't started yet. A run that has started late has an attempt. */
const isUnstarted = ({ state, execution }: Problem): boolean => state === 'late' && execution === undefined;

/** The headline of a problem: the error, or what is wrong with a single job. */
export function titleOf(cause: Cause): Sentence {
  const { kind, code, state, title, latest, since, until } = cause;
  const limit = exceededTime(cause);
  if (limit !== null) return { job: latest.job, words: `timed out after ${limit}` };
  if (kind === 'slow') return { job: latest.job, words: 'is taking longer than usual' };
  // The title of the server has the times of the cluster's zone, not those of the browser.
  const isOutage = code === 'no_server' && state !== 'late' && since !== null && until !== null;
  return { job: null, words: isOutage ? `No server ${periodWords(since, until)}` : plainError(title) };
}

export const textOf = ({ job, words }: Sentence): string => (job === null ? words : `${job} ${words}`);

/**
 * Says how many other jobs have the same problem. Null if there are none. `jobs` can't be counted, because the API limits
 * it to some of the names.
 */
export function othersOf({ job_count: count }: Pick<Cause, 'job_count'>): string | null {
  if (count < 2) return null;
  return count === 2 ? '1 other job has the same problem.' : `${number(count - 1)} other jobs have the same problem.`;
}

/** Formats a period in the past: "from 21:14 to 21:17 yesterday". */
function periodWords(since: string, until: string): string {
  const [from, to] = [timeOfDay(since), timeOfDay(until)].map((text) => text.slice(-5));
  const yesterday = new Date(Date.now());
  yesterday.setDate(yesterday.getDate() - 1);
  const day = new Date(until).toDateString();
  const when = day === yesterday.toDateString() ? ' yesterday' : day === new Date().toDateString() ? '' : ` on ${day}`;
  return (from === to ? `at ${from}` : `from ${from} to ${to}`) + when;
}

/** Describes what the problem does to its jobs: "5 jobs failed since 14:02". */
export function effectOf(cause: Cause, nowMs = Date.now()): Sentence {
  const { job_count: count, latest, running, state } = cause;
  if (cause.kind === 'overdue') return { job: latest.job, words: `is overdue since ${timeOfDay(latest.since ?? '')}` };
  if (count > 1) {
    const isAgain = running > 0 && state !== 'slow' && !isUnstarted(latest);
    return { job: null, words: `${effectOnJobs(cause)}${isAgain ? `, ${number(running)} running now` : ''}` };
  }
  const { usual_ms: usualMs = null, since, changed_at: changed } = latest;
  const change = changed === undefined ? '' : `Definition changed ${atClock(changed)}`;
  if (state === 'slow') {
    const ran = `${roughly(Math.max(0, nowMs - Date.parse(since ?? '')))} so far`;
    return { job: null, words: usualMs === null ? ran : `${ran}, usually ${roughly(usualMs)}` };
  }
  if (exceededTime(cause) !== null) {
    const usual = usualMs === null ? `Failed ${timesOf(latest)}` : `Usually ${roughly(usualMs)}`;
    return { job: null, words: [usual, change].filter((part) => part !== '').join('. ') };
  }
  const effect = cause.code === 'no_next_run' ? `is no longer due: ${latest.error}` : effectOnJob(latest);
  return { job: latest.job, words: change === '' ? effect : `${effect}. ${change}` };
}

/** How many other jobs started late because of an outage: ", 3 started late". */
const lateStartsOf = ({ started_late: count = 0 }: Cause): string =>
  count === 0 ? '' : `, ${number(count)} started late`;

function effectOnJobs(cause: Cause): string {
  const { state, job_count: count, since, until, next, latest, late_ms: lateMs = 0 } = cause;
  const [jobs, runs] = [`${number(count)} jobs`, `${number(count)} runs`];
  const from = since === null ? '' : ` since ${timeOfDay(since)}`;
  if (cause.kind === 'outage' && state !== 'late') {
    const others = count - (cause.started_late ?? 0);
    return `${others === 1 ? '1 job missed a run or was' : `${number(others)} jobs missed runs or were`} interrupted${lateStartsOf(cause)}`;
  }
  if (cause.kind === 'node' && (state !== 'lost' || cause.is_node_down === true))
    return `${jobs} were interrupted, or need ${cause.down_with === undefined ? 'this node' : 'these nodes'}`;
  switch (state) {
    case 'lost':
      return `${runs} lost${until === null ? '' : ` ${atClock(until)}`}, outcome unknown`;
    case 'missed':
      if (latest.stopped) return `${jobs} had runs that were replaced`;
      return `${jobs} ${latest.blocked ? 'were blocked' : 'missed runs'}`;
    case 'late':
      if (isUnstarted(latest)) return `${jobs} are due${from}, but have not started`;
      return `${runs} started up to ${roughly(lateMs)} late${from}`;
    case 'never_runs':
      return `${jobs} can't run${next === undefined ? '' : `, next due ${atClock(next)}`}`;
    case 'runs_twice':
      return `${jobs} run twice`;
    case 'partially_failed':
      return `${jobs} failed on some nodes${from}`;
    default:
      return `${jobs} failed${from}`;
  }
}

function effectOnJob(problem: Problem): string {
  const { state, at, next, spread, attempt = 1, count = 1, late_ms: lateMs = 0 } = problem;
  const when = at === undefined ? '' : ` ${atClock(at)}`;
  switch (state) {
    case 'lost':
      return `lost a run${when}, outcome unknown`;
    case 'missed':
      if (problem.blocked || problem.stopped)
        return `was ${problem.stopped ? 'replaced' : 'blocked'}${count === 1 ? '' : ` ${number(count)} times, last`}${when}`;
      return `missed ${count === 1 ? 'a run' : `${number(count)} runs, the last one`}${when}`;
    case 'late':
      if (isUnstarted(problem)) return `has been due for ${roughly(lateMs)}, but has not started`;
      return `started ${roughly(lateMs)} late${when}`;
    case 'never_runs':
      return `can't run${next === undefined ? '' : `, next due ${atClock(next)}`}`;
    case 'runs_twice':
      return 'runs twice';
    default:
      if (spread !== undefined)
        return `is failing on ${number(spread.failing)} of ${number(spread.nodes)} nodes since ${timeOfDay(problem.since ?? '')}`;
      return [
        state === 'partially_failed' ? 'failed on some nodes' : 'failed',
        timesOf(problem),
        ...(attempt > 1 ? [`after ${attempt} attempts`] : []),
      ].join(' ');
  }
}

/** When a job has failed: "at 06:32 and 12:32", "4 times since 11:15". */
function timesOf({ at, since, failures, scheduled_at: due }: Problem): string {
  if (at === undefined) return 'in a run that is no longer stored';
  if (since === undefined || failures === 1) return atClock(at);
  if (failures === undefined) return `last ${atClock(at)}`;
  if (failures > 2) return `${number(failures)} times since ${timeOfDay(since)}`;
  // A rerun has the due time of the run that it repeats.
  const isRerun = due === undefined || Date.parse(due) <= Date.parse(since);
  const [first, lastAt] = [atClock(since), isRerun ? at : due];
  if (first === atClock(lastAt)) return `twice ${first}`;
  return `${first} and ${isToday(lastAt) && !isToday(since) ? 'today ' : ''}${timeOfDay(lastAt)}`;
}

const namedBlockedJobs = 3;

export const blocksWords = (jobs: readonly string[]): string =>
  `Blocks ${jobs.slice(0, namedBlockedJobs).join(', ')}${jobs.length > namedBlockedJobs ? ' and others' : ''}`;

const namedTeams = 3;

/** The owners of the jobs: "Finance, Platform", "7 owners". */
export const teamsOf = ({ owners }: Pick<Cause, 'owners'>): string =>
  owners.length > namedTeams ? `${number(owners.length)} owners` : owners.join(', ');

/** Describes one of several jobs with the same problem: "exit code 1, 3 attempts". */
export function detailOf({ state, error = '', attempt = 1, failures = 1, ...others }: Problem): string {
  const { late_ms: lateMs = 0, next } = others;
  switch (state) {
    case 'lost':
      return 'lost, outcome unknown';
    case 'missed':
      return next === undefined ? '' : `next run ${timeOfDay(next)}`;
    case 'late':
      return `${duration(lateMs)} ${others.execution === undefined ? 'overdue' : 'late'}`;
    case 'never_runs':
    case 'runs_twice':
      return error;
    default:
      return [
        errorWords({ error, ...others }),
        ...(attempt > 1 ? [`${attempt} attempts`] : []),
        ...(failures > 1 ? [`${number(failures)} runs in a row`] : []),
      ]
        .filter((part) => part !== '')
        .join(', ');
  }
}

type Times = Pick<ProblemAccount, 'opened_at' | 'reopened_at' | 'duration_ms'>;

export function statusOf({ opened_at: opened, reopened_at: reopened, duration_ms: durationMs }: Times): string {
  if (durationMs !== undefined) return `Resolved after ${roughly(durationMs)}`;
  return reopened === undefined ? `Open since ${timeOfDay(opened)}` : `Open again since ${timeOfDay(reopened)}`;
}

/** Adds to the status of a problem that has come back. */
export function relapseOf({ opened_at: opened, reopened_at: reopened, duration_ms: durationMs }: Times): string {
  const first = `It first occurred ${atClock(opened)}`;
  if (durationMs === undefined || reopened === undefined) return `${first}.`;
  return `${first}, and last came back ${atClock(reopened)}. The time in which it was resolved is not counted.`;
}

const namedRunbookJobs = 2;

export function runbookLabel(jobs: readonly string[]): string {
  const more = jobs.length > namedRunbookJobs ? ` and ${number(jobs.length - namedRunbookJobs)} more` : '';
  return `Runbook of ${jobs.slice(0, namedRunbookJobs).join(', ')}${more}`;
}

/** Says who is working on a problem. */
export function workOf(acknowledged: Cause['acknowledged']): string {
  if (acknowledged === null) return 'Nobody has acknowledged this problem.';
  const { who, at, until, note } = acknowledged;
  const end = until === null ? '' : `, until ${timeOfDay(until)}`;
  return `${who === 'local' ? 'Somebody' : who} is working on it since ${timeOfDay(at)}${end}${note === '' ? '' : `: ${note}`}`;
}
