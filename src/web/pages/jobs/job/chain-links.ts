import type { Job, ListedJob } from '../../../../../dist/api-types.d.ts';
import { ApiError, request } from '../../../api/client.ts';
import { parentsOf, withParent } from '../../../format/after.ts';

/** A job that runs after another one, and the jobs that run after it. */
export interface ChainNode {
  readonly job: ListedJob;
  readonly children: readonly ChainNode[];
  /** Number of children that aren't displayed, because there are too many. */
  readonly left: number;
}

export interface Chain extends ChainNode {
  /** The jobs that trigger `job`. */
  readonly parents: readonly ListedJob[];
}

/** Maximum number of following jobs that are displayed. */
const shownNodes = 60;

/** Loads a job of a chain with its latest executions. Returns null if the job must be left out. */
export async function loadLinkedJob(job: string, runs: number, signal: AbortSignal): Promise<ListedJob | null> {
  try {
    return (await request('GET /v1/jobs/{job}', { path: { job }, query: { runs }, signal })).body;
  } catch (error) {
    // A status of 404 or 403 means that the job was deleted, or that the user isn't allowed to access it.
    if (error instanceof ApiError && (error.status === 404 || error.status === 403)) return null;
    throw error;
  }
}

const loadAll = async (names: readonly string[], signal: AbortSignal): Promise<readonly ListedJob[]> =>
  (await Promise.all(names.map((name) => loadLinkedJob(name, 1, signal)))).filter((job) => job !== null);

/** Loads a job with all its parents, and all jobs that directly or indirectly run after it. */
export async function loadChain(name: string, signal: AbortSignal): Promise<Chain | null> {
  const job = await loadLinkedJob(name, 1, signal);
  if (job === null) return null;
  let room = shownNodes;
  const grow = async (parent: ListedJob): Promise<ChainNode> => {
    const names = parent.dependent_jobs ?? [];
    const shown = names.slice(0, Math.max(0, room));
    room -= shown.length;
    const children = await Promise.all((await loadAll(shown, signal)).map(grow));
    return { job: parent, children, left: names.length - shown.length };
  };
  const [parents, node] = await Promise.all([loadAll(parentsOf(job), signal), grow(job)]);
  return { ...node, parents };
}

/** Adds a parent to a job. The job keeps its other parents. */
export const addParent = (name: string, parent: string): Promise<void> =>
  changeParents(name, (job) => withParent(job, parent));

/** Removes one of the parents of a job. Without parents, the job runs on its own schedule, or manually. */
export const removeParent = (name: string, parent: string): Promise<void> =>
  changeParents(name, ({ after, ...job }) => {
    const jobs = (after?.jobs ?? []).filter((other) => other !== parent);
    const [first] = jobs;
    if (first !== undefined) return { ...job, parent_job: first, after: { ...after, jobs } };
    return { ...job, parent_job: '', schedule: job.schedule === '' ? '@manually' : job.schedule };
  });

/** Changes the parents of a job. The server checks the change first, so if it is rejected, nothing has been changed. */
async function changeParents(name: string, change: (job: Job) => Job): Promise<void> {
  const {
    waits_for: _,
    paused_after_failures: _paused,
    skips_next: _skips,
    ...job
  } = (await request('GET /v1/jobs/{job}', { path: { job: name } })).body;
  const body = change(job);
  await request('POST /v1/jobs', { query: { check: true }, body });
  await request('POST /v1/jobs', { body });
}
