import { expect, it } from 'vitest';
import { BufferCollector } from '../../../../src/runtime/threads/buffer-collector.ts';

it('buffers are collected each time they have grown, but not again while they stay in use', () => {
  const collected: number[] = [];
  let mebibytes = 0;
  const collector = new BufferCollector({
    bytes: () => mebibytes << 20,
    collectYoung: () => void collected.push(mebibytes),
  });
  for (const [second, size] of [50, 52, 55, 50, 54, 54, 54].entries()) {
    mebibytes = size;
    collector.look((second + 1) * 1_000);
  }
  expect(collected).toEqual([55, 54]);
});
