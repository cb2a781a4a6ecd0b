import { selectorOf } from '../../nodes/node-selector.ts';
import { UNLIMITED } from '../../nodes/tag-conditions.ts';
import { runsOutsideNodes } from '../executors.ts';
import type { JobDefinition } from '../records.ts';

export const perNodeLimits = {
  /** Maximum length of the name of a job with `per_node`, in bytes. With that of a node, it must still be a valid length. */
  perNodeNameBytes: 380,
} as const;

type Keys = Pick<JobDefinition, 'tags' | 'parentJob' | 'ephemeral' | 'executor' | 'executorConfig'> & {
  readonly name: string;
  readonly placement: string | null;
} & {
  readonly after: { readonly jobs: readonly string[] } | null;
  readonly retry: { readonly elsewhere?: boolean | null } | null;
} & Readonly<Record<'rollout' | 'maxExecutions' | 'trigger' | 'heartbeat', unknown>>;

/** Returns why a job can't have `per_node: true`, as far as its own keys show. Null if it can. */
export function perNodeError(job: Keys): string | null {
  const conflict = findConflict(job);
  if (conflict !== null) return `per_node can't be combined with ${conflict}`;
  if (Buffer.byteLength(job.name) <= perNodeLimits.perNodeNameBytes) return null;
  return `with per_node, the name of a job can have at most ${perNodeLimits.perNodeNameBytes} bytes`;
}

function findConflict(job: Keys): string | null {
  const parents = job.after?.jobs ?? (job.parentJob === '' ? [] : [job.parentJob]);
  if (job.rollout !== null) return 'rollout: the nodes of a rollout depend on each other';
  if (job.maxExecutions !== null) return 'max_executions: use a pool to limit how many nodes run the job at a time';
  if (selectorOf(job.tags).count !== UNLIMITED) return 'a number of nodes in tags: remove the colon and the number';
  if (job.retry?.elsewhere === true) return 'retry.elsewhere: each node retries its own run';
  if (job.trigger !== null) return 'trigger: a webhook starts a single run';
  if (job.heartbeat !== null) return 'heartbeat: create one heartbeat for each host';
  if (job.ephemeral) return 'ephemeral: remove one of them';
  if (runsOutsideNodes(job)) return 'a Kubernetes Job, which runs on none of the nodes';
  if (parents.length > 1) return 'several parents: keep one of them';
  if (parents.length === 0) return job.placement === null ? null : 'placement: the job runs on each matching node';
  return job.placement === 'parent' ? null : 'a parent, unless the job also has placement: parent';
}
