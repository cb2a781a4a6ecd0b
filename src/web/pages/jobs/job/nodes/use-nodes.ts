import type { JobNode, JobNodes, NodeGroup, Operations } from '../../../../../../dist/api-types.d.ts';
import { isInstanceName } from '../../../../../state/jobs/instances/names.ts';
import { request } from '../../../../api/client.ts';
import { type LiveQuery, useLiveQuery } from '../../../../api/live.ts';
import { runAfterAsking } from '../../../../components/run-obstacles.tsx';
import { jobPath } from '../../../../format/job-state.ts';
import type { StateName } from '../../../../format/states.ts';
import { failedNodesDialog, started } from '../../../reruns/start.ts';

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
  partly_done: 'notDone',
  disabled: 'disabled',
  skipped: 'skipped',
  dismissed: 'skipped',
  new: 'fresh',
  fine: 'succeeded',
} as const satisfies Readonly<Record<JobNode['state'], StateName>>;

/** Returns the path of a job's history on one node. An instance has its own page. */
export const historyPath = ({ job, node }: Pick<JobNode, 'job' | 'node'>): string =>
  isInstanceName(job) ? jobPath(job) : `${jobPath(job)}?node=${encodeURIComponent(node)}`;

/** Asks whether to repeat the latest work of a job with `per_node`, or to start a new run, on the selected nodes. */
export async function runOnNodes(job: string, query: NodeQuery, action: NodeGroup['actions'][number]): Promise<void> {
  const { body } = await request('GET /v1/jobs/{job}/nodes', {
    path: { job },
    query: { ...query, _end: Number.MAX_SAFE_INTEGER },
  });
  const nodes = body.nodes.map(({ node }) => node);
  if (nodes.length === 0) throw new Error('No node has this result any more.');
  if (action === 'rerun') return failedNodesDialog.ask({ job, nodes });
  const response = await runAfterAsking(job, { nodes });
  const rerun = response?.headers.get('Carillon-Rerun');
  if (rerun) started.ask(Number(rerun));
}
