import { expect, it } from 'vitest';
import { describeNames } from '../../../../src/encoding/name-ranges.ts';

it.each([
  [['h-0413', 'h-0412', 'h-0414', 'h-0651'], 'h-[0412–0414], h-0651'],
  [['web9', 'web10', 'web11'], 'web[9–11]'],
  [['web09', 'web9', 'db'], 'db, web09, web9'],
  [['a1.eu', 'a2.eu', 'a3.us'], 'a[1–2].eu, a3.us'],
  [['a1', 'a3', 'a5', 'a7', 'a8'], 'a1, a3, a5 and 2 more'],
  [[], ''],
])('%j is written as %s', (names, text) => {
  expect(describeNames(names)).toBe(text);
});
