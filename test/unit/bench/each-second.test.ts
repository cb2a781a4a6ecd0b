import { describe, expect, it } from 'vitest';
import { firstStartMs, latenessEachSecond } from '../../../bench/beside/each-second.ts';
import type { SeenStart } from '../../../bench/observer/protocol.ts';

const starts = (...atMs: readonly number[]): readonly SeenStart[] =>
  atMs.map((at) => ({ job: 'a', dueMs: 0, atMs: at }));
const counted = { fromMs: 10_000, untilMs: 13_000 };

describe('the start delay of jobs that are due every second', () => {
  it('the start delay is measured from the latest due time that a start can belong to', () => {
    expect(latenessEachSecond(starts(10_100, 11_200, 12_300), counted)).toEqual([300, 200, 100]);
  });

  it('the start delay excludes seconds without a start, and due times outside the measured period', () => {
    expect(latenessEachSecond(starts(9_100, 10_100, 12_300, 13_001), counted)).toEqual([300, 100]);
  });

  it('two starts within the same second belong to two consecutive due times', () => {
    expect(latenessEachSecond(starts(11_100, 11_200), counted)).toEqual([200, 1_100]);
  });

  it('a start just before a due time belongs to that due time', () => {
    expect(latenessEachSecond(starts(10_999), counted)).toEqual([0]);
  });

  it('the start delay is measured for each job separately', () => {
    const two = ['a', 'b'].map((job) => ({ job, dueMs: 0, atMs: 10_100 }));
    expect(latenessEachSecond(two, counted)).toEqual([100, 100]);
  });
});

it('the delay of the first start is the median over the seconds in which anything has started', () => {
  const later = starts(10_300, 11_300, 12_300).map((start) => ({ ...start, job: 'b' }));
  expect(firstStartMs([...starts(10_010, 11_050, 12_020), ...later], { ...counted, untilMs: 15_000 })).toBe(20);
});
