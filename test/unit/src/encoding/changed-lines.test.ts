import { expect, it } from 'vitest';
import { changedLines } from '../../../../src/encoding/changed-lines.ts';

const numbered = (count: number, word: string): string[] => Array.from({ length: count }, (_, at) => `${word}${at}`);
const shown = (before: string | null, after: string | null): string =>
  changedLines(before, after)
    .map(({ sign, text }) => sign + text)
    .join(',');

it('shows only the first and the last of 30 lines as changed, each with its neighbours', () => {
  const lines = numbered(30, 'a');
  const changed = lines.with(0, 'first').with(29, 'last');
  expect(shown(lines.join('\n'), changed.join('\n'))).toBe('-a0,+first, a1, a2, …, a27, a28,-a29,+last');
});

it('shows all lines of a text that is added or removed', () => {
  expect([shown(null, 'a\nb'), shown('-a', null), shown('a', 'a')]).toEqual(['+a,+b', '--a', '']);
});

it('shows two long texts that have nothing in common as replaced', () => {
  expect(changedLines(numbered(20_000, 'a').join('\n'), numbered(20_000, 'b').join('\n'))).toHaveLength(40_000);
});
