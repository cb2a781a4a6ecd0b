import { assert } from '../../src/common/assert.ts';
import { type LogIndex, logIndex } from '../../src/common/units.ts';
import type { Store, StoreWrite } from '../../src/store/port.ts';
import type { AppendEffect } from './core/io.ts';
import { logLimits } from './core/limits.ts';
import { type Compacted, encodeCompacted, encodeHardState, encodeLogEntry, entryKey, logKeys } from './records.ts';

/** What one transaction of the log's store writes. */
export interface LogCommit {
  readonly appends: readonly AppendEffect[];
  readonly compacted: Compacted | null;
  readonly extraWrites: readonly ExtraWrite[];
}

/** A record that is written with the next transaction of the store, in addition to any appends. */
interface ExtraWrite {
  readonly write: StoreWrite;
  /** Called when the record is durable. */
  readonly written: () => void;
}

/**
 * Appends that are waiting for the disk or being written. All appends that arrive during a transaction of the store are
 * written together in the next one.
 *
 * Only one transaction runs at a time. If two ran concurrently, the first could fail because the disk is full, and the
 * second could still succeed. After a crash, the log would then have a gap that looks like damage.
 */
export class AppendQueue {
  readonly #store: Store;
  #waiting: AppendEffect[] = [];
  #inFlight: LogCommit | null = null;
  #extraWrites: readonly ExtraWrite[] = [];
  /** Payload bytes of the entries that are waiting or being written. */
  #bytes = 0;
  /** True if an extra record was added, so that a transaction is needed even if no append is waiting. */
  #isUrgent = false;

  constructor(store: Store) {
    this.#store = store;
  }

  get isIdle(): boolean {
    return this.#inFlight === null && this.#waiting.length === 0;
  }

  get isFlushing(): boolean {
    return this.#inFlight !== null;
  }

  /** Payload bytes of the entries that are not on the disk yet. */
  get bytes(): number {
    return this.#bytes;
  }

  push(append: AppendEffect): void {
    this.#waiting.push(append);
    this.#bytes += bytesOf(append);
  }

  /**
   * Writes a record with the next transaction. If the disk is full, the record is written with the next append instead.
   */
  addWrite(write: StoreWrite, written: () => void = () => undefined): void {
    this.#extraWrites = [...this.#extraWrites, { write, written }];
    this.#isUrgent = true;
  }

  /**
   * Starts the next transaction if there is something to write and no transaction is in progress. `compaction` contains
   * the entries to delete in the same transaction. When `done` is called, the caller must call `finishCommit` before it
   * notifies the Raft core.
   */
  startNext(compaction: Compaction | null, done: (error: Error | null) => void): void {
    const isFirst = compaction?.isFirst === true;
    if (this.#inFlight !== null || (this.#waiting.length === 0 && !this.#isUrgent && !isFirst)) return;
    const appends = isFirst ? [] : this.#takeAppends();
    // A snapshot replaces the whole log, so there is nothing left to compact.
    const deleted = appends.some((append) => append.snapshot !== null) ? null : compaction;
    const records = this.#extraWrites.map(({ write }) => write);
    const writes = [...records, ...appends.flatMap(appendWrites), ...compactionWrites(deleted)];
    this.#inFlight = { appends, compacted: deleted?.to ?? null, extraWrites: this.#extraWrites };
    this.#isUrgent = false;
    this.#store.commit(writes, done);
  }

  /**
   * Called when the store has ended a transaction. Returns what it contained. If it failed, the waiting appends are
   * discarded too, because they build on the failed ones.
   */
  finishCommit(error: Error | null): LogCommit {
    const commit = this.#inFlight;
    assert(commit !== null, 'no commit is in progress');
    this.#inFlight = null;
    this.#bytes -= sumOf(commit.appends);
    if (error === null) {
      this.#extraWrites = this.#extraWrites.slice(commit.extraWrites.length);
    } else if (commit.appends.length > 0) {
      this.#waiting = [];
      this.#bytes = 0;
    }
    return commit;
  }

  /**
   * Removes and returns as many appends as fit into one transaction. The first one is included even if it is too large.
   */
  #takeAppends(): readonly AppendEffect[] {
    let count = 0;
    let entries = 0;
    let bytes = 0;
    for (const append of this.#waiting) {
      entries += append.entries.length;
      bytes += bytesOf(append);
      if (count > 0 && (entries > logLimits.entriesPerAppend || bytes > logLimits.bytesPerAppend)) break;
      count += 1;
    }
    return this.#waiting.splice(0, count);
  }
}

/** Deletes the entries after `after`, up to and including `to.index`. */
export interface Compaction {
  readonly after: LogIndex;
  readonly to: Compacted;
  /**
   * True if the disk is nearly full. The entries are then deleted in a separate transaction, before anything else is
   * written.
   */
  readonly isFirst: boolean;
}

const sumOf = (appends: readonly AppendEffect[]): number => appends.reduce((sum, append) => sum + bytesOf(append), 0);

const bytesOf = ({ entries }: AppendEffect): number => entries.reduce((sum, { payload }) => sum + payload.length, 0);

function appendWrites(append: AppendEffect): StoreWrite[] {
  const writes: StoreWrite[] = append.entries.map((entry) => {
    const key = entryKey(entry.index);
    return { key, value: encodeLogEntry(key, entry) };
  });
  const last = append.entries.at(-1)?.index;
  if (last !== undefined && append.replacedTo !== null) writes.push(...deletions(last, append.replacedTo));
  if (append.snapshot !== null) {
    const { index, term, servers, after, to } = append.snapshot;
    const mark = { key: logKeys.compacted, value: encodeCompacted({ index, term, servers }) };
    writes.push(...deletions(after, to), mark);
  }
  if (append.hardState !== null) writes.push({ key: logKeys.hardState, value: encodeHardState(append.hardState) });
  return writes;
}

export function compactionWrites(compaction: Compaction | null): StoreWrite[] {
  if (compaction === null) return [];
  const mark = { key: logKeys.compacted, value: encodeCompacted(compaction.to) };
  return [...deletions(compaction.after, compaction.to.index), mark];
}

function deletions(after: LogIndex, to: LogIndex): StoreWrite[] {
  const count = Math.max(0, to - after);
  return Array.from({ length: count }, (_, at) => ({ key: entryKey(logIndex(after + 1 + at)), value: null }));
}
