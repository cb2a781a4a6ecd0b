import { describe, expect, test } from 'vitest';
import { TimingWheel } from '../../../../actors/scheduler/core/timing-wheel.ts';
import { AssertionFailed } from '../../../../src/common/assert.ts';

const YEAR_MS = 365 * 86_400_000;

describe('the timing wheel', () => {
  test('a new timing wheel is empty', () => {
    const wheel = new TimingWheel(1_000);
    expect(wheel.nextDeadline()).toBeNull();
    expect(wheel.advance(2_000)).toEqual([]);
    expect(wheel.nowMs).toBe(2_000);
    expect(wheel.cancel(3)).toBe(false);
    expect(wheel.deadlineOf(3)).toBeNull();
  });

  test('expires an entry in the millisecond of its deadline, not before', () => {
    const wheel = new TimingWheel(1_000);
    wheel.add(1, 1_500);
    expect(wheel.advance(1_499)).toEqual([]);
    expect(wheel.advance(1_500)).toEqual([1]);
    expect(wheel.size).toBe(0);
  });

  test('expires entries of the same millisecond in insertion order, regardless of their wheel level', () => {
    const wheel = new TimingWheel(0);
    const atMs = 3 * 2 ** 24 + 5 * 65_536 + 9;
    wheel.add(5, atMs);
    wheel.advance(3 * 2 ** 24);
    wheel.add(2, atMs);
    wheel.advance(atMs - 4);
    wheel.add(9, atMs);
    wheel.add(1, atMs - 1);
    expect(wheel.advance(atMs)).toEqual([1, 5, 2, 9]);
  });

  test('expires past deadlines at the next advance, the oldest first', () => {
    const wheel = new TimingWheel(1_000);
    wheel.add(1, 900);
    wheel.add(2, 1_000);
    wheel.add(3, 800);
    expect(wheel.nextDeadline()).toBe(1_000);
    expect(wheel.advance(1_000)).toEqual([3, 1, 2]);
  });

  test('replaces the deadline of an ID', () => {
    const wheel = new TimingWheel(0);
    wheel.add(1, 10);
    wheel.add(1, 20);
    expect(wheel.deadlineOf(1)).toBe(20);
    expect(wheel.size).toBe(1);
    expect(wheel.advance(15)).toEqual([]);
    expect(wheel.advance(20)).toEqual([1]);
  });

  test('stores deadlines years ahead, and more IDs than its initial capacity', () => {
    const wheel = new TimingWheel(1_700_000_000_000);
    for (let id = 0; id < 5_000; id += 1) wheel.add(id, 1_700_000_000_000 + YEAR_MS * (1 + (id % 30)));
    wheel.check();
    const expired = wheel.advance(1_700_000_000_000 + 2 * YEAR_MS);
    expect(expired).toEqual(
      Array.from({ length: 5_000 }, (_, id) => id)
        .filter((id) => id % 30 < 2)
        .sort((a, b) => (a % 30) - (b % 30) || a - b),
    );
    wheel.check();
  });

  test('expires nothing early after the clock is set back', () => {
    const wheel = new TimingWheel(10_000);
    wheel.add(1, 10_500);
    wheel.add(2, 9_500);
    wheel.rewind(9_000);
    expect(wheel.advance(9_499)).toEqual([]);
    expect(wheel.advance(9_500)).toEqual([2]);
    expect(wheel.advance(10_500)).toEqual([1]);
  });

  test('rejects times and IDs out of range', () => {
    const wheel = new TimingWheel(0);
    expect(() => wheel.add(-1, 5)).toThrow(AssertionFailed);
    expect(() => wheel.add(1, 1.5)).toThrow(AssertionFailed);
    expect(() => wheel.add(1, 2 ** 48)).toThrow(AssertionFailed);
    expect(() => new TimingWheel(Number.NaN)).toThrow(AssertionFailed);
  });
});
