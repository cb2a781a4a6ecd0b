import type { Operations } from '../../../../dist/api-types.d.ts';
import { changeJobs } from '../../api/bulk-changes.ts';
import { request } from '../../api/client.ts';
import { createQuestion } from '../../components/question.ts';

export interface RunToStart {
  readonly job: string;
  /** The due time of the run to repeat. Undefined for a new run. */
  readonly scheduled_at?: string | undefined;
}

export interface Asked {
  readonly runs: readonly RunToStart[];
  /** Starts new runs, for pages that show their progress themselves. */
  readonly startNew?: (jobs: readonly string[]) => unknown;
}

export const dialog = createQuestion<Asked>();
/** The ID of the latest rerun that the dialog has started. */
export const started = createQuestion<number>();

const split = (runs: readonly RunToStart[]) => ({
  runs: runs.flatMap(({ job, scheduled_at }) => (scheduled_at === undefined ? [] : [{ job, scheduled_at }])),
  new_runs: runs.filter(({ scheduled_at: at }) => at === undefined).map(({ job }) => job),
});

export const loadPlan = async (runs: readonly RunToStart[]): Promise<Operations['POST /v1/reruns/plan']['answer']> =>
  (await request('POST /v1/reruns/plan', { body: split(runs) })).body;

async function runNow(names: readonly string[]): Promise<void> {
  const { refusal } = await changeJobs({ action: 'run', names: [...names] }, () => undefined);
  if (refusal !== null) throw new Error(refusal);
}

/** Starts the runs. Returns the ID of the rerun, or null if there are only new runs. */
export async function start({ runs: all, startNew = runNow }: Asked): Promise<number | null> {
  const { runs, new_runs: jobs } = split(all);
  const rerun = runs.length === 0 ? null : (await request('POST /v1/reruns', { body: { runs } })).body.id;
  if (jobs.length > 0) await startNew(jobs);
  return rerun;
}

/**
 * Starts a single job immediately, and returns true. If more than one job would start, including those that follow in a
 * chain, this opens the dialog instead.
 */
export async function rerunOrAsk(runs: readonly RunToStart[]): Promise<boolean> {
  const isAlone = runs.length === 1 && !(await loadPlan(runs)).jobs.some(({ follows }) => follows);
  if (isAlone) await start({ runs });
  else dialog.ask({ runs });
  return isAlone;
}
