import type { ListedJob } from '../../../dist/api-types.d.ts';
import { type StateName, stateWords } from './states.ts';

export type Run = NonNullable<ListedJob['runs']>[number];

/** The value of `next` if a job has no next run. Dkron also uses this value. */
const noTime = '0001-01-01T00:00:00Z';

type NextRun =
  | { readonly type: 'never' }
  | { readonly type: 'paused' }
  | { readonly type: 'due' | 'starts'; readonly at: string };

/**
 * Returns when a job runs next. As in Dkron, the field `next` contains the job's start time if that is in the future.
 * If `next` is after the job's expiry, the job never runs again.
 */
export function nextRun(
  job: Pick<ListedJob, 'next' | 'starts_at' | 'expires_at' | 'paused_after_failures'>,
  nowMs = Date.now(),
): NextRun {
  const { next, starts_at: start, expires_at: end } = job;
  if (job.paused_after_failures !== undefined) return { type: 'paused' };
  if (next === noTime || (end !== null && Date.parse(next) > Date.parse(end))) return { type: 'never' };
  return { type: start !== null && Date.parse(start) > nowMs ? 'starts' : 'due', at: next };
}

export function runState({ state, stop }: Pick<Run, 'state' | 'stop'>): StateName {
  return state === 'failed' && stop !== undefined ? 'stopped' : state;
}

/** Counts the runs by their state: "18 succeeded, 2 failed". */
export function stateCounts(runs: readonly Pick<Run, 'state' | 'stop'>[]): string {
  const counts = new Map<StateName, number>();
  for (const state of runs.map(runState)) counts.set(state, (counts.get(state) ?? 0) + 1);
  return [...counts].map(([state, count]) => `${count} ${stateWords[state].toLowerCase()}`).join(', ');
}

/** Returns "running" if the job is running, "disabled" if it is disabled, and otherwise the result of its last run. */
export function jobState(job: Pick<ListedJob, 'status' | 'disabled' | 'runs'>): StateName {
  const [last] = job.runs ?? [];
  if (last?.state === 'running') return 'running';
  if (job.disabled) return 'disabled';
  if (last?.awaits_retry === true) return 'waiting';
  if (last?.state === 'lost' || last?.stop !== undefined) return runState(last);
  switch (job.status) {
    case 'success':
      return 'succeeded';
    case 'failed':
      return 'failed';
    case 'partially_failed':
      return 'partly';
    default:
      return 'fresh';
  }
}

export const isUnwell = (state: StateName): boolean => ['failed', 'partly', 'stopped', 'lost'].includes(state);

/**
 * Returns the path of a job's main page. The paths of the job's other pages, such as its form, begin with the same
 * path.
 */
export const jobPath = (job: string): string => `/jobs/${encodeURIComponent(job)}`;

/** Returns the path of the list of a job's changes, and of what else users have done with it. */
export const activityPath = (job: string): string => `/activity?job=${encodeURIComponent(job)}`;

/** Returns the path of a run's page. */
export const runPath = (job: string, execution: string): string =>
  `${jobPath(job)}/runs/${encodeURIComponent(execution)}`;

/** Returns the path of the page that shows the chain of a job. `run` selects another run than the latest one. */
export const jobChainPath = (job: string, run?: string): string =>
  `${jobPath(job)}/chain${run === undefined ? '' : `?run=${encodeURIComponent(run)}`}`;

/** Returns a path that leads to the same page if only the run is known. */
export const chainPath = (run: string): string => `/chains/${encodeURIComponent(run)}`;

/** Returns the path of the page that explains why a job ran or didn't run at a certain time. */
export const whyPath = (job: string, at?: string): string =>
  `${jobPath(job)}/why${at === undefined ? '' : `?at=${encodeURIComponent(at)}`}`;
