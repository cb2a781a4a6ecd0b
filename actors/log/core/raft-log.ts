import { assert } from '../../../src/common/assert.ts';
import { createFoundingServers, type Server, type VoterId } from '../../../src/common/servers.ts';
import { type LogIndex, logIndex, type Term } from '../../../src/common/units.ts';
import { type Configuration, Configurations } from './configuration.ts';
import type { SnapshotPosition } from './io.ts';
import type { Entry, RaftConfig } from './types.ts';

/** Keeps the newest entries in memory. */
class EntryCache {
  #entries: Entry[] = [];
  /**
   * Entries before this position are no longer used. They stay in the array until they make up more than half of it.
   */
  #head = 0;
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  get count(): number {
    return this.#entries.length - this.#head;
  }

  /** The index of the oldest cached entry. Null if the cache is empty. */
  get first(): LogIndex | null {
    return this.#entries[this.#head]?.index ?? null;
  }

  get last(): LogIndex | null {
    return this.count === 0 ? null : (this.#entries.at(-1)?.index ?? null);
  }

  at(index: LogIndex): Entry | undefined {
    const first = this.first;
    if (first === null || index < first) return undefined;
    return this.#entries[this.#head + index - first];
  }

  push(entry: Entry): void {
    const last = this.last;
    assert(last === null || entry.index === last + 1, `entry ${entry.index} cannot follow entry ${last}`);
    this.#entries.push(entry);
    this.#bytes += entry.payload.length;
  }

  shift(): void {
    const entry = this.#entries[this.#head];
    assert(entry !== undefined, 'there is no entry to remove');
    this.#bytes -= entry.payload.length;
    this.#head += 1;
    if (this.#head * 2 > this.#entries.length) {
      this.#entries = this.#entries.slice(this.#head);
      this.#head = 0;
    }
  }

  /** Removes the entry at `index` and all later ones. */
  cutFrom(index: LogIndex): void {
    for (let last = this.last; last !== null && last >= index; last = this.last) {
      this.#bytes -= this.#entries.pop()?.payload.length ?? 0;
    }
  }

  clear(): void {
    this.#entries = [];
    this.#head = 0;
    this.#bytes = 0;
  }

  /** Returns as many entries as fit into both limits, but at least one. Null if `from` is not cached. */
  slice(from: LogIndex, maxEntries: number, maxBytes: number): Entry[] | null {
    if (this.at(from) === undefined) return null;
    const entries: Entry[] = [];
    let bytes = 0;
    for (let index = from; entries.length < maxEntries; index = logIndex(index + 1)) {
      const entry = this.at(index);
      if (entry === undefined) break;
      bytes += entry.payload.length;
      if (bytes > maxBytes && entries.length > 0) break;
      entries.push(entry);
    }
    return entries;
  }
}

/** A range of consecutive entries with the same term. It ends where the next range begins. */
interface TermSpan {
  readonly from: LogIndex;
  readonly term: Term;
}

/**
 * The terms of all entries. Terms never decrease along the log, so they are stored as a few ranges of entries that have
 * the same term. Instances are immutable, so that a failed append can be undone by restoring the previous instance.
 */
class Terms {
  /** The last compacted entry. Its term is still needed, because the message that sends the next entry contains it. */
  readonly base: LogIndex;
  readonly last: LogIndex;
  /** The ranges of entries with the same term, in log order. The first range contains the entry `base`. */
  readonly #runs: readonly TermSpan[];

  private constructor(base: LogIndex, last: LogIndex, runs: readonly TermSpan[]) {
    this.base = base;
    this.last = last;
    this.#runs = runs;
  }

  static startingAt(base: LogIndex, baseTerm: Term): Terms {
    return new Terms(base, base, [{ from: base, term: baseTerm }]);
  }

  get lastTerm(): Term {
    const run = this.#runs.at(-1);
    assert(run !== undefined, 'the log must at least contain its base');
    return run.term;
  }

  /** The term of an entry. Null if the entry is compacted or not in the log. */
  at(index: LogIndex): Term | null {
    if (index < this.base || index > this.last) return null;
    return this.#runs[this.#runOf(index)]?.term ?? null;
  }

  /** Replaces everything from the first entry's index on with `entries`. */
  with(entries: readonly Entry[]): Terms {
    const first = entries[0];
    if (first === undefined) return this;
    assert(first.index > this.base, `entry ${first.index} is already compacted`);
    assert(first.index <= this.last + 1, `entry ${first.index} would leave a gap after ${this.last}`);
    const runs = this.#runs.filter((run) => run.from < first.index);
    let previous = first.index - 1;
    let term = runs.at(-1)?.term ?? 0;
    for (const entry of entries) {
      assert(entry.index === previous + 1, `entries are not consecutive at ${entry.index}`);
      assert(entry.term >= term, `the term decreases at entry ${entry.index}`);
      if (entry.term > term) runs.push({ from: entry.index, term: entry.term });
      previous = entry.index;
      term = entry.term;
    }
    return new Terms(this.base, logIndex(previous), runs);
  }

  compactedTo(index: LogIndex): Terms {
    assert(
      index >= this.base && index <= this.last,
      `can't compact the log from ${this.base} to ${this.last} up to ${index}`,
    );
    const at = this.#runOf(index);
    const term = this.#runs[at]?.term;
    assert(term !== undefined, 'every index must have a term');
    return new Terms(index, this.last, [{ from: index, term }, ...this.#runs.slice(at + 1)]);
  }

  /**
   * Returns the last entry up to `upTo` whose term is at most `term`, or the base if there is none. If another log has
   * the term `term` at `upTo`, the two logs can't agree after the returned entry. So the leader can skip a whole term
   * per round trip instead of a single entry (thesis section 3.5).
   */
  lastAtMost(upTo: LogIndex, term: Term): LogIndex {
    let index = Math.min(upTo, this.last);
    for (let at = this.#runs.length - 1; at >= 0; at -= 1) {
      const run = this.#runs[at];
      if (run === undefined || run.from > index) continue;
      if (run.term <= term) return logIndex(index);
      index = run.from - 1;
    }
    return logIndex(Math.max(index, this.base));
  }

  #runOf(index: LogIndex): number {
    let at = this.#runs.length - 1;
    while (at > 0 && (this.#runs[at]?.from ?? 0) > index) at -= 1;
    return at;
  }

  check(): void {
    assert(this.#runs[0]?.from === this.base, 'the first range of terms must start at the base of the log');
    for (let at = 1; at < this.#runs.length; at += 1) {
      const [before, run] = [this.#runs[at - 1], this.#runs[at]];
      assert(before && run && before.from < run.from && before.term < run.term, 'ranges of terms must be in order');
      assert(run.from <= this.last, 'a range of terms starts after the end of the log');
    }
  }
}

/** The log on the disk when the server starts. */
export interface StoredLog {
  /** The last compacted entry and its term. Both are 0 if there is none. */
  readonly base: LogIndex;
  readonly baseTerm: Term;
  /** The members of the cluster at `base`. Null if they are still the founders. */
  readonly baseServers: readonly Server[] | null;
  /** All entries after `base`, in order. Only their terms and configurations are kept in memory. */
  readonly entries: Iterable<Entry>;
}

/** Number of cached entries that `check` verifies. */
const CHECKED_ENTRIES = 64;

interface PendingAppend {
  readonly id: number;
  readonly before: Terms;
  readonly configurationsBefore: Configurations;
  /** The index of the first appended entry. Null if the append has no entries. */
  readonly first: LogIndex | null;
  /** The last entry of this append that no later append has replaced. */
  last: LogIndex;
}

/**
 * The log of this node: the terms of all entries, the newest entries themselves, the configurations, and how much is
 * durable. Appends become durable in the order of their ids.
 */
export class RaftLog {
  readonly #config: RaftConfig;
  readonly #founders: readonly Server[];
  readonly #cache = new EntryCache();
  #terms: Terms;
  #configurations: Configurations;
  #pending: PendingAppend[] = [];
  #persisted: LogIndex;
  #persistedId = 0;

  constructor(stored: StoredLog, founders: readonly VoterId[], config: RaftConfig) {
    this.#config = config;
    this.#terms = Terms.startingAt(stored.base, stored.baseTerm);
    this.#founders = createFoundingServers(founders);
    this.#configurations =
      stored.baseServers === null
        ? Configurations.startingWith(logIndex(0), this.#founders)
        : Configurations.startingWith(stored.base, stored.baseServers);
    for (const entry of stored.entries) {
      this.#terms = this.#terms.with([entry]);
      this.#configurations = this.#configurations.with([entry]);
    }
    this.#persisted = this.#terms.last;
  }

  get base(): LogIndex {
    return this.#terms.base;
  }

  get last(): LogIndex {
    return this.#terms.last;
  }

  get lastTerm(): Term {
    return this.#terms.lastTerm;
  }

  /** The last durable entry. */
  get persisted(): LogIndex {
    return this.#persisted;
  }

  /** The last durable append. */
  get persistedId(): number {
    return this.#persistedId;
  }

  /** The newest configuration in the log, which is the one in effect. */
  get configuration(): Configuration {
    return this.#configurations.latest;
  }

  /** The members of the cluster at `index`. Null if they are still the founders. */
  serversAt(index: LogIndex): readonly Server[] | null {
    const { servers } = this.#configurations.at(index);
    return servers === this.#founders ? null : servers;
  }

  configurationAt(index: LogIndex): Configuration {
    return this.#configurations.at(index);
  }

  /** The term of an entry. Null if the entry is compacted or not in the log yet. */
  termAt(index: LogIndex): Term | null {
    return this.#terms.at(index);
  }

  /**
   * Whether a log that ends with this entry is at least as new as this one. The log with the later last term is newer.
   * If both have the same last term, the longer one is newer (thesis section 3.6.1).
   */
  isUpToDate(lastIndex: LogIndex, lastTerm: Term): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.last);
  }

  lastAtMost(upTo: LogIndex, term: Term): LogIndex {
    return this.#terms.lastAtMost(upTo, term);
  }

  /**
   * Returns as many entries from memory as fit into both limits, but at least one. Null if they have to be read from
   * the disk.
   */
  cached(from: LogIndex, maxEntries: number, maxBytes: number): Entry[] | null {
    return this.#cache.slice(from, maxEntries, maxBytes);
  }

  /**
   * Appends `entries`, after removing all old entries at and after the index of the first one. `id` identifies the
   * append. Returns the index of the last removed entry, or null if none was removed. An append without entries only
   * serves to find out when all earlier appends are durable.
   */
  append(id: number, entries: readonly Entry[]): LogIndex | null {
    assert(id > (this.#pending.at(-1)?.id ?? this.#persistedId), `append ${id} is out of order`);
    const before = this.#terms;
    const configurationsBefore = this.#configurations;
    const first = entries[0];
    this.#terms = before.with(entries);
    this.#configurations = configurationsBefore.with(entries);
    const kept = first === undefined ? before.last : logIndex(first.index - 1);
    const replacedTo = kept < before.last ? before.last : null;
    if (replacedTo !== null) this.#replaceAfter(kept);
    for (const entry of entries) this.#cache.push(entry);
    this.#pending.push({
      id,
      before,
      configurationsBefore,
      first: first?.index ?? null,
      last: this.#terms.last,
    });
    return replacedTo;
  }

  #replaceAfter(kept: LogIndex): void {
    this.#cache.cutFrom(logIndex(kept + 1));
    this.#persisted = logIndex(Math.min(this.#persisted, kept));
    for (const append of this.#pending) append.last = logIndex(Math.min(append.last, kept));
  }

  /** Called when the append `id` and all earlier ones are durable. */
  markPersisted(id: number): void {
    for (let append = this.#pending[0]; append !== undefined && append.id <= id; append = this.#pending[0]) {
      this.#persisted = logIndex(Math.max(this.#persisted, append.last));
      this.#persistedId = append.id;
      this.#pending.shift();
    }
    assert(this.#persistedId === id, `append ${id} is not pending`);
  }

  /**
   * Undoes the append `id` and all later ones, and restores the entries that they had replaced. Returns the last index
   * that none of these appends had changed.
   */
  rollBack(id: number): LogIndex {
    const failed = this.#pending.findIndex((append) => append.id === id);
    const append = this.#pending[failed];
    assert(failed === 0 && append !== undefined, `append ${id} is not the oldest pending one`);
    let kept = append.before.last;
    for (const { first } of this.#pending) {
      if (first !== null) kept = logIndex(Math.min(kept, first - 1));
    }
    this.#cache.cutFrom(logIndex(kept + 1));
    const compactedTo = this.#terms.base;
    this.#terms = append.before.base < compactedTo ? append.before.compactedTo(compactedTo) : append.before;
    this.#configurations = append.configurationsBefore.compactedTo(compactedTo);
    this.#pending = [];
    this.#persisted = this.#terms.last;
    // The entries that the failed append had replaced are valid again.
    // Their payloads are no longer in memory, only on the disk.
    if (this.#cache.last !== this.#terms.last) this.#cache.clear();
    return kept;
  }

  /** Empties the log, which then continues after a durable snapshot. There must be no pending appends. */
  restartAfter({ index, term, servers }: SnapshotPosition): void {
    assert(this.#pending.length === 0, 'a snapshot must not replace pending appends');
    this.#terms = Terms.startingAt(index, term);
    this.#configurations = Configurations.startingWith(index, servers);
    this.#cache.clear();
    this.#persisted = index;
  }

  compactTo(index: LogIndex): void {
    assert(
      index <= this.#persisted,
      `can't compact the log up to ${index}, because only entries up to ${this.#persisted} are on the disk`,
    );
    this.#terms = this.#terms.compactedTo(index);
    this.#configurations = this.#configurations.compactedTo(index);
    for (let first = this.#cache.first; first !== null && first <= index; first = this.#cache.first) {
      this.#cache.shift();
    }
  }

  /**
   * Removes the oldest entries from the cache until it is within its limits. Entries after `settled` stay in the cache
   * because they are not committed. Entries that are not durable also stay, because they can't be read from the disk
   * yet.
   */
  trim(settled: LogIndex): void {
    const droppable = Math.min(settled, this.#persisted);
    while (this.#cache.count > this.#config.cachedEntries || this.#cache.bytes > this.#config.cachedBytes) {
      const first = this.#cache.first;
      if (first === null || first > droppable) return;
      this.#cache.shift();
    }
  }

  check(): void {
    this.#terms.check();
    this.#configurations.check(this.last);
    assert(
      this.#persisted >= this.base && this.#persisted <= this.last,
      'the last entry on the disk must be in the log',
    );
    assert(this.#cache.last === null || this.#cache.last === this.last, 'the cache must end with the last log entry');
    const first = this.#cache.first;
    assert(
      this.#persisted === this.last || (first !== null && first <= this.#persisted + 1),
      'entries that are not on the disk must be cached',
    );
    assert(first === null || first > this.base, 'compacted entries must not be cached');
    // Only checks the newest entries, because older ones were checked when they were appended.
    for (let index = Math.max(first ?? this.last + 1, this.last - CHECKED_ENTRIES); index <= this.last; index += 1) {
      const entry = this.#cache.at(logIndex(index));
      assert(
        entry?.index === index && entry.term === this.termAt(logIndex(index)),
        `the cache contains a wrong entry at ${index}`,
      );
    }
  }
}
