import { isUtf8 } from 'node:buffer';
import { gunzipSync } from 'node:zlib';
import { sequenceLength } from './bytes.ts';

/** Thrown if a file or request can't be read as text. The message contains the reason and a solution. */
export class InputError extends Error {
  override readonly name = 'InputError';
}

const notText = 'is not text in UTF-8: decompress it, or save it as UTF-8';

/** Returns the encoding that a byte order mark names. PowerShell 5 writes UTF-16 with this mark. */
function encodingOf(bytes: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if (startsWith(bytes, [0xff, 0xfe])) return 'utf-16le';
  return startsWith(bytes, [0xfe, 0xff]) ? 'utf-16be' : 'utf-8';
}

function decode(bytes: Uint8Array): string {
  try {
    return new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes);
  } catch {
    throw new InputError(notText);
  }
}

/** Archives, and UTF-16 without a mark, can be valid UTF-8. Unlike text, they contain zero bytes. */
function withoutZeros(text: string): string {
  if (text.includes('\0')) throw new InputError(notText);
  return text;
}

const unpacked = (input: Uint8Array, mostBytes: number): Uint8Array =>
  isGzip(input) ? decompressGzip(input, mostBytes) : input;

/**
 * Converts a file or request body from a user to UTF-8 without a byte order mark, and decompresses gzip. Throws
 * `InputError` for other encodings. All files and bodies must be read with the functions in this file.
 */
export function utf8Of(input: Uint8Array, mostBytes: number): Uint8Array {
  const bytes = unpacked(input, mostBytes);
  const isPlain = isUtf8(bytes) && !startsWith(bytes, [0xef, 0xbb, 0xbf]);
  return isPlain ? bytes : new TextEncoder().encode(decode(bytes));
}

export const textOf = (input: Uint8Array, mostBytes: number): string =>
  withoutZeros(decode(unpacked(input, mostBytes)));

/** Like `textOf`, but bytes that aren't valid UTF-8 don't cause an error. They are decoded by `decodeLeniently`. */
export function lenientTextOf(input: Uint8Array, mostBytes: number): string {
  const bytes = unpacked(input, mostBytes);
  const isKnown = isUtf8(bytes) || encodingOf(bytes) !== 'utf-8';
  return withoutZeros(isKnown ? decode(bytes) : decodeLeniently(bytes));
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
