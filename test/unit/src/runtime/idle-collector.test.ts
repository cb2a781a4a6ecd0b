import { describe, expect, it } from 'vitest';
import { IdleCollector } from '../../../../src/runtime/threads/idle-collector.ts';

const megabytes = 1 << 20;

/** A heap that shrinks to `keptBytes` at each garbage collection. */
class FakeHeap {
  committed = 0;
  used = 0;
  keptBytes = 0;
  busy = 0;
  collections = 0;

  committedBytes(): number {
    return this.committed;
  }

  usedBytes(): number {
    return this.used;
  }

  busyShare(): number {
    return this.busy;
  }

  collect(): void {
    this.collections += 1;
    this.committed = this.keptBytes;
    this.used = this.keptBytes;
  }
}

function looks(collector: IdleCollector, count: number): void {
  let after = 1;
  for (let look = 0; look < count; look += 1) after = collector.look(after);
}

describe('the garbage collection of an idle thread', () => {
  it('garbage is collected twice after a burst of work, and then not until the heap has grown again', () => {
    const heap = new FakeHeap();
    const collector = new IdleCollector(heap);
    heap.committed = 50 * megabytes;
    heap.keptBytes = 10 * megabytes;
    looks(collector, 1);
    expect(heap.collections).toBe(1);
    looks(collector, 20);
    expect(heap.collections).toBe(2);
    heap.committed = 15 * megabytes;
    looks(collector, 20);
    expect(collector.look(1), 'seconds until the next check').toBeGreaterThan(10);
    expect(heap.collections).toBe(2);
    heap.committed = 20 * megabytes;
    looks(collector, 20);
    expect(heap.collections).toBe(4);
  });

  it('garbage is collected again only after work that has left some, regardless of the heap size', () => {
    const heap = new FakeHeap();
    const collector = new IdleCollector(heap);
    heap.committed = 50 * megabytes;
    heap.keptBytes = 50 * megabytes;
    looks(collector, 20);
    expect(heap.collections).toBe(2);
    heap.busy = 0.2;
    looks(collector, 2);
    heap.busy = 0;
    looks(collector, 20);
    expect(heap.collections).toBe(2);
    heap.busy = 0.2;
    looks(collector, 1);
    heap.busy = 0;
    looks(collector, 20);
    expect(heap.collections, 'the work has left no garbage').toBe(2);
    heap.used = 55 * megabytes;
    looks(collector, 20);
    expect(heap.collections).toBe(4);
  });

  it("doesn't run while the thread is busy", () => {
    const heap = new FakeHeap();
    const collector = new IdleCollector(heap);
    heap.committed = 50 * megabytes;
    heap.busy = 0.2;
    looks(collector, 20);
    expect(heap.collections).toBe(0);
    heap.busy = 0.01;
    looks(collector, 1);
    heap.busy = 0.2;
    looks(collector, 20);
    expect(heap.collections).toBe(1);
  });
});
