import { DecodeError } from '../../encoding/msgpack.ts';
import { isHashedKey, singleKey } from './keys.ts';
import { RecordSum } from './state-hash.ts';
import type { RecordWrite } from './state-writes.ts';
import { StoredTables } from './stored-tables.ts';
import { hasValidChecksum } from './table-row.ts';
import { type RecordOf, rowOf, type Single, type SingleOf, singleRowOf, type Table } from './tables.ts';

export const limits = {
  /** Number of hashes that are remembered for each table. Each takes about 150 bytes. */
  knownHashes: 8_192,
} as const;

/**
 * Reads the records for the state machine. It throws `DecodeError` instead of returning a record whose checksum is wrong.
 *
 * When a record is replaced, its hash must be subtracted from the hash of the state. Commands have usually just read or
 * written that record, so this class remembers its hash, and the record isn't read again.
 */
export class RecordReader extends StoredTables {
  /** The hashes of stored records, by table and name. Null for a record that doesn't exist. */
  readonly #known = new Map<RecordWrite['table'], Map<string, RecordSum | null>>();

  override get<Name extends Table>(table: Name, name: string): RecordOf<Name> | undefined {
    const record = super.get(table, name);
    if (record === undefined && rowOf(table).isHashed) this.#remember(table, name, null);
    return record;
  }

  override single<Name extends Single>(name: Name): SingleOf<Name> | undefined {
    const key = singleKey(name);
    return this.store.read(key, (bytes) => {
      this.#remember('singles', name, RecordSum.of(key, bytes));
      return singleRowOf(name).decode(bytes);
    });
  }

  /** Adds to `sum` how this write changes the hash of the state. The write must be stored before the next read. */
  addWrite(sum: RecordSum, { table, name, key, value, isNew }: RecordWrite): void {
    if (!isHashedKey(key)) return;
    const known = isNew ? null : this.#known.get(table)?.get(name);
    const before = known === undefined ? this.store.read(key, (bytes) => RecordSum.of(key, bytes)) : known;
    const after = value === null ? null : RecordSum.of(key, value);
    if (before != null) sum.subtract(before);
    if (after !== null) sum.add(after);
    this.#remember(table, name, after);
  }

  /** Frees the remembered hashes. */
  forget(): void {
    this.#known.clear();
  }

  protected override decode<Name extends Table>(
    table: Name,
    name: string,
    key: Uint8Array,
    bytes: Uint8Array,
  ): RecordOf<Name> {
    const { hasChecksum, isHashed, decode } = rowOf(table);
    if (hasChecksum === true && !hasValidChecksum(bytes))
      throw new DecodeError(`the stored record of job ${name.split('\0')[0]} is damaged, so the job is not started`);
    if (isHashed) this.#remember(table, name, RecordSum.of(key, bytes));
    return decode(bytes);
  }

  #remember(table: RecordWrite['table'], name: string, hash: RecordSum | null): void {
    const known = this.#known.get(table);
    if (known === undefined || known.size >= limits.knownHashes) this.#known.set(table, new Map([[name, hash]]));
    else known.set(name, hash);
  }
}
