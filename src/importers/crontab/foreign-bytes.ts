import { byteOf, foreignByte } from '../../encoding/input-text.ts';

// Crontabs are not always UTF-8, so they are decoded by `decodeLeniently`. Old ones often contain comments in Latin-1.
const foreignBytes = new RegExp(foreignByte, 'gu');

export const hasForeignBytes = (text: string): boolean => foreignByte.test(text);

/**
 * Replaces the surrogates that `decodeLeniently` has created for invalid bytes with readable characters. The invalid
 * bytes are assumed to be Latin-1, because they usually are.
 */
export const readable = (text: string): string =>
  text.replace(foreignBytes, (character) => String.fromCharCode(byteOf(character)));

/** Returns the original bytes of a text that was decoded by `decodeLeniently`. */
export const bytesOf = (text: string): Buffer =>
  Buffer.concat(
    text
      .split(new RegExp(`(${foreignByte.source})`, 'u'))
      .map((part, at) => (at % 2 === 1 ? Buffer.from([byteOf(part)]) : Buffer.from(part))),
  );

export const shellQuoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;

/**
 * Quotes a text for the shell. Jobs can only contain valid UTF-8, so other bytes are written as escape sequences, which
 * `printf` converts back when the job runs.
 */
export function shellWord(text: string): string {
  if (!hasForeignBytes(text)) return shellQuoted(text);
  const format = text
    .replaceAll('\\', '\\\\')
    .replaceAll('%', '%%')
    // `printf` would take a format that begins with a hyphen for an option.
    .replace(/^-/, '\\055')
    .replace(foreignBytes, (character) => `\\${byteOf(character).toString(8)}`);
  return `"$(printf ${shellQuoted(format)})"`;
}
