import type { ListedJob, NotRepeatedRun } from '../../../dist/api-types.d.ts';
import { jobName } from '../../common/units.ts';
import { jobOfInstance } from '../../state/jobs/instances/names.ts';
import { runState } from './shown-run.ts';
import { type StateName, stateWords } from './states.ts';

export type Run = NonNullable<ListedJob['runs']>[number];

/** The values of `next` if a job has no next run, as in Dkron. Jobs without a schedule have the second one. */
const noTimes = ['0001-01-01T00:00:00Z', '1970-01-01T00:00:00Z'];

type NextRun = { readonly type: 'never' } | { readonly type: 'paused' } | { readonly type: 'due'; readonly at: string };

/**
 * Returns when a job runs next. As in Dkron, the field `next` contains the job's start time if that is in the future,
 * and `first_due` then has the time of the run. If that is after the job's expiry, the job never runs again.
 */
export function nextRun(job: Pick<ListedJob, 'next' | 'first_due' | 'expires_at' | 'paused_after_failures'>): NextRun {
  const { next, first_due: at = next, expires_at: end } = job;
  if (job.paused_after_failures !== undefined) return { type: 'paused' };
  if (noTimes.includes(at) || (end !== null && Date.parse(at) > Date.parse(end))) return { type: 'never' };
  return { type: 'due', at };
}

/** Counts the runs by their state: "18 succeeded, 2 failed". */
export function stateCounts(runs: readonly { readonly state: StateName }[]): string {
  const counts = new Map<StateName, number>();
  for (const { state } of runs) counts.set(state, (counts.get(state) ?? 0) + 1);
  return [...counts].map(([state, count]) => `${count} ${stateWords[state].toLowerCase()}`).join(', ');
}

/** Due times in a row at which a job didn't start. */
export type MissedRuns = NonNullable<ListedJob['missed_runs']>[number];

/** A bar in a chart of the latest runs. A run that didn't start has no `run`. */
export interface HistoryEntry<One> {
  /** When the run started. For missed runs in a row, the last of their due times. */
  readonly atMs: number;
  readonly state: StateName;
  readonly run: One | null;
}

/** Returns the latest `most` entries of a job's history, latest first. `runs` must have the same order. */
export function historyOf<One extends Pick<Run, 'state' | 'stop' | 'started_at'>>(
  runs: readonly One[],
  missed: readonly MissedRuns[],
  most: number,
): readonly HistoryEntry<One>[] {
  const entries = [
    ...runs.map((run) => ({ atMs: Date.parse(run.started_at), state: runState(run), run })),
    ...missed.flatMap(({ state, to, count }) =>
      Array.from({ length: Math.min(count, most) }, () => ({ atMs: Date.parse(to), state, run: null })),
    ),
  ];
  return (missed.length === 0 ? entries : entries.sort((a, b) => b.atMs - a.atMs)).slice(0, most);
}

type Health = Pick<ListedJob, 'verdict' | 'verdict_text' | 'status' | 'failing_nodes'>;

const shownVerdicts: Readonly<Record<NonNullable<ListedJob['verdict']>, StateName>> = {
  unaccounted: 'lost',
  failed: 'failed',
  lost: 'lost',
  partly_done: 'notDone',
  overdue: 'late',
  missed: 'missed',
  blocked: 'blocked',
  stopped: 'stopped',
  open: 'waiting',
  paused: 'paused',
  disabled: 'disabled',
  skipped: 'skipped',
  dismissed: 'skipped',
  fine: 'succeeded',
  new: 'fresh',
};

/** Returns the icon and colour for the verdict of the server. */
export function healthOf({ verdict = 'new', status, failing_nodes: failing }: Health): StateName {
  const hasFailures = status === 'partially_failed' || failing !== undefined;
  return verdict === 'partly_done' && hasFailures ? 'partly' : shownVerdicts[verdict];
}

/** Returns whether a job is running, disabled or about to be retried, and otherwise its verdict. */
export function jobState(job: Health & Pick<ListedJob, 'disabled' | 'runs'>): StateName {
  const [last] = job.runs ?? [];
  if (last?.state === 'running') return 'running';
  if (job.disabled) return 'disabled';
  return last?.awaits_retry === true ? 'waiting' : healthOf(job);
}

/** Returns the words for the state of a job. Those of its verdict also name the other jobs that have caused it. */
export function jobStateWords(state: StateName, job: Health): string {
  const words = state === healthOf(job) ? job.verdict_text : undefined;
  return words === undefined ? stateWords[state] : words.charAt(0).toUpperCase() + words.slice(1);
}

export const isUnwell = (state: StateName): boolean => ['failed', 'partly', 'stopped', 'lost'].includes(state);

/**
 * Returns the path of a job's main page. The paths of the job's other pages, such as its form, begin with the same
 * path.
 */
export const jobPath = (job: string): string => `/jobs/${encodeURIComponent(job)}`;

/** Returns the job that defines an instance, and that can be edited. Any other name is returned as it is. */
export const definingJob = (name: string): string => jobOfInstance(jobName(name));

/** Returns the path of the list of a job's changes, and of what else users have done with it. */
export const activityPath = (job: string): string => `/activity?job=${encodeURIComponent(definingJob(job))}`;

/** Returns the path of a run's page. */
export const runPath = (job: string, attempt: string): string => `${jobPath(job)}/runs/${encodeURIComponent(attempt)}`;

/** Returns the path of a planned run's page. It works before the run starts, and after its attempts were deleted. */
export const plannedRunPath = (job: string, key: string): string =>
  `${jobPath(job)}/planned-runs/${encodeURIComponent(key)}`;

/** Returns the path of a job's page with its planned runs in a phase. */
export const plannedRunsPath = (job: string, phase: 'all' | 'not_done'): string => `${jobPath(job)}?phase=${phase}`;

/** Returns the path of the page that shows the chain of a job. `run` selects another run than the latest one. */
export const jobChainPath = (job: string, run?: string): string =>
  `${jobPath(job)}/chain${run === undefined ? '' : `?run=${encodeURIComponent(run)}`}`;

/** Returns the path of the grid of a chain's steps and nights. */
export const nightsPath = (job: string): string => `${jobPath(job)}/nights`;

/** Returns a path that leads to the same page if only the run is known. */
export const chainPath = (run: string): string => `/chains/${encodeURIComponent(run)}`;

/**
 * Returns the path of the page that explains why a job ran or didn't run at a certain time. `id` selects one of several
 * runs with this time, such as planned runs.
 */
export function whyPath(job: string, at?: string, id = ''): string {
  const page = `${jobPath(job)}/why`;
  if (at === undefined) return page;
  const ofTime = `${page}?at=${encodeURIComponent(at)}`;
  return id === '' ? ofTime : `${ofTime}&id=${encodeURIComponent(id)}`;
}

/** Returns the path of the page that explains a run. A planned run has a `key`, because its time doesn't identify it. */
export const explanationPath = (job: string, at: string, key: string | undefined): string =>
  key === undefined ? whyPath(job, at) : plannedRunPath(job, key);

/** The same for a run that is not done. */
export const undonePath = ({ job, scheduled_at: at, id, key, planned }: NotRepeatedRun): string =>
  planned === true ? explanationPath(job, at, key) : whyPath(job, at, id);
