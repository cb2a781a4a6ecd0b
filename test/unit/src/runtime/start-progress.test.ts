import { expect, it } from 'vitest';
import { watchProgress } from '../../../../src/runtime/threads/start-progress.ts';

it('a start makes progress while it needs a CPU or reads from the disk, and not while it only waits', () => {
  const efforts = [
    { atMs: 60_000, busyMs: 50_000, diskReads: 0 },
    { atMs: 120_000, busyMs: 50_500, diskReads: 900 },
    { atMs: 180_000, busyMs: 51_000, diskReads: 900 },
  ];
  const hasProgressed = watchProgress(() => efforts.shift()!);
  expect([hasProgressed(), hasProgressed(), hasProgressed()]).toEqual([true, true, false]);
});
