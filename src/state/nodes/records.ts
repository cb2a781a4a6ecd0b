import type { Epoch, NodeName, WallMs } from '../../common/units.ts';
import {
  added,
  amount,
  bytes,
  count,
  flag,
  later,
  listOf,
  nullable,
  oneOf,
  record,
  retired,
  type Static,
  sortedStringMap,
  tagged,
  text,
} from '../../encoding/shapes.ts';
import { oldestLevel } from '../machine/command-levels.ts';

/**
 * Marks a node on which no new attempts start, for example during maintenance. Running ones continue. This is part of
 * the replicated state, so that it survives restarts of the node and of the leader.
 */
export const cordon = record({
  node: text<NodeName>(),
  /** The name of the client's token. */
  by: text(),
  sinceMs: amount<WallMs>(),
});
export type Cordon = Static<typeof cordon>;

/** The jobs of operators that a node accepts: those whose names begin with one of the prefixes. */
export const allowList = record({ node: text<NodeName>(), prefixes: listOf(text()) });
export type AllowList = Static<typeof allowList>;

/** The key pair with which the servers authenticate themselves to outbound agents. */
export const clusterIdentity = record({
  /** The hash of the certificate. Agents know it from their token. */
  fingerprint: text(),
  certificate: text(),
  /** The private key, encrypted like a secret with the name `identitySecretName`. */
  sealed: bytes,
});
export type ClusterIdentity = Static<typeof clusterIdentity>;

/** Names of secrets contain no spaces, so no job can get this key. */
export const identitySecretName = (fingerprint: string): string => `identity ${fingerprint}`;

/** A token with which outbound agents register. */
export const registrationToken = record({
  /** SHA-256 of the secret, in hexadecimal. */
  hash: text(),
  /** The name of the agent or, with `isPrefix`, the beginning of the names. */
  name: text(),
  isPrefix: flag,
  tags: sortedStringMap,
  maxUses: count(),
  uses: count(),
  createdAtMs: amount<WallMs>(),
  expiresAtMs: amount<WallMs>(),
  /** Whether its hosts are treated as if they had `--short-lived`. */
  isShortLived: later(flag),
});
export type RegistrationToken = Static<typeof registrationToken>;

/** A registered outbound agent. */
export const outboundAgent = record({
  name: text<NodeName>(),
  /** Random, and different if the agent is removed and registers again. */
  id: text(),
  /** The fingerprint of its certificate, which contains its public key. */
  key: text(),
  /** Set by admins. */
  tags: sortedStringMap,
  /** The hash of the token with which it has registered. */
  token: text(),
  needsReceipts: retired(true),
  /** Copied from the token. */
  isShortLived: later(flag),
  /** When it last got other tags, or became a member. Runs from before then didn't have to include it. */
  taggedMs: later(amount<WallMs>()),
  /** What a backup says about its last connection. This applies until it connects to the restored cluster. */
  restored: later(record({ tags: sortedStringMap, hasLeft: flag, awaySinceMs: later(amount<WallMs>()) })),
});
export type OutboundAgent = Static<typeof outboundAgent>;

/** What an outbound agent reports about its process. */
export const agentReport = record({
  epoch: count<Epoch>(),
  /** Its address in its own network. */
  address: text(),
  /** True while it drains or shuts down. */
  isLeaving: flag,
  /** The tags that nodes set themselves, such as `version`. */
  tags: sortedStringMap,
});
export type AgentReport = Static<typeof agentReport>;

/**
 * Why a connection has ended. `lost`: it broke. `orphaned`: its server stopped. `stopped`: the agent was shut down.
 * `left`: it was drained.
 */
export const sessionEnd = oneOf('lost', 'orphaned', 'stopped', 'left');
export type SessionEnd = Static<typeof sessionEnd>;

/** The latest connection of an outbound agent. */
export const agentSession = record({
  /** Random, and different for each connection. */
  id: text(),
  /** The server that holds the connection. */
  server: text<NodeName>(),
  /** From where the agent has connected. This may be the address of a proxy. */
  address: text(),
  /** Random, and different for each process of the agent. */
  instance: text(),
  /** Increases with each connection of this process. */
  attempt: count(),
  /** The number of processes that have connected so far. */
  serial: count(),
  report: agentReport,
  end: nullable(record({ how: sessionEnd, atMs: amount<WallMs>() })),
  /** The latest attempt of a copy of the agent to connect. */
  copy: nullable(record({ address: text(), atMs: amount<WallMs>() })),
  /** From the agent's hello. */
  commandLevel: added(count(), () => oldestLevel),
});
export type AgentSession = Static<typeof agentSession>;

/** A node that gossips. It owes its part of runs until it is drained or removed, long after gossip has forgotten it. */
export const expectedNode = record({
  name: text<NodeName>(),
  address: text(),
  port: count(),
  /** Without the tags that only describe its current process. */
  tags: sortedStringMap,
  /** When it last got other tags, or became a member. Runs from before then didn't have to include it. */
  taggedMs: amount<WallMs>(),
  /** Identifies a server that has got another name. Null for agents. */
  storeId: nullable(text()),
  /** Null while it runs. A stopped server counts as dead, because the cluster lacks its vote. */
  away: nullable(record({ sinceMs: amount<WallMs>(), hasDied: flag })),
});
export type ExpectedNode = Static<typeof expectedNode>;

/** The records about agents that a backup contains. */
export const outboundRecord = tagged({
  agent: [1, record({ agent: outboundAgent })],
  token: [2, record({ token: registrationToken })],
  identity: [3, record({ identity: clusterIdentity })],
  gossiping: [4, record({ node: expectedNode })],
});
export type OutboundRecord = Static<typeof outboundRecord>;

/** The process of a node with this epoch exits, while its attempts go on. The next one is expected until `untilMs`. */
export const handover = record({ node: text<NodeName>(), epoch: count<Epoch>(), untilMs: amount<WallMs>() });
export type Handover = Static<typeof handover>;

/** A node that is or was the only server. Its keeper may let attempts run however long the node is silent. */
export const endlessLease = record({ node: text<NodeName>() });

/** Why a node has left out its part of a run. `unknown`: a job names it, but the cluster has no such node. */
export type NodeAbsence = 'away' | 'cordoned' | 'unknown';
