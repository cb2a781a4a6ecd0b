import { measureAfter, recordBytesOf, type SnapshotRecord } from '../../src/store/parts.ts';
import type { StoreReads } from '../../src/store/port.ts';
import { snapshotLimits } from './limits.ts';

/** How far each server has read one snapshot. */
export class SnapshotProgress {
  readonly #records: StoreReads;
  /** The key is null for this server's own `log` actor. */
  readonly #readers = new Map<string | null, { readonly last: Uint8Array; readonly bytes: number }>();
  #totalBytes = 0;
  /** The last key that `#totalBytes` includes. Null when the total is complete. */
  #measuredTo: Uint8Array | null = Uint8Array.of(0);

  constructor(records: StoreReads) {
    this.#records = records;
  }

  /** Adds one part to the total size. Returns whether there may be more. */
  measureNext(): boolean {
    if (this.#measuredTo === null) return false;
    const { bytes, last } = measureAfter(this.#records, this.#measuredTo, snapshotLimits.snapshotPartBytes);
    this.#totalBytes += bytes;
    this.#measuredTo = last;
    return last !== null;
  }

  /** Returns whether the server has come further than before. One with a full disk begins again and again. */
  add(server: string | null, part: readonly SnapshotRecord[]): boolean {
    const known = this.#readers.get(server);
    const last = part.at(-1)?.key;
    if (last === undefined || (known !== undefined && Buffer.compare(last, known.last) <= 0)) return false;
    this.#readers.set(server, { last, bytes: (known?.bytes ?? 0) + recordBytesOf(part) });
    return true;
  }

  /** 0 until the total size is known. */
  percentOf(server: string): number {
    const bytes = this.#readers.get(server)?.bytes ?? 0;
    return this.#measuredTo === null ? Math.min(100, Math.floor((100 * bytes) / this.#totalBytes)) : 0;
  }
}
