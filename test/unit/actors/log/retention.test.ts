import { describe, expect, it } from 'vitest';
import type { Entry } from '../../../../actors/log/core/types.ts';
import { Retention } from '../../../../actors/log/disk-space.ts';
import { logIndex, term } from '../../../../src/common/units.ts';

const config = { retainedEntries: 10, retainedBytes: 1_000, compactedEntries: 5, compactedBytes: 300 };
const entry = (index: number, bytes: number): Entry => ({
  index: logIndex(index),
  term: term(1),
  kind: 'command',
  payload: new Uint8Array(bytes),
});

/** The retention of a log that begins after entry 100 and has entries of these sizes. */
function logOf(...sizes: readonly number[]): Retention {
  const retention = new Retention(config, logIndex(100), null);
  for (const [at, bytes] of sizes.entries()) retention.written(entry(101 + at, bytes));
  return retention;
}
const same = (count: number, bytes: number): readonly number[] => Array.from({ length: count }, () => bytes);

describe('log retention', () => {
  it.each([
    ['nothing if there are few entries', same(14, 1), 114, false, null],
    ['a full batch if there are more entries than retained', same(15, 1), 115, false, 105],
    ['no entries that are still needed', same(20, 1), 114, false, null],
    ['one entry at a time if the size limit is exceeded', same(11, 100), 111, false, 101],
    ['at most the maximum number of bytes at once', same(30, 100), 130, false, 103],
    ['an entry that is larger than this maximum', [500, ...same(10, 100)], 111, false, 101],
    ['all entries that are no longer needed if the disk is full', same(4, 1), 103, true, 103],
    ['one batch of them if there are many', same(9, 1), 109, true, 105],
    ['nothing if the log is empty', [], 100, true, null],
  ])('deletes %s', (_, sizes, settled, isShort, to) => {
    expect(logOf(...sizes).next(logIndex(settled), isShort)).toBe(to);
  });

  it('counts replaced entries with their new size, and ignores deleted ones', () => {
    const retention = logOf(...same(5, 100));
    retention.written(entry(104, 7));
    expect(retention.bytesTo(logIndex(104))).toBe(307);
    retention.deleted(logIndex(102));
    expect([retention.bytesTo(logIndex(104)), retention.bytesAfter(logIndex(103))]).toEqual([107, 7]);
    expect(() => retention.written(entry(106, 1))).toThrow('would leave a gap');
  });
});
