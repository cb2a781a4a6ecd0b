import { expect, it } from 'vitest';
import { oncePerKeyPress } from '../../../../src/platform/key-presses.ts';

it('several SIGINTs in quick succession count as one press of Ctrl-C', () => {
  let nowMs = 0;
  const presses: number[] = [];
  const interrupt = oncePerKeyPress(
    () => presses.push(nowMs),
    () => nowMs,
  );
  for (nowMs of [0, 3, 150, 1_000, 1_001, 1_500]) interrupt();
  expect(presses).toEqual([0, 1_000, 1_500]);
});

it('a SIGINT that had to wait for the handler of the first one belongs to the same press of Ctrl-C', () => {
  let nowMs = 0;
  let presses = 0;
  const slowListener = (): void => {
    presses += 1;
    nowMs += 5_000;
  };
  const interrupt = oncePerKeyPress(slowListener, () => nowMs);
  interrupt();
  interrupt();
  expect(presses).toBe(1);
});
