/**
 * Implements the part of Go's encoding/gob that plugins need: structs, maps, strings, bytes, integers and booleans. The
 * encoder describes each type before its first value. The decoder matches fields by name.
 */
export type GobValue =
  | boolean
  | bigint
  | string
  | Uint8Array
  | readonly GobValue[]
  | ReadonlyMap<string, GobValue>
  | { readonly [field: string]: GobValue };

/** Predefined type ids. */
const BOOL = 1;
const INT = 2;
const UINT = 3;
const BYTES = 5;
const STRING = 6;
/** The first id for types that are described in the stream. Lower ids are reserved for predefined types. */
const FIRST_OWN = 65;

export type GobType =
  | 'bool'
  | 'int'
  | 'uint'
  | 'bytes'
  | 'string'
  | { readonly map: readonly [key: GobType, element: GobType] }
  | { readonly name: string; readonly fields: Readonly<Record<string, GobType>> };

const basic = { bool: BOOL, int: INT, uint: UINT, bytes: BYTES, string: STRING } as const;

/** Writes a single message, without its length prefix. */
class GobWriter {
  readonly #parts: Uint8Array[] = [];

  uint(value: number | bigint): void {
    const number = BigInt(value);
    if (number < 128n) {
      this.#parts.push(Uint8Array.of(Number(number)));
      return;
    }
    const digits = number.toString(16);
    const bytes = Buffer.from(digits.length % 2 === 0 ? digits : `0${digits}`, 'hex');
    // A number above 127 is written as its length in bytes (negated), followed by its bytes.
    this.#parts.push(Uint8Array.of(256 - bytes.length), bytes);
  }

  int(value: number | bigint): void {
    const number = BigInt(value);
    this.uint(number < 0n ? (~number << 1n) | 1n : number << 1n);
  }

  bytes(value: Uint8Array): void {
    this.uint(value.length);
    this.#parts.push(value);
  }

  string(value: string): void {
    this.bytes(Buffer.from(value));
  }

  finish(): Uint8Array {
    const body = Buffer.concat(this.#parts);
    const length = new GobWriter();
    length.uint(body.length);
    return Buffer.concat([...length.#parts, body]);
  }
}

/** Encodes values for one stream. */
export class GobEncoder {
  readonly #known = new Map<GobType, number>();
  #next = FIRST_OWN;

  /** Encodes a value, preceded by descriptions of types that haven't been sent yet. */
  encode(type: GobType, value: GobValue): Uint8Array {
    const messages: Uint8Array[] = [];
    const id = this.#idOf(type, messages);
    const writer = new GobWriter();
    writer.int(id);
    // Values that aren't structs are encoded like a struct with a single field.
    if (typeof type === 'string' || 'map' in type) writer.uint(0);
    this.#write(writer, type, value);
    return Buffer.concat([...messages, writer.finish()]);
  }

  #idOf(type: GobType, messages: Uint8Array[]): number {
    if (typeof type === 'string') return basic[type];
    const known = this.#known.get(type);
    if (known !== undefined) return known;
    const id = this.#next;
    this.#next += 1;
    this.#known.set(type, id);
    const writer = new GobWriter();
    writer.int(-id);
    if ('map' in type) {
      const [key, element] = type.map.map((part) => this.#idOf(part, messages));
      // A map type is described in field 4 of a type description. This field starts with the values that all
      // descriptions have in common.
      writer.uint(4);
      writeCommon(writer, '', id);
      writer.uint(1);
      writer.int(key ?? 0);
      writer.uint(1);
      writer.int(element ?? 0);
    } else {
      const fields = Object.entries(type.fields).map(([name, part]) => [name, this.#idOf(part, messages)] as const);
      writer.uint(3);
      writeCommon(writer, type.name, id);
      if (fields.length > 0) {
        writer.uint(1);
        writer.uint(fields.length);
      }
      for (const [name, fieldId] of fields) {
        writer.uint(1);
        writer.string(name);
        writer.uint(1);
        writer.int(fieldId);
        writer.uint(0);
      }
    }
    writer.uint(0);
    writer.uint(0);
    messages.push(writer.finish());
    return id;
  }

  #write(writer: GobWriter, type: GobType, value: GobValue): void {
    if (typeof type === 'object' && 'map' in type && value instanceof Map) {
      writer.uint(value.size);
      for (const [key, element] of value) {
        this.#write(writer, type.map[0], key);
        this.#write(writer, type.map[1], element);
      }
    } else if (typeof type === 'object' && 'fields' in type) this.#writeStruct(writer, type.fields, value);
    else if (typeof value === 'boolean') writer.uint(value ? 1 : 0);
    else if (typeof value === 'bigint') writer[type === 'int' ? 'int' : 'uint'](value);
    else if (typeof value === 'string') writer.string(value);
    else if (value instanceof Uint8Array) writer.bytes(value);
    else throw new Error(`the type ${JSON.stringify(type)} can't be written as gob data`);
  }

  /**
   * Fields with zero values are omitted. Each field starts with its number, relative to the number of the previous
   * field.
   */
  #writeStruct(writer: GobWriter, fields: Readonly<Record<string, GobType>>, value: GobValue): void {
    let last = -1;
    for (const [index, [name, type]] of Object.entries(fields).entries()) {
      const field = (value as Readonly<Record<string, GobValue>>)[name];
      if (field === undefined || isZero(field)) continue;
      writer.uint(index - last);
      this.#write(writer, type, field);
      last = index;
    }
    writer.uint(0);
  }
}

function writeCommon(writer: GobWriter, name: string, id: number): void {
  writer.uint(1);
  if (name !== '') {
    writer.uint(1);
    writer.string(name);
  }
  writer.uint(name === '' ? 2 : 1);
  writer.int(id);
  writer.uint(0);
}

const isZero = (value: GobValue): boolean =>
  value === false ||
  value === 0n ||
  value === '' ||
  (value instanceof Uint8Array && value.length === 0) ||
  (value instanceof Map && value.size === 0);

/** A type of values, as described by the sender in the stream. */
type Description =
  | { readonly kind: 'struct'; readonly fields: readonly (readonly [name: string, id: number])[] }
  | { readonly kind: 'map'; readonly key: number; readonly element: number }
  | { readonly kind: 'slice'; readonly element: number };

/** Predefined types, including those of the descriptions themselves (encoding/gob, type.go). */
const known: ReadonlyMap<number, Description> = new Map<number, Description>([
  [16, struct({ ArrayT: 17, SliceT: 19, StructT: 20, MapT: 23 })],
  [17, struct({ CommonType: 18, Elem: 2, Len: 2 })],
  [18, struct({ Name: 6, Id: 2 })],
  [19, struct({ CommonType: 18, Elem: 2 })],
  [20, struct({ CommonType: 18, Field: 22 })],
  [21, struct({ Name: 6, Id: 2 })],
  [22, { kind: 'slice', element: 21 }],
  [23, struct({ CommonType: 18, Key: 2, Elem: 2 })],
]);

function struct(fields: Readonly<Record<string, number>>): Description {
  return { kind: 'struct', fields: Object.entries(fields) };
}

type Struct = Readonly<Record<string, GobValue>>;

class GobReader {
  readonly #bytes: Uint8Array;
  at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** Reads an unsigned integer. Returns null if it hasn't arrived completely. */
  tryUint(): bigint | null {
    const first = this.#bytes[this.at];
    if (first === undefined) return null;
    if (first < 128) {
      this.at += 1;
      return BigInt(first);
    }
    const length = 256 - first;
    if (length > 8) throw new Error('the gob data contains a number of more than 64 bits');
    const digits = this.#bytes.subarray(this.at + 1, this.at + 1 + length);
    if (digits.length < length) return null;
    this.at += 1 + length;
    return BigInt(`0x${Buffer.from(digits).toString('hex')}`);
  }

  uint(): bigint {
    const value = this.tryUint();
    if (value === null) throw new Error('the gob data is truncated');
    return value;
  }

  int(): bigint {
    const value = this.uint();
    return (value & 1n) === 1n ? ~(value >> 1n) : value >> 1n;
  }

  bytes(): Uint8Array {
    const length = Number(this.uint());
    if (this.at + length > this.#bytes.length) throw new Error('the gob data is truncated');
    this.at += length;
    return this.#bytes.subarray(this.at - length, this.at);
  }
}

/** Decodes the values of one stream, which may arrive in parts of any size. */
export class GobDecoder {
  readonly #types = new Map(known);
  readonly #limitBytes: number;
  #rest: Uint8Array = new Uint8Array(0);

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  /** Adds received data. Returns all values that are now complete. */
  add(piece: Uint8Array): readonly GobValue[] {
    this.#rest = this.#rest.length === 0 ? piece : Buffer.concat([this.#rest, piece]);
    const values: GobValue[] = [];
    for (;;) {
      const reader = new GobReader(this.#rest);
      const length = reader.tryUint();
      if (length !== null && length > this.#limitBytes) throw new Error(`a gob message of ${length} bytes is too long`);
      if (length === null || this.#rest.length < reader.at + Number(length)) return values;
      const end = reader.at + Number(length);
      const value = this.#message(new GobReader(this.#rest.subarray(reader.at, end)));
      if (value !== null) values.push(value);
      this.#rest = this.#rest.subarray(end);
    }
  }

  /** Reads a message. Returns null if it was a type description. */
  #message(reader: GobReader): GobValue | null {
    const id = Number(reader.int());
    if (id < 0) {
      this.#types.set(-id, describe(this.#value(reader, 16) as Struct));
      return null;
    }
    if (this.#types.get(id)?.kind !== 'struct') reader.uint();
    return this.#value(reader, id);
  }

  #value(reader: GobReader, id: number): GobValue {
    if (id === 1) return reader.uint() === 1n;
    if (id === 2) return reader.int();
    if (id === 3) return reader.uint();
    if (id === 5) return reader.bytes();
    if (id === 6) return Buffer.from(reader.bytes()).toString();
    const type = this.#types.get(id);
    if (type === undefined) throw new Error(`the gob data contains a value of the unknown type ${id}`);
    if (type.kind === 'struct') return this.#struct(reader, type.fields);
    const count = Number(reader.uint());
    if (type.kind === 'slice') {
      const elements: GobValue[] = [];
      // The list isn't allocated in advance, because a damaged message may contain a huge count.
      while (elements.length < count) elements.push(this.#value(reader, type.element));
      return elements;
    }
    const entries = new Map<string, GobValue>();
    for (let entry = 0; entry < count; entry += 1) {
      const key = this.#value(reader, type.key);
      entries.set(String(key), this.#value(reader, type.element));
    }
    return entries;
  }

  #struct(reader: GobReader, fields: readonly (readonly [string, number])[]): Struct {
    const values = new Map<string, GobValue>();
    for (let index = -1; ; ) {
      const distance = Number(reader.uint());
      if (distance === 0) return Object.fromEntries(values);
      index += distance;
      const field = fields[index];
      if (field === undefined) throw new Error('the gob data contains a field that its type does not have');
      values.set(field[0], this.#value(reader, field[1]));
    }
  }
}

function describe({ StructT, MapT, SliceT, ArrayT }: Struct): Description {
  if (StructT !== undefined) {
    const fields = ((StructT as Struct).Field ?? []) as readonly Struct[];
    return { kind: 'struct', fields: fields.map(({ Name, Id }) => [String(Name ?? ''), Number(Id ?? 0)]) };
  }
  if (MapT !== undefined) {
    const { Key, Elem } = MapT as Struct;
    return { kind: 'map', key: Number(Key), element: Number(Elem) };
  }
  const list = SliceT ?? ArrayT;
  if (list === undefined) throw new Error('the gob data contains an unsupported type');
  return { kind: 'slice', element: Number((list as Struct).Elem) };
}
