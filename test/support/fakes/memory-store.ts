import {
  type RangeOptions,
  type Store,
  type StoreDirectory,
  StoreFull,
  type StoreName,
  type StoreSnapshot,
  type StoreSpace,
  type StoreWrite,
} from '../../../src/store/port.ts';
import { SortedBytes } from './sorted-bytes.ts';

interface PendingCommit {
  readonly writes: readonly StoreWrite[];
  readonly done: (error: Error | null) => void;
}

/**
 * A store in memory whose commits wait for `flush`, so that a test decides when they become visible, fail, or are lost
 * with the process.
 */
export class MemoryStore implements Store {
  #committed = new SortedBytes();
  #pending: PendingCommit[] = [];
  /** If set, writes fail with this error. */
  failure: Error | null = null;
  /** The result of `space`. */
  room: StoreSpace | null = null;
  /** The result of `reusableBytes`. */
  reusable = 0;
  /** Number of entries that were read by `range`. */
  visits = 0;
  /** Number of calls to `get` and `read`. */
  reads = 0;

  get pendingCommits(): number {
    return this.#pending.length;
  }

  get size(): number {
    return this.#committed.size;
  }

  /** Reads always see the latest commits. */
  refresh(): void {}

  get(key: Uint8Array): Uint8Array | undefined {
    this.reads += 1;
    return this.#committed.get(key)?.slice();
  }

  read<Value>(key: Uint8Array, decode: (value: Uint8Array) => Value): Value | undefined {
    const value = this.get(key);
    return value === undefined ? undefined : decode(value);
  }

  range(options: RangeOptions, visit: (key: Uint8Array, value: Uint8Array) => boolean | undefined): void {
    this.#committed.range(options, (key, value) => {
      this.visits += 1;
      return visit(key.slice(), value.slice());
    });
  }

  snapshot(): StoreSnapshot & MemoryStore {
    const copy = new MemoryStore();
    copy.#committed = this.#committed.copy();
    return copy;
  }

  commit(writes: readonly StoreWrite[], done: (error: Error | null) => void): void {
    this.#pending.push({ writes: copied(writes), done });
  }

  publish(writes: readonly StoreWrite[]): void {
    if (this.failure !== null) throw this.failure;
    this.#committed.apply(copied(writes));
  }

  /** Completed by the next `flush`. This succeeds even if the store is full. */
  makeDurable(done: (error: Error | null) => void): void {
    this.#pending.push({ writes: [], done: (error) => done(error instanceof StoreFull ? null : error) });
  }

  /** Completes all pending commits, in order. Commits that are made by their callbacks wait for the next flush. */
  flush(): void {
    for (const { writes, done } of this.#pending.splice(0)) {
      if (this.failure === null) this.#committed.apply(writes);
      done(this.failure);
    }
  }

  /** Flushes until nothing is pending. */
  settle(): void {
    while (this.#pending.length > 0) this.flush();
  }

  /** Simulates a crash of the process: commits that were not flushed are lost. */
  crash(): void {
    this.#pending = [];
    this.failure = null;
  }

  space(): StoreSpace | null {
    return this.room;
  }

  reusableBytes(): number {
    return this.reusable;
  }

  close(closed: () => void = () => {}): void {
    closed();
  }
}

/** Copies the writes, because the caller may reuse its buffers. */
const copied = (writes: readonly StoreWrite[]): readonly StoreWrite[] =>
  writes.map(({ key, value }) => ({
    key: new Uint8Array(key),
    value: value === null ? null : new Uint8Array(value),
  }));

/** The stores of one node. Like files on a disk, they remain when the actors that opened them end. */
export class MemoryStores implements StoreDirectory {
  readonly #stores = new Map<StoreName, MemoryStore>();

  has(name: StoreName): boolean {
    return this.#stores.has(name);
  }

  remove(name: StoreName): void {
    this.#stores.delete(name);
  }

  open(name: StoreName): MemoryStore {
    let store = this.#stores.get(name);
    if (store === undefined) {
      store = new MemoryStore();
      this.#stores.set(name, store);
    }
    return store;
  }
}
