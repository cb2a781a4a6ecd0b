import type { Operations } from '../../../dist/api-types.d.ts';
import { jobName } from '../../common/units.ts';
import { jobOfInstance } from '../../state/jobs/instances/names.ts';

type ListedRun = Operations['GET /v1/executions']['answer'][number];

/** A run that has not ended. */
export interface ActiveRun {
  readonly id: string;
  readonly job: string;
  readonly jobOrInstance: string;
  /** Whether one of its attempts has yet to start. */
  readonly isWaiting: boolean;
  /** False if it is known that the job's schedule or another job has started the run. */
  readonly isManual: boolean;
  /** Those of one of its attempts. Undefined if none has any. */
  readonly actions: readonly 'stop'[] | undefined;
}

/** Runs that a user has started together. */
export interface StartedRuns {
  /** ID of the bulk change that has started them. */
  readonly id: string;
  readonly jobs: readonly string[];
  readonly total: number;
  /** IDs of the runs of these jobs that were already active. */
  readonly earlier: ReadonlySet<string>;
}

/** Returns the active runs of these jobs and their instances. `listed` has running attempts before waiting ones. */
export function activeRunsIn(listed: readonly ListedRun[], jobs: readonly string[]): readonly ActiveRun[] {
  const wanted = new Set(jobs);
  const runs = new Map<string, ActiveRun>();
  for (const entry of listed) {
    if (!('run' in entry) || entry.run === undefined) continue;
    const { run: id } = entry;
    const job = jobOfInstance(jobName(entry.job_name));
    if (!wanted.has(job)) continue;
    const isManual = 'id' in entry ? entry.cause === 'manual' : (runs.get(id)?.isManual ?? true);
    const actions = entry.actions ?? runs.get(id)?.actions;
    runs.set(id, { id, job, jobOrInstance: entry.job_name, isWaiting: !('id' in entry), isManual, actions });
  }
  return [...runs.values()];
}

/** Returns those of the runs that a user has started together. */
export const startedIn = (active: readonly ActiveRun[], { earlier }: StartedRuns): readonly ActiveRun[] =>
  active.filter(({ id, isManual }) => isManual && !earlier.has(id));

/** Returns those of the runs in `stopping` that have not ended. `active` contains all runs that are active now. */
export function notEnded(stopping: readonly ActiveRun[], active: readonly ActiveRun[]): readonly ActiveRun[] {
  const activeIds = new Set(active.map(({ id }) => id));
  return stopping.filter(({ id }) => activeIds.has(id));
}

/** Names the jobs of these runs: "report" or, if it has several, "report (2 runs)". */
export function jobWords(runs: readonly ActiveRun[]): readonly string[] {
  const counts = new Map<string, number>();
  for (const { job } of runs) counts.set(job, (counts.get(job) ?? 0) + 1);
  return [...counts].map(([job, count]) => (count === 1 ? job : `${job} (${count} runs)`)).sort();
}
