import type { LogIndex } from '../../common/units.ts';
import { count, listOf, nullable, record } from '../../encoding/shapes.ts';
import type { Change } from './changes.ts';
import { fields, type RecordCodec } from './table-row.ts';

/** The hash of all records in the state, as two independent unsigned 32-bit integers. */
export interface StateHash {
  readonly first: number;
  readonly second: number;
}

/** The hash of the state after a particular log entry. */
export interface StateMark {
  readonly index: LogIndex;
  readonly hash: StateHash;
  /** The digest of the decisions since the previous mark. Null if this server hasn't made all of them itself. */
  readonly decisions: number | null;
}

export const sameHash = (a: StateHash, b: StateHash): boolean => a.first === b.first && a.second === b.second;

/** Returns the hash as 16 hexadecimal digits, for messages. */
export const hashText = ({ first, second }: StateHash): string =>
  [first, second].map((half) => half.toString(16).padStart(8, '0')).join('');

/**
 * The sum of the hashes of all records (docs/internals/replicated-log.md). It doesn't depend on the order of the records. Two states with
 * the same sum are considered equal.
 */
export class RecordSum {
  #first = 0;
  #second = 0;

  constructor({ first, second }: StateHash = { first: 0, second: 0 }) {
    this.#first = first | 0;
    this.#second = second | 0;
  }

  get hash(): StateHash {
    return { first: this.#first >>> 0, second: this.#second >>> 0 };
  }

  /**
   * Returns the hash of one record: MurmurHash3 (x86, 32 bits) with two different seeds. The lengths of key and value are
   * included, so that moving bytes from one to the other changes the hash.
   */
  static of(key: Uint8Array, value: Uint8Array): RecordSum {
    const sum = new RecordSum(seeds);
    sum.#absorb(key);
    sum.#absorb(value);
    sum.#first = avalanche(sum.#first);
    sum.#second = avalanche(sum.#second);
    return sum;
  }

  add(other: RecordSum): void {
    this.#first = (this.#first + other.#first) | 0;
    this.#second = (this.#second + other.#second) | 0;
  }

  subtract(other: RecordSum): void {
    this.#first = (this.#first - other.#first) | 0;
    this.#second = (this.#second - other.#second) | 0;
  }

  #absorb(bytes: Uint8Array): void {
    const wholeWords = bytes.length & ~3;
    let first = this.#first;
    let second = this.#second;
    for (let at = 0; at < wholeWords; at += 4) {
      // Reads single bytes, because creating a `DataView` for a short array takes longer than the hash.
      const word = scramble(
        byteAt(bytes, at) |
          (byteAt(bytes, at + 1) << 8) |
          (byteAt(bytes, at + 2) << 16) |
          (byteAt(bytes, at + 3) << 24),
      );
      first = mix(first, word);
      second = mix(second, word);
    }
    let tail = 0;
    for (let at = bytes.length - 1; at >= wholeWords; at -= 1) tail = (tail << 8) | byteAt(bytes, at);
    tail = scramble(tail);
    this.#first = mix(first, tail) ^ bytes.length;
    this.#second = mix(second, tail) ^ bytes.length;
  }
}

const seeds: StateHash = { first: 0x2f0b4c47, second: 0x51d8a6e3 };

const byteAt = (bytes: Uint8Array, at: number): number => bytes[at] ?? 0;

function scramble(word: number): number {
  const product = Math.imul(word, 0xcc9e2d51);
  return Math.imul((product << 15) | (product >>> 17), 0x1b873593);
}

function mix(lane: number, word: number): number {
  const mixed = lane ^ word;
  return (Math.imul((mixed << 13) | (mixed >>> 19), 5) + 0xe6546b64) | 0;
}

function avalanche(lane: number): number {
  let mixed = Math.imul(lane ^ (lane >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return mixed ^ (mixed >>> 16);
}

/** The stored hash of the state. */
interface StateCheckRecord {
  readonly format: number;
  readonly hash: StateHash;
  /** Hashes of the state after recent log entries, oldest first. */
  readonly marks: readonly StateMark[];
  /** The digest of the decisions since the last mark. */
  readonly decisions: number | null;
}

const hash = record({ first: count(), second: count() });
const decisions = nullable(count());

export const stateCheck: RecordCodec<StateCheckRecord> = fields(
  record({ format: count(), hash, marks: listOf(record({ index: count<LogIndex>(), hash, decisions })), decisions }),
);

/** Adds the decisions among these changes to a digest: which attempts start or wait, which runs don't, and how runs end. */
export function digestDecisions(digest: number, changes: readonly Change[]): number {
  let sum = digest;
  const add = (kind: number, value: bigint): void => {
    sum = mix(sum, scramble(Number(BigInt.asUintN(32, value)) ^ kind));
  };
  for (const change of changes) {
    if (change.type === 'attemptOpened') add(1 << 28, change.start.stamp);
    else if (change.type === 'workOpened') add(2 << 28, change.work.stamp);
    else if (change.type === 'launchNoted') add(3 << 28, BigInt(Math.trunc(change.note.toMs)));
    else if (change.type === 'launchEnded' && change.isCorrection !== true)
      add(change.status.length << 24, change.runStamp);
  }
  return sum >>> 0;
}
