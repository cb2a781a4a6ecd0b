import { assert } from '../../../src/common/assert.ts';
import { isHashedKey, singleKey } from '../../../src/state/machine/keys.ts';
import { hashText, RecordSum, sameHash, stateCheck } from '../../../src/state/machine/state-hash.ts';
import type { StoreWrite } from '../../../src/store/port.ts';
import type { Tally } from './tally.ts';

const textOf = (key: Uint8Array): string => Buffer.from(key).toString('latin1');
/** The key under which the state stores its own hash. */
const hashKey = textOf(singleKey('check'));

/**
 * Computes the hash of the state from everything that is written, to compare it with the hash that the state stores
 * (P6).
 */
export class KeptSum {
  readonly #sum = new RecordSum();
  /** The current value of each hashed record, by key. */
  readonly #records = new Map<string, Uint8Array>();
  /** The hash that the state has stored. Null if it hasn't been stored since the last comparison. */
  #kept: Uint8Array | null = null;

  take({ key, value }: StoreWrite): void {
    const text = textOf(key);
    if (text === hashKey) this.#kept = value;
    if (!isHashedKey(key)) return;
    const before = this.#records.get(text);
    if (before !== undefined) this.#sum.subtract(RecordSum.of(key, before));
    if (value === null) {
      this.#records.delete(text);
    } else {
      this.#records.set(text, value);
      this.#sum.add(RecordSum.of(key, value));
    }
  }

  check(tally: Tally): void {
    if (this.#kept === null) return;
    const { hash } = stateCheck.decode(this.#kept);
    this.#kept = null;
    const summed = this.#sum.hash;
    assert(sameHash(hash, summed), `P6: the state keeps the hash ${hashText(hash)}, and holds ${hashText(summed)}`);
    tally.count('P6: hash of the state compared right after the event that wrote it');
  }
}
