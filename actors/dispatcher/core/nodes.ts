import { isNodeName } from '../../../src/common/servers.ts';
import type { StringMap } from '../../../src/common/string-map.ts';
import { type Epoch, type MonoMs, monoMs, type NodeName, nodeName } from '../../../src/common/units.ts';
import { type NodeSelector, selectorOf } from '../../../src/state/nodes/node-selector.ts';
import { UNLIMITED } from '../../../src/state/nodes/tag-conditions.ts';
import { TagIndex } from '../../../src/state/nodes/tag-index.ts';
import type { Chooser, Worker } from '../../../src/state/nodes/targets.ts';
import { isShortLivedNode, nodeTag, outboundTag } from '../../../src/state/nodes/targets.ts';
import type { LeaseRenewal } from '../../../src/state/runs/attempts/node-messages.ts';
import type { Target } from '../../../src/state/runs/records.ts';
import type { UntaggedRule } from '../../../src/state/settings/records.ts';
import { chooseTargets } from './choose-targets.ts';
import { NodeLoad } from './node-load.ts';
import type { CheckedRefusal, InitialState } from './types.ts';

/**
 * After this time without contact, a node counts as unreachable. If a job could only run on unreachable nodes, none is
 * chosen.
 */
export const UNREACHABLE_MS = 1_000;
/** After this time without a link to the leader, a node counts as failed, even if other servers can reach it. */
export const UNLINKED_MS = 5_000;
/** Examining this many nodes costs little. It is also the number of draws after which all of them are examined. */
const NODES_WITHOUT_DRAWS = 32;

/** What the leader knows about a node. */
export interface NodeRecord {
  readonly name: NodeName;
  /** Null if membership doesn't list the node. Offline nodes that are expected to return are still listed. */
  tags: StringMap | null;
  /** Whether membership has listed the node since this server started. */
  wasListed: boolean;
  /** Since when the node has had no process, as far as this server has seen. Null while it has one. */
  awaySinceMs: MonoMs | null;
  /** See `findWorkers`. */
  isLongAway: boolean;
  /** True if the node is alive, but hasn't published the epoch of its process yet. */
  isStarting: boolean;
  /** The node's current process. Null if the node is offline. */
  worker: Worker | null;
  /**
   * - `unreported`: the node must first report what it runs, because its process, its link or the leader is new.
   * - `reported`: the node follows this leader, and can be sent work.
   * - `refusing`: the node follows another leader of this cluster.
   * - `foreign`: the node belongs to another cluster. It gets no work, and no work waits for it. The other cluster may
   *   have launched the same job for the same time on this node, and both attempts would have the same ID.
   */
  status: 'unreported' | 'reported' | 'refusing' | 'foreign';
  /** True if the process is shutting down. It then finishes its attempts and gets no new ones. */
  isStopping: boolean;
  /** The node has waited for its jobs during a shutdown. Work may wait for it until then, however late that makes it. */
  excusedUntilMs: number;
  /** Set if this process of the node hands over its jobs. The next one is expected until `untilMs`. */
  handover: { readonly epoch: Epoch; readonly untilMs: number } | null;
  /** The node's latest request for a lease in this term. */
  renewal: LeaseRenewal | null;
  /** True if the node may not start new attempts. It continues its running ones. */
  isCordoned: boolean;
  link: 'unknown' | 'up' | 'lost';
  /** When the node first had a link after its latest report. Null if it hasn't had one, or needn't report. */
  linkedAtMs: MonoMs | null;
  /**
   * Since when the node has not acknowledged starts or, before it has reported, since when it has had no link to this
   * server. Other servers may still reach it then, so membership lists it as alive. Null if the node responds.
   */
  silentSinceMs: MonoMs | null;
  respondedAtMs: number;
  /** When the node last renewed its lease in this term, see `Leases`. */
  renewedAtMs: number | null;
  /** When the node was last asked for its report. Null if that was after the last `tick`. */
  askedAtMs: MonoMs | null;
  /** True while an idle outbound agent waits for its turn to be asked. */
  isQueued: boolean;
  /** Since when a connected node has not sent its report. Infinite if that has been logged. */
  unansweredSinceMs: number | null;
  /** True if work has needed the node since it last reported. */
  isNeeded: boolean;
  /** Why the node did not follow this leader when it was last asked. Null if it has followed since then. */
  refusal: CheckedRefusal | null;
  /** The latest refusal for which the node had decided whom to follow. */
  decidedRefusal: CheckedRefusal | null;
  /** Number of open attempts. */
  openCount: number;
  /** How many of them have ended, although their results aren't recorded yet. */
  endingCount: number;
  /** Number of attempts that are proposed but not committed yet. */
  reservedCount: number;
  readonly load: NodeLoad;
  /** How often pending proposals of `round_robin` jobs use the node. */
  turnCount: number;
}

const newRecord = (name: NodeName): NodeRecord => ({
  name,
  tags: null,
  wasListed: false,
  awaySinceMs: null,
  isLongAway: false,
  isStarting: false,
  worker: null,
  status: 'unreported',
  isStopping: false,
  excusedUntilMs: Number.NEGATIVE_INFINITY,
  handover: null,
  renewal: null,
  isCordoned: false,
  link: 'unknown',
  linkedAtMs: null,
  silentSinceMs: null,
  respondedAtMs: 0,
  renewedAtMs: null,
  askedAtMs: null,
  isQueued: false,
  unansweredSinceMs: null,
  isNeeded: false,
  refusal: null,
  decidedRefusal: null,
  openCount: 0,
  endingCount: 0,
  reservedCount: 0,
  load: new NodeLoad(),
  turnCount: 0,
});

export const isOutbound = ({ worker }: NodeRecord): boolean => worker?.tags[outboundTag] !== undefined;

/** The leader connects to other nodes when it needs them. But after a restart, it knows outbound agents that aren't back. */
export const mayBeConnected = (node: NodeRecord): boolean =>
  isOutbound(node) ? node.link === 'up' : node.link !== 'lost';

/** All nodes of the cluster, and which of them can be given work right now. */
export class Nodes {
  untagged: UntaggedRule = 'all';
  hasLongAway = false;
  /** Like `excusedUntilMs`, for all nodes. */
  allExcusedUntilMs = Number.NEGATIVE_INFINITY;
  readonly #chooser: Chooser;
  readonly #nodes = new Map<NodeName, NodeRecord>();
  /** With thousands of nodes, each message would otherwise search all of them. Null if it must be computed again. */
  #unreported: readonly NodeRecord[] | null = null;
  /** The nodes whose link has changed since the last `tick`. Null if any node may have changed. */
  #relinked: Set<NodeRecord> | null = null;
  /** A node that is restarting may be listed with other tags than those of its process. */
  readonly #byTag = new TagIndex(
    () => this.all(),
    ({ tags, worker }: NodeRecord) => [tags, worker?.tags],
  );
  /** Contains all nodes that have a refusal. */
  readonly #refusing = new Set<NodeRecord>();
  #nowMs = monoMs(0);

  constructor(chooser: Chooser) {
    this.#chooser = chooser;
  }

  /** The time of the last `tick`. */
  get nowMs(): MonoMs {
    return this.#nowMs;
  }

  /** Returns the record of a node, and creates it if necessary. */
  of(name: NodeName): NodeRecord {
    const known = this.#nodes.get(name);
    if (known !== undefined) return known;
    const created = newRecord(name);
    this.#nodes.set(name, created);
    this.#invalidate();
    return created;
  }

  all(): Iterable<NodeRecord> {
    return this.#nodes.values();
  }

  /** The nodes that don't follow this leader, including offline ones. */
  unreported(): readonly NodeRecord[] {
    this.#unreported ??= [...this.#nodes.values()].filter(({ status }) => status !== 'reported');
    return this.#unreported;
  }

  reportedWith(key: string, value: string): readonly NodeRecord[] {
    const candidates = this.#byTag.with(key, value);
    return candidates.filter(({ status, worker }) => status === 'reported' && worker?.tags[key] === value);
  }

  /** The nodes whose process is known. */
  online(): (NodeRecord & { readonly worker: Worker })[] {
    return [...this.#nodes.values()].filter((node): node is NodeRecord & { worker: Worker } => node.worker !== null);
  }

  /** Sets the tags of all nodes that membership lists, including offline ones. */
  setListed(nowMs: MonoMs, listed: ReadonlyMap<NodeName, StringMap>, longAway: ReadonlySet<NodeName>): void {
    this.hasLongAway = longAway.size > 0;
    this.#invalidate();
    this.#byTag.clear();
    for (const name of listed.keys()) this.of(name);
    for (const node of this.#nodes.values()) {
      node.tags = listed.get(node.name) ?? null;
      node.wasListed ||= node.tags !== null;
      node.isLongAway = longAway.has(node.name);
      node.awaySinceMs = node.worker === null ? (node.awaySinceMs ?? nowMs) : null;
      const isUsed =
        node.worker !== null || node.link === 'up' || node.isCordoned || node.openCount + node.reservedCount > 0;
      if (node.tags === null && !isUsed && node.handover === null) this.#nodes.delete(node.name);
    }
  }

  /**
   * Sets the processes of all live nodes. An `unannounced` node keeps its process, because perhaps only its membership
   * actor restarted. Returns the nodes with a new process, which must report.
   */
  setWorkers(announced: readonly Worker[], unannounced: readonly NodeName[]): NodeRecord[] {
    this.#invalidate();
    this.#byTag.clear();
    const workers = new Map(announced.map((worker) => [worker.node, worker]));
    for (const name of unannounced) {
      const { worker } = this.of(name);
      if (worker !== null) workers.set(name, worker);
    }
    const starting = new Set(unannounced.filter((name) => !workers.has(name)));
    for (const node of this.#nodes.values()) {
      node.isStarting = starting.has(node.name);
      if (workers.has(node.name)) continue;
      node.worker = null;
      node.refusal = null;
      node.decidedRefusal = null;
    }
    return [...workers.values()].flatMap((worker) => {
      const node = this.of(worker.node);
      const isNew = node.worker?.epoch !== worker.epoch;
      node.worker = worker;
      if (!isNew) return [];
      node.isStopping = false;
      if (node.status !== 'foreign') node.status = 'unreported';
      return [node];
    });
  }

  /** Called when a new term has begun. All nodes must then report again. */
  begin({ cordoned, untagged }: InitialState): void {
    this.untagged = untagged;
    this.#invalidate();
    for (const node of this.#nodes.values()) {
      if (node.status !== 'foreign') node.status = 'unreported';
      node.refusal = null;
      node.decidedRefusal = null;
      node.isCordoned = false;
      node.handover = null;
      node.renewal = null;
    }
    for (const name of cordoned) this.of(name).isCordoned = true;
  }

  /** Called when the link to a node was lost or restored. The node must then report again. */
  linkChanged(name: NodeName, hasLink: boolean): NodeRecord {
    const node = this.of(name);
    node.link = hasLink ? 'up' : 'lost';
    if (node.status === 'reported') node.status = 'unreported';
    this.#unreported = null;
    this.#relinked?.add(node);
    return node;
  }

  markReported(node: NodeRecord): void {
    if (node.status !== 'reported') this.#unreported = null;
    node.status = 'reported';
    node.linkedAtMs = null;
    node.silentSinceMs = null;
    node.unansweredSinceMs = null;
    node.isNeeded = false;
  }

  /**
   * Called when a node refuses to follow this leader. `isOurs`: the node belongs to this cluster. Returns true if the
   * reason is new.
   */
  refused(refusal: CheckedRefusal, isOurs: boolean): boolean {
    const node = this.of(refusal.node);
    const isNew = refusal.reason !== 'undecided' && refusal.reason !== node.decidedRefusal?.reason;
    this.#invalidate();
    this.#refusing.add(node);
    node.refusal = refusal;
    if (refusal.reason !== 'undecided') node.decidedRefusal = refusal;
    if (!isOurs) node.status = 'foreign';
    else if (refusal.reason === 'has_leader' || refusal.reason === 'other_cluster') node.status = 'refusing';
    else if (node.status === 'foreign') node.status = 'unreported';
    return isNew;
  }

  /** The current refusals by nodes of this cluster. */
  refusals(): readonly CheckedRefusal[] {
    for (const node of this.#refusing) if (node.refusal === null) this.#refusing.delete(node);
    return [...this.#refusing].flatMap(({ refusal, status }) => (status === 'foreign' ? [] : (refusal ?? [])));
  }

  /** Whether this process of the node has reported to this leader, so that it can be sent messages. */
  follows(name: NodeName, epoch: Epoch): boolean {
    const node = this.#nodes.get(name);
    return node?.status === 'reported' && node.worker?.epoch === epoch;
  }

  /** Number of nodes that have not responded to this leader yet. */
  get unreportedCount(): number {
    return this.unreported().filter(({ status, worker }) => status === 'unreported' && worker !== null).length;
  }

  /** Marks a node whose process has started to shut down. That can't be undone. */
  markStopping(name: NodeName, epoch: Epoch): void {
    const node = this.of(name);
    if (node.worker?.epoch === epoch) node.isStopping = true;
  }

  /** Updates which nodes have no link to this server. Must be called before nodes are chosen. */
  tick(nowMs: MonoMs): void {
    this.#nowMs = nowMs;
    for (const node of this.#relinked ?? this.unreported()) {
      if (node.status === 'reported') continue;
      if (node.link === 'up') node.linkedAtMs ??= nowMs;
      if (node.link === 'up' || node.worker === null) node.silentSinceMs = null;
      else node.silentSinceMs ??= nowMs;
    }
    if (this.#relinked?.size !== 0) this.#relinked = new Set();
  }

  #invalidate(): void {
    this.#unreported = null;
    this.#relinked = null;
  }

  isUnreachable = ({ silentSinceMs }: NodeRecord): boolean => this.#isSilentFor(silentSinceMs, UNREACHABLE_MS);

  #isSilentFor(sinceMs: MonoMs | null, durationMs: number): boolean {
    return sinceMs !== null && this.#nowMs - sinceMs >= durationMs;
  }

  /**
   * Returns the process of the node if it can be given work. Returns undefined if the node is offline, shutting down or
   * cordoned, or follows another leader.
   */
  available(name: NodeName): Worker | undefined {
    const node = this.#nodes.get(name);
    return node === undefined ? undefined : this.#availableOf(node);
  }

  #availableOf({ worker, status, isStopping, isCordoned, silentSinceMs }: NodeRecord): Worker | undefined {
    if (worker === null || isStopping || isCordoned || worker.isLeaving === true) return undefined;
    if (status === 'reported') return worker;
    return status === 'unreported' && !this.#isSilentFor(silentSinceMs, UNLINKED_MS) ? worker : undefined;
  }

  /** True if all nodes are shutting down. New work then waits until another node starts. */
  get areAllStopping(): boolean {
    let hasAny = false;
    for (const { worker, isStopping } of this.#nodes.values()) {
      if (worker === null) continue;
      if (!isStopping && worker.isLeaving !== true) return false;
      hasAny = true;
    }
    return hasAny;
  }

  /** Whether any listed node of this cluster, online or offline, has these tags. If `name` is given, only this node. */
  isListed(tags: StringMap | null, name: NodeName | null): boolean {
    if (name !== null) return this.of(name).tags !== null;
    const selector = selectorOf(tags);
    return selector.count !== 0 && this.#listedWith(selector).length > 0;
  }

  /** Whether the node is listed, and doesn't match these tags. */
  lacksTags(name: NodeName, tags: StringMap): boolean {
    const own = this.#nodes.get(name)?.tags ?? null;
    return own !== null && !selectorOf(tags).matches(own);
  }

  /** Whether the node responds, and may start a job with these tags. */
  isReadyFor(name: NodeName, tags: StringMap | null): boolean {
    const node = this.#nodes.get(name);
    const worker = node && this.#availableOf(node);
    const responds = node?.status === 'reported' && node.silentSinceMs === null && !this.isUnreachable(node);
    return worker !== undefined && responds && selectorOf(tags).matches(worker.tags);
  }

  isShortLivedAndGone(name: NodeName): boolean {
    const node = this.of(name);
    const isGone = node.worker === null || node.isStopping || node.worker.isLeaving === true;
    return isShortLivedNode(node.tags) && isGone && !this.isHandingOver(node);
  }

  /** Whether the node can be given work, and it may be connected. */
  isPresent(name: NodeName): boolean {
    const node = this.#nodes.get(name);
    return node !== undefined && this.#isPresent(node);
  }

  #isPresent(node: NodeRecord): boolean {
    return this.#availableOf(node) !== undefined && (node.status === 'reported' || mayBeConnected(node));
  }

  /** Whether the node is present, but has owed its report for this long. */
  withholdsReport(name: NodeName, durationMs: number): boolean {
    return this.isPresent(name) && this.#isSilentFor(this.of(name).linkedAtMs, durationMs);
  }

  /**
   * Listed nodes with these tags that are away or cordoned, and unlisted ones that the tags name. Empty if the job doesn't
   * run on every matching node.
   */
  absent(tags: StringMap | null): readonly NodeRecord[] {
    const selector = selectorOf(tags);
    if (selector.maxNodes(this.untagged) !== UNLIMITED) return [];
    const absent = this.#listedWith(selector).filter((node) => !this.#isPresent(node));
    if (!selector.expectsNamedNodes) return absent;
    const unlisted = selector.findUnlistedNodes((name) => this.#listsName(name)).filter(isNodeName);
    return [...absent, ...unlisted.map((name) => this.of(nodeName(name)))];
  }

  #listsName(name: string): boolean {
    const isListed = (node: NodeRecord | undefined): boolean => node !== undefined && node.tags !== null;
    return isListed(this.#nodes.get(nodeName(name))) || this.#byTag.with(nodeTag, name).some(isListed);
  }

  /**
   * Until when work waits for a node with these tags, or the given one, because of a handover. With `countsDrains`, also
   * because of a shutdown that has waited for jobs.
   */
  excusedUntilMs(tags: StringMap | null, name: NodeName | null, countsDrains: boolean): number {
    let untilMs = Number.NEGATIVE_INFINITY;
    for (const node of this.#suitable(tags, name)) {
      if (node.handover !== null) untilMs = Math.max(untilMs, node.handover.untilMs);
      if (countsDrains) untilMs = Math.max(untilMs, node.excusedUntilMs, this.allExcusedUntilMs);
    }
    return untilMs;
  }

  isHandingOver = ({ handover }: NodeRecord): boolean => handover !== null && this.#nowMs < handover.untilMs;

  /**
   * Adds nodes that are away for a handover, if the job needs more nodes than `chosen`. Their next processes get the
   * attempts, as after any restart.
   */
  withHandingOver(chosen: readonly Target[], tags: StringMap | null, name: NodeName | null): readonly Target[] {
    const missing = (name === null ? selectorOf(tags).maxNodes(this.untagged) : 1) - chosen.length;
    if (missing <= 0) return chosen;
    const away = this.#suitable(tags, name)
      .filter((node) => this.isHandingOver(node) && !chosen.some((target) => target.node === node.name))
      .flatMap(({ name: node, handover }) => (handover === null ? [] : [{ node, epoch: handover.epoch }]));
    return [...chosen, ...away.slice(0, missing)];
  }

  /** Whether no suitable node is present, but one is starting or reconnecting. A manual run then waits briefly for it. */
  awaitsStart(tags: StringMap | null, name: NodeName | null): boolean {
    const suitable = this.#suitable(tags, name);
    const isOnItsWay = (node: NodeRecord): boolean => node.isStarting || (isOutbound(node) && node.link === 'unknown');
    return suitable.some(isOnItsWay) && !suitable.some((node) => this.#isPresent(node));
  }

  #suitable(tags: StringMap | null, name: NodeName | null): readonly NodeRecord[] {
    const matching = name === null ? this.#listedWith(selectorOf(tags)) : [this.of(name)];
    return matching.filter((node) => node.tags !== null && !node.isCordoned);
  }

  /** A node that could run a job with these tags, or the given node, if it weren't cordoned. */
  cordonedWith(tags: StringMap | null, name: NodeName | null): NodeName | undefined {
    const suitable = name === null ? this.#listedWith(selectorOf(tags)) : [this.of(name)];
    return suitable.find((node) => node.worker !== null && node.isCordoned)?.name;
  }

  #listedWith(selector: NodeSelector): NodeRecord[] {
    return this.#byTag
      .candidates(selector.indexKeys)
      .filter((node) => node.tags !== null && node.status !== 'foreign' && selector.matches(node.tags));
  }

  /** Whether jobs with these tags run on a single node, because they need only one, or name it. */
  isForOneNode(tags: StringMap | null): boolean {
    const selector = selectorOf(tags);
    return selector.pinnedNode !== undefined || selector.maxNodes(this.untagged) === 1;
  }

  /**
   * Chooses nodes for a job, at most `most`. Returns none if this leader can't reach any node that qualifies. Nodes that
   * respond are chosen by their rank, from 0 upwards. With `mayWait`, the work can wait for a node. Without it, it would be
   * refused, so two more kinds of nodes are accepted: those whose link broke less than a second ago, and connected ones
   * that don't respond, because they may only be busy.
   */
  choose(
    tags: StringMap | null,
    rankOf: (worker: Worker) => number,
    order: ((workers: readonly Worker[]) => readonly Worker[]) | null = null,
    mayWait = false,
    most = UNLIMITED,
  ): Target[] {
    const selector = selectorOf(tags);
    const candidates = this.#byTag.candidates(selector.indexKeys);
    // Nodes that don't respond are chosen only if the job needs more nodes than respond. Nodes without a link come last.
    const rankOfAny = (worker: Worker): number => {
      const { status, silentSinceMs, link } = this.of(worker.node);
      if (status === 'reported' && silentSinceMs === null) return rankOf(worker);
      return link === 'lost' ? Number.MAX_SAFE_INTEGER : Number.MAX_SAFE_INTEGER - 1;
    };
    const limit = Math.min(most, selector.maxNodes(this.untagged));
    const isBest = (worker: Worker): boolean => selector.matches(worker.tags) && rankOfAny(worker) === 0;
    const drawn = limit === 1 && order === null ? this.#drawWorker(candidates, isBest) : undefined;
    const available = drawn === undefined ? candidates.flatMap((node) => this.#availableOf(node) ?? []) : [drawn];
    const chosen = chooseTargets(available, selector, this.#chooser, rankOfAny, order, limit);
    for (const node of chosen.map((target) => this.of(target.node))) node.isNeeded = node.status !== 'reported';
    const isReachable = (node: NodeRecord): boolean =>
      mayWait
        ? node.status === 'reported' && !this.isUnreachable(node)
        : node.status === 'reported' || !this.isUnreachable(node);
    return chosen.some(({ node }) => isReachable(this.of(node))) ? chosen : [];
  }

  /** Finds one of the best nodes without examining thousands for each run. Each of them is equally likely. */
  #drawWorker(candidates: readonly NodeRecord[], isBest: (worker: Worker) => boolean): Worker | undefined {
    if (candidates.length <= NODES_WITHOUT_DRAWS) return undefined;
    for (let draws = 0; draws < NODES_WITHOUT_DRAWS; draws += 1) {
      const node = candidates[this.#chooser.below(candidates.length)];
      const worker = node && this.#availableOf(node);
      if (worker !== undefined && isBest(worker)) return worker;
    }
    return undefined;
  }
}
