import { getHeapStatistics } from 'node:v8';
import { runInNewContext } from 'node:vm';

const LOOK_MS = 10;
const WORTH_BYTES = 4 << 20;

interface Buffers {
  /** The size of this thread's buffers, including garbage. */
  bytes(): number;
  /** Only collects young objects, so the duration doesn't depend on the size of the heap. */
  collectYoung(): void;
}

let gc: ((options: { readonly type: 'minor' }) => void) | undefined;

const ofThisThread: Buffers = {
  bytes: () => getHeapStatistics().external_memory,
  collectYoung: () => {
    // Only contexts that are created after `tuneGarbageCollection` have this function.
    gc ??= runInNewContext('globalThis.gc');
    gc?.({ type: 'minor' });
  },
};

/**
 * A thread that passes on large messages creates few objects, so V8 would let about 30 MB of their buffers pile up before
 * it collects them. A download passes through up to three such threads of a server.
 */
export class BufferCollector {
  readonly #buffers: Buffers;
  #lookedAtMs = 0;
  /** The smallest size since the last collection. */
  #minBytes = Number.POSITIVE_INFINITY;

  constructor(buffers = ofThisThread) {
    this.#buffers = buffers;
  }

  /** Called whenever the thread has handled messages. */
  look(nowMs: number): void {
    if (nowMs - this.#lookedAtMs < LOOK_MS) return;
    this.#lookedAtMs = nowMs;
    const bytes = this.#buffers.bytes();
    this.#minBytes = Math.min(this.#minBytes, bytes);
    if (bytes - this.#minBytes < WORTH_BYTES) return;
    this.#minBytes = bytes;
    this.#buffers.collectYoung();
  }
}
