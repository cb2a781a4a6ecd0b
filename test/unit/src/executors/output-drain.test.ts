import { expect, it } from 'vitest';
import { attemptLimits } from '../../../../src/executors/limits.ts';
import { OutputDrain } from '../../../../src/executors/output-drain.ts';
import { HeldTimers } from '../../../support/fakes/held-timers.ts';

it.each([
  ['is silent', 0, 250],
  ['writes for a while', 3, 1_000],
  ['never stops writing', Number.POSITIVE_INFINITY, 10_000],
])('stops waiting for a daemon that keeps the output open and %s', async (_, writes, expectedMs) => {
  const { outputDrainMs } = attemptLimits;
  const timers = new HeldTimers([outputDrainMs]);
  const drain = new OutputDrain(timers);
  let [isOver, rounds] = [false, 0];
  drain.begin(() => {
    isOver = true;
  });
  for (; !isOver; rounds += 1) {
    timers.fire(outputDrainMs);
    if (rounds < writes) drain.wrote();
    await new Promise(setImmediate);
  }
  expect(rounds * outputDrainMs).toBe(expectedMs);
});
