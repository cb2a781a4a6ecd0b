import { createHash } from 'node:crypto';
import { assert } from '../../../src/common/assert.ts';
import { type VoterId, voterId } from '../../../src/common/servers.ts';
import { type LogIndex, logIndex, type Term, term } from '../../../src/common/units.ts';
import type { Entry } from '../core/types.ts';
import type { EtcdRange, EtcdRecord } from './port.ts';

/*
 * The keys below the prefix in etcd, in their order:
 *   entries/INDEX/all             entries of the log up to INDEX that were written together
 *   entries/INDEX/TERM/PIECE      a piece of them, if they are too long for one value
 *   head                          the end of the log
 *   identity                      the id and the region of the cluster
 *   leader                        the leader, with the lease of its server
 *   lost                          the last entry that a restored etcd lacks, until a leader has taken it into account
 *   servers/ID                    a running server, with its lease
 *   snapshot/                     like `state/`, in the format of releases before 0.7, which they read without a check
 *   state/INDEX/PART              a snapshot of the state up to INDEX
 *   state/INDEX/copy              must exist for each write of this snapshot
 *   state/manifest                describes the complete snapshot
 * Text values are JSON arrays that begin with a format number. Later versions may append fields.
 */
const FORMAT = 1;
const DIGITS = 16;
const digits = (value: number): string => String(value).padStart(DIGITS, '0');

export const etcdKeys = {
  entries: 'entries/',
  afterEntries: 'entries0',
  head: 'head',
  identity: 'identity',
  leader: 'leader',
  lost: 'lost',
  servers: 'servers/',
  previousSnapshots: 'snapshot/',
  snapshots: 'state/',
} as const;

export type SnapshotFolder = typeof etcdKeys.snapshots | typeof etcdKeys.previousSnapshots;

export const manifestKey = (folder: SnapshotFolder): string => `${folder}manifest`;

/** The key of a batch of entries that were written together. `last` is the index of the last one. */
export const batchKey = (last: LogIndex): string => `${etcdKeys.entries}${digits(last)}/all`;
export const pieceKey = (last: LogIndex, inTerm: Term, piece: number): string =>
  `${etcdKeys.entries}${digits(last)}/${digits(inTerm)}/${digits(piece)}`;
/** The first key to read in order to get the entries after `index`. */
export const entriesAfter = (index: LogIndex): string => `${etcdKeys.entries}${digits(index + 1)}`;
export const serverKey = (id: VoterId): string => `${etcdKeys.servers}${id}`;
export const partKey = (folder: SnapshotFolder, index: LogIndex, part: number): string =>
  `${folder}${digits(index)}/${digits(part)}`;
export const copyKey = (index: LogIndex): string => `${etcdKeys.snapshots}${digits(index)}/copy`;
/** The key range of the snapshots that were made before the entry `index`, including those of earlier releases. */
export const partsBefore = (index: LogIndex): { readonly from: string; readonly to: string } => ({
  from: etcdKeys.previousSnapshots,
  to: `${etcdKeys.snapshots}${digits(index)}/`,
});

/**
 * Identifies an entry in the history of one cluster. Two logs with the same hash at an index are identical up to that
 * index.
 */
export interface Mark {
  readonly hash: string;
  /** When the entry was written, by its leader's clock. */
  readonly timeMs: number;
  readonly clusterId: string;
}

/** The text that the state stores together with the index of the last applied entry. */
export const markText = ({ hash, timeMs, clusterId }: Mark): string => `${hash} ${timeMs} ${clusterId}`;

export function parseMark(text: string): Mark {
  const [hash = '', timeMs = '', clusterId = ''] = text.split(' ');
  return { hash, timeMs: Number(timeMs), clusterId };
}

const HASH_DIGITS = 16;
const shortHash = (text: string, payload: Uint8Array): string =>
  createHash('sha256').update(text).update(payload).digest('hex').slice(0, HASH_DIGITS);

/** The hash of an empty log, which the hash of the first entry is based on. */
export const firstHash = (clusterId: string): string => shortHash(clusterId, new Uint8Array(0));

export type MarkedEntry = Entry & { readonly mark: string };

/** Entries that are written together, and the hash of the log before them. */
export interface Batch {
  readonly before: string;
  readonly timeMs: number;
  readonly entries: readonly MarkedEntry[];
  /** The hash of the log up to the last of these entries. */
  readonly hash: string;
}

interface BatchPlace {
  readonly clusterId: string;
  readonly after: LogIndex;
  readonly before: string;
  readonly term: Term;
  readonly timeMs: number;
}

/** Creates a batch of entries. An entry without payload is a barrier, the first entry of a term. */
export function makeBatch(place: BatchPlace, payloads: readonly Uint8Array[]): Batch {
  const { clusterId, after, before, term: ofLeader, timeMs } = place;
  let hash = before;
  const entries = payloads.map((payload, at): MarkedEntry => {
    const index = logIndex(after + 1 + at);
    hash = shortHash(`${hash} ${index} ${ofLeader} `, payload);
    const mark = markText({ hash, timeMs, clusterId });
    return { index, term: ofLeader, kind: payload.length === 0 ? 'barrier' : 'command', payload, mark };
  });
  return { before, timeMs, entries, hash };
}

/**
 * A batch as it is stored: the length of a header, the header in JSON, and all payloads. If `pieces` is not 0, the
 * payloads are stored in that number of separate keys instead.
 */
export interface StoredBatch {
  readonly after: LogIndex;
  readonly before: string;
  readonly term: Term;
  readonly timeMs: number;
  readonly lengths: readonly number[];
  readonly pieces: number;
  readonly payload: Uint8Array;
}

const HEAD_BYTES = 4;

export const payloadOf = ({ entries }: Batch): Uint8Array => Buffer.concat(entries.map(({ payload }) => payload));

export function encodeBatch(batch: Batch, pieces: number): Uint8Array {
  const [first] = batch.entries;
  assert(first !== undefined, 'a batch must contain entries');
  const lengths = batch.entries.map(({ payload }) => payload.length);
  const place = [FORMAT, first.index - 1, batch.before, first.term, batch.timeMs, pieces, lengths];
  const head = Buffer.from(JSON.stringify(place));
  const size = Buffer.alloc(HEAD_BYTES);
  size.writeUInt32BE(head.length);
  return Buffer.concat([size, head, pieces === 0 ? payloadOf(batch) : new Uint8Array(0)]);
}

/** Decodes a batch. Throws if the format is unknown. */
export function decodeBatch(value: Uint8Array): StoredBatch {
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  const payloadAt = HEAD_BYTES + bytes.readUInt32BE(0);
  const fields = rowOf(bytes.subarray(HEAD_BYTES, payloadAt), 'entries');
  const [after, before, inTerm, timeMs, pieces, lengths] = fields;
  assert(Array.isArray(lengths) && typeof before === 'string', 'entries in etcd have an unknown format');
  return {
    after: logIndex(Number(after)),
    before,
    term: term(Number(inTerm)),
    timeMs: Number(timeMs),
    lengths: lengths.map(Number),
    pieces: Number(pieces),
    payload: bytes.subarray(payloadAt),
  };
}

export function batchOf(stored: StoredBatch, payload: Uint8Array, clusterId: string): Batch {
  let at = 0;
  const payloads = stored.lengths.map((length) => {
    at += length;
    return payload.subarray(at - length, at);
  });
  assert(at === payload.length, `the log in etcd is truncated after entry ${stored.after}`);
  return makeBatch({ ...stored, clusterId }, payloads);
}

function rowOf(value: Uint8Array, what: string): readonly unknown[] {
  const row: unknown = JSON.parse(Buffer.from(value).toString());
  assert(Array.isArray(row) && row[0] === FORMAT, `the key of ${what} in etcd has an unknown format`);
  return row.slice(1);
}

const encodeRow = (...fields: readonly unknown[]): Uint8Array => Buffer.from(JSON.stringify([FORMAT, ...fields]));

/** The end of the log. */
export interface Head extends Mark {
  readonly index: LogIndex;
  /** The next leader needs a later term than this. */
  readonly term: Term;
  /** Total size in bytes of all entries that were ever appended, including deleted ones. */
  readonly bytes: number;
  /** The revision of the key `head`. An append fails if this revision has changed. */
  readonly revision: number;
}

export const encodeHead = ({ index, term: highest, hash, timeMs, bytes }: Omit<Head, 'revision' | 'clusterId'>) =>
  encodeRow(index, highest, hash, timeMs, bytes);

export function decodeHead({ value, modRevision }: EtcdRecord, clusterId: string): Head {
  const [index, highest, hash, timeMs, bytes] = rowOf(value, 'the head');
  const place = { index: logIndex(Number(index)), term: term(Number(highest)), bytes: Number(bytes) };
  return { ...place, hash: String(hash), timeMs: Number(timeMs), clusterId, revision: modRevision };
}

export const encodeIdentity = (clusterId: string, region: string): Uint8Array => encodeRow(clusterId, region);
export function decodeIdentity({ value }: EtcdRecord): { readonly clusterId: string; readonly region: string } {
  const [clusterId, region] = rowOf(value, 'the identity');
  return { clusterId: String(clusterId), region: String(region) };
}

export interface LeaderRecord {
  readonly id: VoterId;
  readonly name: string;
  readonly term: Term;
  readonly barrier: LogIndex;
  /** The lease of the server. Its leadership ends with the lease at the latest. */
  readonly lease: string;
  readonly createRevision: number;
}

export const encodeLeader = ({ id, name, term: ofLeader, barrier, lease }: Omit<LeaderRecord, 'createRevision'>) =>
  encodeRow(id, name, ofLeader, barrier, lease);

export function decodeLeader({ value, createRevision }: EtcdRecord): LeaderRecord {
  const [id, name, ofLeader, barrier, lease] = rowOf(value, 'the leader');
  return {
    id: voterId(String(id)),
    name: String(name),
    term: term(Number(ofLeader)),
    barrier: logIndex(Number(barrier)),
    lease: String(lease),
    createRevision,
  };
}

/** Encodes the last entry that a restored etcd lacks. Written by a server that stops because of this. */
export const encodeLost = ({ index, timeMs }: { readonly index: LogIndex; readonly timeMs: number }): Uint8Array =>
  encodeRow(index, timeMs);

export interface RegisteredServer {
  readonly id: VoterId;
  readonly name: string;
  /** The newest command level (version of the commands in the log) that the server supports. */
  readonly level: number;
  readonly lease: string;
  /** Number of committed entries that its state lacked when it registered. 0 if it had nearly all of them. */
  readonly behind: number;
}

export const encodeServer = ({ id, name, level, lease, behind }: RegisteredServer): Uint8Array =>
  encodeRow(id, name, level, lease, behind);

export function decodeServer({ value }: EtcdRecord): RegisteredServer {
  const [id, name, level, lease, behind] = rowOf(value, 'a server');
  const session = { lease: String(lease), behind: Number(behind) };
  return { id: voterId(String(id)), name: String(name), level: Number(level), ...session };
}

/** Describes a complete snapshot of the state. `ends` has the last key of each part, in base64. */
export interface Manifest {
  readonly folder: SnapshotFolder;
  readonly index: LogIndex;
  readonly term: Term;
  readonly bytes: number;
  /**
   * Total size of all entries that had been appended to the log when the snapshot was started, including deleted ones.
   */
  readonly logBytes: number;
  readonly ends: readonly string[];
}

export const endText = (key: Uint8Array): string => Buffer.from(key).toString('base64');

/** The key ranges of all parts that don't belong to the complete snapshot. */
export function abandonedParts(complete: Manifest | null): readonly EtcdRange[] {
  const from = etcdKeys.snapshots;
  const to = manifestKey(from);
  if (complete?.folder !== from) return [{ from, to }];
  return [
    { from, to: `${from}${digits(complete.index)}` },
    { from: `${from}${digits(complete.index + 1)}`, to },
  ];
}

export const encodeManifest = ({ index, term: atIndex, bytes, logBytes, ends }: Manifest): Uint8Array =>
  encodeRow(index, atIndex, bytes, logBytes, ends);

export function decodeManifest(folder: SnapshotFolder, { value }: EtcdRecord): Manifest {
  const [index, atIndex, bytes, logBytes, ends] = rowOf(value, 'the manifest');
  const place = { index: logIndex(Number(index)), term: term(Number(atIndex)) };
  const keys = Array.isArray(ends) ? ends.map(String) : [];
  return { folder, ...place, bytes: Number(bytes), logBytes: Number(logBytes), ends: keys };
}
