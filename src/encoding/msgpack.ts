import { Decoder, Encoder } from '@msgpack/msgpack';
import type { Instant } from '../common/units.ts';
import { sortedKeys } from './bytes.ts';

/**
 * Size of the shared buffers for small keys and values that are written to a store. Creating a separate buffer for each
 * would take longer than writing it. Slices of a shared buffer must not be sent in messages, because the whole buffer
 * would be copied. They should also not be stored for long, because the whole buffer stays in memory as long as one of
 * its slices is referenced.
 */
const POOL_BYTES = 1 << 16;
/** Maximum size of a value in a shared buffer. Each longer value gets its own buffer. */
const LONGEST_PIECE_BYTES = POOL_BYTES / 8;

const utf8 = new TextEncoder();
let pool = new Uint8Array(POOL_BYTES);
let used = 0;

/** Ensures that the current buffer has space for this many bytes. */
function makeRoom(bytes: number): void {
  if (used + bytes <= POOL_BYTES) return;
  pool = new Uint8Array(POOL_BYTES);
  used = 0;
}

/** Returns a copy of `bytes` in a shared buffer. */
export function pooledBytes(bytes: Uint8Array): Uint8Array {
  const { length } = bytes;
  if (length > LONGEST_PIECE_BYTES) return bytes.slice();
  makeRoom(length);
  const piece = pool.subarray(used, used + length);
  piece.set(bytes);
  used += length;
  return piece;
}

/** Encodes a text as UTF-8, preceded by the byte `first`. Short texts are stored in a shared buffer. */
export function pooledText(first: number, text: string): Uint8Array {
  const most = 1 + text.length * 3;
  if (most > LONGEST_PIECE_BYTES) {
    const bytes = utf8.encode(`\0${text}`);
    bytes[0] = first;
    return bytes;
  }
  makeRoom(most);
  pool[used] = first;
  let end = used + 1;
  for (let at = 0; at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    if (code > 0x7f) {
      end = used + 1 + utf8.encodeInto(text, pool.subarray(used + 1)).written;
      break;
    }
    pool[end] = code;
    end += 1;
  }
  const piece = pool.subarray(used, end);
  used = end;
  return piece;
}

/**
 * Encoder and decoder are created once per thread, because they cache keys. 64-bit integers are represented as bigint.
 * JavaScript numbers that exceed 32 bits are encoded as floating-point numbers, which preserves their value.
 */
const encoder = new Encoder({ useBigInt64: true });
const decoder = new Decoder({ useBigInt64: true });

/** Values that can be encoded. */
export type Plain = null | boolean | number | bigint | string | Uint8Array | readonly Plain[] | PlainMap;
interface PlainMap {
  readonly [key: string]: Plain;
}

/** Encodes a value into its own buffer. */
export function encodePlain(value: Plain): Uint8Array {
  return encoder.encode(value);
}

/** Encodes a value for a store, using a shared buffer. */
export function encodeStored(value: Plain): Uint8Array {
  return pooledBytes(encoder.encodeSharedRef(value));
}

/**
 * Thrown if data doesn't have the expected format. If the log or the state contains such data, the node stops
 * (guarantee P6).
 */
export class DecodeError extends Error {
  override readonly name = 'DecodeError';
}

/**
 * Decodes the output of `encodePlain`. Byte arrays in the result are views of the input, so they must be copied to be
 * stored.
 */
export function decodePlain(bytes: Uint8Array): unknown {
  try {
    return decoder.decode(bytes);
  } catch (error) {
    throw new DecodeError(`not MessagePack: ${error instanceof Error ? error.message : String(error)}`);
  }
}

/** Reads the fields of a tuple one after the other and checks their types. */
export class FieldReader {
  readonly #fields: readonly unknown[];
  readonly #what: string;
  #at = 0;

  constructor(value: unknown, what: string) {
    if (!Array.isArray(value)) throw new DecodeError(`${what}: not a tuple`);
    this.#fields = value;
    this.#what = what;
  }

  /** Number of fields that haven't been read. If it isn't zero at the end, a later release has added fields. */
  get remaining(): number {
    return this.#fields.length - this.#at;
  }

  string(): string {
    const value = this.#next();
    return typeof value === 'string' ? value : this.#fail('a string', value);
  }

  number(): number {
    const value = this.#next();
    return typeof value === 'number' ? value : this.#fail('a number', value);
  }

  bigint(): bigint {
    const value = this.#next();
    return typeof value === 'bigint' ? value : this.#fail('a 64-bit integer', value);
  }

  boolean(): boolean {
    const value = this.#next();
    return typeof value === 'boolean' ? value : this.#fail('a boolean', value);
  }

  /** Returns the next byte array as a copy. A view would prevent the whole message from being garbage collected. */
  bytes(): Uint8Array {
    const value = this.#next();
    return value instanceof Uint8Array ? value.slice() : this.#fail('bytes', value);
  }

  oneOf<const Choices extends readonly string[]>(choices: Choices): Choices[number] {
    const value = this.#next();
    const choice = choices.find((candidate) => candidate === value);
    return choice ?? this.#fail(`one of ${choices.join(', ')}`, value);
  }

  nullable<Value>(read: (reader: FieldReader) => Value): Value | null {
    if (this.#fields[this.#at] === null) {
      this.#at += 1;
      return null;
    }
    return read(this);
  }

  /** Returns the next field without checking it. */
  plain(): unknown {
    return this.#next();
  }

  /** Returns all remaining fields. */
  rest(): readonly unknown[] {
    const fields = this.#fields.slice(this.#at);
    this.#at = this.#fields.length;
    return fields;
  }

  instant(): Instant {
    const value = this.#next();
    const [seconds, nanos]: readonly unknown[] = Array.isArray(value) ? value : [];
    if (typeof seconds === 'number' && typeof nanos === 'number') return [seconds, nanos];
    return this.#fail('an instant', value);
  }

  tuple(what: string): FieldReader {
    return new FieldReader(this.#next(), `${this.#what}.${what}`);
  }

  /** Reads a list. `read` is called once per item and must read one field. */
  list<Value>(read: (item: FieldReader) => Value): Value[] {
    const value = this.#next();
    if (!Array.isArray(value)) return this.#fail('a list', value);
    const items = new FieldReader(value, this.#what);
    return value.map(() => read(items));
  }

  /** Reads a map of strings, in the order in which it was written. */
  stringMap(): Record<string, string> {
    return this.#map((value) => (typeof value === 'string' ? value : this.#fail('a string', value)));
  }

  mapOfMaps(): Record<string, Record<string, string>> {
    return this.#map((value) => new FieldReader([value], this.#what).stringMap());
  }

  #map<Value>(read: (value: unknown) => Value): Record<string, Value> {
    const pairs = this.#next();
    if (!Array.isArray(pairs) || pairs.length % 2 !== 0) return this.#fail('a map', pairs);
    const map: Record<string, Value> = Object.create(null) as Record<string, Value>;
    for (let index = 0; index < pairs.length; index += 2) {
      const key: unknown = pairs[index];
      if (typeof key !== 'string') return this.#fail('a map key', key);
      map[key] = read(pairs[index + 1]);
    }
    return map;
  }

  #next(): unknown {
    if (this.#at >= this.#fields.length) throw new DecodeError(`${this.#what}: field ${this.#at} is missing`);
    const value = this.#fields[this.#at];
    this.#at += 1;
    return value;
  }

  #fail(expected: string, got: unknown): never {
    throw new DecodeError(`${this.#what}: expected ${expected} in field ${this.#at - 1}, but found ${typeof got}`);
  }
}

/**
 * Converts a map to a flat list of keys and values, sorted bytewise. This way, equal maps have the same encoding on
 * every node, and keys such as `__proto__` have no special effect.
 */
export function plainPairs<Value>(map: Readonly<Record<string, Value>>, write: (value: Value) => Plain): Plain[] {
  const pairs: Plain[] = [];
  for (const key of sortedKeys(map)) {
    const value = map[key];
    if (value !== undefined) pairs.push(key, write(value));
  }
  return pairs;
}

export const plainStringMap = (map: Readonly<Record<string, string>>): Plain => plainPairs(map, (value) => value);

export const plainMapOfMaps = (map: Readonly<Record<string, Readonly<Record<string, string>>>>): Plain =>
  plainPairs(map, plainStringMap);

export const plainNullable = <Value>(value: Value | null, write: (value: Value) => Plain): Plain =>
  value === null ? null : write(value);

/**
 * Reads selected values of an encoded tuple without decoding the others. It supports the types that occur in job
 * records: null, booleans, numbers, strings and tuples.
 */
export class PlainCursor {
  readonly #bytes: Uint8Array;
  #view: Buffer | undefined;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** Creating it takes longer than reading the result of a run, which doesn't need it. */
  get #buffer(): Buffer {
    this.#view ??= Buffer.from(this.#bytes.buffer, this.#bytes.byteOffset, this.#bytes.length);
    return this.#view;
  }

  /** Enters a tuple and returns its number of fields. */
  tuple(): number {
    const type = this.#unsigned(1);
    const count = this.#tupleCount(type);
    return count < 0 ? this.#fail('a tuple', type) : count;
  }

  string(): string {
    const type = this.#unsigned(1);
    const length = this.#stringLength(type);
    if (length < 0) return this.#fail('a string', type);
    const from = this.#pass(length);
    return this.#buffer.toString('utf8', from, this.#at);
  }

  number(): number {
    const type = this.#unsigned(1);
    if (type < 0x80) return type;
    if (type >= 0xe0) return type - 0x100;
    const length = numberLength(type);
    if (length < 0) return this.#fail('a number', type);
    if (type === FLOAT) return this.#float();
    return type < INT_8 ? this.#unsigned(length) : this.#buffer.readIntBE(this.#pass(length), length);
  }

  boolean(): boolean {
    const type = this.#unsigned(1);
    return type === TRUE || (type !== FALSE && this.#fail('a boolean', type));
  }

  /** If the next value is null, skips it and returns true. */
  isNull(): boolean {
    if (this.#bytes[this.#at] !== NULL) return false;
    this.#at += 1;
    return true;
  }

  get isAtEmptyTuple(): boolean {
    return this.#bytes[this.#at] === 0x90;
  }

  /** Skips the next value, and returns a view of its encoded bytes. */
  encoded(): Uint8Array {
    const from = this.#at;
    this.skip(1);
    return new Uint8Array(this.#bytes.buffer, this.#bytes.byteOffset + from, this.#at - from);
  }

  /** Skips the next value, and returns its encoded bytes as a string with one character per byte. */
  raw(): string {
    const from = this.#at;
    this.skip(1);
    return this.#buffer.toString('latin1', from, this.#at);
  }

  skip(values: number): void {
    for (let left = values; left > 0; left -= 1) {
      const type = this.#unsigned(1);
      if (type < 0x80 || type >= 0xe0 || type === NULL || type === FALSE || type === TRUE) continue;
      const length = Math.max(this.#stringLength(type), numberLength(type), this.#otherLength(type));
      if (length >= 0) {
        this.#pass(length);
        continue;
      }
      const count = this.#tupleCount(type);
      if (count < 0) this.#fail('known', type);
      left += count;
    }
  }

  /** Returns the length of a 64-bit integer or of a byte array, or -1 if the value is neither. */
  #otherLength(type: number): number {
    if (type === UINT_8 + 3 || type === INT_8 + 3) return 8;
    return type >= BYTES_8 && type < BYTES_8 + 3 ? this.#unsigned(1 << (type - BYTES_8)) : -1;
  }

  /** Returns the length of a tuple, or -1 if the value isn't one. */
  #tupleCount(type: number): number {
    if (type >= 0x90 && type <= 0x9f) return type & 0x0f;
    return type === 0xdc || type === 0xdd ? this.#unsigned(2 << (type - 0xdc)) : -1;
  }

  /** Returns the length of a string, or -1 if the value isn't one. */
  #stringLength(type: number): number {
    if (type >= 0xa0 && type <= 0xbf) return type & 0x1f;
    return type >= 0xd9 && type <= 0xdb ? this.#unsigned(1 << (type - 0xd9)) : -1;
  }

  #float(): number {
    floatBytes.setUint32(0, this.#unsigned(4));
    floatBytes.setUint32(4, this.#unsigned(4));
    return floatBytes.getFloat64(0);
  }

  #unsigned(length: number): number {
    let value = 0;
    const from = this.#pass(length);
    for (let at = from; at < this.#at; at += 1) value = value * 0x100 + (this.#bytes[at] ?? 0);
    return value;
  }

  /** Skips `length` bytes, and returns the position of the first skipped byte. */
  #pass(length: number): number {
    const from = this.#at;
    this.#at += length;
    if (this.#at > this.#bytes.length)
      throw new DecodeError(`the data ends within a value, after ${this.#bytes.length} bytes`);
    return from;
  }

  #fail(expected: string, type: number): never {
    throw new DecodeError(`before byte ${this.#at}: expected ${expected}, but found type ${type}`);
  }
}

const NULL = 0xc0;
const FALSE = 0xc2;
const TRUE = 0xc3;
const BYTES_8 = 0xc4;
const FLOAT = 0xcb;
const UINT_8 = 0xcc;
const INT_8 = 0xd0;

const floatBytes = new DataView(new ArrayBuffer(8));

/**
 * Returns the number of bytes that follow the type byte of a number. -1 if it isn't a number, or if the type byte
 * itself contains the number.
 */
function numberLength(type: number): number {
  if (type === FLOAT) return 8;
  if (type >= UINT_8 && type < UINT_8 + 3) return 1 << (type - UINT_8);
  return type >= INT_8 && type < INT_8 + 3 ? 1 << (type - INT_8) : -1;
}
