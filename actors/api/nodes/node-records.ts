import type { StringMap } from '../../../src/common/string-map.ts';
import { type NodeName, type WallMs, wallMs } from '../../../src/common/units.ts';
import { sortedMap } from '../../../src/encoding/json-writer.ts';
import { isUpgradingFrom013 } from '../../../src/state/machine/command-levels.ts';
import type { NodeChanges } from '../../../src/state/nodes/expected-nodes.ts';
import { nodeLimits } from '../../../src/state/nodes/limits.ts';
import type { ExpectedNode } from '../../../src/state/nodes/records.ts';
import { lastingTags, outboundTag, stoppingTag } from '../../../src/state/nodes/targets.ts';
import type { Services } from '../server/services.ts';
import type { ClusterMember } from './cluster-view.ts';

export const limits = {
  /** Maximum number of nodes that one command records. */
  recordedAtOnce: 200,
} as const;

type Sources = Pick<Services, 'state' | 'cluster' | 'nowMs'> & { readonly writes: Pick<Services['writes'], 'propose'> };

/** Keeps the records of the nodes that gossip in line with the leader's list of members. */
export class NodeRecords {
  readonly #sources: Sources;
  /** The list that was last found to agree with the records. The cluster makes a new one when either changes. */
  #agreeing: readonly ClusterMember[] | null = null;
  #isProposing = false;

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /** Must be called every second. */
  check(): void {
    const { cluster, state, writes } = this.#sources;
    if (!cluster.isLeader() || !cluster.isReady()) this.#agreeing = null;
    if (!cluster.isLeader() || !cluster.isReady() || this.#isProposing) return;
    const members = cluster.regionMembers();
    if (members === this.#agreeing || isUpgradingFrom013(state)) return;
    const changes = findNodeChanges(members, state.list('expectedNodes'), wallMs(Math.trunc(this.#sources.nowMs())));
    if (changes.changed.length + changes.drained.length + changes.gone.length === 0) {
      this.#agreeing = members;
      return;
    }
    this.#isProposing = true;
    // If the command is refused, the next check finds the same again.
    writes.propose({ type: 'recordNodes', ...changes }, () => {
      this.#isProposing = false;
    });
  }
}

export function findNodeChanges(
  members: readonly ClusterMember[],
  records: readonly ExpectedNode[],
  nowMs: WallMs,
): NodeChanges {
  const known = new Map(records.map((node) => [node.name, node]));
  const runningStores = new Set(members.flatMap(({ status, storeId }) => (status === 'alive' ? (storeId ?? []) : [])));
  const changed: ExpectedNode[] = [];
  const drained: NodeName[] = [];
  const gone: NodeName[] = [];
  for (const member of members) {
    const before = known.get(member.name);
    const isOutbound = outboundTag in member.tags;
    // A node that is only known as being away has left before the upgrade, or was removed.
    if (before === undefined && (isOutbound || member.status !== 'alive')) continue;
    if (isOutbound || isDrained(member)) drained.push(member.name);
    else if (before !== undefined && isGone(member, before, runningStores)) gone.push(member.name);
    else {
      const node = recordOf(member, before, nowMs);
      if (before === undefined || !isSameRecord(node, before)) changed.push(node);
    }
  }
  return {
    nowMs,
    changed: changed.slice(0, limits.recordedAtOnce),
    drained,
    gone: gone.slice(0, nodeLimits.removalsAtOnce),
  };
}

/** A node that shuts down is listed as leaving too, but says so in a tag. */
const isDrained = ({ status, tags, hasLeft, isLongAway }: ClusterMember): boolean =>
  status === 'leaving' ? !(stoppingTag in tags) : hasLeft === true && isLongAway !== true;

function isGone(member: ClusterMember, { storeId }: ExpectedNode, runningStores: ReadonlySet<string>): boolean {
  const isRenamed = member.status !== 'alive' && storeId !== null && runningStores.has(storeId);
  return isRenamed || (member.isLongAway === true && member.hasDied !== true);
}

function recordOf(member: ClusterMember, before: ExpectedNode | undefined, nowMs: WallMs): ExpectedNode {
  const { name, address, port, status } = member;
  const tags = sortedMap(lastingTags(member.tags));
  const taggedMs = before !== undefined && areSameTags(before.tags, tags) ? before.taggedMs : nowMs;
  const isRunning = status === 'alive' || status === 'leaving';
  const hasDied = status === 'failed' || member.hasDied === true;
  const away = isRunning ? null : { sinceMs: before?.away?.sinceMs ?? nowMs, hasDied };
  return { name, address, port, tags, taggedMs, storeId: member.storeId ?? before?.storeId ?? null, away };
}

const areSameTags = (a: StringMap, b: StringMap): boolean =>
  Object.keys(a).length === Object.keys(b).length && Object.keys(a).every((key) => a[key] === b[key]);

const isSameRecord = (a: ExpectedNode, b: ExpectedNode): boolean =>
  a.address === b.address &&
  a.port === b.port &&
  a.taggedMs === b.taggedMs &&
  a.storeId === b.storeId &&
  a.away?.hasDied === b.away?.hasDied;
