import { describe, expect, it } from 'vitest';
import {
  findSchedulerStatFile,
  HangDetector,
  readProcessorTimes,
  UNKNOWN_TIMES,
} from '../../../../src/runtime/threads/hang-watch.ts';
import { needsProc } from '../../../support/processes/programs.ts';

/** For how many ms of 100 a thread has used a processor, and has waited for one. It has slept for the rest. */
type Interval = readonly [usedMs: number, waitedMs: number];

/** Returns the number of pings after which the thread counts as hung. */
function pingsUntilHung(intervals: readonly Interval[], answersAt: readonly number[] = []): number | null {
  let times = UNKNOWN_TIMES;
  const detector = new HangDetector(100, () => times);
  for (const [index, [usedMs, waitedMs]] of intervals.entries()) {
    times = { usedMs: times.usedMs + usedMs, waitedMs: times.waitedMs + waitedMs };
    if (detector.isHung()) return index;
    if (answersAt.includes(index)) detector.answered();
  }
  return null;
}

describe("a thread that doesn't respond", () => {
  const always = (interval: Interval): readonly Interval[] => Array.from({ length: 40 }, () => interval);
  const looping = (...waits: number[]): readonly Interval[] => waits.map((waitedMs) => [100 - waitedMs, waitedMs]);

  it.each([
    ['a thread in an endless loop hangs after three unanswered pings', always([100, 0]), [], 3],
    ['a blocked thread hangs after three unanswered pings', always([0, 0]), [], 3],
    ['a blocked thread that sometimes wakes up hangs just as soon', always([1, 3]), [], 3],
    ['the time starts again with each answer', always([100, 0]), [1], 5],
    ['a thread that had to wait for a processor hangs later', always([50, 50]), [], 5],
    ['a thread that gets no processor time does not hang', always([0, 100]), [], null],
    ['a thread does not hang if it also waits for threads that get no processor time', always([1, 70]), [], null],
    ['a thread can also hang on a machine that is always busy', always([10, 90]), [], 25],
    ['a thread hangs if it had processor time and did not answer', looping(0, 100, 100, 0, 0, 0), [], 5],
  ])('%s', (_, intervals, answersAt, expected) => {
    expect(pingsUntilHung(intervals, answersAt)).toBe(expected);
  });
});

describe('the time that a thread has waited for a processor', needsProc, () => {
  it('the time that a thread has waited for a processor is read from the kernel', () => {
    const file = findSchedulerStatFile();
    expect(file).toMatch(/^\/proc\/\d+\/task\/\d+\/schedstat$/);
    const { usedMs, waitedMs } = readProcessorTimes(file ?? '');
    expect(usedMs).toBeGreaterThan(0);
    expect(waitedMs).toBeGreaterThanOrEqual(0);
    expect(readProcessorTimes('/nowhere')).toEqual(UNKNOWN_TIMES);
  });
});
