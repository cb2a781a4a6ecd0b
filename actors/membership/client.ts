import type { NodeName } from '../../src/common/units.ts';
import type { Member, MembersEvent, OutboundUpdate } from './protocol.ts';

/** All members, for a subscriber with `withOutbound`. A member that hasn't changed remains the same object. */
export class MemberList {
  /** Null until the first complete list. Changes that were meant for an earlier incarnation of the actor may precede it. */
  #outbound: Map<NodeName, Member> | null = null;

  /** Returns all members, sorted by name. A node that gossips keeps its name. Null if the event must be ignored. */
  update({ members: gossiping, outbound: changes }: MembersEvent): readonly Member[] | null {
    if (changes === undefined) return gossiping;
    if (changes.isComplete) this.#outbound = new Map();
    if (this.#outbound === null) return null;
    applyUpdate(this.#outbound, changes);
    return withOutbound(gossiping, this.#outbound);
  }
}

export function applyUpdate(outbound: Map<NodeName, Member>, { members, removed, isComplete }: OutboundUpdate): void {
  if (isComplete) outbound.clear();
  for (const name of removed) outbound.delete(name);
  for (const member of members) outbound.set(member.name, member);
}

export function withOutbound(gossiping: readonly Member[], outbound: ReadonlyMap<NodeName, Member>): readonly Member[] {
  if (outbound.size === 0) return gossiping;
  const names = new Set(gossiping.map(({ name }) => name));
  const others = [...outbound.values()].filter(({ name }) => !names.has(name));
  return [...gossiping, ...others].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Returns the nodes that may differ between two results of `MemberList`. */
export function changedNames(before: readonly Member[], after: readonly Member[]): readonly NodeName[] {
  const unmatched = new Set(before);
  const added = after.filter((member) => !unmatched.delete(member));
  return [...added, ...unmatched].map(({ name }) => name);
}
