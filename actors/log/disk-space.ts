import { assert } from '../../src/common/assert.ts';
import { type LogIndex, logIndex, type MonoMs } from '../../src/common/units.ts';
import type { Logger } from '../../src/runtime/types.ts';
import type { Purpose } from '../../src/state/machine/command-row.ts';
import { reserveBytesOf } from '../../src/store/disk-reserve.ts';
import type { Store } from '../../src/store/port.ts';
import type { Compaction, LogCommit } from './append-queue.ts';
import { logLimits } from './core/limits.ts';
import type { RaftCore } from './core/raft.ts';
import type { Entry } from './core/types.ts';
import type { Proposal, Proposals } from './proposals.ts';
import { StateCopies } from './state-copies.ts';

/**
 * The share of the disk reserve that must remain free after an entry of each kind is written (guarantee P6). When the
 * disk fills up, changes by clients are refused first, and then starts of jobs. Results of jobs are accepted longer,
 * because each started run also needs space to record its result. Deletions may use the whole reserve, because they
 * free space.
 */
const reservedShares: Readonly<Record<Purpose, number>> = { change: 1, launch: 1 / 2, end: 1 / 4, deletion: 0 };

/**
 * Decides whether there is disk space for an entry. The files of a store never shrink, so the space of deleted records
 * counts as free for that store. Otherwise a disk that was filled by Carillon's own files would count as full forever.
 */
class DiskReserve {
  /** Free bytes within the files of the state's store, as last reported by the `state` actor. */
  stateReusableBytes = 0;
  readonly #log: Store;
  #reserveBytes = 0;
  #leftBytes = Number.POSITIVE_INFINITY;
  #missingToLogBytes = 0;

  constructor(log: Store) {
    this.#log = log;
  }

  /**
   * By how many bytes the free disk space was smaller than the reserve at the last measurement. Free space within the
   * log's files is included in the free disk space. 0 if there was enough.
   */
  get missingToLogBytes(): number {
    return this.#missingToLogBytes;
  }

  /**
   * Measures the free space before a batch of entries. `unappliedBytes` is the size of the entries that the state still
   * has to write.
   */
  measure(unappliedBytes: number): void {
    const { freeBytes, totalBytes } = this.#log.space() ?? { freeBytes: Number.POSITIVE_INFINITY, totalBytes: 0 };
    this.#reserveBytes = reserveBytesOf(totalBytes);
    this.#leftBytes = freeBytes - unappliedBytes;
    this.#missingToLogBytes = 0;
    // If there is plenty of disk space, the free space within the files of the stores doesn't need to be measured.
    if (this.#leftBytes >= this.#reserveBytes + 2 * logLimits.bytesPerAppend) return;
    const reusableBytes = this.#log.reusableBytes();
    this.#missingToLogBytes = Math.max(0, this.#reserveBytes - freeBytes - reusableBytes);
    this.#leftBytes += Math.min(this.stateReusableBytes, reusableBytes);
  }

  /**
   * Returns whether there is space for an entry of this size. If so, reserves the space twice: for the log and for the
   * state.
   */
  admit(purpose: Purpose, bytes: number): boolean {
    const leftBytes = this.#leftBytes - 2 * bytes;
    if (purpose !== 'deletion' && leftBytes < this.#reserveBytes * reservedShares[purpose]) return false;
    this.#leftBytes = leftBytes;
    return true;
  }
}

export interface RetentionConfig {
  /**
   * Maximum number and total size of applied entries that are retained for followers that were offline. Entries beyond
   * either limit are deleted.
   */
  readonly retainedEntries: number;
  readonly retainedBytes: number;
  /** Maximum number and total size of the entries that a single transaction deletes. */
  readonly compactedEntries: number;
  readonly compactedBytes: number;
}

/** Tracks the size of the entries on disk, and chooses which ones to delete. */
export class Retention {
  readonly #config: RetentionConfig;
  readonly #retainedBytes: number;
  /** The last deleted entry. */
  #base: LogIndex;
  /**
   * Prefix sums of the entries' sizes in bytes: up to `#base`, up to `#base + 1`, and so on. Only differences between
   * them are used, so the first one can have any value.
   */
  #sums: number[] = [0];

  /**
   * `diskBytes` is the size of the disk, or null if it has no limit. The log may use only an eighth of a small disk.
   */
  constructor(config: RetentionConfig, base: LogIndex, diskBytes: number | null) {
    this.#config = config;
    this.#retainedBytes = Math.min(config.retainedBytes, (diskBytes ?? Number.POSITIVE_INFINITY) / 8);
    this.#base = base;
  }

  /** Records the sizes of existing entries while the log reads them at start. */
  *trackEntries(entries: Iterable<Entry>): Iterable<Entry> {
    for (const entry of entries) {
      this.written(entry);
      yield entry;
    }
  }

  /** Called when an entry was written. The new entry replaces all existing entries from its index on. */
  written({ index, payload }: Entry): void {
    const before = this.#sums[index - 1 - this.#base];
    assert(before !== undefined, `entry ${index} would leave a gap`);
    this.#sums.length = index - this.#base;
    this.#sums.push(before + payload.length);
  }

  deleted(to: LogIndex): void {
    this.#sums = this.#sums.slice(to - this.#base);
    this.#base = to;
  }

  /** Called when the log was emptied. It now continues after `base`. */
  restartAfter(base: LogIndex): void {
    this.#base = base;
    this.#sums = [0];
  }

  /** Total size of the stored entries up to `index`, in bytes. */
  bytesTo(index: LogIndex): number {
    return this.#sumAt(index) - this.#sumAt(this.#base);
  }

  /** Total size of the entries after `index`, in bytes. */
  bytesAfter(index: LogIndex): number {
    return (this.#sums.at(-1) ?? 0) - this.#sumAt(index);
  }

  /**
   * The last entry to delete with the next transaction. Null if none should be deleted. Entries after `settled` are
   * still needed. `isShort` means that the disk is nearly full and that no other server needs the entries.
   */
  next(settled: LogIndex, isShort: boolean): LogIndex | null {
    const { retainedEntries, compactedEntries, compactedBytes } = this.#config;
    const chunkEnd = this.#base + compactedEntries;
    // Small entries are deleted many at a time, because a transaction that also deletes entries is slower.
    const byCount = chunkEnd <= settled - retainedEntries ? chunkEnd : this.#base;
    const surplus = isShort ? settled : Math.max(byCount, this.#lastWithin(this.#sumAt(settled) - this.#retainedBytes));
    const atOnce = Math.max(this.#base + 1, this.#lastWithin(this.#sumAt(this.#base) + compactedBytes));
    const to = Math.min(surplus, chunkEnd, atOnce);
    return to > this.#base ? logIndex(to) : null;
  }

  #sumAt(index: LogIndex): number {
    const sum = this.#sums[index - this.#base];
    assert(sum !== undefined, `entry ${index} is not in the log`);
    return sum;
  }

  /** The last index whose prefix sum is at most `sum`, or `#base` if there is none. */
  #lastWithin(sum: number): number {
    let low = 0;
    let high = this.#sums.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if ((this.#sums[middle] ?? 0) <= sum) low = middle;
      else high = middle - 1;
    }
    return this.#base + low;
  }
}

interface Reporter {
  readonly log: Logger;
  gauge(name: 'log_disk_full', value: number): void;
}

/**
 * Decides which entries are deleted to free space, and which proposals are refused because the disk is full (guarantee
 * P6).
 */
export class LogSpace {
  readonly copies: StateCopies;
  readonly #context: Reporter;
  readonly #retention: Retention;
  readonly #reserve: DiskReserve;
  /**
   * The last entry whose changes the state has flushed to disk. After a crash of the machine, the state needs all later
   * entries again.
   */
  #durableState: LogIndex = logIndex(0);
  /**
   * True if a write to the log's store has failed because the disk was full, or if the start or result of a job was
   * refused for this reason. The problem is only logged when this becomes true.
   */
  #isFull = false;
  /**
   * True if even a transaction that only deletes entries has failed, because the disk was full. Deletions are then
   * combined with other writes.
   */
  #hasCompactionFailed = false;

  constructor(store: Store, config: RetentionConfig, base: LogIndex, context: Reporter) {
    this.#context = context;
    context.gauge('log_disk_full', 0);
    this.copies = new StateCopies(store, context.log);
    this.#reserve = new DiskReserve(store);
    this.#retention = new Retention(config, base, store.space()?.totalBytes ?? null);
  }

  /** Records the sizes of existing entries while the log reads them at start. */
  trackEntries(entries: Iterable<Entry>): Iterable<Entry> {
    return this.#retention.trackEntries(entries);
  }

  /**
   * Called when the `state` actor reports which entries it has flushed to disk, and how many bytes are free within its
   * files.
   */
  stateReported(durable: LogIndex, reusableBytes: number): void {
    this.#durableState = durable;
    this.#reserve.stateReusableBytes = reusableBytes;
  }

  /**
   * Removes and returns the proposals for which there is no space. Refused starts and results of jobs are logged.
   * Refused changes by clients are not, because the response reports them.
   */
  refuse(proposals: Proposals, core: RaftCore, queuedBytes: number): readonly Proposal[] {
    this.#measure(core, queuedBytes);
    const refused = proposals.removeUnless(({ purpose, entry }) => this.#reserve.admit(purpose, entry.length));
    if (refused.some(({ purpose }) => purpose !== 'change'))
      this.#reportFull('the disk is full: starts and results of jobs are waiting to be written to the log');
    return refused;
  }

  /** Called when a transaction of the log's store was written to disk. */
  written(): void {
    this.#hasCompactionFailed = false;
    if (!this.#isFull) return;
    if (this.#reserve.admit('launch', 0)) this.#context.gauge('log_disk_full', 0);
    if (!this.#reserve.admit('change', 0)) return;
    this.#context.log.info('the log has free disk space again');
    this.#isFull = false;
  }

  entryWritten(entry: Entry): void {
    this.#retention.written(entry);
  }

  deleted(to: LogIndex, core: RaftCore, queuedBytes: number): void {
    this.#retention.deleted(to);
    if (this.#reserve.missingToLogBytes > 0) this.#measure(core, queuedBytes);
  }

  /**
   * Called when a write to the log's store has failed because the disk was full. The proposals in it are refused, and
   * the log continues.
   */
  commitFailed(commit: LogCommit, error: Error): void {
    this.#reportFull(error.message);
    this.#hasCompactionFailed = commit.appends.length === 0;
  }

  /** Called when the log was emptied. It now continues after a snapshot. */
  restartAfter(base: LogIndex): void {
    this.#retention.restartAfter(base);
  }

  /** Returns the entries to delete next. `isAlone` means that there is no other server that could need them. */
  compaction(core: RaftCore, isAlone: boolean, now: MonoMs): Compaction | null {
    const missingBytes = isAlone ? this.#reserve.missingToLogBytes : 0;
    // The state no longer needs the entries up to `settled`, not even after a crash of the machine.
    const settled = Math.max(
      Math.min(core.appliedIndex, this.#durableState, this.copies.neededAfter(core, now)),
      core.compactedIndex,
    );
    const index = this.#retention.next(logIndex(settled), missingBytes > 0);
    if (index === null) return null;
    const term = core.termAt(index);
    assert(term !== null, 'applied entries must be in the log');
    // A separate transaction is only worth it if it frees enough space.
    const isFirst = missingBytes > 0 && !this.#hasCompactionFailed && this.#retention.bytesTo(index) > missingBytes / 8;
    return { after: core.compactedIndex, to: { index, term, servers: core.serversAt(index) }, isFirst };
  }

  #measure(core: RaftCore, queuedBytes: number): void {
    this.#reserve.measure(this.#retention.bytesAfter(core.appliedIndex) + queuedBytes);
  }

  #reportFull(error: string): void {
    if (!this.#isFull) this.#context.log.error('no disk space for the log: free disk space, or delete jobs', { error });
    this.#context.gauge('log_disk_full', 1);
    this.#isFull = true;
  }
}
