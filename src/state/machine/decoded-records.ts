import { keepRecent } from '../../common/caches.ts';

const limits = {
  /** Number of records. A job on 2,000 nodes fits, and they need a few megabytes. */
  records: 4_096,
  /** Of larger records, such as a job with thousands of children, only the latest ones are kept. */
  recordBytes: 2_048,
  largeRecords: 128,
  /**
   * When it is full, it is only emptied after this many other records were read. A page that reads more than fits would
   * otherwise replace all of them each time, which costs more than decoding them.
   */
  refusedRecords: 100_000,
} as const;

interface Decoded {
  readonly bytes: Uint8Array;
  readonly record: unknown;
}

/**
 * An open page reads the same records after each event, and few of them have changed. Comparing their bytes is much faster
 * than decoding them, and never returns an outdated record.
 */
export class DecodedRecords {
  readonly #records = new Map<string, Decoded>();
  readonly #large = new Map<string, Decoded>();
  #refused = 0;

  /** `bytes` may be reused after the call. */
  decode<Value>(key: string, bytes: Uint8Array, decode: () => Value): Value {
    const isLarge = bytes.length > limits.recordBytes;
    const known = (isLarge ? this.#large : this.#records).get(key);
    if (known !== undefined && Buffer.compare(known.bytes, bytes) === 0) return known.record as Value;
    const record = decode();
    if (isLarge) keepRecent(this.#large, key, { bytes: new Uint8Array(bytes), record }, limits.largeRecords);
    else if (known === undefined && this.#records.size === limits.records) this.#refuse();
    else this.#records.set(key, { bytes: new Uint8Array(bytes), record });
    return record;
  }

  #refuse(): void {
    this.#refused += 1;
    if (this.#refused < limits.refusedRecords) return;
    this.#refused = 0;
    this.#records.clear();
  }
}
