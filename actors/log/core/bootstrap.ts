import type { VoterId } from '../../../src/common/servers.ts';
import type { UntaggedRule } from '../../../src/state/settings/records.ts';

/** A live server of this region, according to the `membership` actor. */
export interface DiscoveredServer {
  readonly storeId: VoterId;
  /** The cluster of the server. Null if it has none yet. */
  readonly clusterId: string | null;
  /** Number of servers that must be present before this one helps to create a cluster (`--bootstrap-expect`). */
  readonly expect: number;
}

/**
 * An offer to create a cluster. The founder sends it to all other `voters`, and creates the cluster once each of them
 * has accepted.
 */
export interface BootstrapOffer {
  /** Of two offers from the same founder, the later one has the greater id. */
  readonly clusterId: string;
  readonly founder: VoterId;
  /** Sorted by id. */
  readonly voters: readonly VoterId[];
}

/**
 * The actions that the caller must perform, in the order in which they are returned. The offer in a `keep` must be
 * durable before any later message is sent.
 */
export type BootstrapEffect =
  /** Stores the offer to create a cluster that this server has accepted, or null if that offer was withdrawn. */
  | { readonly type: 'keep'; readonly offer: BootstrapOffer | null }
  | { readonly type: 'ask'; readonly to: VoterId; readonly offer: BootstrapOffer }
  /**
   * The reply to an offer. If `accepted` is false, `offer` is the one that this server has accepted instead. If there
   * is none, it is the rejected one.
   */
  | { readonly type: 'answer'; readonly to: VoterId; readonly offer: BootstrapOffer; readonly accepted: boolean }
  /** Tells a voter that the founder has withdrawn its offer to create a cluster. */
  | { readonly type: 'withdraw'; readonly to: VoterId; readonly offer: BootstrapOffer }
  /** Reports that the cluster now exists. No further effects follow. */
  | { readonly type: 'found'; readonly offer: BootstrapOffer };

/**
 * Lets servers without a cluster agree on a new one. When enough servers are present, the one with the lowest id offers
 * to found a cluster, and the other voters of that cluster have to accept.
 *
 * Servers may see different members, start at different times, or miss messages, so two of them may make an offer. To
 * prevent two clusters, a server accepts one offer at a time, and stores it on disk. It accepts a different offer only
 * after the founder of the first one has replaced or withdrawn it. The caller provides random ids.
 */
export class BootstrapAgreement {
  readonly #self: VoterId;
  readonly #expect: number;
  readonly #drawId: () => string;
  #kept: BootstrapOffer | null;
  #acceptedBy = new Set<VoterId>();
  #seen: readonly DiscoveredServer[] = [];
  #isOver = false;

  constructor(self: VoterId, expect: number, kept: BootstrapOffer | null, drawId: () => string) {
    this.#self = self;
    this.#expect = expect;
    this.#kept = kept;
    this.#drawId = drawId;
  }

  /** Must be called when the servers change, and also regularly, so that lost requests are sent again. */
  serversChanged(seen: readonly DiscoveredServer[], out: BootstrapEffect[]): void {
    if (this.#isOver) return;
    this.#seen = seen;
    const founded = seen.find(({ clusterId }) => clusterId !== null);
    if (founded !== undefined) {
      // A cluster already exists. If this server has accepted the offer to found it, it is one of the founders.
      // Otherwise, the leader will invite this server.
      if (founded.clusterId === this.#kept?.clusterId) this.#found(this.#kept, out);
      return;
    }
    const voters = this.#votersToAsk();
    if (voters !== null) this.#offerTo(voters, out);
    // Accepts the offer again, because the first reply may have been lost.
    // If the founder has withdrawn it, but that message was lost, the founder replies with another `withdraw`.
    else if (this.#kept !== null) {
      out.push({ type: 'answer', to: this.#kept.founder, offer: this.#kept, accepted: true });
    }
  }

  /** Handles an offer from another server to create a cluster. */
  asked(offer: BootstrapOffer, out: BootstrapEffect[]): void {
    if (this.#isOver) {
      out.push({ type: 'answer', to: offer.founder, offer, accepted: false });
      return;
    }
    const kept = this.#kept;
    // A later offer from the same founder replaces its earlier one. An offer with a lower id is outdated, because its
    // message was delayed.
    const isNewer = kept === null || (kept.founder === offer.founder && offer.clusterId >= kept.clusterId);
    const accepted = offer.voters.includes(this.#self) && isNewer;
    if (accepted && kept?.clusterId !== offer.clusterId) this.#keep(offer, out);
    out.push({ type: 'answer', to: offer.founder, offer: accepted ? offer : (kept ?? offer), accepted });
    // Two founders must not wait for each other forever, so the one with the higher id withdraws its offer.
    if (!accepted && kept?.founder === this.#self && offer.founder < this.#self) this.#withdraw(kept, out);
  }

  answered(from: VoterId, offer: BootstrapOffer, accepted: boolean, out: BootstrapEffect[]): void {
    const kept = this.#kept;
    if (offer.founder === this.#self && kept?.clusterId !== offer.clusterId) {
      out.push({ type: 'withdraw', to: from, offer });
      return;
    }
    if (this.#isOver || kept === null || kept.founder !== this.#self) return;
    if (!accepted) {
      if (offer.founder < this.#self) this.#withdraw(kept, out);
      return;
    }
    this.#acceptedBy.add(from);
    if (kept.voters.every((id) => id === this.#self || this.#acceptedBy.has(id))) this.#found(kept, out);
  }

  withdrawn(offer: BootstrapOffer, out: BootstrapEffect[]): void {
    if (!this.#isOver && this.#kept?.clusterId === offer.clusterId) this.#keep(null, out);
  }

  /** If this server should now offer to create a cluster, returns the voters of that cluster. Otherwise null. */
  #votersToAsk(): readonly VoterId[] | null {
    const free = this.#seen.filter(({ expect }) => expect === this.#expect).map(({ storeId }) => storeId);
    const known = this.#kept;
    if (known !== null) {
      if (known.founder !== this.#self) return null;
      if (known.voters.every((id) => free.includes(id))) return known.voters;
    }
    if (this.#expect === 0 || free.length < this.#expect) return null;
    const chosen = [...free].sort().slice(0, this.#expect);
    if (known === null) return chosen[0] === this.#self ? chosen : null;
    // One of the voters is no longer available, so this founder replaces it.
    return [this.#self, ...free.filter((id) => id !== this.#self).slice(0, this.#expect - 1)].sort();
  }

  #offerTo(voters: readonly VoterId[], out: BootstrapEffect[]): void {
    const isKnown = this.#kept !== null && this.#kept.voters.join() === voters.join();
    const offer = isKnown && this.#kept !== null ? this.#kept : this.#newOffer(voters);
    if (!isKnown) this.#keep(offer, out);
    const others = voters.filter((id) => id !== this.#self && !this.#acceptedBy.has(id));
    if (others.length === 0) this.#found(offer, out);
    for (const to of others) out.push({ type: 'ask', to, offer });
  }

  #newOffer(voters: readonly VoterId[]): BootstrapOffer {
    return { clusterId: this.#drawId(), founder: this.#self, voters };
  }

  #withdraw(offer: BootstrapOffer, out: BootstrapEffect[]): void {
    this.#keep(null, out);
    for (const to of offer.voters) if (to !== this.#self) out.push({ type: 'withdraw', to, offer });
  }

  #keep(offer: BootstrapOffer | null, out: BootstrapEffect[]): void {
    this.#kept = offer;
    this.#acceptedBy = new Set();
    out.push({ type: 'keep', offer });
  }

  #found(offer: BootstrapOffer, out: BootstrapEffect[]): void {
    this.#isOver = true;
    out.push({ type: 'found', offer });
  }
}

/**
 * A cluster's id ends with this suffix if its jobs without `tags` run on all nodes by default. Clusters founded by the
 * first release lack it, so that their jobs still run on one node when nodes are added.
 */
const UNTAGGED_ALL_SUFFIX = '0a110de5';

/** `id` must have 32 hexadecimal digits. Upgrading from 0.13: its servers only require tokens if they find `c105ed`. */
export function clusterIdOf(id: string, untagged: UntaggedRule): string {
  const suffix = `c105ed${untagged === 'all' ? UNTAGGED_ALL_SUFFIX : '0a110de1'}`;
  return id.slice(0, -suffix.length) + suffix;
}

export const initialUntaggedRule = (clusterId: string): UntaggedRule =>
  clusterId.endsWith(UNTAGGED_ALL_SUFFIX) ? 'all' : 'one';
