import { describe, expect, it } from 'vitest';
import { filesInRotation } from '../../../runner/ci-items.mjs';
import { cycleDays, rotation } from '../../../runner/rotation.mjs';
import { mutantNames } from '../../../runner/test-files.mjs';

const [tests, mutants] = [filesInRotation(), mutantNames()];
const names = [...tests, ...mutants];
const onDay = (day: number, items = { tests, mutants }, hour = 0) =>
  rotation(items, new Date(Date.UTC(2030, 0, day, hour)));

describe('the rotation', () => {
  it.each([1, 2, 30, 364])('makes each item due once in the consecutive days from day %i', (first) => {
    const due = Array.from({ length: cycleDays }, (_, index) => onDay(first + index).due);
    expect(due.flat().sort()).toEqual(names.toSorted());
    for (const items of due) expect(items.length).toBeLessThan(names.length / 2);
  });

  it('offers all other items for the time that is left', () => {
    const { due, others } = onDay(1);
    expect([...due, ...others].sort()).toEqual(names.toSorted());
  });

  it('only depends on the date, not on the hour or the order of the items', () => {
    expect(onDay(1, { tests: tests.toReversed(), mutants }, 23)).toEqual(onDay(1));
  });

  it('puts test files before mutants', () => {
    for (const items of Object.values(onDay(1))) {
      const areMutants = items.map((name) => mutants.includes(name));
      expect(areMutants.lastIndexOf(false) + 1).toBe(areMutants.indexOf(true));
    }
  });

  it('gives each item its turn, even if only 40 % of the due ones fit', () => {
    const waiting = new Set(names);
    for (let days = 1; days <= 365 && waiting.size > 0; days += 1) {
      const { due } = onDay(days);
      for (const name of due.slice(0, Math.floor(0.4 * due.length))) waiting.delete(name);
      if (days === cycleDays) expect(tests.filter((name) => waiting.has(name))).toEqual([]);
    }
    expect([...waiting]).toEqual([]);
  });
});
