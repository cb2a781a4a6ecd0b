import { keepRecent } from '../../common/caches.ts';
import { type LogIndex, logIndex } from '../../common/units.ts';
import { pooledBytes } from '../../encoding/msgpack.ts';
import { storeLimits } from '../../store/limits.ts';
import { keyAfter } from '../../store/parts.ts';
import type { RangeOptions, StoreReads } from '../../store/port.ts';
import { withProgress } from '../jobs/job-fields.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { UntaggedRule } from '../settings/records.ts';
import { keyText, prefixRange, singleKey, tableKey } from './keys.ts';
import type { KnownRecords, TableReader, Visit } from './overlay.ts';
import { EMPTY_META, type StateMeta } from './state-meta.ts';
import { type RecordOf, rowOf, type Single, type SingleOf, singleRowOf, type Table } from './tables.ts';

const NAMES_PER_READ = 1_000;
/** A calendar with the workdays of two years takes about 50 kB. */
const CACHED_CALENDARS = 256;

/** Reads and decodes the records of a store or snapshot. */
export class StoredTables implements TableReader {
  protected readonly store: StoreReads;
  readonly #calendars = new Map<string, { readonly bytes: Uint8Array; readonly record: RecordOf<'calendars'> }>();

  constructor(store: StoreReads) {
    this.store = store;
  }

  get<Name extends Table>(table: Name, name: string): RecordOf<Name> | undefined {
    return this.read(table, name, (bytes, key) => this.decode(table, name, key, bytes));
  }

  /** Returns the records of a table whose keys start with `prefix`. The prefix must be empty or end in NUL. */
  list<Name extends Table>(table: Name, prefix = '', limit?: number): readonly RecordOf<Name>[] {
    const records: RecordOf<Name>[] = [];
    const range = { ...prefixRange(table, prefix), ...(limit === undefined ? {} : { limit }) };
    this.scanRange(table, range, (_, record) => records.push(record) > 0);
    return records;
  }

  scan<Name extends Table>(
    table: Name,
    prefix: string,
    visit: Visit<RecordOf<Name>>,
    from?: string | null,
    known?: KnownRecords<RecordOf<Name>>,
  ): void {
    const range = prefixRange(table, prefix);
    this.scanRange(table, from == null ? range : { ...range, from: tableKey(table, from) }, visit, known);
  }

  /** Like `scan`, for readers that only decode a part of most records. The bytes are valid until the next read. */
  scanEncoded<Name extends Table>(
    table: Name,
    prefix: string,
    visit: (bytes: Uint8Array, decode: () => RecordOf<Name>) => boolean,
    from = prefix,
  ): void {
    const range = { from: tableKey(table, from), to: prefixRange(table, prefix).to, isBorrowed: true };
    this.store.range(range, (key, bytes) => visit(bytes, () => this.decode(table, keyText(key), key, bytes)));
  }

  single<Name extends Single>(name: Name): SingleOf<Name> | undefined {
    return this.store.read(singleKey(name), singleRowOf(name).decode);
  }

  /** Yields the keys of a table that start with `prefix`, without holding all of them in memory. */
  *names(table: Table, prefix = ''): Generator<string, undefined> {
    const { to } = prefixRange(table, prefix);
    for (let from = prefix; ; ) {
      const names: string[] = [];
      const range = { from: tableKey(table, from), to, limit: NAMES_PER_READ, keysOnly: true };
      this.store.range(range, (key) => names.push(keyText(key)) > 0);
      yield* names;
      if (names.length < NAMES_PER_READ) return;
      from = `${names.at(-1)}\0`;
    }
  }

  /** Like `names`, for the bytes of the records. */
  *encoded(table: Table, prefix: string): Generator<Uint8Array, undefined> {
    const range = { ...prefixRange(table, prefix), limit: NAMES_PER_READ, isBorrowed: true };
    for (;;) {
      const records: Uint8Array[] = [];
      this.store.range({ ...range }, (key, bytes) => {
        records.push(pooledBytes(bytes));
        if (records.length === NAMES_PER_READ) range.from = keyAfter(key);
        return true;
      });
      yield* records;
      if (records.length < NAMES_PER_READ) return;
    }
  }

  /** Returns the index of the last log entry that was applied, or 0 if there is none. */
  appliedIndex(): LogIndex {
    return this.single('applied') ?? logIndex(0);
  }

  meta(): StateMeta {
    return this.single('counters') ?? EMPTY_META;
  }

  /** Returns where jobs without `tags` run, or null if this was never configured. */
  untagged(): UntaggedRule | null {
    return this.meta().untagged ?? this.single('initialUntagged') ?? null;
  }

  job(name: string): JobRecord | undefined {
    const settings = this.get('jobs', name);
    const progress = settings && this.get('progress', name);
    return progress && settings && withProgress(settings, progress);
  }

  /**
   * Returns undefined if the key is too long to be stored. Requests and job definitions can contain such names, and
   * the store would throw an error.
   */
  protected read<Value>(
    table: Table,
    name: string,
    decode: (bytes: Uint8Array, key: Uint8Array) => Value,
  ): Value | undefined {
    const key = tableKey(table, name);
    return key.length > storeLimits.storeKeyBytes ? undefined : this.store.read(key, (bytes) => decode(bytes, key));
  }

  protected scanRange<Name extends Table>(
    table: Name,
    range: RangeOptions,
    visit: Visit<RecordOf<Name>>,
    known?: KnownRecords<RecordOf<Name>>,
  ): void {
    this.store.range({ isBorrowed: true, ...range }, (key, bytes) => {
      const name = keyText(key);
      return visit(name, known?.(name) ?? this.decode(table, name, key, bytes));
    });
  }

  protected decode<Name extends Table>(table: Name, name: string, _key: Uint8Array, bytes: Uint8Array): RecordOf<Name> {
    return table === 'calendars' ? (this.#decodeCalendar(name, bytes) as RecordOf<Name>) : rowOf(table).decode(bytes);
  }

  /** Returns the same record for as long as a calendar doesn't change, so that `readCalendar` only reads it once. */
  #decodeCalendar(name: string, bytes: Uint8Array): RecordOf<'calendars'> {
    const known = this.#calendars.get(name);
    const isCurrent = known !== undefined && Buffer.compare(known.bytes, bytes) === 0;
    const current = isCurrent ? known : { bytes: new Uint8Array(bytes), record: rowOf('calendars').decode(bytes) };
    keepRecent(this.#calendars, name, current, CACHED_CALENDARS);
    return current.record;
  }
}
