/**
 * Returns advice for a syntax error that was caused by copying text from a web page, for example with non-breaking
 * spaces. Empty if the line has no such problem.
 */
export function describePastedCharacters(text: string, line: number): string {
  const written = text.split('\n')[line - 1] ?? '';
  if (/[\u00a0\u200b\u3000]/.test(written))
    return '; the line contains a special space, probably copied from a web page: replace it with a normal one';
  return written.startsWith('```') ? '; remove the lines with ```' : '';
}
