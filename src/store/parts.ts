import { crc32c } from '../encoding/crc32c.ts';
import { pooledBytes } from '../encoding/msgpack.ts';
import type { StoreReads } from './port.ts';

/*
 * Format of a store snapshot that is sent to another server. It contains all records in key order and is split into
 * parts. A part consists of a checksum (u32) of everything that follows, and then for each record:
 *
 *   length of the key u16 · length of the value u32 · key · value
 *
 * All numbers are big-endian.
 */
const HEAD_BYTES = 4;
const RECORD_HEAD_BYTES = 6;

/** Thrown if a snapshot was damaged during the transfer or has an unknown format. */
export class SnapshotDamaged extends Error {
  override readonly name = 'SnapshotDamaged';
}

export interface SnapshotRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** Returns the smallest key that is greater than `key`. */
export const keyAfter = (key: Uint8Array): Uint8Array => {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
};

/**
 * Returns the next records after the key `after`, up to a total of `maxBytes`. A record that is larger than this is
 * returned alone. Keys and values are slices of shared buffers.
 */
export function recordsAfter(store: StoreReads, after: Uint8Array, maxBytes: number): readonly SnapshotRecord[] {
  const records: SnapshotRecord[] = [];
  let bytes = 0;
  store.range({ from: keyAfter(after), to: null, isBorrowed: true }, (key, value) => {
    bytes += RECORD_HEAD_BYTES + key.length + value.length;
    if (records.length > 0 && bytes > maxBytes) return false;
    records.push({ key: pooledBytes(key), value: pooledBytes(value) });
    return true;
  });
  return records;
}

/** Adds up the records after the key `after`, until they reach `maxBytes`. `last` is null if there are none. */
export function measureAfter(
  store: StoreReads,
  after: Uint8Array,
  maxBytes: number,
): { readonly bytes: number; readonly last: Uint8Array | null } {
  let bytes = 0;
  let last: Uint8Array | null = null;
  store.range({ from: keyAfter(after), to: null, isBorrowed: true }, (key, value) => {
    bytes += RECORD_HEAD_BYTES + key.length + value.length;
    last = pooledBytes(key);
    return bytes < maxBytes;
  });
  return { bytes, last: last && new Uint8Array(last) };
}

export const recordBytesOf = (records: readonly SnapshotRecord[]): number =>
  records.reduce((sum, { key, value }) => sum + RECORD_HEAD_BYTES + key.length + value.length, 0);

export function encodePart(records: readonly SnapshotRecord[]): Uint8Array {
  const part = new Uint8Array(HEAD_BYTES + recordBytesOf(records));
  const view = new DataView(part.buffer);
  let at = HEAD_BYTES;
  for (const { key, value } of records) {
    view.setUint16(at, key.length);
    view.setUint32(at + 2, value.length);
    part.set(key, at + RECORD_HEAD_BYTES);
    part.set(value, at + RECORD_HEAD_BYTES + key.length);
    at += RECORD_HEAD_BYTES + key.length + value.length;
  }
  view.setUint32(0, crc32c(part.subarray(HEAD_BYTES)));
  return part;
}

/** Decodes a part of a snapshot. Keys and values are views of `part`. Throws `SnapshotDamaged`. */
export function decodePart(part: Uint8Array): readonly SnapshotRecord[] {
  const view = new DataView(part.buffer, part.byteOffset, part.byteLength);
  const isWhole = part.length >= HEAD_BYTES && view.getUint32(0) === crc32c(part.subarray(HEAD_BYTES));
  if (!isWhole) throw new SnapshotDamaged('the checksum of a part is wrong');
  const records: SnapshotRecord[] = [];
  for (let at = HEAD_BYTES; at < part.length; ) {
    if (at + RECORD_HEAD_BYTES > part.length) throw new SnapshotDamaged('a record is cut off');
    const valueAt = at + RECORD_HEAD_BYTES + view.getUint16(at);
    const end = valueAt + view.getUint32(at + 2);
    if (valueAt === at + RECORD_HEAD_BYTES || end > part.length) throw new SnapshotDamaged('a record is cut off');
    records.push({ key: part.subarray(at + RECORD_HEAD_BYTES, valueAt), value: part.subarray(valueAt, end) });
    at = end;
  }
  return records;
}
