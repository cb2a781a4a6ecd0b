import { monoMs } from '../../src/common/units.ts';
import type { Context } from '../../src/runtime/types.ts';
import { isIndexComplete, missingEntries } from '../../src/state/runs/history/runs-by-time.ts';
import { type Store, StoreFull, type StoreWrite } from '../../src/store/port.ts';
import { snapshotLimits } from './limits.ts';

const limits = {
  /**
   * After an upgrade, number of records that are added to the index of runs by time in one step, which takes about 5
   * ms.
   */
  indexedRecords: 400,
} as const;

/** How long to wait for space on the disk. */
const FULL_RETRY_MS = 1_000;

/**
 * Creates the index of runs by time if the data was written by an earlier release. It is done in short steps, so that
 * other work can continue. A million executions take about a minute. After a restart, the index is created again from the
 * beginning.
 */
export class RunIndexing {
  static readonly timer = 'indexRuns';
  readonly #context: Pick<Context<never>, 'arm' | 'monoNow'>;
  readonly #store: Store;
  #missing: ReturnType<typeof missingEntries>;

  constructor(context: Pick<Context<never>, 'arm' | 'monoNow'>, store: Store) {
    this.#context = context;
    this.#store = store;
    this.#missing = missingEntries(store);
    if (!isIndexComplete(store)) this.#continueAfter(0);
  }

  /** Adds the next entries. Throws if the disk fails. */
  timerFired(): void {
    const writes: StoreWrite[] = [];
    let next = this.#missing.next();
    for (let read = 1; next.done !== true; read += 1) {
      writes.push(...next.value);
      if (read === limits.indexedRecords) break;
      next = this.#missing.next();
    }
    try {
      this.#store.publish(writes);
    } catch (error) {
      if (!(error instanceof StoreFull)) throw error;
      this.#missing = missingEntries(this.#store);
      this.#continueAfter(FULL_RETRY_MS);
      return;
    }
    if (next.done !== true) this.#continueAfter(snapshotLimits.scanPauseMs);
  }

  #continueAfter(pauseMs: number): void {
    this.#context.arm(RunIndexing.timer, monoMs(this.#context.monoNow() + pauseMs));
  }
}
