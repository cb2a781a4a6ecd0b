import type { NodeName } from '../../src/common/units.ts';
import { outboundTag } from '../../src/state/nodes/targets.ts';
import type { Member, OutboundChanged } from './protocol.ts';

const withoutServer = (member: Member): string =>
  JSON.stringify({ ...member, tags: { ...member.tags, [outboundTag]: '' } });

/** The outbound agents. They don't gossip, but most actors treat them like other members. */
export class OutboundMembers {
  readonly #members = new Map<NodeName, Member>();

  get size(): number {
    return this.#members.size;
  }

  /** Returns false if agents have only moved to other servers. */
  change({ members, removed, isComplete }: OutboundChanged): boolean {
    const isRelevant = isComplete || removed.length > 0 || !members.every((one) => this.#hasOnlyMoved(one));
    if (isComplete) this.#members.clear();
    for (const name of removed) this.#members.delete(name);
    for (const member of members) this.#members.set(member.name, member);
    return isRelevant;
  }

  #hasOnlyMoved(member: Member): boolean {
    const before = this.#members.get(member.name);
    return before !== undefined && withoutServer(before) === withoutServer(member);
  }

  /** Returns all members, sorted by name. A node that gossips keeps its name. */
  addTo(gossiping: readonly Member[]): readonly Member[] {
    if (this.#members.size === 0) return gossiping;
    const names = new Set(gossiping.map(({ name }) => name));
    const others = [...this.#members.values()].filter(({ name }) => !names.has(name));
    return [...gossiping, ...others].sort((a, b) => (a.name < b.name ? -1 : 1));
  }
}
