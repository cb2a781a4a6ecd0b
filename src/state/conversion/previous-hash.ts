import type { TimeSliced } from '../../common/time-slices.ts';
import type { StoreReads } from '../../store/port.ts';
import { hashedRanges, isHashedKey, singleKey } from '../machine/keys.ts';
import { hashText, RecordSum, sameHash, stateCheck } from '../machine/state-hash.ts';
import { PREVIOUS_STATE_FORMAT } from '../machine/state-meta.ts';
import { openFields } from '../machine/table-row.ts';
import { SINGLES_CODE } from '../machine/tables.ts';

/** The formats of the hash in releases 0.2 to 0.6, and in each later one. */
const previousFormats = [2, 3, 4, 5, 6, 7, 8, PREVIOUS_STATE_FORMAT];

/** The hashed tables of these releases that no longer exist. */
const formerHashedCodes = [2, 5, 6, 7, 10, 11, 20, 51, 52, 55, 82, 104, 144];

/** Number of records that are read in one slice, which takes some tens of milliseconds. */
const RECORDS_PER_SLICE = 20_000;

/**
 * Compares the state of an earlier release with its stored hash, because a conversion would hide any damage. Returns a
 * description of the difference, or null if there is none. The first step of the conversion deletes this hash.
 */
export function* findPreviousDamage(store: StoreReads): TimeSliced<string | null> {
  const stored = store.get(singleKey('check'));
  const reader = stored && openFields(stored, 'check');
  if (reader === undefined || stored === undefined) return null;
  const format = reader.number();
  if (!previousFormats.includes(format)) return null;
  const expected = format === 2 ? { first: reader.number(), second: reader.number() } : stateCheck.decode(stored).hash;
  const sum = new RecordSum();
  const former = formerHashedCodes.map((code) => ({ from: Uint8Array.of(code), to: Uint8Array.of(code + 1) }));
  for (const range of [...hashedRanges, ...former]) {
    for (let from: Uint8Array | null = range.from; from !== null; yield) {
      let left = RECORDS_PER_SLICE;
      const part = { ...range, from };
      from = null;
      store.range(part, (key, value) => {
        left -= 1;
        if (left < 0) from = key.slice();
        else if (key[0] !== SINGLES_CODE || isHashedKey(key)) sum.add(RecordSum.of(key, value));
        return left >= 0;
      });
    }
  }
  return sameHash(sum.hash, expected)
    ? null
    : `the hash of the stored state is ${hashText(sum.hash)}, but should be ${hashText(expected)}`;
}
