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
