/**
 * Matches escape sequences (ECMA-48), even if they are incomplete at the end of the text, and control characters except
 * for tabs and newlines.
 */
const escapes =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: it is meant to match control characters
  /\x1b\[[0-?]*[ -/]*[@-~]?|\x1b\][^\x07\x1b]*(?:\x07|\x1b\\)?|\x1b[PX^_][^\x1b]*(?:\x1b\\)?|\x1b[ -/]*[0-~]?|[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]/g;

/** Programs return to the start of a line with a carriage return, or with the escape sequence CHA. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: it is meant to match control characters
const lineStarts = /\r|\x1b\[[01]?G/;
// biome-ignore lint/suspicious/noControlCharactersInRegex: it is meant to match control characters
const erasesLine = /\x1b\[[012]?K/;
const ERASE_WHOLE_LINE = '\x1b[2K';

/**
 * Returns the text as a terminal would finally show it, without colours. Escape sequences are removed. If a line was
 * overwritten, for example by a progress bar, only its last version remains. If a line was erased, it is empty.
 */
export const toPlainText = (text: string): string =>
  lineStarts.test(text) ? text.split('\n').map(toPlainLine).join('\n') : text.replace(escapes, '');

// biome-ignore lint/suspicious/noControlCharactersInRegex: it is meant to match control characters
const colour = /^\x1b\[[\d;:]*m$/;
/** Some terminals also obey the control characters of Latin-1. */
const c1Controls = /[\x80-\x9f]/g;

/** Removes the escape sequences and control characters of a text, except for colours, tabs and the ends of lines. */
export const withOnlyColours = (text: string): string =>
  text.replace(escapes, (found) => (colour.test(found) ? found : '')).replace(c1Controls, '');

function toPlainLine(line: string): string {
  let shown = '';
  for (const part of line.split(lineStarts)) {
    const erasedAt = part.lastIndexOf(ERASE_WHOLE_LINE);
    const text = part.slice(Math.max(erasedAt, 0)).replace(escapes, '');
    // A line is erased with an escape sequence, or by overwriting it with spaces.
    const isErased = erasesLine.test(part) || text.length >= shown.trimEnd().length;
    if (text.trim() !== '' || isErased) shown = text;
  }
  return shown;
}
