import type { StringMap } from '../../src/common/string-map.ts';
import type { NodeName } from '../../src/common/units.ts';
import { type Worker, workerOf } from '../../src/state/nodes/targets.ts';
import type { Member } from '../membership/protocol.ts';

interface FoundWorkers {
  readonly workers: readonly Worker[];
  /** Live nodes that haven't published the epoch of their process yet. */
  readonly unannounced: readonly NodeName[];
  /** The tags of all nodes that belong to the cluster, including offline nodes that are expected to return. */
  readonly listed: ReadonlyMap<NodeName, StringMap>;
  /** The listed nodes that have been away for so long that only jobs with `catchup` still count them. */
  readonly longAway: ReadonlySet<NodeName>;
}

/** Most members are the same objects in the next list. */
const knownWorkers = new WeakMap<Member, Worker>();

function workerOfMember(member: Member): Worker {
  const worker = knownWorkers.get(member) ?? workerOf(member.name, member.epoch, member.tags);
  knownWorkers.set(member, worker);
  return worker;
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
      .map((member) => {
        const worker = workerOfMember(member);
        return member.status === 'leaving' && member.name !== nodeName ? { ...worker, isLeaving: true } : worker;
      }),
    unannounced: live.filter(({ epoch }) => epoch <= 0).map(({ name }) => name),
    listed: new Map(listed.map((member) => [member.name, workerOfMember(member).tags])),
    longAway: new Set(listed.filter(({ isLongAway }) => isLongAway).map(({ name }) => name)),
  };
}
