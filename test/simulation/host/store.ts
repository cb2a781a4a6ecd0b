import type { JournalFile } from '../../../actors/executor/journal.ts';
import type { Prng } from '../../../bench/support/prng.ts';
import { assert } from '../../../src/common/assert.ts';
import { storeLimits } from '../../../src/store/limits.ts';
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
import type { SortedBytes } from '../../support/fakes/sorted-bytes.ts';
import { SimulatedJournal } from './journal-file.ts';
import { type Access, RecordMeter } from './record-meter.ts';
import type { Simulation } from './simulation.ts';
import { StoreFile } from './store-file.ts';
import type { SimulatedWorld } from './thread.ts';

interface Commit {
  readonly writes: readonly StoreWrite[];
  readonly done: (error: Error | null) => void;
}

/** What a store needs from the incarnation that opens it. */
type StoreWorld = Pick<SimulatedWorld, 'onEnd' | 'whenAwake'>;

const isPublished = (name: StoreName): boolean => name === 'state';

/** Range from which the duration of a flush is drawn, in microseconds of virtual time. */
const FLUSH_US = [100, 3_000] as const;

/** The content of a data directory. */
export interface DiskCopy {
  readonly stores: ReadonlyMap<StoreName, SortedBytes>;
  readonly journal: Uint8Array;
}

/** The disk of a simulated node. It survives crashes of actors and of the node, except for data that wasn't flushed. */
export class SimulatedDisk {
  readonly simulation: Simulation;
  readonly random: Prng;
  /** Capacity in bytes. A flush that would exceed it fails with `StoreFull`. Null if there is no limit. */
  capacityBytes: number | null = null;
  /**
   * Simulates another program that fills the disk right after each check of the free space: `space()` reports no limit,
   * but writes fail.
   */
  isTakenBehindLooks = false;
  /** While this is set, every flush fails with this error. */
  flushError: Error | null = null;
  /** Maximum additional duration of a flush. */
  slownessMs = 0;
  /** Additional duration of a flush of published data. */
  publishedSlownessMs = 0;
  /** Number of unfinished commits that were kept or lost when their writer ended. */
  readonly torn = { kept: 0, lost: 0 };
  /** Number of commits that were reported as failed, but existed in the next incarnation. */
  failedAndKept = 0;
  /** Number of machine crashes in which published data that wasn't flushed was kept or rolled back. */
  readonly published = { kept: 0, takenBack: 0 };
  /** Number of bytes that were appended to files and lost in machine crashes. */
  lostBytes = 0;
  /**
   * Stores that were flushed again after one of their flushes had failed, which is an error. The kernel may have
   * dropped the pages and may report the next flush as successful, so only a new process knows what is on disk.
   */
  readonly flushedAgain: StoreName[] = [];
  /** Called after each write, in the same event. */
  onWritten: (store: StoreName, writes: readonly StoreWrite[]) => void = () => {};
  readonly #files = new Map<StoreName, StoreFile>();
  readonly journal = new SimulatedJournal();
  readonly meter = new RecordMeter();

  constructor(simulation: Simulation, random: Prng) {
    this.simulation = simulation;
    this.random = random;
  }

  get usedBytes(): number {
    let bytes = this.journal.content.length;
    for (const { content } of this.#files.values()) bytes += content.bytes;
    return bytes;
  }

  /**
   * Like copying the data directory of a stopped node with `cp`. If the node is running, commits that aren't flushed
   * yet are missing.
   */
  copy(): DiskCopy {
    return {
      stores: new Map([...this.#files].map(([name, { content }]) => [name, content.copy()])),
      journal: this.journal.content,
    };
  }

  /** Replaces the data directory of a stopped node with a copy, or with an empty one if `copy` is null. */
  putBack(copy: DiskCopy | null): void {
    this.#files.clear();
    for (const [name, content] of copy?.stores ?? []) {
      const file = new StoreFile();
      file.content = content.copy();
      this.#files.set(name, file);
    }
    this.journal.putBack(copy?.journal ?? new Uint8Array(0));
  }

  /**
   * Called when the node starts: no store is open yet. Data of the previous process counts as flushed, because stores
   * flush it when they are opened.
   */
  boot(): void {
    for (const file of this.#files.values()) {
      file.writerWasOpen = false;
      file.hasFailed = false;
      file.unflushed = [];
    }
  }

  /**
   * Simulates a crash of the machine, after everything on it has ended. Data that wasn't flushed may be lost or not.
   */
  machineDied(): void {
    for (const [name, file] of this.#files) if (file.unflushed.length > 0) this.#keepOrTakeBack(name, file);
    this.lostBytes += this.journal.machineDied(this.random);
  }

  #keepOrTakeBack(name: StoreName, file: StoreFile): void {
    const isKept = this.random.below(2) === 0;
    const before = file.unflushed.toReversed();
    file.unflushed = [];
    if (isKept) {
      this.published.kept += 1;
      return;
    }
    this.published.takenBack += 1;
    file.content.apply(before);
    this.onWritten(name, before);
  }

  /** Changes a stored value without opening the store, like a faulty disk. */
  damage(name: StoreName, key: Uint8Array, change: (value: Uint8Array) => void): void {
    const { content } = this.#file(name);
    const value = content.get(key)?.slice();
    assert(value !== undefined, 'the value to damage must exist');
    change(value);
    content.apply([{ key, value }]);
  }

  /** Returns the stores for one incarnation of an actor. */
  portFor(world: StoreWorld): StoreDirectory {
    return {
      has: (name) => this.#files.has(name),
      remove: (name) => void this.#files.delete(name),
      open: (name, mode) => {
        const file = this.#file(name);
        if (mode === 'write') return this.#openWriter(name, file, world);
        if (!file.writerWasOpen)
          throw new Error(`the store ${name} is opened for reading before its writer has opened it`);
        return new SimulatedStore(this, name, file, null);
      },
    };
  }

  /** Whether the store can be opened for reading. */
  wasOpened(name: StoreName): boolean {
    return this.#files.get(name)?.writerWasOpen === true;
  }
  /** Returns the journal for one incarnation of an actor. */
  openJournal(world: StoreWorld): JournalFile {
    return this.journal.open(this, world);
  }

  flushDelayMs(): number {
    const slowMs = this.slownessMs === 0 ? 0 : this.random.below(this.slownessMs);
    return this.random.between(...FLUSH_US) / 1000 + slowMs;
  }

  /** Whether the store has commits that aren't on disk yet, or published writes that aren't durable yet. */
  isFlushing(name: StoreName): boolean {
    const file = this.#files.get(name);
    return file?.writer?.isFlushing === true || (file?.unflushed.length ?? 0) > 0;
  }

  #openWriter(name: StoreName, file: StoreFile, world: StoreWorld): SimulatedStore {
    if (file.writer !== null) throw new Error(`the store ${name} has a writer already`);
    const store = new SimulatedStore(this, name, file, world);
    file.writer = store;
    file.writerWasOpen = true;
    const leave = () => {
      if (file.writer === store) file.writer = null;
    };
    store.onClose = leave;
    world.onEnd(() => {
      store.abandon();
      leave();
    });
    return store;
  }

  #file(name: StoreName): StoreFile {
    const file = this.#files.get(name) ?? new StoreFile();
    this.#files.set(name, file);
    return file;
  }
}

/** A store that was opened. Commits wait for the current flush and then share the next one, as in LMDB. */
class SimulatedStore implements Store {
  onClose: () => void = () => {};
  /** Always 0: deleted data immediately becomes free space for all stores, which `space` reports. */
  readonly reusableBytes = (): number => 0;
  readonly #disk: SimulatedDisk;
  readonly #name: StoreName;
  readonly #file: StoreFile;
  readonly #content: SortedBytes;
  /** Null if the store was opened for reading. */
  readonly #world: StoreWorld | null;
  /** Commits whose flush failed. They may still be on disk, which the next incarnation finds out. */
  #failed: Commit[] = [];
  /** Commits in the current flush, and those that wait for the next one. */
  #flushing: Commit[] = [];
  #waiting: Commit[] = [];
  #open = true;

  constructor(disk: SimulatedDisk, name: StoreName, file: StoreFile, world: StoreWorld | null) {
    this.#disk = disk;
    this.#name = name;
    this.#file = file;
    this.#content = file.content;
    this.#world = world;
  }

  get isFlushing(): boolean {
    return this.#flushing.length + this.#waiting.length > 0;
  }

  /** Does nothing, because reads always see the latest commits. */
  refresh(): void {
    this.#assertOpen();
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#assertOpen();
    this.#count('gets');
    return this.#content.get(key)?.slice();
  }

  read<Value>(key: Uint8Array, decode: (value: Uint8Array) => Value): Value | undefined {
    const value = this.get(key);
    if (value === undefined) return undefined;
    const decoded = decode(value);
    // The real store reuses this buffer for the next value.
    value.fill(0xff);
    return decoded;
  }

  range(options: RangeOptions, visit: (key: Uint8Array, value: Uint8Array) => boolean | undefined): void {
    this.#assertOpen();
    this.#range(this.#content, options, visit);
  }

  #range(content: SortedBytes, options: RangeOptions, visit: Parameters<Store['range']>[1]): void {
    // The search for the first key costs as much as reading a record, even if it finds none.
    this.#count('scanned');
    content.range(options, (key, value) => {
      this.#count('scanned');
      return visit(key, value);
    });
  }

  #count(access: Access, records = 1): void {
    if (this.#name === 'state') this.#disk.meter.count(access, records);
  }

  snapshot(): StoreSnapshot {
    this.#assertOpen();
    const content = this.#content.copy();
    const get = (key: Uint8Array): Uint8Array | undefined => {
      this.#count('gets');
      return content.get(key)?.slice();
    };
    return {
      get,
      read: (key, decode) => {
        const value = get(key);
        return value && decode(value);
      },
      range: (options, visit) => this.#range(content, options, visit),
      close: () => undefined,
    };
  }

  commit(writes: readonly StoreWrite[], done: (error: Error | null) => void): void {
    assert(!isPublished(this.#name), 'a store that is written with `publish` does not support commits');
    this.#noteFlush();
    this.#waiting.push({ writes: this.#copied(writes), done });
    if (this.#waiting.length === 1 && this.#flushing.length === 0) this.#scheduleFlush();
  }

  publish(writes: readonly StoreWrite[]): void {
    assert(isPublished(this.#name), 'only a store that can be rebuilt from the log supports `publish`');
    const copies = this.#copied(writes);
    const deletes = copies.filter(({ value }) => value === null).length;
    this.#count('deletes', deletes);
    this.#count('puts', copies.length - deletes);
    const error = this.#failure([{ writes: copies, done: () => undefined }]);
    if (error !== null) throw error;
    // These writes are undone in reverse order, so if a key was written twice, it gets the value from before the first
    // write.
    const before = copies.map(({ key }) => ({ key, value: this.#content.get(key) ?? null }));
    this.#file.unflushed.push(...before);
    this.#write(copies);
  }

  makeDurable(done: (error: Error | null) => void): void {
    this.#assertOpen();
    this.#noteFlush();
    const flushed = this.#file.unflushed.length;
    this.#disk.simulation.after(this.#disk.flushDelayMs() + this.#disk.publishedSlownessMs, () => {
      if (!this.#open) return;
      const error = this.#disk.flushError;
      if (error === null) this.#file.unflushed = this.#file.unflushed.slice(flushed);
      this.#world?.whenAwake(() => {
        if (this.#open) this.#tell(done, error);
      });
    });
  }

  /** Copies the writes, because the caller may reuse its buffers. The real store copies them when it encodes them. */
  #copied(writes: readonly StoreWrite[]): readonly StoreWrite[] {
    this.#assertOpen();
    assert(this.#world !== null, 'a read-only store does not support commits');
    return writes.map(({ key, value }) => {
      assert(
        key.length >= 1 && key.length <= storeLimits.storeKeyBytes,
        `a key must have 1 to ${storeLimits.storeKeyBytes} bytes, but has ${key.length}`,
      );
      return { key: new Uint8Array(key), value: value === null ? null : new Uint8Array(value) };
    });
  }

  space(): StoreSpace | null {
    const { capacityBytes, usedBytes, isTakenBehindLooks } = this.#disk;
    if (capacityBytes === null || isTakenBehindLooks) return null;
    return { freeBytes: Math.max(0, capacityBytes - usedBytes), totalBytes: capacityBytes };
  }

  close(closed: () => void = () => {}): void {
    if (!this.#open) return;
    this.abandon();
    this.onClose();
    closed();
  }

  /**
   * Closes the store without a flush. Of the unfinished commits, the first ones may survive, but none of them is
   * acknowledged. Commits whose flush failed may also survive.
   */
  abandon(): void {
    if (!this.#open) return;
    this.#open = false;
    const unflushed = [...this.#failed, ...this.#flushing, ...this.#waiting];
    const survivors = unflushed.slice(0, this.#disk.random.below(unflushed.length + 1));
    this.#disk.failedAndKept += Math.min(survivors.length, this.#failed.length);
    for (const commit of survivors) if (this.#lackOfSpace([commit]) === null) this.#write(commit.writes);
    this.#disk.torn.kept += survivors.length;
    this.#disk.torn.lost += unflushed.length - survivors.length;
    this.#failed = [];
    this.#flushing = [];
    this.#waiting = [];
  }

  #scheduleFlush(): void {
    this.#disk.simulation.after(0, () => {
      if (!this.#open) return;
      this.#flushing = this.#waiting;
      this.#waiting = [];
      this.#disk.simulation.after(this.#disk.flushDelayMs(), () => this.#flushed());
    });
  }

  #flushed(): void {
    if (!this.#open) return;
    const commits = this.#flushing;
    this.#flushing = [];
    const error = this.#failure(commits);
    if (error === null) for (const commit of commits) this.#write(commit.writes);
    else if (!(error instanceof StoreFull)) this.#failed.push(...commits);
    if (this.#waiting.length > 0) this.#scheduleFlush();
    for (const commit of commits) {
      this.#world?.whenAwake(() => {
        if (this.#open) this.#tell(commit.done, error);
      });
    }
  }

  #tell(done: (error: Error | null) => void, error: Error | null): void {
    if (error !== null && !(error instanceof StoreFull)) this.#file.hasFailed = true;
    done(error);
  }

  #noteFlush(): void {
    if (this.#file.hasFailed) this.#disk.flushedAgain.push(this.#name);
  }

  #write(writes: readonly StoreWrite[]): void {
    this.#content.apply(writes);
    this.#disk.onWritten(this.#name, writes);
  }

  #failure(commits: readonly Commit[]): Error | null {
    return this.#disk.flushError ?? this.#lackOfSpace(commits);
  }

  #lackOfSpace(commits: readonly Commit[]): StoreFull | null {
    const { capacityBytes, usedBytes } = this.#disk;
    if (capacityBytes === null) return null;
    const added = commits.reduce((sum, { writes }) => sum + this.#content.growthBytes(writes), 0);
    return usedBytes + added > capacityBytes ? new StoreFull(`${capacityBytes} bytes are full`) : null;
  }

  #assertOpen(): void {
    assert(this.#open, 'the store must be open');
  }
}
