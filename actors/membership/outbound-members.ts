import type { NodeName } from '../../src/common/units.ts';
import { outboundTag } from '../../src/state/nodes/targets.ts';
import { applyUpdate, withOutbound } from './client.ts';
import type { Member, OutboundUpdate } from './protocol.ts';

const withoutServer = (member: Member): string =>
  JSON.stringify({ ...member, tags: { ...member.tags, [outboundTag]: '' } });

/** The outbound agents. They don't gossip, but most actors treat them like other members. */
export class OutboundMembers {
  readonly #members = new Map<NodeName, Member>();
  /** The agents that have changed since the last `takeUpdate`. Null if any may have. */
  #changed: Set<NodeName> | null = new Set();

  get size(): number {
    return this.#members.size;
  }

  /** Returns false if agents have only moved to other servers. */
  change(update: OutboundUpdate): boolean {
    const { members, removed, isComplete } = update;
    const isRelevant = isComplete || removed.length > 0 || !members.every((one) => this.#hasOnlyMoved(one));
    applyUpdate(this.#members, update);
    if (isComplete) this.#changed = null;
    for (const name of [...removed, ...members.map((member) => member.name)]) this.#changed?.add(name);
    return isRelevant;
  }

  /** For a new subscriber. The next `takeUpdate` may repeat some of it. */
  all(): OutboundUpdate {
    return { members: [...this.#members.values()], removed: [], isComplete: true };
  }

  /** Returns the changes since the last call. */
  takeUpdate(): OutboundUpdate {
    const changed = this.#changed;
    this.#changed = new Set();
    if (changed === null) return this.all();
    const members = [...changed].flatMap((name) => this.#members.get(name) ?? []);
    const removed = [...changed].filter((name) => !this.#members.has(name));
    return { members, removed, isComplete: false };
  }

  #hasOnlyMoved(member: Member): boolean {
    const before = this.#members.get(member.name);
    return before !== undefined && withoutServer(before) === withoutServer(member);
  }

  /** Returns all members, sorted by name. A node that gossips keeps its name. */
  addTo(gossiping: readonly Member[]): readonly Member[] {
    return withOutbound(gossiping, this.#members);
  }
}
