import {
  createFoundingServers,
  decodeServers,
  encodeServers,
  type Server,
  type VoterId,
  voterId,
} from '../../src/common/servers.ts';
import { type LogIndex, logIndex, term } from '../../src/common/units.ts';
import { crc32c } from '../../src/encoding/crc32c.ts';
import type { Store, StoreWrite } from '../../src/store/port.ts';
import type { BootstrapOffer } from './core/bootstrap.ts';
import type { Entry, HardState } from './core/types.ts';

/*
 * Records of the log's store (docs/internals/replicated-log.md). All numbers are big-endian. Every record starts with
 *   version u8 · kind u8 · reserved u16, zero · checksum u32
 * The checksum (CRC-32C) also covers the key, so that an intact record under the wrong key is detected.
 */
const RECORD_VERSION = 1;
const HEAD_BYTES = 8;
const ID_BYTES = 16;

const ENTRY_KEY_PREFIX = 0x10;
const ENTRY_KEY_BYTES = 9;

/** Keys of the records that exist only once. */
export const logKeys = {
  identity: Uint8Array.of(0x01),
  hardState: Uint8Array.of(0x02),
  compacted: Uint8Array.of(0x03),
  /** The offer to create a cluster that this server accepted last. */
  offer: Uint8Array.of(0x04),
  /** The end of the key range that contains all entries. */
  afterEntries: Uint8Array.of(ENTRY_KEY_PREFIX + 1),
} as const;

/** Stored codes of `Entry.kind`. Existing codes never change. */
const entryKindCodes = { command: 1, barrier: 2, configuration: 3 } as const satisfies Record<Entry['kind'], number>;
const NO_KIND = 0;

/** Thrown if the disk doesn't contain what was written to it. No voter may act on such a log (guarantee P6). */
export class LogDamaged extends Error {
  override readonly name = 'LogDamaged';
}

/** Identifies the server and cluster that this disk belongs to. */
export interface LogIdentity {
  /** A random ID that was created together with the store. Raft identifies the server by this ID. */
  readonly storeId: VoterId;
  readonly cluster: LogCluster | null;
}

interface LogCluster {
  readonly clusterId: string;
  /** The founders of the cluster, which are the voters at index 0 of the log. Empty if the server joined later. */
  readonly voters: readonly VoterId[];
}

export interface Compacted {
  /** The last deleted entry. */
  readonly index: LogIndex;
  readonly term: Entry['term'];
  /** The members of the cluster at `index`. Null if they are still the founders. */
  readonly servers: readonly Server[] | null;
}

/** The key of an entry. Keys sort in the order of the indexes. */
export function entryKey(index: LogIndex): Uint8Array {
  const key = new Uint8Array(ENTRY_KEY_BYTES);
  key[0] = ENTRY_KEY_PREFIX;
  writeU64(viewOf(key), 1, index);
  return key;
}

/** `key` must be the key for the index of the entry. */
export function encodeLogEntry(key: Uint8Array, entry: Entry): Uint8Array {
  const record = newRecord(entryKindCodes[entry.kind], 8 + entry.payload.length);
  writeU64(viewOf(record), HEAD_BYTES, entry.term);
  record.set(entry.payload, HEAD_BYTES + 8);
  return seal(key, record);
}

/** Decodes the entry with this key. The payload is a copy. Throws `LogDamaged`. */
export function decodeLogEntry(key: Uint8Array, record: Uint8Array): Entry {
  if (key.length !== ENTRY_KEY_BYTES || key[0] !== ENTRY_KEY_PREFIX)
    throw new LogDamaged('a key in the log does not belong to an entry');
  const index = logIndex(readU64(viewOf(key), 1));
  const what = `entry ${index}`;
  const code = open(what, key, record);
  const kind = kindOf(code, what);
  assertIntact(record.length >= HEAD_BYTES + 8, `${what} is cut off`);
  const payload = record.slice(HEAD_BYTES + 8);
  return { index, term: term(readU64(viewOf(record), HEAD_BYTES)), kind, payload };
}

function kindOf(code: number, what: string): Entry['kind'] {
  switch (code) {
    case entryKindCodes.command:
      return 'command';
    case entryKindCodes.barrier:
      return 'barrier';
    case entryKindCodes.configuration:
      return 'configuration';
    default:
      throw new LogDamaged(`${what} is of kind ${code}, which this version doesn't support`);
  }
}

export function encodeHardState(state: HardState): Uint8Array {
  const record = newRecord(NO_KIND, 24 + (state.vote === null ? 0 : ID_BYTES));
  const view = viewOf(record);
  writeU64(view, HEAD_BYTES, state.term);
  writeU64(view, HEAD_BYTES + 8, state.commit);
  writeU64(view, HEAD_BYTES + 16, state.last);
  if (state.vote !== null) writeId(record, HEAD_BYTES + 24, state.vote);
  return seal(logKeys.hardState, record);
}

/** Throws `LogDamaged`. */
export function decodeHardState(record: Uint8Array): HardState {
  open('the hard state', logKeys.hardState, record);
  const hasVote = record.length === HEAD_BYTES + 24 + ID_BYTES;
  assertIntact(hasVote || record.length === HEAD_BYTES + 24, 'the hard state has a wrong length');
  const view = viewOf(record);
  return {
    term: term(readU64(view, HEAD_BYTES)),
    commit: logIndex(readU64(view, HEAD_BYTES + 8)),
    last: logIndex(readU64(view, HEAD_BYTES + 16)),
    vote: hasVote ? readId(record, HEAD_BYTES + 24) : null,
  };
}

export function encodeCompacted(compacted: Compacted): Uint8Array {
  const servers = compacted.servers === null ? new Uint8Array(0) : encodeServers(compacted.servers);
  const record = newRecord(NO_KIND, 16 + servers.length);
  const view = viewOf(record);
  writeU64(view, HEAD_BYTES, compacted.index);
  writeU64(view, HEAD_BYTES + 8, compacted.term);
  record.set(servers, HEAD_BYTES + 16);
  return seal(logKeys.compacted, record);
}

/** Throws `LogDamaged`. */
export function decodeCompacted(record: Uint8Array): Compacted {
  open('the compaction mark', logKeys.compacted, record);
  assertIntact(record.length >= HEAD_BYTES + 16, 'the compaction mark has a wrong length');
  const view = viewOf(record);
  const servers = record.length === HEAD_BYTES + 16 ? null : decodeServers(record.subarray(HEAD_BYTES + 16));
  return { index: logIndex(readU64(view, HEAD_BYTES)), term: term(readU64(view, HEAD_BYTES + 8)), servers };
}

/**
 * Encodes the store id. For a member of a cluster, the cluster's id follows, and for a founder also the ids of all
 * founders.
 */
export function encodeIdentity(identity: LogIdentity): Uint8Array {
  const ids = [identity.storeId, ...(identity.cluster === null ? [] : clusterIds(identity.cluster))];
  const record = newRecord(NO_KIND, ids.length * ID_BYTES);
  ids.forEach((id, at) => {
    writeId(record, HEAD_BYTES + at * ID_BYTES, id);
  });
  return seal(logKeys.identity, record);
}

const clusterIds = (cluster: LogCluster): readonly string[] => [cluster.clusterId, ...cluster.voters];

/** Throws `LogDamaged`. */
export function decodeIdentity(record: Uint8Array): LogIdentity {
  open('the identity', logKeys.identity, record);
  const count = (record.length - HEAD_BYTES) / ID_BYTES;
  assertIntact(Number.isInteger(count) && count >= 1, 'the identity has a wrong length');
  const ids = Array.from({ length: count }, (_, at) => readId(record, HEAD_BYTES + at * ID_BYTES));
  const [storeId, clusterId, ...voters] = ids;
  assertIntact(storeId !== undefined, 'the identity is empty');
  return { storeId, cluster: clusterId === undefined ? null : { clusterId, voters } };
}

/** Encodes the offer to create a cluster that this server has accepted, or null if that offer was withdrawn. */
export function encodeOffer(offer: BootstrapOffer | null): Uint8Array {
  const ids = offer === null ? [] : [offer.clusterId, offer.founder, ...offer.voters];
  const record = newRecord(NO_KIND, ids.length * ID_BYTES);
  ids.forEach((id, at) => {
    writeId(record, HEAD_BYTES + at * ID_BYTES, id);
  });
  return seal(logKeys.offer, record);
}

/** Throws `LogDamaged`. */
export function decodeOffer(record: Uint8Array): BootstrapOffer | null {
  open('the founding offer', logKeys.offer, record);
  const count = (record.length - HEAD_BYTES) / ID_BYTES;
  assertIntact(Number.isInteger(count) && (count === 0 || count >= 3), 'the founding offer has a wrong length');
  const ids = Array.from({ length: count }, (_, at) => readId(record, HEAD_BYTES + at * ID_BYTES));
  const [clusterId, founder, ...voters] = ids;
  return clusterId === undefined || founder === undefined ? null : { clusterId, founder, voters };
}

function newRecord(kind: number, bodyBytes: number): Uint8Array {
  const record = new Uint8Array(HEAD_BYTES + bodyBytes);
  record[0] = RECORD_VERSION;
  record[1] = kind;
  return record;
}

function seal(key: Uint8Array, record: Uint8Array): Uint8Array {
  viewOf(record).setUint32(4, checksum(key, record));
  return record;
}

/** Checks the version and the checksum, and returns the kind. */
function open(what: string, key: Uint8Array, record: Uint8Array): number {
  assertIntact(record.length >= HEAD_BYTES, `${what} is cut off`);
  const view = viewOf(record);
  assertIntact(view.getUint32(4) === checksum(key, record), `the checksum of ${what} is wrong`);
  assertIntact(view.getUint8(0) === RECORD_VERSION, `${what} has the unknown version ${view.getUint8(0)}`);
  assertIntact(view.getUint16(2) === 0, `reserved bits of ${what} are set`);
  return view.getUint8(1);
}

/** The checksum of the key and the record, without the checksum field itself. */
function checksum(key: Uint8Array, record: Uint8Array): number {
  const head = crc32c(record.subarray(0, 4), crc32c(key));
  return crc32c(record.subarray(HEAD_BYTES), head);
}

function assertIntact(condition: boolean, message: string): asserts condition {
  if (!condition) throw new LogDamaged(message);
}

const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);

function writeU64(view: DataView, at: number, value: number): void {
  view.setUint32(at, Math.floor(value / 0x1_0000_0000));
  view.setUint32(at + 4, value % 0x1_0000_0000);
}

/** Throws `LogDamaged` for numbers beyond the safe integers of JavaScript, because they are never written. */
function readU64(view: DataView, at: number): number {
  const value = view.getUint32(at) * 0x1_0000_0000 + view.getUint32(at + 4);
  assertIntact(Number.isSafeInteger(value), 'a number is out of range');
  return value;
}

function writeId(record: Uint8Array, at: number, id: string): void {
  for (let byte = 0; byte < ID_BYTES; byte += 1)
    record[at + byte] = Number.parseInt(id.slice(byte * 2, byte * 2 + 2), 16);
}

function readId(record: Uint8Array, at: number): VoterId {
  const bytes = [...record.subarray(at, at + ID_BYTES)];
  return voterId(bytes.map((byte) => byte.toString(16).padStart(2, '0')).join(''));
}

/**
 * Returns a random id of 128 bits, as 32 hexadecimal digits. `below` must return a random integer below its argument.
 */
export function randomId(below: (boundExclusive: number) => number): string {
  return Array.from({ length: ID_BYTES }, () => below(256).toString(16).padStart(2, '0')).join('');
}

/** The log entries that list the members of the cluster, the newest first. Damaged entries are skipped. */
function configurationsOf(log: Store): readonly Entry[] {
  const found: Entry[] = [];
  log.range({ from: entryKey(logIndex(0)), to: logKeys.afterEntries, reverse: true }, (key, record) => {
    try {
      const entry = decodeLogEntry(key, record);
      if (entry.kind === 'configuration') found.push(entry);
    } catch (error) {
      if (!(error instanceof LogDamaged)) throw error;
    }
    return true;
  });
  return found;
}

/** The members of the cluster, according to this log. Empty if the server has no cluster yet. Throws `LogDamaged`. */
export function membersOf(log: Store): readonly Server[] {
  const [newest] = configurationsOf(log);
  if (newest !== undefined) return decodeServers(newest.payload);
  const mark = log.get(logKeys.compacted);
  const compacted = mark === undefined ? null : decodeCompacted(mark);
  if (compacted !== null && compacted.servers !== null) return compacted.servers;
  const identity = log.get(logKeys.identity);
  return createFoundingServers(identity === undefined ? [] : (decodeIdentity(identity).cluster?.voters ?? []));
}

/**
 * Sets the members of the cluster, so that the remaining servers can continue when a majority is permanently lost.
 * Entries with other configurations are replaced by empty ones.
 */
export function writeMembers(log: Store, servers: readonly Server[]): Promise<void> {
  const mark = log.get(logKeys.compacted);
  const place = mark === undefined ? { index: logIndex(0), term: term(0) } : decodeCompacted(mark);
  const emptied = configurationsOf(log).map((entry): StoreWrite => {
    const key = entryKey(entry.index);
    return { key, value: encodeLogEntry(key, { ...entry, kind: 'barrier', payload: new Uint8Array(0) }) };
  });
  const beginning = { key: logKeys.compacted, value: encodeCompacted({ ...place, servers }) };
  return new Promise((resolve, reject) => {
    log.commit([...emptied, beginning], (error) => (error === null ? resolve() : reject(error)));
  });
}
