import type { NodeName, WallMs } from '../common/units.ts';
import {
  amount,
  bytes,
  count,
  flag,
  listOf,
  nullable,
  oneOf,
  record,
  type Static,
  tagged,
  text,
} from '../encoding/shapes.ts';
import { agentReport } from '../state/nodes/records.ts';
import type { TokenObjection } from '../state/nodes/registration.ts';

/*
 * The bodies of the frames between an outbound agent and a server. They may run different releases, so fields and
 * codes are only added at the end.
 */

/** The first frame, sent by the agent. Its certificate proves who it is. */
export const hello = record({
  name: text<NodeName>(),
  /** The secret of a registration token. Null if the agent has none, or has already used it. */
  token: nullable(text()),
  /** Identifies the process. */
  instance: text(),
  /** Increases with each connection of this process. */
  attempt: count(),
  /** The earlier processes in its data directory that may have been the last to connect. */
  formerInstances: listOf(text()),
  /** From the last welcome that a process in this data directory has received. */
  serial: count(),
  report: agentReport,
  /** See `command-levels.ts`. */
  commandLevel: count(),
});
export type Hello = Static<typeof hello>;

export const welcome = record({
  server: text<NodeName>(),
  /** See `agentSession`. */
  serial: count(),
  nowMs: amount<WallMs>(),
  /** See `command-levels.ts`. */
  commandLevel: count(),
});
export type Welcome = Static<typeof welcome>;

export type RefusalReason =
  | TokenObjection
  | 'unknown_agent'
  | 'name_taken'
  | 'removed'
  | 'copy'
  | 'outdated'
  | 'too_many_agents'
  | 'old_release'
  | 'not_encrypted'
  | 'no_leader'
  | 'key_revoked';

/** Sent by the server instead of the welcome, or later. `reason` may be one that only later releases know. */
export const refusal = record({ reason: text() });

export const ping = record({
  /** Whether the receiver must respond with a ping. */
  isRequest: flag,
  /** The number of the request. In a response, that of the latest request received. */
  number: count(),
  /** From the agent: whether it has attempts, so that a broken connection must be noticed soon. */
  hasWork: flag,
  /** From the server: over how much time the agents spread their return if it fails. */
  spreadMs: count(),
});

export const tunnelMessage = tagged({
  /** A message between actors. `server` is the node of its sender or receiver. */
  relayed: [1, record({ server: text<NodeName>(), message: bytes })],
  report: [2, record({ report: agentReport })],
  /** The agent shuts down. `hasLeft`: it was drained. */
  goodbye: [3, record({ hasLeft: flag })],
  /** A part of a long `relayed` message from the agent. Each lane carries one such message at a time. */
  piece: [4, record({ lane: oneOf('results', 'outputs'), server: text<NodeName>(), bytes, isLast: flag })],
});
export type TunnelMessage = Static<typeof tunnelMessage>;
