import { type NodeName, type WallMs, wallMs } from '../../common/units.ts';
import type { TaggedNode } from './live-tags.ts';
import { diskFullTag } from './targets.ts';

/* A full disk can't store that it is full, so its server announces that in a tag. */

export interface FullDiskOfLeader {
  readonly server: NodeName;
  readonly sinceMs: WallMs;
}

export interface LedCluster {
  regionMembers(): readonly TaggedNode[];
  leader(): NodeName | null;
}

/** Each response of the API asks, so a list of thousands of members is only searched once. */
const taggedAmong = new WeakMap<readonly TaggedNode[], readonly TaggedNode[]>();

/** Null unless the leader starts no runs, because it has no space to record them. */
export function findFullDisk(cluster: LedCluster): FullDiskOfLeader | null {
  const members = cluster.regionMembers();
  const tagged = taggedAmong.get(members) ?? members.filter(({ tags }) => tags[diskFullTag] !== undefined);
  taggedAmong.set(members, tagged);
  const leader = tagged.find(({ name }) => name === cluster.leader());
  return leader === undefined ? null : { server: leader.name, sinceMs: wallMs(Number(leader.tags[diskFullTag]) || 0) };
}

export const startsNoRuns = (cluster: LedCluster): boolean =>
  cluster.leader() === null || findFullDisk(cluster) !== null;

export const describeFullDisk = ({ server, sinceMs }: FullDiskOfLeader, timeOf: (atMs: WallMs) => string): string =>
  `the disk of the leader ${server} has been full since ${timeOf(sinceMs)}`;
