import { type LogIndex, logIndex } from '../../common/units.ts';
import { encodeFields, openFields } from './table-row.ts';

/**
 * Increase this if a release encodes the same state differently. Hashes of different formats are not compared. A new
 * field that is omitted while it has its default value doesn't require this.
 */
export const STATE_HASH_FORMAT = 2;

/** The hash of all records in the state, as two independent unsigned 32-bit integers. */
export interface StateHash {
  readonly first: number;
  readonly second: number;
}

/** The hash of the state after a particular log entry. */
export interface StateMark {
  readonly index: LogIndex;
  readonly hash: StateHash;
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

  add(key: Uint8Array, value: Uint8Array): void {
    hashRecord(key, value);
    this.#first = (this.#first + firstLane) | 0;
    this.#second = (this.#second + secondLane) | 0;
  }

  remove(key: Uint8Array, value: Uint8Array): void {
    hashRecord(key, value);
    this.#first = (this.#first - firstLane) | 0;
    this.#second = (this.#second - secondLane) | 0;
  }

  addSum(other: RecordSum): void {
    this.#first = (this.#first + other.#first) | 0;
    this.#second = (this.#second + other.#second) | 0;
  }
}

/**
 * Results of the last call to `hashRecord`. They are global variables because the function is called for every write,
 * and returning an object would take as long as computing the hash.
 */
let firstLane = 0;
let secondLane = 0;

/**
 * Returns the hash (8 bytes) of the record that was last added to or removed from a `RecordSum`. This avoids hashing
 * the record again, which would be the most expensive part of a run here.
 */
export function latestRecordHash(): Uint8Array {
  const [first, second] = [firstLane, secondLane];
  // `Uint8Array` only stores the lowest byte of each value.
  return Uint8Array.of(
    first >>> 24,
    first >>> 16,
    first >>> 8,
    first,
    second >>> 24,
    second >>> 16,
    second >>> 8,
    second,
  );
}

/**
 * MurmurHash3 (x86, 32 bits) with two different seeds. The lengths of key and value are included, so that moving bytes
 * from one to the other changes the hash.
 */
function hashRecord(key: Uint8Array, value: Uint8Array): void {
  firstLane = 0x2f0b4c47;
  secondLane = 0x51d8a6e3;
  absorb(key);
  absorb(value);
  firstLane = avalanche(firstLane);
  secondLane = avalanche(secondLane);
}

function absorb(bytes: Uint8Array): void {
  const wholeWords = bytes.length & ~3;
  let first = firstLane;
  let second = secondLane;
  for (let at = 0; at < wholeWords; at += 4) {
    // Reads single bytes, because creating a `DataView` for a short array takes longer than the hash.
    const word = scramble(
      byteAt(bytes, at) | (byteAt(bytes, at + 1) << 8) | (byteAt(bytes, at + 2) << 16) | (byteAt(bytes, at + 3) << 24),
    );
    first = mix(first, word);
    second = mix(second, word);
  }
  let tail = 0;
  for (let at = bytes.length - 1; at >= wholeWords; at -= 1) tail = (tail << 8) | byteAt(bytes, at);
  tail = scramble(tail);
  firstLane = mix(first, tail) ^ bytes.length;
  secondLane = mix(second, tail) ^ bytes.length;
}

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
}

export const encodeStateCheck = ({ format, hash, marks }: StateCheckRecord): Uint8Array =>
  encodeFields([format, hash.first, hash.second, marks.map((mark) => [mark.index, mark.hash.first, mark.hash.second])]);

export function decodeStateCheck(bytes: Uint8Array): StateCheckRecord {
  const reader = openFields(bytes, 'check');
  return {
    format: reader.number(),
    hash: { first: reader.number(), second: reader.number() },
    marks: reader.list((field) => {
      const mark = field.tuple('mark');
      return { index: logIndex(mark.number()), hash: { first: mark.number(), second: mark.number() } };
    }),
  };
}
