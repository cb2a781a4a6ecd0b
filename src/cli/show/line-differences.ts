import { changedLines } from '../../encoding/changed-lines.ts';
import { visible } from '../../encoding/visible-text.ts';

/**
 * Describes the change of a setting with several lines, such as a script, like `diff`. Null if neither the old nor the
 * new value has several lines.
 */
export function lineDifferences(key: string, before: string | null, after: string | null): string | null {
  if (![before, after].some((text) => text?.trimEnd().includes('\n'))) return null;
  const lines = changedLines(before, after).map(({ sign, text }) =>
    `      ${sign} ${text === '' ? '' : visible(text.replaceAll('\t', '  '))}`.trimEnd(),
  );
  return [`    ${visible(key)}:`, ...lines].join('\n');
}
