import { type PerformanceEntry, PerformanceObserver } from 'node:perf_hooks';
import { describe, expect, it } from 'vitest';
import { openHeap } from '../../../../src/runtime/threads/idle-collector.ts';

/** Resolves after the next full garbage collection. */
function nextFullCollection(): Promise<void> {
  return new Promise((resolve) => {
    const observer = new PerformanceObserver((list) => {
      if (!list.getEntries().some(isFull)) return;
      observer.disconnect();
      resolve();
    });
    observer.observe({ entryTypes: ['gc'] });
  });
}

/** The kind is 4 for NODE_PERFORMANCE_GC_MAJOR. */
const isFull = (entry: PerformanceEntry): boolean => (entry as { detail?: { kind?: number } }).detail?.kind === 4;

describe('the heap of a thread', () => {
  it('shrinks after a garbage collection if objects are no longer referenced', async () => {
    const heap = openHeap();
    const held = Array.from({ length: 500_000 }, (_, index) => ({ index, text: `text ${index}` }));
    const before = heap.committedBytes();
    expect(held.splice(0).length).toBe(500_000);
    const goalBytes = before - (10 << 20);
    // A collection that V8 began while the objects were created has already marked them, so only a later one frees them.
    for (let round = 0; round < 5 && (round === 0 || heap.committedBytes() >= goalBytes); round += 1) {
      const collected = nextFullCollection();
      heap.collect();
      await collected;
    }
    expect(heap.committedBytes()).toBeLessThan(goalBytes);
    expect(heap.busyShare()).toBeGreaterThanOrEqual(0);
  });
});
