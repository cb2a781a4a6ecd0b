import { describe, expect, it } from 'vitest';
import { cycleDays, rotation } from '../../../runner/rotation.mjs';
import { filesInRotation, guarantees, notInSample, testFiles, withRealProcesses } from '../../../runner/test-files.mjs';

const names = Array.from({ length: 100 }, (_, index) => `item-${index}`);
const onDay = (day: number, items = names, hour = 0) => rotation(items, new Date(Date.UTC(2030, 0, day, hour)));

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
    expect(onDay(1, names.toReversed(), 23)).toEqual(onDay(1));
  });

  it('keeps the days of items when others are added', () => {
    expect(onDay(1, ['new', ...names]).due.filter((name) => name !== 'new')).toEqual(onDay(1).due);
  });

  it('begins with the items that came last in the previous cycle', () => {
    expect(onDay(1 + cycleDays).due).toEqual(onDay(1).due.toReversed());
  });
});

describe('the lists of test files', () => {
  it('only contain paths that exist', () => {
    const files = testFiles();
    const paths = [...notInSample, ...withRealProcesses];
    expect(paths.filter((path) => !files.some((file) => file.startsWith(path)))).toEqual([]);
  });

  it('give continuous integration everything that the sample leaves out', () => {
    expect([...guarantees, ...filesInRotation()]).toEqual(expect.arrayContaining(notInSample));
    expect(filesInRotation()).toContainEqual(expect.stringMatching(/\/one-node\.test\.ts$/));
  });
});
