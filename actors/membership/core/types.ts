import type { VoterId } from '../../../src/common/servers.ts';
import type { StringMap } from '../../../src/common/string-map.ts';
import type { Epoch, NodeName } from '../../../src/common/units.ts';

/** The address and port at which a node receives gossip. */
export interface Endpoint {
  readonly address: string;
  readonly port: number;
}

/**
 * `leaving` and `left`: somebody has requested that the node leaves the cluster permanently. `stopped`: the node was
 * shut down, but is expected to return.
 */
export const stages = ['alive', 'leaving', 'left', 'stopped'] as const;
export type Stage = (typeof stages)[number];

/** The details that a node announces about itself, in addition to its address and stage. */
export interface NodeDetails {
  readonly tags: StringMap;
  readonly epoch: Epoch;
  readonly storeId: VoterId | null;
  readonly clusterId: string | null;
  readonly commandLevel: number;
}

/**
 * What a node announces about itself. If there are several announcements, the one with the highest generation is valid
 * and, within a generation, the one with the highest incarnation.
 */
export interface Announcement extends Endpoint {
  readonly name: NodeName;
  /** Increases each time a node with this name starts. The initial value is the wall clock in ms. */
  readonly generation: number;
  /** Increases when the node announces something new, or refutes a suspicion. */
  readonly incarnation: number;
  readonly stage: Stage;
  readonly details: NodeDetails;
}

export type Health = 'alive' | 'suspect' | 'failed';

/** A report that the node `name` is suspect or has failed. `from` is the node that has detected this. */
export interface Verdict {
  readonly name: NodeName;
  readonly generation: number;
  readonly incarnation: number;
  readonly health: 'suspect' | 'failed';
  readonly from: NodeName;
}

export type Update =
  | { readonly type: 'announced'; readonly announcement: Announcement }
  | { readonly type: 'judged'; readonly verdict: Verdict }
  /**
   * The node `name` has a newer announcement, which doesn't fit into a datagram. The receiver can fetch it over TCP
   * from the sender of this update.
   */
  | { readonly type: 'outgrown'; readonly name: NodeName; readonly generation: number; readonly incarnation: number };

/** One entry of the member list that two nodes exchange. */
export interface KnownNode {
  readonly announcement: Announcement;
  readonly health: Health;
  /** How long the node has had this health, in ms. */
  readonly ageMs: number;
}

export type Datagram = { readonly updates: readonly Update[] } & (
  | { readonly type: 'gossip' }
  /** Probes the node `name`. If a different node now has its address, that node doesn't answer. */
  | { readonly type: 'ping'; readonly sequence: number; readonly name: NodeName; readonly generation: number }
  /** Asks the receiver to probe the node `name` at the address `target`. */
  | {
      readonly type: 'pingFor';
      readonly sequence: number;
      readonly name: NodeName;
      readonly generation: number;
      readonly target: Endpoint;
    }
  | { readonly type: 'ack'; readonly sequence: number }
  /**
   * The response of a helping node if `target` hasn't answered its probe. It proves that at least the connection to the
   * helping node works.
   */
  | { readonly type: 'nack'; readonly sequence: number }
);

/** A source of random integers in the range [0, boundExclusive). */
export interface Chance {
  below(boundExclusive: number): number;
}

export const isSameEndpoint = (a: Endpoint, b: Endpoint): boolean => a.address === b.address && a.port === b.port;
