import { beforeEach, describe, expect, it } from 'vitest';
import { limits, OverlayTable } from '../../../../../src/state/machine/overlay.ts';

describe('the cache of a state table', () => {
  const committed = new Map<string, number>();
  let reads: string[] = [];
  const read = (key: string): number | undefined => {
    reads.push(key);
    return committed.get(key);
  };
  let table: OverlayTable<number>;
  const commit = (): void => {
    for (const { key, after } of table.drain()) {
      if (after === null) committed.delete(key);
      else committed.set(key, after);
    }
  };

  beforeEach(() => {
    committed.clear();
    reads = [];
    table = new OverlayTable({ get: read, scan: () => undefined }, (value) => value >= 0);
  });

  it('the cache of a state table returns recently written records without reading the store', () => {
    table.put('a', 1);
    commit();
    expect(table.get('a')).toBe(1);
    table.put('a', 2);
    commit();
    expect(table.get('a')).toBe(2);
    expect(reads).toEqual([]);
  });

  it('the cache of a state table drops records that were deleted or are unlikely to be read again', () => {
    table.put('a', 1);
    table.put('b', 1);
    commit();
    table.delete('a');
    table.put('b', -1);
    commit();
    expect(table.get('a')).toBeUndefined();
    expect(table.get('b')).toBe(-1);
    expect(reads).toEqual(['a', 'b']);
  });

  it('the cache of a state table retains the most recently written records, up to its limit', () => {
    for (let n = 0; n < limits.keptRecords; n += 1) table.put(`k${n}`, n);
    commit();
    table.put('k0', 7);
    table.put('new', 8);
    commit();
    expect([table.get('k0'), table.get('new'), table.get('k2')]).toEqual([7, 8, 2]);
    expect(reads).toEqual([]);
    expect(table.get('k1')).toBe(1);
    expect(reads).toEqual(['k1']);
  });

  it('the cache of a state table is cleared on request', () => {
    table.put('a', 1);
    commit();
    table.forgetKept();
    expect(table.get('a')).toBe(1);
    expect(reads).toEqual(['a']);
  });
});
