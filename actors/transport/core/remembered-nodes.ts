import { earliestOf, epoch, type MonoMs, monoMs, type NodeName, type WallMs } from '../../../src/common/units.ts';
import { commandLevel } from '../../../src/state/machine/command-levels.ts';
import type { ExpectedNode } from '../../../src/state/nodes/records.ts';
import { isShortLivedNode } from '../../../src/state/nodes/targets.ts';
import type { Member } from '../../membership/protocol.ts';

type Status = Pick<Member, 'status' | 'hasLeft' | 'isLongAway' | 'hasDied'>;

/** `isLong`: whether the node has been away for `--serf-reconnect-timeout`. */
export function statusOfAbsent({ hasDied, isLong }: { readonly hasDied: boolean; readonly isLong: boolean }): Status {
  if (!isLong) return { status: hasDied ? 'failed' : 'left' };
  return { status: 'left', hasLeft: true, isLongAway: true, ...(hasDied && { hasDied }) };
}

/**
 * Lists the recorded nodes that gossip as being away. While gossip knows a node, its entry takes precedence. So this one
 * only appears when gossip has forgotten the node, or after a restart of the servers.
 */
export class RememberedNodes {
  readonly #forgetFailedMs: number;
  readonly #nodes = new Map<NodeName, ExpectedNode>();
  /** When the nodes that are away will have been so for long. */
  readonly #longAwayAtMs = new Map<NodeName, MonoMs>();
  readonly #changed = new Set<NodeName>();

  constructor(forgetFailedMs: number) {
    this.#forgetFailedMs = forgetFailedMs;
  }

  names(): readonly NodeName[] {
    return [...this.#nodes.keys()];
  }

  /** `node`: undefined if there is no record with this name. */
  set(name: NodeName, node: ExpectedNode | undefined, now: { readonly monoMs: MonoMs; readonly wallMs: WallMs }): void {
    this.#longAwayAtMs.delete(name);
    if (node === undefined) {
      if (this.#nodes.delete(name)) this.#changed.add(name);
      return;
    }
    this.#nodes.set(name, node);
    this.#changed.add(name);
    if (node.away === null) return;
    const awayMs = Math.max(0, now.wallMs - node.away.sinceMs);
    this.#longAwayAtMs.set(name, monoMs(now.monoMs - awayMs + this.#forgetFailedMs));
  }

  nextDeadline(): MonoMs | null {
    return earliestOf([...this.#longAwayAtMs.values()]);
  }

  /** Returns what has changed since the last call. */
  takeChanges(nowMs: MonoMs): { readonly members: readonly Member[]; readonly removed: readonly NodeName[] } {
    for (const [name, atMs] of this.#longAwayAtMs) {
      if (atMs > nowMs) continue;
      this.#longAwayAtMs.delete(name);
      this.#changed.add(name);
    }
    const names = [...this.#changed];
    this.#changed.clear();
    const members = names.flatMap((name) => this.#nodes.get(name) ?? []).map((node) => this.#memberOf(node));
    return { members, removed: names.filter((name) => !this.#nodes.has(name)) };
  }

  #memberOf({ name, address, port, tags, away }: ExpectedNode): Member {
    const hasDied = (away?.hasDied ?? true) && !isShortLivedNode(tags);
    const status = statusOfAbsent({ hasDied, isLong: away !== null && !this.#longAwayAtMs.has(name) });
    return { name, address, port, tags, ...status, epoch: epoch(0), storeId: null, clusterId: null, commandLevel };
  }
}
