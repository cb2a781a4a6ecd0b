import { DecodeError, decodePlain, encodeStored, FieldReader, type Plain } from '../../encoding/msgpack.ts';
import { type Shape, wrong } from '../../encoding/shapes.ts';

/** Converts records to bytes and back. `decode` throws `DecodeError`. */
export interface RecordCodec<Value> {
  readonly encode: (value: Value) => Uint8Array;
  readonly decode: (bytes: Uint8Array) => Value;
}

export interface TableRow<Value> extends RecordCodec<Value> {
  /** The first byte of each key. Codes must never be reused. */
  readonly code: number;
  /** Whether the state hash covers the table. Tables that can be rebuilt from others are left out. */
  readonly isHashed: boolean;
}

/** Version of the records. It is the first field of each record. */
const VERSION = 1;

/** Creates the codec for records with several fields. */
export const fields = <Value>(shape: Shape<Value>): RecordCodec<Value> => ({
  encode: (value) => encodeStored([VERSION, ...(shape.write(value, '') as readonly Plain[])]),
  decode: (bytes) => shape.read(fieldsOf(bytes), ''),
});

/** Creates the codec for records with a single field. */
export const field = <Value>(shape: Shape<Value>): RecordCodec<Value> => ({
  encode: (value) => encodeStored([VERSION, shape.write(value, '')]),
  decode: (bytes) => shape.read(fieldsOf(bytes)[0], ''),
});

function fieldsOf(bytes: Uint8Array): readonly unknown[] {
  const plain = decodePlain(bytes);
  if (!Array.isArray(plain)) return wrong('a record', plain);
  const [version, ...values]: readonly unknown[] = plain;
  if (version !== VERSION) throw new DecodeError(`record version ${String(version)} isn't supported by this release`);
  return values;
}

export const table = <Value>(code: number, codec: RecordCodec<Value>): TableRow<Value> => ({
  code,
  isHashed: true,
  ...codec,
});

/**
 * Defines a table that the state hash doesn't cover, because it can differ between servers or be rebuilt from other
 * tables.
 */
export const unhashed = <Value>(code: number, codec: RecordCodec<Value>): TableRow<Value> => ({
  code,
  isHashed: false,
  ...codec,
});

const NOTHING = new Uint8Array(0);
export const keyOnly: RecordCodec<true> = { encode: () => NOTHING, decode: () => true };
export const rawBytes: RecordCodec<Uint8Array> = { encode: (bytes) => bytes, decode: (bytes) => bytes.slice() };

export const encodeFields = (fields: readonly Plain[]): Uint8Array => encodeStored([VERSION, ...fields]);

export function openFields(bytes: Uint8Array, what: string): FieldReader {
  const reader = new FieldReader(decodePlain(bytes), what);
  const version = reader.number();
  if (version !== VERSION) throw new DecodeError(`${what}: record version ${version} isn't supported by this release`);
  return reader;
}
