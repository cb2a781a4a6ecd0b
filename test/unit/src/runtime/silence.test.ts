import { describe, expect, it } from 'vitest';
import {
  findSchedulerStatFile,
  HangDetector,
  readProcessorWaitMs,
} from '../../../../src/runtime/threads/hang-watch.ts';
import { needsProc } from '../../../support/processes/programs.ts';

/**
 * Returns the number of pings after which the thread counts as hung. `waits`: for how many of each 100 ms the thread
 * waited for a processor.
 */
function pingsUntilHung(waits: readonly number[], answersAt: readonly number[] = []): number | null {
  let waited = 0;
  const detector = new HangDetector(100, () => waited);
  for (const [index, wait] of waits.entries()) {
    waited += wait;
    if (detector.isHung()) return index;
    if (answersAt.includes(index)) detector.answered();
  }
  return null;
}

describe("a thread that doesn't respond", () => {
  const free = Array.from({ length: 10 }, () => 0);

  it.each([
    ['a thread hangs after three unanswered pings', free, [], 3],
    ['the time starts again with each answer', free, [1], 5],
    ['a thread that had to wait for a processor hangs later', free.map(() => 50), [], 5],
    ['a thread that gets no processor time does not hang', free.map(() => 100), [], null],
    ['a thread can also hang on a machine that is always busy', Array.from({ length: 40 }, () => 90), [], 25],
    ['a thread hangs if it had processor time and did not answer', [0, 100, 100, 0, 0, 0], [], 5],
  ])('%s', (_, waits, answersAt, expected) => {
    expect(pingsUntilHung(waits, answersAt)).toBe(expected);
  });
});

describe('the time that a thread has waited for a processor', needsProc, () => {
  it('the time that a thread has waited for a processor is read from the kernel', () => {
    const file = findSchedulerStatFile();
    expect(file).toMatch(/^\/proc\/\d+\/task\/\d+\/schedstat$/);
    expect(readProcessorWaitMs(file ?? '')).toBeGreaterThanOrEqual(0);
    expect(readProcessorWaitMs('/nowhere')).toBe(0);
  });
});
