import { expect, it } from 'vitest';
import { conditionsIn, withFlips } from '../../../campaigns/conditions.mjs';

const textsIn = (source: string): readonly string[] =>
  conditionsIn(source).map(({ start, end }) => source.slice(start, end));

it.each([
  ['if (a && (b || !c)) d();', ['a', 'b', '!c']],
  ["const text: string = '…'; const x = isDue ? 1 : 2;", ['isDue']],
  ['const isLate = a > 1 && isOpen(run);', ['a > 1', 'isOpen(run)']],
  ['const x = { ...(a !== null && { a }) };', ['a !== null']],
  ['const count = failed || 1;', []],
  ['const count = a ?? b;', []],
  ["assert(a > 1 && b, 'reason');", []],
])('the conditions in %s are %j', (source, expected) => {
  expect(textsIn(source)).toEqual(expected);
});

it('conditions that contain each other can be inverted separately', () => {
  const source = 'if (all.some((one) => one > 1 && one < 5)) go();';
  const numbered = conditionsIn(source).map((condition, number) => ({ ...condition, number }));
  expect(withFlips(source, numbered)).toBe(
    'if (flip(0, all.some((one) => flip(1, one > 1) && flip(2, one < 5)))) go();',
  );
});
