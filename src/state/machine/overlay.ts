import type { JobName } from '../../common/units.ts';
import { compareBytewise } from '../../encoding/bytes.ts';
import { jobLimits } from '../jobs/limits.ts';
import type { RecordOf, Single, SingleOf, Table } from './tables.ts';

export const limits = {
  /** Number of decoded records cached per table. The end of an attempt needs the same records as its start. */
  keptRecords: 4_096,
} as const;

/** Receives entries in key order. Returns false to stop. */
export type Visit<Value> = (key: string, value: Value) => boolean;

/** Returns the stored record with this key if the caller already has it, so that it needn't be decoded again. */
export type KnownRecords<Value> = (key: string) => Value | undefined;

/** Reads the stored records of the state. */
export interface TableReader {
  get<Name extends Table>(table: Name, key: string): RecordOf<Name> | undefined;
  /** Visits the entries whose keys start with `prefix`, in order. With `from`, starts at that key. */
  scan<Name extends Table>(
    table: Name,
    prefix: string,
    visit: Visit<RecordOf<Name>>,
    from?: string | null,
    known?: KnownRecords<RecordOf<Name>>,
  ): void;
  single<Name extends Single>(name: Name): SingleOf<Name> | undefined;
}

/**
 * `read`: the record before this batch of commands. Undefined if there was none, or if nothing has read it during the
 * batch. `after`: the new record, or null if it is deleted. `isNew`: the key is certainly not stored yet.
 */
export interface RecordChange<Value> {
  readonly key: string;
  readonly read: Value | undefined;
  readonly after: Value | null;
  readonly isNew: boolean;
}

/** All changes that a batch of commands has made. They are written to the store in one transaction. */
export interface OverlayChanges {
  readonly tables: { readonly [Name in Table]?: readonly RecordChange<RecordOf<Name>>[] };
  readonly singles: { readonly [Name in Single]?: SingleOf<Name> };
}

/** The stored state combined with the changes of the current batch of commands, which aren't stored yet. */
export class Overlay {
  readonly #reader: TableReader;
  readonly #tables: { readonly [Name in Table]?: OverlayTable<RecordOf<Name>> } = {};
  readonly #list: { readonly name: Table; readonly table: Pick<OverlayTable<unknown>, 'isUntouched' | 'drain'> }[] = [];
  #singles: { readonly [Name in Single]?: SingleOf<Name> } = {};

  constructor(reader: TableReader) {
    this.#reader = reader;
  }

  /**
   * Returns a table. `isKept` determines whether a record is cached after it was written. Only the function that is
   * passed in the first call for each table is used.
   */
  table<Name extends Table>(name: Name, isKept?: (value: RecordOf<Name>) => boolean): OverlayTable<RecordOf<Name>> {
    const known: OverlayTable<RecordOf<Name>> | undefined = this.#tables[name];
    if (known !== undefined) return known;
    const reader = this.#reader;
    const table = new OverlayTable<RecordOf<Name>>(
      {
        get: (key) => reader.get(name, key),
        scan: (prefix, visit, from, known) => reader.scan(name, prefix, visit, from, known),
      },
      isKept,
    );
    Object.assign(this.#tables, { [name]: table });
    this.#list.push({ name, table });
    return table;
  }

  single<Name extends Single>(name: Name): SingleOf<Name> | undefined {
    return this.#singles[name] ?? this.#reader.single(name);
  }

  setSingle<Name extends Single>(name: Name, value: SingleOf<Name>): void {
    Object.assign(this.#singles, { [name]: value });
  }

  /** Returns all changes since the last call. They must be written to the store before the overlay is used again. */
  drain(): OverlayChanges {
    const singles = this.#singles;
    this.#singles = {};
    const tables: Record<string, unknown> = {};
    for (const { name, table } of this.#list) {
      // Most commands use only a few of the tables.
      if (table.isUntouched) continue;
      const changes = table.drain();
      if (changes.length > 0) tables[name] = changes;
    }
    return { tables, singles };
  }

  /** Frees cached records. */
  forgetKept(): void {
    for (const table of Object.values(this.#tables)) table.forgetKept();
  }
}

interface CommittedTable<Value> {
  get(key: string): Value | undefined;
  scan(prefix: string, visit: Visit<Value>, from: string | null, known?: KnownRecords<Value>): void;
}

/** A set of keys in key order. */
class SortedKeys {
  readonly #keys: string[] = [];
  /** Increases with each change of the set, so that cursors notice the change. */
  #version = 0;

  add(key: string): void {
    const at = this.#positionOf(key);
    if (at === this.#keys.length) this.#keys.push(key);
    else this.#keys.splice(at, 0, key);
    this.#version += 1;
  }

  delete(key: string): void {
    this.#keys.splice(this.#positionOf(key), 1);
    this.#version += 1;
  }

  clear(): void {
    this.#keys.length = 0;
    this.#version += 1;
  }

  /**
   * Returns a cursor for the keys with this prefix, starting at the key `from`. The set may be changed while the cursor
   * is in use.
   */
  cursor(prefix: string, from: string): KeyCursor {
    let at = this.#positionOf(from);
    let version = this.#version;
    let last = '';
    const next = (): string | undefined => {
      if (version !== this.#version) {
        version = this.#version;
        at = this.#positionOf(last === '' ? from : last);
        if (this.#keys[at] === last) at += 1;
      }
      return this.#keys[at];
    };
    return {
      takeBefore(end) {
        const key = next();
        if (key?.startsWith(prefix) !== true || (end !== null && compareBytewise(key, end) >= 0)) return null;
        last = key;
        at += 1;
        return key;
      },
      skip(key) {
        if (next() === key) at += 1;
        last = key;
      },
    };
  }

  /** Returns the position of `key` or, if the set doesn't contain it, that of the next key. */
  #positionOf(key: string): number {
    let low = 0;
    let high = this.#keys.length;
    // Checks the end first, because new keys usually belong there.
    if (high === 0 || compareBytewise(this.#keys[high - 1] ?? '', key) < 0) return high;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareBytewise(this.#keys[middle] ?? '', key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

interface KeyCursor {
  /** Returns the next key if it comes before `end`, otherwise null. If `end` is null, there is no such limit. */
  takeBefore(end: string | null): string | null;
  /** Continues after this key. Call this only when `takeBefore` has returned all earlier keys. */
  skip(key: string): void;
}

/** A record that a batch has read or changed. If it was only read, `after` is undefined. */
interface UsedRecord<Value> extends Pick<RecordChange<Value>, 'key' | 'read' | 'isNew'> {
  after: Value | null | undefined;
}

const isChanged = <Value>(used: UsedRecord<Value>): used is UsedRecord<Value> & RecordChange<Value> =>
  used.after !== undefined;

/** One table of an overlay. */
export class OverlayTable<Value> {
  readonly #committed: CommittedTable<Value>;
  /**
   * The records that this batch has read or changed, so that a job that starts and ends in the same batch is decoded only
   * once.
   */
  #used = new Map<string, UsedRecord<Value>>();
  /** The keys of all records that this batch has added or replaced. */
  readonly #written = new SortedKeys();
  /** Recently written records, oldest first. Most reads are for one of these. */
  readonly #kept = new Map<string, Value>();
  readonly #isKept: (value: Value) => boolean;
  /**
   * A batch may delete the first entries with a key prefix, for example if each new run of a job deletes the job's
   * oldest attempt. This maps each prefix to the last of these deleted entries, so that scans can start after it.
   * Skipping all deleted entries in every scan would take quadratic time.
   */
  readonly #deletedUpTo = new Map<string, string>();
  /**
   * Whether the store contains entries of this table. Null if this wasn't checked during this batch. If there are none,
   * scans can be skipped, for example when 100,000 jobs are created while no job is running.
   */
  #hasCommitted: boolean | null = null;

  constructor(committed: CommittedTable<Value>, isKept: (value: Value) => boolean = () => true) {
    this.#committed = committed;
    this.#isKept = isKept;
  }

  /** Whether nothing was read or changed since the last `drain`. */
  get isUntouched(): boolean {
    return this.#used.size === 0 && this.#hasCommitted === null;
  }

  forgetKept(): void {
    this.#kept.clear();
  }

  get(key: string): Value | undefined {
    const used = this.#used.get(key);
    if (used !== undefined) return used.after === undefined ? used.read : (used.after ?? undefined);
    const read = this.#kept.get(key) ?? this.#committed.get(key);
    this.#used.set(key, { key, read, after: undefined, isNew: false });
    return read;
  }

  /** Stores a record whose key can't be in use, for example because it contains a new stamp. */
  add(key: string, value: Value): void {
    if (!this.#used.has(key)) this.#used.set(key, { key, read: undefined, after: undefined, isNew: true });
    this.put(key, value);
  }

  /** `before` is the current record, if the caller knows it. */
  put(key: string, value: Value, before?: Value): void {
    const earlier = this.#change(key, value, before);
    if (earlier === null) this.#deletedUpTo.clear();
    if (earlier === undefined || earlier === null) this.#written.add(key);
  }

  /** `before` is the current record, if the caller knows it. */
  delete(key: string, before?: Value): void {
    const earlier = this.#change(key, null, before);
    if (earlier !== undefined && earlier !== null) this.#written.delete(key);
  }

  /** Returns the record's previous change in this batch. Undefined if there was none. */
  #change(key: string, after: Value | null, before: Value | undefined): Value | null | undefined {
    const used = this.#used.get(key);
    if (used === undefined) {
      this.#used.set(key, { key, read: before, after, isNew: false });
      return undefined;
    }
    const earlier = used.after;
    used.after = after;
    return earlier;
  }

  /**
   * Visits the entries with this prefix, in key order, until `visit` returns false. The order must not depend on which
   * entries are already stored, because servers apply the same log in batches of different sizes and must still get the
   * same state. `visit` may change the table. With `from`, starts at that key.
   */
  visit(prefix: string, visit: Visit<Value>, from: string | null = null): void {
    const written = this.#written.cursor(prefix, from ?? prefix);
    const visitWrittenBefore = (end: string | null): boolean => {
      for (let key = written.takeBefore(end); key !== null; key = written.takeBefore(end)) {
        const value = this.#used.get(key)?.after;
        if (value !== undefined && value !== null && !visit(key, value)) return false;
      }
      return true;
    };
    const isDone = this.#visitCommitted(prefix, from, (key, value) => {
      if (!visitWrittenBefore(key)) return false;
      written.skip(key);
      return value === null || visit(key, value);
    });
    if (isDone) visitWrittenBefore(null);
  }

  /**
   * Visits the stored entries in key order, starting at the key `from`, until `visit` returns false. Entries that this
   * batch has changed are passed with their new value. Entries that it has added or deleted are left out.
   */
  visitFrom(from: string, visit: Visit<Value>): void {
    const follow = (key: string, committed: Value): boolean => {
      const change = this.#used.get(key)?.after;
      return change === null || visit(key, change ?? committed);
    };
    this.#committed.scan('', follow, from);
  }

  /**
   * Visits the stored entries with this prefix, each with its value after the changes of this batch, or null if it was
   * deleted. Returns false if `visit` has stopped the scan.
   */
  #visitCommitted(prefix: string, from: string | null, visit: (key: string, value: Value | null) => boolean): boolean {
    this.#hasCommitted ??= this.#findCommitted();
    if (!this.#hasCommitted) return true;
    let goOn = true;
    let isFront = from === null;
    const follow = (key: string, value: Value): boolean => {
      const change = this.#used.get(key)?.after;
      isFront &&= change === null;
      if (isFront) this.#deletedUpTo.set(prefix, key);
      goOn = visit(key, change === undefined ? value : change);
      return goOn;
    };
    const known = (key: string): Value | undefined => this.#used.get(key)?.read ?? this.#kept.get(key);
    this.#committed.scan(prefix, follow, from ?? this.#deletedUpTo.get(prefix) ?? null, known);
    return goOn;
  }

  #findCommitted(): boolean {
    let isFound = false;
    const stop = (): boolean => {
      isFound = true;
      return false;
    };
    this.#committed.scan('', stop, null);
    return isFound;
  }

  /** Returns the changes of this batch so far. */
  changes(): readonly RecordChange<Value>[] {
    return [...this.#used.values()].filter(isChanged);
  }

  /**
   * Returns the changes in the order in which the records were first used. They must be written to the store before the
   * table is used again.
   */
  drain(): readonly RecordChange<Value>[] {
    const changes = this.changes();
    for (const { key, after } of changes) {
      this.#kept.delete(key);
      if (after !== null && this.#isKept(after)) this.#kept.set(key, after);
    }
    dropOldest(this.#kept, limits.keptRecords);
    // After `clear`, the map's former table would keep all records of the batch alive until the next full collection.
    this.#used = new Map();
    this.#written.clear();
    if (this.#deletedUpTo.size > 0) this.#deletedUpTo.clear();
    this.#hasCommitted = null;
    return changes;
  }
}

/** Deletes the entries that were added first, until at most `size` remain. */
export function dropOldest(cache: Map<string, unknown>, size: number): void {
  for (const oldest of cache.keys()) {
    if (cache.size <= size) return;
    cache.delete(oldest);
  }
}

/** An index of the jobs that refer to each calendar or secret. It must be updated with each change of a job. */
export class JobReferenceIndex {
  /** Keys have the form `<calendar or secret>\0<job>`. */
  readonly #users: OverlayTable<true>;

  constructor(overlay: Overlay, table: 'calendarUsers' | 'secretUsers') {
    this.#users = overlay.table(table, () => false);
  }

  of(name: string): readonly JobName[] {
    const prefix = `${name}\0`;
    const users: JobName[] = [];
    this.#users.visit(prefix, (key) => users.push(key.slice(prefix.length) as JobName) > 0);
    return users;
  }

  /** Updates the index when the references of a job change. */
  changed(job: JobName, before: readonly string[], after: readonly string[]): void {
    for (const key of keysOf(job, before)) this.#users.delete(key);
    for (const key of keysOf(job, after)) this.#users.put(key, true);
  }
}

/**
 * Returns the keys for these references. Ignores overlong names, which wouldn't fit into a key. Clients may send any
 * text, but no calendar or secret can have such a name.
 */
const keysOf = (job: JobName, names: readonly string[]): readonly string[] =>
  [...new Set(names)].filter((name) => name.length <= jobLimits.jobNameBytes / 2).map((name) => `${name}\0${job}`);
