import { oncePerObject } from '../../../src/common/caches.ts';
import type { NodeName } from '../../../src/common/units.ts';
import { type LiveTags, liveTags } from '../../../src/state/nodes/live-tags.ts';
import type { ClusterMember } from './cluster-view.ts';

/* Each change of a member or a cordon replaces the list of members, so what is derived from a list is never outdated. */

type Members = readonly ClusterMember[];

export const membersByName = oncePerObject(
  (members: Members): ReadonlyMap<NodeName, ClusterMember> => new Map(members.map((member) => [member.name, member])),
);

export const liveTagsOf = oncePerObject((members: Members): LiveTags => liveTags(members));

/** The nodes that are offline, but are expected to return. */
export const offlineNodesOf = oncePerObject(
  (members: Members): ReadonlySet<NodeName> =>
    new Set(members.filter(({ status, hasLeft }) => status !== 'alive' && hasLeft !== true).map(({ name }) => name)),
);
