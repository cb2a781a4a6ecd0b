import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { compareBytewise } from '../../../../../src/encoding/bytes.ts';
import { OverlayTable } from '../../../../../src/state/machine/overlay.ts';

const keyOf = (at: number): string => `job\0${String(at).padStart(4, '0')}`;

/** A table with `count` committed entries of one job, and a counter for the entries that were read. */
function committed(count: number) {
  const keys = Array.from({ length: count }, (_, at) => keyOf(at));
  const looked = { count: 0 };
  const table = new OverlayTable<string>({
    get: (key) => (keys.includes(key) ? key : undefined),
    scan(_, each, from) {
      for (const key of keys) {
        if (from !== null && key < from) continue;
        looked.count += 1;
        if (!each(key, key)) return;
      }
    },
  });
  const visit = (each: (key: string) => boolean): void => table.visit('job\0', (key) => each(key));
  const all = (): string[] => {
    const found: string[] = [];
    visit((key) => found.push(key) > 0);
    return found;
  };
  return { table, looked, visit, all };
}

describe('visiting a table with uncommitted changes', () => {
  it("doesn't read deleted entries again when the first entries are deleted one by one", () => {
    const count = 500;
    const { table, looked, visit, all } = committed(count);
    for (let at = 0; at < count; at += 1) {
      visit((key) => {
        expect(key).toBe(keyOf(at));
        table.delete(key);
        return false;
      });
    }
    expect(looked.count).toBeLessThan(3 * count);
    expect(all()).toEqual([]);
  });

  it('includes an entry that was deleted and added again', () => {
    const { table, all } = committed(4);
    table.delete(keyOf(0));
    table.delete(keyOf(1));
    expect(all()).toEqual([keyOf(2), keyOf(3)]);
    table.put(keyOf(0), 'again');
    expect(all()).toEqual([keyOf(0), keyOf(2), keyOf(3)]);
  });

  it('reads no more entries than requested, even if many entries are added between the committed ones', () => {
    const count = 500;
    const { table, looked, visit } = committed(count);
    for (let at = 0; at < count; at += 1) {
      const older = `job\0${String(at).padStart(4, '0')}-older`;
      table.put(older, older);
      const oldest: string[] = [];
      visit((key) => oldest.push(key) < 2);
      expect(oldest).toEqual([keyOf(0), at === 0 ? older : `${keyOf(0)}-older`]);
    }
    expect(looked.count).toBeLessThan(3 * count);
  });

  it('returns the same entries in the same order, regardless of which changes are already committed', () => {
    const key = fc
      .tuple(fc.constantFrom('a\0', 'b\0', 'é\0'), fc.integer({ min: 0, max: 9 }))
      .map((parts) => parts.join(''));
    const steps = fc.array(fc.record({ key, isDeleted: fc.boolean(), isLast: fc.boolean() }), { maxLength: 60 });
    fc.assert(
      fc.property(steps, (changes) => {
        const stored = new Map<string, number>();
        const expected = new Map<string, number>();
        const sorted = (map: ReadonlyMap<string, number>) => [...map].sort(([a], [b]) => compareBytewise(a, b));
        const table = new OverlayTable<number>({
          get: (name) => stored.get(name),
          scan(prefix, each, from) {
            for (const [name, value] of sorted(stored)) {
              const isWanted = name.startsWith(prefix) && (from === null || compareBytewise(name, from) >= 0);
              if (isWanted && !each(name, value)) return;
            }
          },
        });
        for (const [value, { key: name, isDeleted, isLast }] of changes.entries()) {
          if (isDeleted) table.delete(name);
          else table.put(name, value);
          if (isDeleted) expected.delete(name);
          else expected.set(name, value);
          const found: [string, number][] = [];
          table.visit('b\0', (...entry) => found.push(entry) > 0);
          expect(found).toEqual(sorted(expected).filter(([each]) => each.startsWith('b\0')));
          if (!isLast) continue;
          for (const { key: changed, after } of table.drain()) {
            if (after === null) stored.delete(changed);
            else stored.set(changed, after);
          }
        }
      }),
      { numRuns: 300 },
    );
  });

  it('returns added entries in key order between and after the committed ones', () => {
    const { table, all } = committed(3);
    for (const key of [keyOf(7), `${keyOf(1)}-b`, `${keyOf(1)}-a`, keyOf(1)]) table.put(key, key);
    table.delete(keyOf(2));
    expect(all()).toEqual([keyOf(0), keyOf(1), `${keyOf(1)}-a`, `${keyOf(1)}-b`, keyOf(7)]);
  });
});
