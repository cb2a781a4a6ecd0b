import type { StringMap } from '../../src/common/string-map.ts';
import type { NodeName } from '../../src/common/units.ts';
import { tagsWithName, type Worker, workerOf } from '../../src/state/nodes/targets.ts';
import type { Member } from '../membership/protocol.ts';

interface FoundWorkers {
  readonly workers: readonly Worker[];
  /** Live nodes that haven't published the epoch of their process yet. */
  readonly unannounced: readonly NodeName[];
  /** The tags of all nodes that belong to the cluster, including offline nodes that are expected to return. */
  readonly listed: ReadonlyMap<NodeName, StringMap>;
  /** The listed outbound agents that have been away for so long that only jobs with `catchup` still count them. */
  readonly longAway: ReadonlySet<NodeName>;
}

/** Finds the nodes in the member list that may run jobs for a leader. */
export function findWorkers(
  members: readonly Member[],
  { nodeName, region }: { readonly nodeName: NodeName; readonly region: string },
): FoundWorkers {
  const listed = members.filter(
    ({ tags, hasLeft, isLongAway }) => tags.region === region && (hasLeft !== true || isLongAway === true),
  );
  // This node gets work until its own executor reports a shutdown, regardless of its status in the member list.
  const live = listed.filter(({ name, status }) => status === 'alive' || status === 'leaving' || name === nodeName);
  return {
    workers: live
      .filter(({ epoch }) => epoch > 0)
      .map(({ name, epoch, tags, status }) => {
        const worker = workerOf(name, epoch, tags);
        return status === 'leaving' && name !== nodeName ? { ...worker, isLeaving: true } : worker;
      }),
    unannounced: live.filter(({ epoch }) => epoch <= 0).map(({ name }) => name),
    listed: new Map(listed.map(({ name, tags }) => [name, tagsWithName(name, tags)])),
    longAway: new Set(listed.filter(({ isLongAway }) => isLongAway).map(({ name }) => name)),
  };
}
