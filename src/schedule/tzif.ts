import { SECONDS_PER_DAY } from '../encoding/calendar.ts';
import { readPosixZone } from './posix-zone.ts';
import { coveredOffsets, type ZoneOffsets } from './zone-offsets.ts';

/* Reads the time zone files that `zic` writes (RFC 8536). */

const HEADER_BYTES = 44;
const TYPE_BYTES = 6;

type Change = ZoneOffsets[number];
export type TzifResult = { readonly offsets: ZoneOffsets } | { readonly error: string };

/** A file has two blocks with the same layout. Times take four bytes in the first one, and eight in the second. */
function blockAt(bytes: Buffer, at: number, timeBytes: number) {
  if (bytes.length < at + HEADER_BYTES || bytes.toString('latin1', at, at + 4) !== 'TZif') return null;
  const count = (index: number): number => bytes.readUInt32BE(at + 20 + index * 4);
  const [leapSeconds, times, types] = [count(2), count(3), count(4)];
  const timesAt = at + HEADER_BYTES;
  const typesAt = timesAt + times * (timeBytes + 1);
  const end = typesAt + types * TYPE_BYTES + count(5) + leapSeconds * (timeBytes + 4) + count(0) + count(1);
  return end > bytes.length || types === 0 ? null : { leapSeconds, times, types, timesAt, typesAt, end };
}

export function readTzif(bytes: Buffer): TzifResult {
  const first = blockAt(bytes, 0, 4);
  const block = first && blockAt(bytes, first.end, 8);
  if (block === null) return { error: 'it is cut off, or not a TZif file of version 2 or later' };
  const { leapSeconds, times, types, timesAt, typesAt, end } = block;
  if (leapSeconds > 0) return { error: 'its times count leap seconds' };
  const offsetOf = (type: number): number =>
    type < types ? bytes.readInt32BE(typesAt + type * TYPE_BYTES) : Number.NaN;
  const listed: Change[] = [{ from: Number.NEGATIVE_INFINITY, offset: offsetOf(0) }];
  let last = Number.NEGATIVE_INFINITY;
  for (let index = 0; index < times; index += 1) {
    const from = Number(bytes.readBigInt64BE(timesAt + index * 8));
    if (from <= last) return { error: 'its times are not in order' };
    listed.push({ from, offset: offsetOf(bytes.readUInt8(timesAt + times * 8 + index)) });
    last = from;
  }
  const footer = /^\n(.*)\n$/.exec(bytes.toString('latin1', end))?.[1];
  const rule = footer === undefined ? null : footer === '' ? [] : readPosixZone(footer);
  if (rule === null) return { error: 'its rule for future times is missing or invalid' };
  // As in the C library and Go, the rule applies from the last listed time on, even if the two disagree there.
  const changes = [...listed, ...rule.map(({ from, offset }) => ({ from: Math.max(from, last), offset }))];
  if (!changes.every(({ offset }) => Math.abs(offset) < SECONDS_PER_DAY))
    return { error: 'it contains an invalid UTC offset' };
  return { offsets: coveredOffsets(changes) };
}
