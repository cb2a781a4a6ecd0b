import { SECONDS_PER_DAY } from '../encoding/calendar.ts';
import { readPosixZone } from './posix-zone.ts';
import { coveredOffsets, coveredSeconds, type ZoneOffsets } from './zone-offsets.ts';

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

/** `readRule` can be replaced by one with a cache, because most files end with one of a few rules. */
export function readTzif(bytes: Buffer, readRule = readPosixZone): TzifResult {
  const first = blockAt(bytes, 0, 4);
  const block = first && blockAt(bytes, first.end, 8);
  if (block === null) return { error: 'it is cut off, or not a TZif file of version 2 or later' };
  const { leapSeconds, times, types, timesAt, typesAt, end } = block;
  if (leapSeconds > 0) return { error: 'its times count leap seconds' };
  const offsets = Array.from({ length: types }, (_, type) => bytes.readInt32BE(typesAt + type * TYPE_BYTES));
  const listed: Change[] = [];
  let [initial, last] = [offsets[0] ?? 0, Number.NEGATIVE_INFINITY];
  for (let index = 0; index < times; index += 1) {
    const from = bytes.readInt32BE(timesAt + index * 8) * 2 ** 32 + bytes.readUInt32BE(timesAt + index * 8 + 4);
    const offset = offsets[bytes.readUInt8(timesAt + times * 8 + index)];
    if (from <= last || offset === undefined) return { error: 'its list of changes is invalid' };
    if (from <= coveredSeconds.from) initial = offset;
    else listed.push({ from, offset });
    last = from;
  }
  const footer = /^\n(.*)\n$/.exec(bytes.toString('latin1', end))?.[1];
  const rule = footer === undefined ? null : footer === '' ? [] : readRule(footer);
  if (rule === null) return { error: 'its rule for future times is missing or invalid' };
  // As in the C library and Go, the rule applies from the last listed time on, even if the two disagree there.
  const atLast = rule.findLast(({ from }) => from <= last);
  const later = rule.filter(({ from }) => from > last);
  const changes = [{ from: Number.NEGATIVE_INFINITY, offset: initial }].concat(
    listed,
    atLast === undefined ? [] : [{ from: last, offset: atLast.offset }],
    later,
  );
  if (!changes.every(({ offset }) => Math.abs(offset) < SECONDS_PER_DAY))
    return { error: 'it contains an invalid UTC offset' };
  return { offsets: coveredOffsets(changes) };
}
