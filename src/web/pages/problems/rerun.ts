import type { NotRepeatedRun } from '../../../../dist/api-types.d.ts';
import { request } from '../../api/client.ts';
import { listedProblemJobs, rerunSteps } from '../../api/server-limits.ts';
import type { Problem } from '../../format/problem.ts';
import { type Asked, failedNodesDialog, rerunOrAsk } from '../reruns/start.ts';
import type { Cause } from './words.ts';

/** The runs of a problem that are not done. */
export interface ListedWork {
  /** The request that repeats all of them. */
  readonly all: Asked;
  readonly total: number;
  readonly jobs: number;
  readonly repeatable: number;
  /** Whether the page shows their number next to the button. */
  readonly isCounted?: boolean;
  /** Some of the runs. */
  readonly runs: readonly NotRepeatedRun[];
}

/**
 * Repeats the work that is missing because of a problem. If no such runs are listed, for example after an import from
 * Dkron, or if there are too many jobs, this repeats the latest runs of the jobs that aren't running, or starts new ones.
 */
export async function rerunJobs(cause: Cause, owner: string, { all, total, jobs, runs }: ListedWork): Promise<void> {
  const { job_count: count, latest, state } = cause;
  if (total > 1 && jobs <= rerunSteps) await rerunOrAsk(all);
  else if (count > 1) await rerunOrAsk({ runs: await loadIdleJobs(cause, owner) });
  else if (state === 'partially_failed') failedNodesDialog.ask({ job: latest.job });
  else await rerunOrAsk({ runs: total === 1 ? runs : [latest] });
}

/**
 * Loads the jobs with this problem that aren't running, as many as one response of the API can contain.
 */
async function loadIdleJobs({ id, job_count: count }: Cause, owner: string): Promise<readonly Problem[]> {
  const idle: Problem[] = [];
  for (let start = 0; start < count && idle.length < listedProblemJobs; start += listedProblemJobs) {
    const query = { cause: id, owner, _start: start, _end: start + listedProblemJobs };
    const { body } = await request('GET /v1/problems', { query });
    idle.push(...body.problems.filter(({ running }) => running !== true));
  }
  return idle.slice(0, listedProblemJobs);
}
