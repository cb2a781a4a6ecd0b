import { bodyCodec } from '../../src/encoding/frames.ts';
import { bytesOf, count, nullable, oneOf, struct, text } from '../../src/encoding/shapes.ts';
import { KEY_ID_BYTES } from '../../src/security/keyring.ts';
import { HANDSHAKE_RANDOM_BYTES } from '../../src/security/sealing.ts';

/** The protocol versions that this node supports. */
export const protocolRange = { first: 1, last: 1 } as const;

export type ChannelName = 'control' | 'bulk';

/**
 * The first frame of a new connection, sent by the node that opens it. Fields are only added at the end, so that all
 * versions can read it.
 */
export interface Hello {
  readonly firstVersion: number;
  readonly lastVersion: number;
  readonly channel: ChannelName;
  readonly node: string;
  /** The name of the node that should answer. By now, a different node may have its address. */
  readonly to: string;
  /** The epoch of the node, which increases with each start. 0 if it isn't known yet. */
  readonly epoch: number;
  /** The cluster of the node. Null if it doesn't belong to one yet. */
  readonly clusterId: string | null;
  readonly random: Uint8Array;
  /** The ID of the key that encrypts all following frames. Null if the connection is not encrypted. */
  readonly keyId: Uint8Array | null;
}

export interface Welcome {
  readonly version: number;
  readonly node: string;
  readonly epoch: number;
  readonly clusterId: string | null;
  readonly random: Uint8Array;
}

export type RefusalReason =
  | 'version'
  | 'other_node'
  | 'other_cluster'
  | 'own_name'
  | 'key_missing'
  | 'key_unknown'
  | 'key_unwanted'
  /** Both nodes opened a connection at the same time. This one is closed, and the other one is used. */
  | 'crossed';

interface Refusal {
  /** One of `RefusalReason`, or a reason that only later versions know. */
  readonly reason: string;
}

const hello = struct<Hello>({
  firstVersion: count(),
  lastVersion: count(),
  channel: oneOf('control', 'bulk'),
  node: text(),
  to: text(),
  epoch: count(),
  clusterId: nullable(text()),
  random: bytesOf(HANDSHAKE_RANDOM_BYTES),
  keyId: nullable(bytesOf(KEY_ID_BYTES)),
});

const welcome = struct<Welcome>({
  version: count(),
  node: text(),
  epoch: count(),
  clusterId: nullable(text()),
  random: bytesOf(HANDSHAKE_RANDOM_BYTES),
});

const refusal = struct<Refusal>({ reason: text() });

export const handshakes = {
  hello: bodyCodec(hello),
  welcome: bodyCodec(welcome),
  refusal: bodyCodec(refusal),
};
