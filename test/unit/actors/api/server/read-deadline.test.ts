import { expect, it } from 'vitest';
import { limits, ReadDeadline } from '../../../../../actors/api/server/read-deadline.ts';
import { monoMs } from '../../../../../src/common/units.ts';

const STEP_MS = 100;

/** Reads a record every 100 ms, for work that can't be ended halfway. `waitingShare`: the part of the time without a CPU. */
function start(waitingShare = 0) {
  let nowMs = 0;
  const sources = { monoNow: () => monoMs(nowMs), waitedMs: () => nowMs * waitingShare, warn: () => undefined };
  const deadline = new ReadDeadline(sources);
  const readFor = (durationMs: number): void => {
    for (let passedMs = 0; passedMs < durationMs; passedMs += STEP_MS) {
      nowMs += STEP_MS;
      deadline.check();
    }
  };
  return { deadline, readFor };
}

it('restarts the API if a single turn reads for too long', () => {
  expect(() => start().readFor(limits.uninterruptedWorkMs + 2 * STEP_MS)).toThrow('the API must pause');
});

it('does not restart the API for many short turns in a row', () => {
  const { deadline, readFor } = start();
  const work = (): void => {
    for (let turn = 0; turn < 10; turn += 1) {
      readFor(limits.uninterruptedWorkMs / 2);
      deadline.turnEnded();
    }
  };
  expect(work).not.toThrow();
});

it('does not count the time for which a turn waits for a CPU', () => {
  const { readFor } = start(0.9);
  expect(() => readFor(8 * limits.uninterruptedWorkMs)).not.toThrow();
  expect(() => readFor(3 * limits.uninterruptedWorkMs)).toThrow('the API must pause');
});
