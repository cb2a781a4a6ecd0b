import { isNodeName } from '../../../src/common/servers.ts';
import { filterInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import type { NodeName, WallMs } from '../../../src/common/units.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { nodeLimits } from '../../../src/state/nodes/limits.ts';
import type { OutboundAgent } from '../../../src/state/nodes/records.ts';
import { isShortLivedNode, outboundTag } from '../../../src/state/nodes/targets.ts';
import type { ClusterMember, ClusterView } from './cluster-view.ts';

export const limits = {
  /** A short-lived outbound agent is removed after this time away. */
  shortLivedAwayMs: 86_400_000,
} as const;

/** Number of hosts whose records are read in one slice. */
const HOSTS_PER_SLICE = 200;

/** Returns the host with this name if it was removed for its absence, and could return. */
export function findLapsedHost(
  { state, cluster }: { readonly state: Pick<StateReads, 'get'>; readonly cluster: Pick<ClusterView, 'members'> },
  name: string,
): OutboundAgent | undefined {
  const isFree = isNodeName(name) && !cluster.members().some((member) => member.name === name);
  return isFree ? state.get('lapsedAgents', name) : undefined;
}

/** Returns the short-lived hosts that are to be removed now. */
export function* findGoneHosts(
  state: Pick<StateReads, 'get'>,
  members: readonly ClusterMember[],
  nowMs: WallMs,
): TimeSliced<readonly NodeName[]> {
  const isGone = ({ name, tags }: ClusterMember): boolean => {
    if (!isShortLivedNode(tags) || !(outboundTag in tags)) return false;
    const session = state.get('agentSessions', name);
    // A restored host has no session.
    const awaySinceMs = session === undefined ? state.get('outboundAgents', name)?.taggedMs : session.end?.atMs;
    return awaySinceMs !== undefined && nowMs - awaySinceMs >= limits.shortLivedAwayMs;
  };
  const away = members.filter(({ status }) => status !== 'alive');
  const gone = yield* filterInSlices(away, HOSTS_PER_SLICE, isGone);
  return gone.slice(0, nodeLimits.removalsAtOnce).map(({ name }) => name);
}
