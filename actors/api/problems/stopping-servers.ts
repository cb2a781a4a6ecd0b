import type { JobName, NodeName } from '../../../src/common/units.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import type { ClusterMember, ClusterView } from '../nodes/cluster-view.ts';

const NAMED_JOBS = 5;

const isStoppingServer = ({ status, tags }: ClusterMember): boolean =>
  status === 'leaving' && tags.server === 'true' && tags.carillon_stopping === 'true';

export const isStopping = (cluster: Pick<ClusterView, 'members'>, server: NodeName): boolean =>
  cluster.members().some((member) => isStoppingServer(member) && member.name === server);

/** Describes the servers that shut down, and the jobs that they wait for. `isVisible`: whether a job may be named. */
export const stoppingServers = (
  members: readonly ClusterMember[],
  running: readonly AttemptRecord[],
  isVisible: (job: JobName) => boolean,
): readonly { readonly node: NodeName; readonly text: string }[] =>
  members.filter(isStoppingServer).map(({ name: node }) => {
    const jobs = [...new Set(running.filter((one) => one.node === node).map(({ job }) => job))];
    const named = jobs.filter(isVisible).sort().slice(0, NAMED_JOBS);
    const others = jobs.length - named.length;
    const names = named.length === 0 ? '' : `: ${named.join(', ')}${others > 0 ? ` and ${others} more` : ''}`;
    return { node, text: `Server ${node} is shutting down and starts no jobs. It waits for its running ones${names}` };
  });
