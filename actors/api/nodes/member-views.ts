import { oncePerObject } from '../../../src/common/caches.ts';
import type { StringMap } from '../../../src/common/string-map.ts';
import type { NodeName } from '../../../src/common/units.ts';
import { type LiveTags, liveTags } from '../../../src/state/nodes/live-tags.ts';
import { tagsWithName } from '../../../src/state/nodes/targets.ts';
import type { ClusterMember, ClusterView } from './cluster-view.ts';

/* Each change of a member or a cordon replaces the list of members, so what is derived from a list is never outdated. */

type Members = readonly ClusterMember[];

export const membersByName = oncePerObject(
  (members: Members): ReadonlyMap<NodeName, ClusterMember> => new Map(members.map((member) => [member.name, member])),
);

export interface TaggedMember {
  readonly member: ClusterMember;
  /** The result of `tagsWithName`. */
  readonly own: StringMap;
}

export const taggedMembersOf = oncePerObject((members: Members): readonly TaggedMember[] =>
  members.map((member) => ({ member, own: tagsWithName(member.name, member.tags) })),
);

export const liveTagsOf = oncePerObject((members: Members): LiveTags => liveTags(members));

/** The nodes that are offline, but are expected to return. */
export const offlineNodesOf = oncePerObject(
  (members: Members): ReadonlySet<NodeName> =>
    new Set(members.filter(({ status, hasLeft }) => status !== 'alive' && hasLeft !== true).map(({ name }) => name)),
);

/** Whether a node that has had a run is no longer a member. */
export const isRemovedNode = (cluster: Pick<ClusterView, 'members' | 'isReady'>, node: NodeName): boolean =>
  node !== '' && cluster.isReady() && !membersByName(cluster.members()).has(node);
