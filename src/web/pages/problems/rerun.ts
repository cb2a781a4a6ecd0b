import { jobActions } from '../../api/actions.ts';
import { request } from '../../api/client.ts';
import { rerunSteps } from '../../api/server-limits.ts';
import type { Problem } from '../../format/problem.ts';
import { rerunOrAsk } from '../reruns/start.ts';
import type { Cause } from './words.ts';

/** Repeats the latest runs of the jobs that aren't running. If a run is no longer stored, its job gets a new one. */
export async function rerunJobs(cause: Cause, owner: string): Promise<void> {
  const { job_count: count, latest, state } = cause;
  if (count === 1 && state === 'partially_failed') await jobActions.runFailed(latest.job);
  else await rerunOrAsk(count === 1 ? [latest] : await loadIdleJobs(cause, owner));
}

/**
 * Loads the jobs with this problem that aren't running, up to `rerunSteps` jobs. A single response of the API contains
 * at most the same number of jobs.
 */
async function loadIdleJobs({ id, job_count: count }: Cause, owner: string): Promise<readonly Problem[]> {
  const idle: Problem[] = [];
  for (let start = 0; start < count && idle.length < rerunSteps; start += rerunSteps) {
    const query = { cause: id, owner, _start: start, _end: start + rerunSteps };
    const { body } = await request('GET /v1/problems', { query });
    idle.push(...body.problems.filter(({ running }) => running !== true));
  }
  return idle.slice(0, rerunSteps);
}
