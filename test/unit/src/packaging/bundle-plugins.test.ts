import { parseAst } from 'rolldown/parseAst';
import { expect, it } from 'vitest';
import { withPlainExports } from '../../../../src/packaging/build/plain-exports.mjs';
import { withoutApplyingKeys } from '../../../../src/packaging/build/unapplied-commands.mjs';

it('removes the keys that apply a command from its row, but no fields with these names', () => {
  const code = 'f("→😀", { jobs }, command({ code: 1, jobs, fields: record({ jobs }), apply() {}, ...more }));';
  expect(withoutApplyingKeys(code, parseAst(code))).toBe(
    'f("→😀", { jobs }, command({ code: 1, fields: record({ jobs }), ...more }));',
  );
});

it('only replaces the getters of exports that are already set and never change', () => {
  const getter = (name: string): string =>
    `Object.defineProperty(exports, "${name}", { enumerable: true, get: function() { return ${name}; } });`;
  const around = (...lines: readonly string[]): string =>
    ['const a = 1; function b() {} let c;', ...lines, getter('c'), getter('d'), 'const d = 1;'].join('\n');
  const code = around(getter('a'), getter('b'));
  expect(withPlainExports(code, parseAst(code))).toBe(around('exports.a = a;', 'exports.b = b;'));
});
