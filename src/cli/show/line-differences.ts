import { visible } from '../../encoding/visible-text.ts';

/** Number of unchanged lines that are shown before and after the changed ones. */
const context = 2;

/**
 * Describes the change of a setting with several lines, such as a script, like `diff`. Null if neither the old nor the
 * new value has several lines.
 */
export function lineDifferences(key: string, before: string | null, after: string | null): string | null {
  if (![before, after].some((text) => text?.trimEnd().includes('\n'))) return null;
  const [old, fresh] = [linesOf(before), linesOf(after)];
  const shorter = Math.min(old.length, fresh.length);
  let first = 0;
  while (first < shorter && old[first] === fresh[first]) first += 1;
  let last = 0;
  while (last < shorter - first && old.at(-1 - last) === fresh.at(-1 - last)) last += 1;
  const signed = (sign: string, lines: readonly string[]): readonly string[] =>
    lines.map((line) => `      ${sign} ${line === '' ? '' : visible(line.replaceAll('\t', '  '))}`.trimEnd());
  return [
    `    ${visible(key)}:`,
    ...signed(' ', old.slice(Math.max(0, first - context), first)),
    ...signed('-', old.slice(first, old.length - last)),
    ...signed('+', fresh.slice(first, fresh.length - last)),
    ...signed(' ', old.slice(old.length - last, old.length - last + context)),
  ].join('\n');
}

const linesOf = (text: string | null): readonly string[] => (text === null ? [] : text.split('\n'));
