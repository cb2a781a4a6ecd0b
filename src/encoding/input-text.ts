import { isUtf8 } from 'node:buffer';
import { gunzipSync } from 'node:zlib';
import { sequenceLength } from './bytes.ts';

/** Thrown if a file or request can't be read as text. The message contains the reason and a solution. */
export class InputError extends Error {
  override readonly name = 'InputError';
}

/**
 * Converts a file or request body from a user to UTF-8 without a byte order mark. It decompresses gzip and recognises
 * UTF-16. Unknown encodings are rejected with the line number. All files and bodies must be read with this function.
 */
export function utf8Of(input: Uint8Array, mostBytes: number): Uint8Array {
  const bytes = isGzip(input) ? decompressGzip(input, mostBytes) : input;
  if (startsWith(bytes, [0xef, 0xbb, 0xbf])) return checked(bytes.subarray(3));
  const encoding = utf16Of(bytes);
  return encoding === null ? checked(bytes) : fromUtf16(bytes, encoding);
}

/**
 * Like `utf8Of`, but returns a string. If the text only has carriage returns, as on old Macs, they are converted to
 * newlines.
 */
export function textOf(input: Uint8Array, mostBytes: number): string {
  const bytes = utf8Of(input, mostBytes);
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('utf8');
  return text.includes('\n') ? text : text.replaceAll('\r', '\n');
}

/** Like `textOf`, but bytes that aren't valid UTF-8 don't cause an error. They are decoded by `decodeLeniently`. */
export function lenientTextOf(input: Uint8Array, mostBytes: number): string {
  const bytes = isGzip(input) ? decompressGzip(input, mostBytes) : input;
  if (isUtf8(bytes) || utf16Of(bytes) !== null || packerOf(bytes) !== undefined) return textOf(bytes, mostBytes);
  const text = decodeLeniently(bytes);
  return text.includes('\n') ? text : text.replaceAll('\r', '\n');
}

const surrogateOfByte0 = 0xdc00;

/**
 * Decodes UTF-8. Each invalid byte becomes one of the lone surrogates U+DC80 to U+DCFF, like with `surrogateescape` in
 * Python, so that no byte is lost.
 */
export function decodeLeniently(bytes: Uint8Array): string {
  if (isUtf8(bytes)) return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('utf8');
  const parts: string[] = [];
  let start = 0;
  const decodeUntil = (end: number): void => {
    parts.push(Buffer.from(bytes.subarray(start, end)).toString('utf8'));
  };
  for (let at = 0; at < bytes.length; ) {
    const length = sequenceLength(bytes, at);
    if (length === 0) {
      decodeUntil(at);
      parts.push(String.fromCharCode(surrogateOfByte0 + (bytes[at] ?? 0)));
      start = at + 1;
    }
    at += length || 1;
  }
  decodeUntil(bytes.length);
  return parts.join('');
}

/**
 * Matches a character that `decodeLeniently` created from an invalid byte. Without the flag `u`, the second half of
 * a character such as 📊 would match too.
 */
export const foreignByte = /[\udc80-\udcff]/u;

/** Returns the invalid byte from which the character was created. */
export const byteOf = (character: string): number => character.charCodeAt(0) - surrogateOfByte0;

export const isGzip = (bytes: Uint8Array): boolean => startsWith(bytes, [0x1f, 0x8b]);

const startsWith = (bytes: Uint8Array, start: readonly number[]): boolean =>
  start.every((byte, at) => bytes[at] === byte);

/** Throws `InputError` if the data is damaged or too large. */
export function decompressGzip(input: Uint8Array, mostBytes: number): Uint8Array {
  try {
    return gunzipSync(input, { maxOutputLength: mostBytes });
  } catch (error) {
    const { code }: Partial<NodeJS.ErrnoException> = error instanceof Error ? error : {};
    if (code === 'ERR_BUFFER_TOO_LARGE') throw new InputError(`is larger than ${mostBytes} bytes when decompressed`);
    throw new InputError('is a damaged or incomplete gzip file: create or copy it again');
  }
}

/**
 * First bytes of compressed formats that aren't supported. They are only recognised so that the error message can name
 * the format.
 */
const foreign: readonly (readonly [name: string, start: readonly number[]])[] = [
  ['zip', [0x50, 0x4b, 0x03, 0x04]],
  ['xz', [0xfd, 0x37, 0x7a, 0x58, 0x5a]],
  ['zstd', [0x28, 0xb5, 0x2f, 0xfd]],
  ['bzip2', [0x42, 0x5a, 0x68, 0x39, 0x31, 0x41, 0x59]],
];

const packerOf = (bytes: Uint8Array): (typeof foreign)[number] | undefined =>
  foreign.find(([, start]) => startsWith(bytes, start));

function checked(bytes: Uint8Array): Uint8Array {
  const packer = packerOf(bytes);
  if (packer !== undefined)
    throw new InputError(`is compressed with ${packer[0]}: decompress it first (only gzip files can be read directly)`);
  if (isUtf8(bytes)) return bytes;
  let line = 1;
  let lineStart = 0;
  for (let at = 0; at < bytes.length; ) {
    const length = sequenceLength(bytes, at);
    if (length === 0) {
      const byte = (bytes[at] ?? 0).toString(16).toUpperCase();
      throw new InputError(`line ${line}: byte ${at - lineStart + 1} (0x${byte}) is not UTF-8; save it as UTF-8`);
    }
    if (bytes[at] === 0x0a) {
      line += 1;
      lineStart = at + 1;
    }
    at += length;
  }
  return bytes;
}

/**
 * Recognises UTF-16 by its byte order mark. Without one, the first character must be ASCII, as in all texts that are
 * read here.
 */
function utf16Of(bytes: Uint8Array): 'utf-16le' | 'utf-16be' | null {
  const [first = 0, second = 0] = bytes;
  if (bytes.length < 2 || bytes.length % 2 !== 0) return null;
  if ((first === 0xff && second === 0xfe) || (first !== 0 && first < 0x80 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0 && second < 0x80)) return 'utf-16be';
  return null;
}

function fromUtf16(bytes: Uint8Array, encoding: 'utf-16le' | 'utf-16be'): Uint8Array {
  try {
    return new TextEncoder().encode(new TextDecoder(encoding, { fatal: true }).decode(bytes));
  } catch {
    throw new InputError('starts like UTF-16, but is not valid UTF-16: save it as UTF-8');
  }
}
