import type { JobNode, JobNodes, Operations } from '../../../../../../dist/api-types.d.ts';
import { isInstanceName } from '../../../../../state/jobs/instances/names.ts';
import { request } from '../../../../api/client.ts';
import { type LiveQuery, useLiveQuery } from '../../../../api/live.ts';
import { rerunFailedNodes, runAfterAsking } from '../../../../components/run-obstacles.tsx';
import { jobPath } from '../../../../format/job-state.ts';
import type { StateName } from '../../../../format/states.ts';
import { started } from '../../../reruns/start.ts';

export type NodeQuery = NonNullable<Operations['GET /v1/jobs/{job}/nodes']['query']>;

/** No event reports an alarm, or the instances that the leader creates shortly after an edit. */
const pollMs = 5_000;

export const useJobNodes = (name: string, query: NodeQuery, isOff = false): LiveQuery<JobNodes> =>
  useLiveQuery('GET /v1/jobs/{job}/nodes', query, {
    path: { job: name },
    concerns: ({ job, topic }) => job === name || topic === 'member',
    restMs: 2_000,
    pollMs,
    isOff: isOff || isInstanceName(name),
  });

export const shownNodeStates = {
  failed: 'failed',
  away: 'missed',
  cordoned: 'paused',
  lost: 'lost',
  slow: 'running',
  blocked: 'blocked',
  overdue: 'late',
  paused: 'paused',
  stopped: 'stopped',
  missed: 'missed',
  unaccounted: 'lost',
  partly_done: 'unrepeated',
  disabled: 'disabled',
  skipped: 'skipped',
  dismissed: 'skipped',
  new: 'fresh',
  fine: 'succeeded',
} as const satisfies Readonly<Record<JobNode['state'], StateName>>;

/** Returns the path of a job's history on one node. An instance has its own page. */
export const historyPath = ({ job, node }: Pick<JobNode, 'job' | 'node'>): string =>
  isInstanceName(job) ? jobPath(job) : `${jobPath(job)}?node=${encodeURIComponent(node)}`;

/** Repeats the latest work of a job with `per_node`, or starts a new run, on the selected nodes that are up, and shows the progress. */
export async function runOnNodes(
  job: string,
  query: NodeQuery,
  how: 'run-failed' | 'run' = 'run-failed',
): Promise<void> {
  const path = { job };
  const { body } = await request('GET /v1/jobs/{job}/nodes', {
    path,
    query: { ...query, _end: Number.MAX_SAFE_INTEGER },
  });
  const nodes = body.nodes.filter(({ absence }) => absence === undefined).map(({ node }) => node);
  if (nodes.length === 0)
    throw new Error(body.total === 0 ? 'No node has this result any more.' : 'These nodes are away or cordoned.');
  const response =
    how === 'run' ? await runAfterAsking(job, { nodes }, { isPerNode: true }) : await rerunFailedNodes(job, nodes);
  const rerun = response?.headers.get('Carillon-Rerun');
  if (rerun) started.ask(Number(rerun));
}
