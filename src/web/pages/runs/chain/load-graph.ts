import type { ListedJob } from '../../../../../dist/api-types.d.ts';
import { ApiError, request } from '../../../api/client.ts';
import { parentsOf } from '../../../format/after.ts';
import { type GraphJob, linked } from './links.ts';

/** Maximum number of jobs in the graph. If there were more, users couldn't tell them apart. */
const shownJobs = 300;
const askedAtOnce = 32;
/** Number of latest attempts to load per job. More than one is needed, because a job may run on several nodes. */
const runsAsked = 10;

export interface Graph {
  readonly jobs: ReadonlyMap<string, GraphJob>;
  /** Whether there are more jobs than are shown. */
  readonly isCut: boolean;
}

/** Loads a job of a chain with its latest attempts. Returns null if the job must be left out. */
async function loadLinkedJob(job: string, signal: AbortSignal): Promise<ListedJob | null> {
  try {
    return (await request('GET /v1/jobs/{job}', { path: { job }, query: { runs: runsAsked }, signal })).body;
  } catch (error) {
    // A status of 404 or 403 means that the job was deleted, or that the user isn't allowed to access it.
    if (error instanceof ApiError && (error.status === 404 || error.status === 403)) return null;
    throw error;
  }
}

/** Loads all jobs that are directly or indirectly connected to this one. */
export async function loadGraph(name: string, signal: AbortSignal): Promise<Graph> {
  const jobs = new Map<string, ListedJob>();
  const asked = new Set([name]);
  let waiting = [name];
  while (waiting.length > 0 && jobs.size < shownJobs) {
    const found = await Promise.all(waiting.splice(0, askedAtOnce).map((one) => loadLinkedJob(one, signal)));
    for (const job of found) {
      if (job === null) continue;
      jobs.set(job.name, job);
      const others = [...parentsOf(job), ...(job.dependent_jobs ?? [])].filter((other) => !asked.has(other));
      for (const other of others) asked.add(other);
      waiting = [...waiting, ...others];
    }
  }
  return { jobs: linked(jobs), isCut: waiting.length > 0 };
}
