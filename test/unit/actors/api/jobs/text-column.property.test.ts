import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { SharedTextColumn, TextColumn } from '../../../../../actors/api/jobs/job-index/columns.ts';

const slots = 6;
/**
 * Only a few letters, so that searches often match, even across the boundary of two texts. One is the NUL that
 * separates the texts in the column.
 */
const letters = fc.constantFrom('a', 'b', 'é', '\u{1f514}', '\0');
const text = fc.string({ unit: letters, maxLength: 6 });
const write = fc.record({ slot: fc.nat(slots - 1), text });
const part = fc.string({ unit: letters, minLength: 1, maxLength: 3 });
const steps = fc.array(fc.oneof(write, part), { maxLength: 80 });

type Steps = typeof steps extends fc.Arbitrary<infer Value> ? Value : never;

interface Column {
  get(slot: number): string;
  set(slot: number, text: string): unknown;
  search(part: string, marks: Uint8Array): void;
}

/** Applies the changes, and compares the result of each search with the texts. */
function follow(column: Column, taken: Steps): void {
  const texts = Array.from({ length: slots }, () => '');
  for (const [slot, value] of texts.entries()) column.set(slot, value);
  for (const step of taken) {
    if (typeof step !== 'string') {
      column.set(step.slot, step.text);
      texts[step.slot] = step.text;
      continue;
    }
    const marks = new Uint8Array(slots);
    column.search(step, marks);
    expect([...marks]).toEqual(texts.map((value) => (value.includes(step) ? 1 : 0)));
  }
  expect(texts.map((_, slot) => column.get(slot))).toEqual(texts);
}

describe('a text column of the job index', () => {
  it('finds all texts with a substring, even if they change between searches', () => {
    const joinedMost = fc.constantFrom(0, 8, 1_000);
    fc.assert(
      fc.property(steps, joinedMost, (taken, most) => follow(new TextColumn(most), taken)),
      { numRuns: 300 },
    );
  });
});

describe('a text column of the job index with shared values', () => {
  const grown = (): SharedTextColumn => {
    const column = new SharedTextColumn();
    column.grow(slots);
    return column;
  };

  it('finds all texts with a substring, even if they change between searches', () => {
    fc.assert(
      fc.property(steps, (taken) => follow(grown(), taken)),
      { numRuns: 300 },
    );
  });

  it('finds all rows with a given text', () => {
    const column = grown();
    for (const [slot, value] of ['a', 'b', 'a', 'c'].entries()) column.set(slot, value);
    column.set(3, 'b');
    const found = (value: string): readonly number[] => {
      const marks = new Uint8Array(slots);
      column.find(value, marks);
      return [...marks];
    };
    expect(found('a')).toEqual([1, 0, 1, 0, 0, 0]);
    expect(found('b')).toEqual([0, 1, 0, 1, 0, 0]);
    expect(found('c')).toEqual([0, 0, 0, 0, 0, 0]);
  });
});
