import { crc32c } from '../../encoding/crc32c.ts';
import {
  DecodeError,
  decodePlain,
  encodeStored,
  FieldReader,
  type Plain,
  PlainCursor,
} from '../../encoding/msgpack.ts';
import type { Shape } from '../../encoding/shapes.ts';

/** Converts records to bytes and back. `decode` throws `DecodeError`. */
export interface RecordCodec<Value> {
  readonly encode: (value: Value) => Uint8Array;
  readonly decode: (bytes: Uint8Array) => Value;
  /** See `withChecksum`. */
  readonly hasChecksum?: true;
}

/** Whether backups contain a kind of record. If not, this is the reason. */
type BackupRule = { readonly isIncluded: true } | { readonly isIncluded: false; readonly reason: string };

/** Everything that users set up belongs in a backup. A test checks that records with this rule survive a restore. */
export const inBackups: BackupRule = { isIncluded: true };
export const notInBackups = (reason: string): BackupRule => ({ isIncluded: false, reason });
export const derivedData = notInBackups('a restore derives it from other records');
export const unfinishedWork = notInBackups('it may have continued after the backup, and would then be done twice');
export const pastActivity = notInBackups('it describes past activity in the old cluster, and nothing depends on it');
export const clusterInternals = notInBackups("it refers to the old cluster's log or processes");

export interface SingleRow<Value> extends RecordCodec<Value> {
  readonly backup: BackupRule;
}

export interface TableRow<Value> extends SingleRow<Value> {
  /** The first byte of each key. Codes must never be reused. */
  readonly code: number;
  /** Whether the state hash covers the table. Tables that can be rebuilt from others are left out. */
  readonly isHashed: boolean;
}

/** Version of the records. It is the first field of each record. */
const VERSION = 1;

/** Creates the codec for records with several fields. */
export const fields = <Value>(shape: Shape<Value>): RecordCodec<Value> => ({
  encode: (value) => encodeFields(shape.write(value, '') as readonly Plain[]),
  decode: (bytes) => shape.read(openFields(bytes, 'record').rest(), ''),
});

/** Creates the codec for records with a single field. */
export const field = <Value>(shape: Shape<Value>): RecordCodec<Value> => ({
  encode: (value) => encodeFields([shape.write(value, '')]),
  decode: (bytes) => shape.read(openFields(bytes, 'record').plain(), ''),
});

/** Defines a record that exists only once. */
export const single = <Value>(codec: RecordCodec<Value>, backup: BackupRule): SingleRow<Value> => ({
  ...codec,
  backup,
});

export const table = <Value>(code: number, codec: RecordCodec<Value>, backup: BackupRule): TableRow<Value> => ({
  ...single(codec, backup),
  code,
  isHashed: true,
});

/**
 * Defines a table that the state hash doesn't cover, because it can differ between servers or be rebuilt from other
 * tables.
 */
export const unhashed = <Value>(code: number, codec: RecordCodec<Value>, backup: BackupRule): TableRow<Value> => ({
  ...table(code, codec, backup),
  isHashed: false,
});

const NOTHING = new Uint8Array(0);
export const keyOnly: RecordCodec<true> = { encode: () => NOTHING, decode: () => true };
export const rawBytes: RecordCodec<Uint8Array> = { encode: (bytes) => bytes, decode: (bytes) => bytes.slice() };

const [textEncoder, textDecoder] = [new TextEncoder(), new TextDecoder()];

/** A list of texts without NUL that isn't empty. Decoding it takes a single call, however long it is. */
export const textList: RecordCodec<readonly string[]> = {
  encode: (texts) => textEncoder.encode(texts.join('\0')),
  decode: (bytes) => textDecoder.decode(bytes).split('\0'),
};

const CHECKSUM_BYTES = 4;

/**
 * Appends a checksum to the records that determine what nodes run. It detects a damaged record before its job is
 * launched, while the hash of the whole state is only verified after all records have been read.
 */
export const withChecksum = <Value>({ encode, decode }: RecordCodec<Value>): RecordCodec<Value> => ({
  encode: (value) => appendChecksum(encode(value)),
  decode: (bytes) => decode(withoutChecksum(bytes)),
  hasChecksum: true,
});

export const withoutChecksum = (bytes: Uint8Array): Uint8Array => bytes.subarray(0, -CHECKSUM_BYTES);

export function appendChecksum(body: Uint8Array): Uint8Array {
  const bytes = Buffer.allocUnsafe(body.length + CHECKSUM_BYTES);
  bytes.set(body);
  bytes.writeInt32BE(crc32c(body) | 0, body.length);
  return bytes;
}

export const hasValidChecksum = (bytes: Uint8Array): boolean =>
  (crc32c(withoutChecksum(bytes)) | 0) === bytes.subarray(-CHECKSUM_BYTES).reduce((sum, byte) => (sum << 8) | byte, 0);

export const encodeFields = (fields: readonly Plain[]): Uint8Array => encodeStored([VERSION, ...fields]);

/** Encodes a record from the bytes of its first field, which is already encoded, and the values of the others. */
export function encodeFieldsAfter(first: Uint8Array, others: readonly Plain[]): Uint8Array {
  const bytes = encodeFields([null, ...others]);
  const cursor = new PlainCursor(bytes);
  cursor.tuple();
  cursor.skip(1);
  const at = cursor.encoded().byteOffset - bytes.byteOffset;
  return Buffer.concat([bytes.subarray(0, at), first, bytes.subarray(at + 1)]);
}

export function openFields(bytes: Uint8Array, what: string): FieldReader {
  const reader = new FieldReader(decodePlain(bytes), what);
  const version = reader.number();
  if (version !== VERSION) throw new DecodeError(`${what}: record version ${version} isn't supported by this release`);
  return reader;
}
