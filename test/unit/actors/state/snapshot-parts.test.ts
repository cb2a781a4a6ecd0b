import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decodeManifest, diffStores, encodeManifest } from '../../../../actors/state/snapshots.ts';
import { voterId } from '../../../../src/common/servers.ts';
import { logIndex, term } from '../../../../src/common/units.ts';
import {
  decodePart,
  encodePart,
  recordsAfter,
  SnapshotDamaged,
  type SnapshotRecord,
} from '../../../../src/store/parts.ts';
import { MemoryStore } from '../../../support/fakes/memory-store.ts';

/** The first byte of a key is the number of its table, which is at least 1. */
const key = fc.tuple(fc.integer({ min: 1, max: 4 }), fc.uint8Array({ maxLength: 3 })).map(([table, rest]) => {
  return Uint8Array.of(table, ...rest);
});
const record: fc.Arbitrary<SnapshotRecord> = fc.record({ key, value: fc.uint8Array({ maxLength: 9 }) });
const records = fc.uniqueArray(record, { maxLength: 30, selector: (each) => `${each.key}` });

function storeOf(held: readonly SnapshotRecord[]): MemoryStore {
  const store = new MemoryStore();
  store.publish(held);
  return store;
}

function contentOf(store: MemoryStore): string[] {
  const found: string[] = [];
  store.range({ from: null, to: null }, (at, value) => {
    found.push(`${at}: ${value}`);
    return true;
  });
  return found;
}

describe('a snapshot of a store', () => {
  it('is split into parts that together contain all records', () => {
    fc.assert(
      fc.property(records, fc.integer({ min: 1, max: 60 }), (held, maxBytes) => {
        const source = storeOf(held);
        const copy = new MemoryStore();
        let after = Uint8Array.of(0);
        for (;;) {
          const part = decodePart(encodePart(recordsAfter(source, after, maxBytes)));
          const last = part.at(-1);
          if (last === undefined) break;
          copy.publish(part);
          after = new Uint8Array(last.key);
        }
        expect(contentOf(copy)).toEqual(contentOf(source));
      }),
    );
  });

  it('rejects a part if a byte has changed or its end is missing', () => {
    fc.assert(
      fc.property(records, fc.nat(), fc.integer({ min: 1, max: 255 }), (held, position, change) => {
        const part = encodePart(held);
        const at = position % part.length;
        expect(() => decodePart(part.with(at, (part[at] ?? 0) ^ change))).toThrow(SnapshotDamaged);
        expect(() => decodePart(part.subarray(0, at))).toThrow(SnapshotDamaged);
      }),
    );
  });

  it('replaces the content of another store without rewriting equal records', () => {
    fc.assert(
      fc.property(records, records, fc.integer({ min: 1, max: 60 }), (held, wanted, portionBytes) => {
        const [old, next] = [storeOf(held), storeOf(wanted)];
        const writes = [...diffStores(old, next, portionBytes)];
        for (const { key: at, value } of writes) expect(old.get(at)).not.toEqual(value ?? undefined);
        old.publish(writes);
        expect(contentOf(old)).toEqual(contentOf(next));
      }),
    );
  });

  it('has a manifest with its position in the log', () => {
    const servers = [{ id: voterId('ab'), name: 'n1', votes: true }];
    const note = { id: '7-12', place: { index: logIndex(12), term: term(3), servers }, isWhole: true, keepsLog: true };
    expect(decodeManifest(encodeManifest(note))).toEqual(note);
  });
});
