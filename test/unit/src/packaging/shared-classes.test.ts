import { parseAst } from 'rolldown/parseAst';
import { expect, it } from 'vitest';
import { withEmptySpreads } from '../../../../src/packaging/build/shared-classes.mjs';

const rewritten = (code: string): string => withEmptySpreads(code, parseAst(code));

it('adds an empty spread to each literal that begins with a spread and has more', () => {
  expect(rewritten('f("→😀", { ...a, b: { ...c, ...d } })')).toBe(
    'f("→😀", { ...null, ...a, b: { ...null, ...c, ...d } })',
  );
});

it('leaves plain copies, patterns, arrays and texts as they are', () => {
  const code = 'const { a, ...b } = f({ ...c }, { d, ...e }, [...g, h], `{ ...i, j }`)';
  expect(rewritten(code)).toBe(code);
});
