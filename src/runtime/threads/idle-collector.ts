import { type EventLoopUtilization, performance } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

/** Provides information about this thread's heap and CPU usage. */
interface Heap {
  /** Memory that V8 has reserved for the heap. */
  committedBytes(): number;
  /** The part of the reserved memory that is occupied by objects, including garbage. */
  usedBytes(): number;
  /** CPU utilisation of this thread since the last call, between 0 and 1. */
  busyShare(): number;
  /** Starts an incremental garbage collection. On an idle thread, it takes a few milliseconds. */
  collect(): void;
}

/**
 * V8 starts an incremental garbage collection when buffers outside of the heap have grown by 64 MiB since the last one.
 * So allocating a buffer of this size starts a collection. Nothing is written to the buffer, so it only uses address
 * space and no memory.
 */
const BUFFER_THAT_COLLECTS_BYTES = 72 << 20;

export function openHeap(): Heap {
  let before: EventLoopUtilization = performance.eventLoopUtilization();
  return {
    committedBytes: () => getHeapStatistics().total_heap_size,
    usedBytes: () => getHeapStatistics().used_heap_size,
    busyShare: () => {
      const now = performance.eventLoopUtilization();
      const { utilization } = performance.eventLoopUtilization(now, before);
      before = now;
      return utilization;
    },
    collect: beginToCollect,
  };
}

/** Starts an incremental garbage collection. `gc()` would block the thread until the collection is complete. */
function beginToCollect(): void {
  try {
    Buffer.allocUnsafeSlow(BUFFER_THAT_COLLECTS_BYTES);
  } catch (error) {
    // If the system restricts address space, the allocation may fail. The collection is then skipped.
    if (!(error instanceof RangeError)) throw error;
  }
}

const LOOK_MS = 1_000;
/** Interval between two checks of an idle thread, in seconds. It is long, because each check wakes up the thread. */
const IDLE_LOOKS = 15;
/** A thread is considered idle if its CPU utilisation is at most this value. */
const IDLE_SHARE = 0.02;
/** Garbage is collected if the heap has grown by at least this much. */
const WORTH_BYTES = 8 << 20;
/**
 * Garbage is also collected if, since the last collection, the thread has used `WORTH_LOOKS` seconds of CPU time and
 * its objects have grown by `WORTH_USED_BYTES`. V8 handles smaller amounts by itself.
 */
const WORTH_LOOKS = 0.5;
const WORTH_USED_BYTES = 2 << 20;
/**
 * Number of seconds between the first and the second collection. A single collection is not enough: V8 only releases
 * the memory of young objects if the previous collection was at least five seconds ago, and little was allocated since
 * then.
 */
const SECOND_AFTER_LOOKS = 5;

/**
 * Collects the garbage of a thread that has become idle. V8 itself only collects garbage when it needs memory. So
 * without this class, an idle thread would never release the memory that it needed during a burst of work.
 */
export class IdleCollector {
  readonly #heap: Heap;
  /** Seconds of CPU time since the last collection. */
  #busyLooks = 0;
  /** The reserved memory after the last collection. */
  #keptBytes = 0;
  #keptUsedBytes = 0;
  /**
   * Whether the last check has started a collection. The CPU time since then was used for the collection, so it isn't
   * counted.
   */
  #isCollecting = false;
  /** Number of seconds since the first collection of this idle period. Null if there was none. */
  #looksSinceFirst: number | null = null;

  constructor(heap: Heap) {
    this.#heap = heap;
  }

  /**
   * Checks the heap and collects garbage if necessary. `looks` is the number of seconds since the previous call.
   * Returns the number of seconds until the next call.
   */
  look(looks: number): number {
    const busyShare = this.#heap.busyShare();
    if (this.#isCollecting) {
      this.#isCollecting = false;
      this.#keptBytes = this.#heap.committedBytes();
      this.#keptUsedBytes = this.#heap.usedBytes();
      return this.#looksSinceFirst === null ? IDLE_LOOKS : SECOND_AFTER_LOOKS;
    }
    this.#busyLooks += busyShare * looks;
    if (busyShare > IDLE_SHARE) {
      this.#looksSinceFirst = null;
      return 1;
    }
    if (this.#looksSinceFirst !== null) {
      this.#looksSinceFirst += looks;
      if (this.#looksSinceFirst < SECOND_AFTER_LOOKS) return 1;
      this.#looksSinceFirst = null;
    } else if (this.#isWorthIt()) {
      this.#looksSinceFirst = 0;
    } else return IDLE_LOOKS;
    this.#collect();
    return 1;
  }

  #isWorthIt(): boolean {
    if (this.#heap.committedBytes() > this.#keptBytes + WORTH_BYTES) return true;
    return this.#busyLooks >= WORTH_LOOKS && this.#heap.usedBytes() > this.#keptUsedBytes + WORTH_USED_BYTES;
  }

  #collect(): void {
    this.#heap.collect();
    this.#isCollecting = true;
    this.#busyLooks = 0;
  }
}

/** From this size on, a heap that doubles would cost more memory than its rarer collections are worth. */
const LARGE_HEAP_BYTES = 128 << 20;

/**
 * Makes all threads collect their garbage when their heap has doubled. On a host with much memory, V8 would let it grow to
 * four times its size. Call this when the code is loaded: afterwards, V8 rejects the code cache.
 */
export function tuneGarbageCollection(): void {
  // A small heap is mostly code, which each collection marks again. With a quarter, that takes a tenth of the time of a launch.
  setFlagsFromString('--heap-growing-percent=100');
  // The helper threads would mostly wait for each other, which takes a tenth of the CPU time of a burst.
  setFlagsFromString('--no-parallel-scavenge');
  // For `BufferCollector`.
  setFlagsFromString('--expose-gc');
}

/** Starts to monitor the heap of this thread. Returns a function that stops it. */
export function collectWhenIdle(): () => void {
  const heap = openHeap();
  const collector = new IdleCollector(heap);
  let timer: NodeJS.Timeout | null = null;
  const lookAfter = (looks: number): void => {
    // V8 has only one such setting for all threads.
    if (heap.usedBytes() > LARGE_HEAP_BYTES) setFlagsFromString('--heap-growing-percent=25');
    timer = setTimeout(() => lookAfter(collector.look(looks)), looks * LOOK_MS).unref();
  };
  lookAfter(1);
  return () => {
    if (timer !== null) clearTimeout(timer);
  };
}
