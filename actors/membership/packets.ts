import { assertNever } from '../../src/common/assert.ts';
import { voterId } from '../../src/common/servers.ts';
import { epoch, nodeName } from '../../src/common/units.ts';
import { crc32c } from '../../src/encoding/crc32c.ts';
import {
  DecodeError,
  decodePlain,
  encodePlain,
  FieldReader,
  type Plain,
  plainStringMap,
} from '../../src/encoding/msgpack.ts';
import { type ClusterKey, isClusterKey } from '../../src/security/keyring.ts';
import type { SavedMembers } from './core/former-agents.ts';
import {
  type Announcement,
  type Datagram,
  type KnownNode,
  type NodeDetails,
  stages,
  type Update,
  type Verdict,
} from './core/types.ts';
import { type DatagramSeal, type Refusal, SEALED_DATAGRAM_OVERHEAD_BYTES } from './datagram-seal.ts';

/*
 * The format of a datagram: magic u8[2], version u8, flags u8, followed by either the output of `DatagramSeal`, or a
 * checksum u32 (CRC-32C of the body) and the body.
 */
const MAGIC = [0xca, 0x71] as const;
const VERSION = 1;
const HEAD_BYTES = 4;
const CHECKSUM_BYTES = 4;
const SEALED = 1;

/**
 * How many bytes longer a packet is than its body. This is the value for encrypted packets. Unencrypted ones are
 * shorter, but the same maximum size applies to both.
 */
export const PACKET_EXTRA_BYTES = HEAD_BYTES + SEALED_DATAGRAM_OVERHEAD_BYTES;

/** Why a packet was dropped. */
type PacketRefusal = Refusal | 'foreign' | 'damaged' | 'not_sealed' | 'no_key';

type OpenedPacket =
  | { readonly ok: true; readonly body: Uint8Array }
  | { readonly ok: false; readonly reason: PacketRefusal };

const refuse = (reason: PacketRefusal): OpenedPacket => ({ ok: false, reason });

/** `seal` is null if there is no key. The datagram is then sent unencrypted. */
export function packDatagram(body: Uint8Array, seal: DatagramSeal | null): Uint8Array {
  const head = Uint8Array.of(...MAGIC, VERSION, seal === null ? 0 : SEALED);
  if (seal !== null) return Buffer.concat([head, seal.seal(body, head)]);
  const checksum = Buffer.alloc(CHECKSUM_BYTES);
  checksum.writeUInt32BE(crc32c(body));
  return Buffer.concat([head, checksum, body]);
}

/** With a key, only encrypted packets are accepted. Without a key, only unencrypted ones are. */
export function openDatagram(packet: Uint8Array, seal: DatagramSeal | null): OpenedPacket {
  const head = packet.subarray(0, HEAD_BYTES);
  const [first, second, version, flags] = head;
  if (first !== MAGIC[0] || second !== MAGIC[1] || version !== VERSION) return refuse('foreign');
  const rest = packet.subarray(HEAD_BYTES);
  if (flags === SEALED) {
    if (seal === null) return refuse('no_key');
    const opened = seal.open(rest, head);
    return opened.ok ? { ok: true, body: opened.plain } : refuse(opened.reason);
  }
  if (flags !== 0) return refuse('foreign');
  if (seal !== null) return refuse('not_sealed');
  if (rest.length < CHECKSUM_BYTES) return refuse('damaged');
  const body = rest.subarray(CHECKSUM_BYTES);
  const checksum = new DataView(rest.buffer, rest.byteOffset).getUint32(0);
  return checksum === crc32c(body) ? { ok: true, body } : refuse('damaged');
}

/** A request about the encryption keys of another node. It can only be sent by a node that has a valid key. */
export type KeyQuestion =
  | { readonly type: 'list' }
  | { readonly type: 'install'; readonly key: ClusterKey }
  /** `use`: encrypt with this key from now on. `id` identifies the key without revealing it. */
  | { readonly type: 'use' | 'remove'; readonly id: string };

export interface KeyAnswer {
  /** Why the request failed. Null if it succeeded. */
  readonly problem: string | null;
  /** IDs of all keys of the node after the request. The first one is used to encrypt. */
  readonly keys: readonly string[];
}

/**
 * The numbers that identify these requests in messages. Existing numbers must never change, because nodes may run
 * different releases.
 */
const codes = { list: 1, install: 2, use: 3, remove: 4 } as const satisfies Record<KeyQuestion['type'], number>;

const plainKeyQuestion = (question: KeyQuestion): readonly [number, Uint8Array | string | null] => [
  codes[question.type],
  question.type === 'list' ? null : question.type === 'install' ? question.key : question.id,
];

function readKeyQuestion(reader: FieldReader): KeyQuestion {
  const code = reader.number();
  if (code === codes.list) return { type: 'list' };
  if (code === codes.install) {
    const key = reader.bytes();
    if (!isClusterKey(key)) throw new DecodeError('a key has the wrong length');
    return { type: 'install', key };
  }
  if (code !== codes.use && code !== codes.remove) throw new DecodeError(`keys: unknown kind ${code}`);
  return { type: code === codes.use ? 'use' : 'remove', id: reader.string() };
}

export const encodeKeyAnswer = ({ problem, keys }: KeyAnswer): Uint8Array => encodePlain([problem, keys]);

export function decodeKeyAnswer(bytes: Uint8Array): KeyAnswer {
  const reader = new FieldReader(decodePlain(bytes), 'keys');
  return { problem: reader.nullable((field) => field.string()), keys: reader.list((item) => item.string()) };
}

/*
 * Gossip messages are MessagePack arrays. Nodes of different releases must understand each other, so codes and fields
 * are only added at the end. A node ignores additional fields and unknown types of updates.
 */
const questionCodes = { gossip: 1, ping: 2, pingFor: 3, ack: 4, nack: 5 } as const satisfies Record<
  Datagram['type'],
  number
>;
const updateCodes = { announced: 1, judged: 2, outgrown: 3 } as const satisfies Record<Update['type'], number>;
const healths = ['alive', 'suspect', 'failed'] as const;

export function encodeDatagram(datagram: Datagram): Uint8Array {
  return encodePlain([questionCodes[datagram.type], plainQuestion(datagram), datagram.updates.map(plainUpdate)]);
}

/** Decodes a datagram. Throws `DecodeError` if it is invalid. */
export function decodeDatagram(bytes: Uint8Array): Datagram {
  const reader = new FieldReader(decodePlain(bytes), 'datagram');
  const code = reader.number();
  const question = reader.tuple('question');
  const updates = reader.list((item) => readUpdate(item.tuple('update'))).filter((update) => update !== null);
  switch (code) {
    case questionCodes.gossip:
      return { type: 'gossip', updates };
    case questionCodes.ping:
      return { type: 'ping', ...readAsked(question), updates };
    case questionCodes.pingFor: {
      const asked = readAsked(question);
      return { type: 'pingFor', ...asked, target: readEndpoint(question), updates };
    }
    case questionCodes.ack:
      return { type: 'ack', sequence: question.number(), updates };
    case questionCodes.nack:
      return { type: 'nack', sequence: question.number(), updates };
    default:
      throw new DecodeError(`datagram: unknown kind ${code}`);
  }
}

/** Size of an update in a datagram, in bytes. */
export const updateBytes = (update: Update): number => encodePlain(plainUpdate(update)).length;

function plainQuestion(datagram: Datagram): readonly Plain[] {
  switch (datagram.type) {
    case 'gossip':
      return [];
    case 'ping':
      return [datagram.sequence, datagram.name, datagram.generation];
    case 'pingFor':
      return [datagram.sequence, datagram.name, datagram.generation, datagram.target.address, datagram.target.port];
    case 'ack':
    case 'nack':
      return [datagram.sequence];
    default:
      return assertNever(datagram);
  }
}

const readAsked = (
  reader: FieldReader,
): Pick<Extract<Datagram, { type: 'ping' }>, 'sequence' | 'name' | 'generation'> => ({
  sequence: reader.number(),
  name: nodeName(reader.string()),
  generation: readCount(reader),
});

const readEndpoint = (reader: FieldReader): { readonly address: string; readonly port: number } => {
  const address = reader.string();
  const port = reader.number();
  if (!Number.isInteger(port) || port < 1 || port > 65_535) throw new DecodeError(`${port} is not a valid port`);
  return { address, port };
};

/** Reads a generation or an incarnation. It must be a safe integer, because it is compared and incremented. */
function readCount(reader: FieldReader): number {
  const value = reader.number();
  if (!Number.isSafeInteger(value) || value < 0) throw new DecodeError(`${value} is not a non-negative integer`);
  return value;
}

function plainUpdate(update: Update): Plain {
  switch (update.type) {
    case 'announced':
      return [updateCodes.announced, ...plainAnnouncement(update.announcement)];
    case 'judged': {
      const { name, generation, incarnation, health, from } = update.verdict;
      return [updateCodes.judged, name, generation, incarnation, health === 'failed', from];
    }
    case 'outgrown':
      return [updateCodes.outgrown, update.name, update.generation, update.incarnation];
    default:
      return assertNever(update);
  }
}

/** Decodes an update. Returns null if a later release has added its type. */
function readUpdate(reader: FieldReader): Update | null {
  const code = reader.number();
  if (code === updateCodes.announced) return { type: 'announced', announcement: readAnnouncement(reader) };
  if (code !== updateCodes.judged && code !== updateCodes.outgrown) return null;
  const version = { name: nodeName(reader.string()), generation: readCount(reader), incarnation: readCount(reader) };
  if (code === updateCodes.outgrown) return { type: 'outgrown', ...version };
  const health: Verdict['health'] = reader.boolean() ? 'failed' : 'suspect';
  return { type: 'judged', verdict: { ...version, health, from: nodeName(reader.string()) } };
}

function plainAnnouncement({
  name,
  generation,
  incarnation,
  address,
  port,
  stage,
  details,
}: Announcement): readonly Plain[] {
  const { tags, epoch: nodeEpoch, storeId, clusterId, commandLevel } = details;
  const plainDetails = [plainStringMap(tags), nodeEpoch, storeId, clusterId, commandLevel];
  return [name, generation, incarnation, address, port, stages.indexOf(stage), plainDetails];
}

function readAnnouncement(reader: FieldReader): Announcement {
  const name = nodeName(reader.string());
  const generation = readCount(reader);
  const incarnation = readCount(reader);
  const endpoint = readEndpoint(reader);
  const stage = stages[reader.number()];
  if (stage === undefined) throw new DecodeError('a node has an unknown stage');
  return { name, generation, incarnation, ...endpoint, stage, details: readDetails(reader.tuple('details')) };
}

const readDetails = (reader: FieldReader): NodeDetails => ({
  tags: { ...reader.stringMap() },
  epoch: epoch(readCount(reader)),
  storeId: reader.nullable((field) => voterId(field.string())),
  clusterId: reader.nullable((field) => field.string()),
  commandLevel: reader.number(),
});

/** A request over TCP. Each connection carries one request and one response. */
export type StreamQuestion =
  /** Requests the member list of a node, without announcing the sender to that node. */
  | { readonly type: 'look' }
  /** Exchanges the member lists of both nodes. */
  | { readonly type: 'sync'; readonly known: readonly KnownNode[] }
  | { readonly type: 'keys'; readonly keys: KeyQuestion };

const streamCodes = { look: 1, sync: 2, keys: 3 } as const satisfies Record<StreamQuestion['type'], number>;

export function encodeQuestion(question: StreamQuestion): Uint8Array {
  const code = streamCodes[question.type];
  if (question.type === 'keys') return encodePlain([code, plainKeyQuestion(question.keys)]);
  return encodePlain([code, question.type === 'sync' ? question.known.map(plainKnown) : []]);
}

/** Decodes a request. Throws `DecodeError` if it is invalid. */
export function decodeQuestion(bytes: Uint8Array): StreamQuestion {
  const reader = new FieldReader(decodePlain(bytes), 'question');
  const code = reader.number();
  if (code === streamCodes.look) return { type: 'look' };
  if (code === streamCodes.keys) return { type: 'keys', keys: readKeyQuestion(reader.tuple('keys')) };
  if (code !== streamCodes.sync) throw new DecodeError(`question: unknown kind ${code}`);
  return { type: 'sync', known: reader.list((item) => readKnown(item.tuple('node'))) };
}

export const encodeAnswer = (known: readonly KnownNode[]): Uint8Array => encodePlain([known.map(plainKnown)]);

/** Decodes a response. Throws `DecodeError` if it is invalid. */
export const decodeAnswer = (bytes: Uint8Array): readonly KnownNode[] =>
  new FieldReader(decodePlain(bytes), 'answer').list((item) => readKnown(item.tuple('node')));

const plainKnown = ({ announcement, health, ageMs }: KnownNode): Plain => [
  plainAnnouncement(announcement),
  healths.indexOf(health),
  ageMs,
];

function readKnown(reader: FieldReader): KnownNode {
  const announcement = readAnnouncement(reader.tuple('announcement'));
  const health = healths[reader.number()];
  if (health === undefined) throw new DecodeError('a node has an unknown health');
  return { announcement, health, ageMs: readCount(reader) };
}

export const encodeSavedMembers = ({ savedAtMs, nodes }: SavedMembers): Uint8Array =>
  encodePlain([savedAtMs, encodeAnswer(nodes)]);

export function decodeSavedMembers(bytes: Uint8Array): SavedMembers {
  const reader = new FieldReader(decodePlain(bytes), 'member list');
  return { savedAtMs: reader.number(), nodes: decodeAnswer(reader.bytes()) };
}
