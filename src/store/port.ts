/** Reads the entries of a store. */
export interface StoreReads {
  /** Returns a copy of the value. Values that `commit` hasn't flushed to disk yet are not visible. */
  get(key: Uint8Array): Uint8Array | undefined;
  /** Like `get`, but without copying the value. The bytes are only valid until `decode` returns. */
  read<Value>(key: Uint8Array, decode: (value: Uint8Array) => Value): Value | undefined;
  /**
   * Visits the entries in key order until `visit` returns false. All reads in one turn of the event loop use the same
   * snapshot.
   */
  range(options: RangeOptions, visit: (key: Uint8Array, value: Uint8Array) => boolean | undefined): void;
}

/**
 * A fixed snapshot that can be read over several turns of the event loop. While it is open, the store can't reuse the
 * space of entries that have been changed or deleted.
 */
export interface StoreSnapshot extends StoreReads {
  /** Releases the snapshot. Must be called exactly once. */
  close(): void;
}

/**
 * An ordered key-value store with atomic commits: LMDB in production (`lmdb-store.ts`), a simulated disk in
 * simulations. Keys are sorted bytewise. A store has one writer and any number of readers, which must be opened after
 * the writer. The store `log` is written with `commit`, which waits for the disk. `state` is written with
 * `publish`, which doesn't wait, because this store can be rebuilt from the log.
 */
export interface Store extends StoreReads {
  /**
   * Makes the latest transactions visible to later reads in the same turn of the event loop. Needed if a thread has
   * already read from the store in this turn, and is then notified of a new transaction.
   */
  refresh(): void;
  snapshot(): StoreSnapshot;
  /**
   * Writes all entries atomically, in order, and copies their bytes. Keys must have between 1 and
   * `storeLimits.storeKeyBytes` bytes. An empty list only waits for earlier commits.
   *
   * `done(null)` is called in a later turn of the event loop, when the commit is on disk and visible. Commits of the
   * same turn may share a flush and then fail together. After an error, nothing of the commit is visible. `StoreFull`
   * means that there is not enough space. After any other error, the disk can't be trusted (guarantee P6).
   */
  commit(writes: readonly StoreWrite[], done: (error: Error | null) => void): void;
  /**
   * Writes all entries atomically and in order. They are immediately visible to all threads and survive a crash of the
   * process. A crash of the machine may undo everything since the last `makeDurable`. Throws the same errors that
   * `commit` reports.
   */
  publish(writes: readonly StoreWrite[]): void;
  /**
   * Flushes everything that was published to disk. Only one call can be in progress. `done` is called in a later turn
   * of the event loop. After an error, the disk can't be trusted, and the next start uses the data of the last
   * successful flush.
   */
  makeDurable(done: (error: Error | null) => void): void;
  /**
   * Returns the free space on the store's disk, or null if there is no limit. Fast enough to be called before each
   * batch.
   */
  space(): StoreSpace | null;
  /** Returns the free space within the store's files. The files never shrink, but their space is reused. */
  reusableBytes(): number;
  /**
   * Closes the store. Unfinished commits may or may not take effect, and their `done` isn't called. The store can't be
   * used after this. `closed` is called once all files are closed. A thread must not end before that, because this can
   * crash the process.
   */
  close(closed?: () => void): void;
}

export type ReadOnlyStore = StoreReads & Pick<Store, 'refresh' | 'snapshot' | 'space' | 'reusableBytes'>;

export interface StoreSpace {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

export interface RangeOptions {
  /** First key, inclusive. Null for no lower bound. */
  readonly from: Uint8Array | null;
  /** Last key, exclusive. Null for no upper bound. */
  readonly to: Uint8Array | null;
  readonly reverse?: boolean;
  /** Number of entries to skip before the first call to `visit`. */
  readonly offset?: number;
  readonly limit?: number;
  /** If set, values aren't read, and `visit` gets empty arrays. */
  readonly keysOnly?: boolean;
  /** If set, keys and values may not be copied, which is much faster. They are then only valid until the next read. */
  readonly isBorrowed?: boolean;
}

/** If `value` is null, the key is deleted. */
export interface StoreWrite {
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
}

export class StoreFull extends Error {
  override readonly name = 'StoreFull';
  /** What ran out: disk space or file descriptors. */
  readonly lacks: Lack;

  constructor(message?: string, options: ErrorOptions & { readonly lacks?: Lack } = {}) {
    super(message, options);
    this.lacks = options.lacks ?? 'space';
  }
}

/** Tells users what to do if the log or the state of a server is damaged. */
export const recoverAdvice = "run 'carillon recover' to see what to do";

/** Appends `recoverAdvice`, unless the message already recommends `carillon recover`, with or without options. */
export const withRecoverAdvice = (message: string): string =>
  message.includes('carillon recover') ? message : `${message}; ${recoverAdvice}`;

/** Thrown if a store is damaged and can't be opened. The message contains the file and a solution. */
export class StoreDamaged extends Error {
  override readonly name = 'StoreDamaged';
}

/**
 * LMDB's error codes for damaged files: MDB_PAGE_NOTFOUND, MDB_CORRUPTED, MDB_PANIC, MDB_VERSION_MISMATCH and
 * MDB_INVALID.
 */
const damageCodes: ReadonlySet<unknown> = new Set([-30_797, -30_796, -30_795, -30_794, -30_793]);

/** Whether an error means that a store is damaged. */
export const isStoreDamage = (error: unknown): error is Error =>
  error instanceof StoreDamaged || (error instanceof Error && 'code' in error && damageCodes.has(error.code));

export type Lack = 'space' | 'files';

/**
 * `snapshot` contains the state of another server while it is being received. `work` is the executor's journal of an
 * older release, until it is converted.
 */
export type StoreName = 'log' | 'state' | 'work' | 'snapshot';

export interface StorePort {
  /** Opens a store of this node and creates it if necessary. The writer must be opened before any reader. */
  open(name: StoreName, mode: 'write' | 'read'): Store;
}

/** A port that can also delete stores, for example temporary ones. */
export interface StoreDirectory extends StorePort {
  has(name: StoreName): boolean;
  /** Deletes a store, which must be closed. */
  remove(name: StoreName): void;
}

/**
 * Detects whether a store is a copy, for example from a backup. This matters because a copy lacks everything that the
 * original wrote later.
 */
export interface StoreOrigin {
  /** Returns whether the store is a copy. The store must be open. */
  isCopy(): boolean;
  /** Marks the current files as the original. */
  settle(): void;
}
