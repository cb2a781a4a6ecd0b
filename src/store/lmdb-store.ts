import { chmodSync, existsSync, mkdirSync, readdirSync, rmSync, statfsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { open, type RootDatabase, type RootDatabaseOptionsWithPath, type Transaction } from 'lmdb';
import { assert } from '../common/assert.ts';
import { addressSpaceLimit } from '../platform/address-space.ts';
import { readBootId } from '../platform/boot-id.ts';
import { storeLimits } from './limits.ts';
import { Checkpoint, type Pin } from './lmdb-checkpoint.ts';
import { findMissingPages } from './lmdb-pages.ts';
import {
  isStoreDamage,
  type RangeOptions,
  recoverAdvice,
  type Store,
  StoreDamaged,
  type StoreDirectory,
  StoreFull,
  type StoreName,
  type StoreSnapshot,
  type StoreSpace,
  type StoreWrite,
} from './port.ts';
import { announceStoreOpened } from './store-files.ts';

/**
 * Removes access for other users, because the stores may contain secrets of jobs. An earlier release created the files
 * without this restriction.
 */
function restrictAccess(directory: string): void {
  for (const name of readdirSync(directory)) {
    const file = join(directory, name);
    const { mode } = statSync(file);
    if ((mode & 0o007) === 0) continue;
    try {
      chmodSync(file, mode & 0o770);
    } catch {
      // The file belongs to another user, so its permissions can't be changed.
    }
  }
}

/** Page statistics of one tree. */
interface TreeStats {
  readonly treeBranchPageCount: number;
  readonly treeLeafPageCount: number;
  readonly overflowPages: number;
}

/** The result of the library's `getStats`, for which it provides no types. */
interface EnvironmentStats {
  readonly pageSize: number;
  readonly lastPageNumber: number;
  /** The tree with all records. */
  readonly root: TreeStats;
  /** The tree that lists the pages that can be reused. */
  readonly free: TreeStats;
}

const META_PAGES = 2;
const pagesOf = (tree: TreeStats): number => tree.treeBranchPageCount + tree.treeLeafPageCount + tree.overflowPages;

function freePageBytes({ pageSize, lastPageNumber, root, free }: EnvironmentStats): number {
  const pages = lastPageNumber + 1 - META_PAGES - pagesOf(root) - pagesOf(free);
  return Math.max(0, pages) * pageSize;
}

const wayOut: Readonly<Record<StoreName, string>> = {
  log: recoverAdvice,
  state: recoverAdvice,
  work: 'delete that folder; jobs that were running are then recorded as lost',
  snapshot: 'delete that folder, which is then copied again from another server',
};

interface LmdbOptions {
  /**
   * Address space reserved for each store. It uses no memory or disk space by itself. The default of 16 GiB is large,
   * so that LMDB rarely has to enlarge a map. When it does, the old mapping still counts as memory of the process.
   */
  readonly mapSizeBytes?: number;
  /** Returns the free space of a directory's file system. Tests replace it. */
  readonly space?: (directory: string) => StoreSpace;
}

/** Under `ulimit -v`, the maps begin small, because Node.js needs the address space too. LMDB enlarges a full map. */
const defaultMapSizeBytes = (): number => (addressSpaceLimit() === null ? 16 * 2 ** 30 : 256 * 2 ** 20);

/**
 * When the disk is full, LMDB reports EIO instead of ENOSPC. If a commit fails with less free space than this, the disk
 * is considered full.
 */
const FULL_BELOW_BYTES = 16 << 20;
/** Size in bytes above which a value needs several consecutive pages. */
const LARGE_VALUE_BYTES = 4_096;
/**
 * A large value needs consecutive pages. If the free pages have space for this many copies of it, enough of them are
 * assumed to be consecutive.
 */
const SCATTERED = 8;
const NOTHING = new Uint8Array(0);
/** Has the type `object`, because the library's types don't include this option. */
const fileMode: object = { permissionsMode: 0o640 };
/** The library's flag for a transaction on this thread that doesn't wait for the disk. */
const SYNCHRONOUS = 2;
/** Whether the store can be rebuilt from the log. Such a store is written with `publish`. */
const isPublished = (name: StoreName): boolean => name === 'state';

function spaceOf(directory: string): StoreSpace {
  const { bavail, blocks, bsize } = statfsSync(directory);
  return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
}

/** Opens the stores of a node. Each is a separate LMDB environment in `directory`. */
export function lmdbStores(directory: string, options: LmdbOptions = {}): StoreDirectory {
  const { mapSizeBytes = defaultMapSizeBytes(), space = spaceOf } = options;
  return {
    has: (name) => existsSync(join(directory, name, 'data.mdb')),
    remove: (name) => rmSync(join(directory, name), { recursive: true, force: true }),
    open(name, mode) {
      const path = join(directory, name);
      const readOnly = mode === 'read';
      if (readOnly && !existsSync(path)) {
        throw new Error(`the store ${path} does not exist; its writer has to open it before a reader does`);
      }
      if (!readOnly) {
        mkdirSync(path, { recursive: true, mode: 0o750 });
        restrictAccess(path);
        hearFailedCommits();
        const problem = findMissingPages(path);
        if (problem !== null) throw new StoreDamaged(`${problem}; ${wayOut[name]}`);
      }
      const database = openEnvironment(
        {
          path,
          readOnly,
          mapSize: mapSizeBytes,
          ...fileMode,
          keyEncoding: 'binary',
          encoding: 'binary',
          // Commits only become visible once they are durable (guarantee P5). A separate thread waits for the disk.
          overlappingSync: false,
          // Commits of the store `state` aren't flushed individually. Checkpoints flush them together.
          noSync: isPublished(name),
          // By default, the library creates a file instead of a directory if the name contains a dot.
          noSubdir: false,
        },
        name,
      );
      announceStoreOpened();
      const checkpoint = readOnly || !isPublished(name) ? null : checkpointOf(database, path);
      return new LmdbStore(database, { readOnly, checkpoint, space: () => space(path) });
    },
  };
}

type Database = RootDatabase<Uint8Array, Uint8Array>;

/** Throws `StoreDamaged` if the library detects that the file is damaged. */
function openEnvironment(options: RootDatabaseOptionsWithPath & { readonly path: string }, name: StoreName): Database {
  try {
    return open<Uint8Array, Uint8Array>(options);
  } catch (error) {
    if (!isStoreDamage(error)) throw error;
    throw new StoreDamaged(`${options.path} can't be opened: ${error.message}; ${wayOut[name]}`, { cause: error });
  }
}

function checkpointOf(database: Database, path: string): Checkpoint {
  const { pageSize } = database.getStats() as EnvironmentStats;
  return new Checkpoint(path, readBootId(), pageSize, () => latestOf(database));
}

function latestOf(database: Database): Pin {
  database.resetReadTxn();
  const transaction = database.useReadTransaction();
  return { release: () => transaction.done() };
}

/**
 * Begins the snapshot that the library uses for reads, which the caller must end with `resetReadTxn`. The library would
 * end it with a timer, and has no option against that. This timer is too late for a reader that was just notified of a
 * commit, and it would wake up the thread once more after each read.
 */
function beginSnapshot(database: Database): void {
  const { setTimeout } = globalThis;
  // The library only checks whether the result is truthy.
  Object.assign(globalThis, { setTimeout: () => true });
  try {
    database.useReadTransaction().done();
  } finally {
    Object.assign(globalThis, { setTimeout });
  }
}

let hearsFailedCommits = false;

/**
 * Works around a problem in the library: for each batch, it creates an additional promise that can't be awaited. When
 * the commit fails, this promise is rejected, and the unhandled rejection would end the thread. The error is also
 * reported by another promise, so it can be ignored here. Other unhandled rejections still end the thread.
 */
function hearFailedCommits(): void {
  if (hearsFailedCommits) return;
  hearsFailedCommits = true;
  process.on('unhandledRejection', (reason) => {
    if (!(reason instanceof Error && 'commitError' in reason)) throw reason;
  });
  // Prevents Node.js from printing a warning about these rejections.
  process.on('rejectionHandled', () => undefined);
  // The library also prints the error of a failed commit, which is suppressed here. It is recognised by its numeric
  // code, because errors of Node.js have none.
  const print = console.error;
  console.error = (...printed: readonly unknown[]): void => {
    const [error] = printed;
    if (!(error instanceof Error && 'code' in error && typeof error.code === 'number')) print(...printed);
  };
}

interface LmdbStoreOptions {
  readonly readOnly: boolean;
  readonly checkpoint: Checkpoint | null;
  readonly space: () => StoreSpace;
}

/** Returns the same database, whose ranges yield views of the library's shared buffers instead of copies. */
const withoutCopies = (database: Database): Database =>
  Object.assign(Object.create(database), {
    readKey: (bytes: Uint8Array, start: number, end: number) =>
      new Uint8Array(bytes.buffer, bytes.byteOffset + start, end - start),
    decoder: { decode: (bytes: Uint8Array, length: number) => new Uint8Array(bytes.buffer, bytes.byteOffset, length) },
    decoderCopies: true,
  });

class LmdbStore implements Store {
  readonly #database: Database;
  readonly #borrowing: Database;
  readonly #readOnly: boolean;
  /** Creates checkpoints. Null if the store is read-only or written with `commit`. */
  readonly #checkpoint: Checkpoint | null;
  readonly #space: () => StoreSpace;
  #lastCommit: Promise<unknown> = Promise.resolve();
  #isReading = false;
  #open = true;

  constructor(database: Database, options: LmdbStoreOptions) {
    this.#database = database;
    this.#borrowing = withoutCopies(database);
    this.#readOnly = options.readOnly;
    this.#checkpoint = options.checkpoint;
    this.#space = options.space;
  }

  refresh(): void {
    this.#isReading = false;
    if (this.#open) this.#database.resetReadTxn();
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#beginRead();
    return copied(this.#database.getBinaryFast(key));
  }

  read<Value>(key: Uint8Array, decode: (value: Uint8Array) => Value): Value | undefined {
    this.#beginRead();
    const found = this.#database.getBinaryFast(key);
    return found === undefined ? undefined : decode(cutToLength(found));
  }

  range(options: RangeOptions, visit: (key: Uint8Array, value: Uint8Array) => boolean | undefined): void {
    this.#beginRead();
    this.#range(options, visit);
  }

  snapshot(): StoreSnapshot {
    this.#beginRead();
    const transaction = this.#database.useReadTransaction();
    return {
      get: (key) => copied(this.#database.get(key, { transaction })),
      read: (key, decode) => {
        const found = this.#database.get(key, { transaction });
        return found && decode(cutToLength(found));
      },
      range: (options, visit) => this.#range(options, visit, transaction),
      close: () => {
        if (this.#open) transaction.done();
      },
    };
  }

  #range(
    options: RangeOptions,
    visit: (key: Uint8Array, value: Uint8Array) => boolean | undefined,
    transaction?: Transaction,
  ): void {
    const { offset = 0, limit, keysOnly = false, isBorrowed = false } = options;
    if (limit !== undefined && limit <= 0) return;
    const query = {
      ...boundsOf(options),
      offset,
      ...(limit === undefined ? {} : { limit }),
      ...(transaction === undefined ? {} : { transaction }),
    };
    // These loops close the cursor even if they are left early. An open cursor would prevent pages from being reused.
    if (keysOnly) {
      for (const key of this.#database.getKeys(query)) if (visit(new Uint8Array(key), NOTHING) === false) return;
    } else if (isBorrowed) {
      for (const { key, value } of this.#borrowing.getRange(query)) if (visit(key, value) === false) return;
    } else {
      for (const { key, value } of this.#database.getRange(query)) {
        if (visit(new Uint8Array(key), new Uint8Array(value)) === false) return;
      }
    }
  }

  commit(writes: readonly StoreWrite[], done: (error: Error | null) => void): void {
    assert(this.#checkpoint === null, 'a store that is written with `publish` does not support commits');
    // Checks all entries before any of them is written, because all writes in one turn of the event loop share a
    // transaction.
    this.#checkWrites(writes);
    const finish = (error: Error | null) => {
      if (this.#open) done(error);
    };
    const full = this.#lackOfSpaceFor(writes);
    if (full !== null) {
      const refuse = () => finish(full);
      this.#lastCommit.then(refuse, refuse);
      return;
    }
    const values = packed(writes);
    for (const { key, value } of writes) {
      this.#lastCommit = value === null ? this.#database.remove(key) : this.#database.put(key, values.copyOf(value));
    }
    this.#lastCommit.then(
      () => finish(null),
      (error: unknown) => causeOf(error, (cause) => finish(this.#explain(cause))),
    );
  }

  publish(writes: readonly StoreWrite[]): void {
    this.#checkWrites(writes);
    assert(this.#checkpoint !== null, 'only a store that can be rebuilt from the log supports `publish`');
    const full = this.#lackOfSpaceFor(writes);
    if (full !== null) throw full;
    // The commit runs on this thread. According to measurements, a commit without a flush is faster than waking up
    // another thread.
    try {
      this.#database.transactionSync(() => {
        for (const { key, value } of writes) {
          if (value === null) this.#database.remove(key);
          else this.#database.put(key, value);
        }
      }, SYNCHRONOUS);
      this.refresh();
    } catch (error) {
      throw this.#explain(error);
    }
  }

  makeDurable(done: (error: Error | null) => void): void {
    assert(this.#open && this.#checkpoint !== null, '`makeDurable` requires an open store written with `publish`');
    this.#checkpoint.move((error) => {
      if (this.#open) done(error);
    });
  }

  #checkWrites(writes: readonly StoreWrite[]): void {
    assert(this.#open, 'the store must be open');
    assert(!this.#readOnly, 'a read-only store does not support commits');
    for (const { key } of writes) {
      assert(
        key.length >= 1 && key.length <= storeLimits.storeKeyBytes,
        `a key must have 1 to ${storeLimits.storeKeyBytes} bytes, but has ${key.length}`,
      );
    }
  }

  space(): StoreSpace {
    return this.#space();
  }

  /**
   * Returns only half of the free space. Free pages are not consecutive, and those that were freed recently can only be
   * reused after another commit, or when all readers have ended.
   */
  reusableBytes(): number {
    return this.#freePageBytes() / 2;
  }

  #freePageBytes(): number {
    this.#beginRead();
    return freePageBytes(this.#database.getStats() as EnvironmentStats);
  }

  close(closed: () => void = () => {}): void {
    this.#open = false;
    this.#checkpoint?.close();
    this.#database.close().then(closed, closed);
  }

  /**
   * Ensures that all reads in one turn of the event loop use the same snapshot, and those in the next turn use the
   * latest.
   */
  #beginRead(): void {
    assert(this.#open, 'the store must be open');
    if (this.#isReading) return;
    this.#isReading = true;
    beginSnapshot(this.#database);
    queueMicrotask(() => this.refresh());
  }

  /**
   * Returns an error if large values may not fit into the store. If the library can't find enough pages for them, it
   * corrupts its memory, and the process aborts.
   */
  #lackOfSpaceFor(writes: readonly StoreWrite[]): StoreFull | null {
    const sizes = writes.map(({ value }) => value?.length ?? 0).filter((size) => size > LARGE_VALUE_BYTES);
    if (sizes.length === 0) return null;
    const bytes = sizes.reduce((sum, size) => sum + size, 0);
    const { freeBytes } = this.#space();
    if (freeBytes >= 2 * bytes) return null;
    const pageBytes = this.#freePageBytes();
    const largest = sizes.reduce((most, size) => Math.max(most, size), 0);
    const fitsLargest = freeBytes >= 2 * largest || pageBytes >= SCATTERED * largest;
    if (fitsLargest && freeBytes + pageBytes / 2 >= bytes) return null;
    return new StoreFull(`the disk is full: ${bytes} bytes are needed, but only ${freeBytes} are free`);
  }

  #explain(error: unknown): Error {
    const failure = error instanceof Error ? error : new Error(String(error));
    const { freeBytes } = this.#space();
    if (freeBytes >= FULL_BELOW_BYTES) return failure;
    return new StoreFull(`the disk is full: ${freeBytes} bytes are free`, { cause: failure });
  }
}

/**
 * Passes the actual cause of a failed commit to `found`. The library reports the cause by a second promise, which is
 * rejected in the same turn of the event loop.
 */
function causeOf(error: unknown, found: (cause: unknown) => void): void {
  let cause = error;
  if (error instanceof Error && 'commitError' in error && error.commitError instanceof Promise) {
    error.commitError.catch((reason: unknown) => {
      cause = reason;
    });
  }
  setImmediate(() => found(cause));
}

/**
 * Returns the valid part of the buffer. The library uses the same buffer for all reads and only changes its `length`.
 */
const cutToLength = (found: Uint8Array): Uint8Array => new Uint8Array(found.buffer, found.byteOffset, found.length);

const copied = (found: Uint8Array | undefined): Uint8Array | undefined =>
  found === undefined ? undefined : cutToLength(found).slice();

/**
 * Copies all values of a commit into one buffer. The library determines the memory address of each buffer that it gets,
 * which is slow.
 */
function packed(writes: readonly StoreWrite[]): { copyOf(value: Uint8Array): Uint8Array } {
  const bytes = new Uint8Array(writes.reduce((sum, { value }) => sum + (value?.length ?? 0), 0));
  let used = 0;
  return {
    copyOf: (value) => {
      const copy = bytes.subarray(used, used + value.length);
      copy.set(value);
      used += value.length;
      return copy;
    },
  };
}

/** Converts the bounds for the library, where a reverse range starts at its upper end. */
function boundsOf({ from, to, reverse = false }: RangeOptions): Record<string, unknown> {
  if (!reverse) return { start: from ?? undefined, end: to ?? undefined };
  return { start: to ?? undefined, end: from ?? undefined, reverse, exclusiveStart: true, inclusiveEnd: true };
}
