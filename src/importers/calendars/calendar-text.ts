import { isUtf8 } from 'node:buffer';
import { byteOf, foreignByte, lenientTextOf } from '../../encoding/input-text.ts';

const foreignBytes = new RegExp(`${foreignByte.source}+`, 'gu');
/** Some programs fold lines after 75 bytes, even in the middle of a character. */
const foldInCharacter = new RegExp(`(${foreignByte.source})\\r?\\n[ \\t](?=${foreignByte.source})`, 'gu');

const westernEuropean = new TextDecoder('windows-1252');

/**
 * Converts a calendar file to text. Labels from spreadsheets and old programs may be encoded as Windows-1252 instead of
 * UTF-8. Dates are the same in both encodings. Throws `InputError`.
 */
export function calendarTextOf(file: Uint8Array, mostBytes: number): string {
  return lenientTextOf(file, mostBytes)
    .replace(foldInCharacter, '$1')
    .replace(foreignBytes, (characters) => {
      const bytes = Buffer.from(Array.from(characters, byteOf));
      return isUtf8(bytes) ? bytes.toString('utf8') : westernEuropean.decode(bytes);
    });
}
