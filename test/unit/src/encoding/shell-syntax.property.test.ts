import fc from 'fast-check';
import { expect, it } from 'vitest';
import { hasPipe, pipelinesOf } from '../../../../src/encoding/shell-commands.ts';
import { readShellTokens } from '../../../../src/encoding/shell-tokens.ts';

const pieces = [...'\'"`\\$(){}|&;<>#\n a1=', '<<E', '\nE\n', '$(', "$'", 'if ', 'case ', 'fi'];
const scripts = fc.array(fc.constantFrom(...pieces), { maxLength: 40 }).map((parts) => parts.join(''));

it('any text can be read, and its tokens add up to it', () => {
  fc.assert(
    fc.property(scripts, (script) => {
      expect(
        readShellTokens(script)
          .tokens.map(({ text }) => text)
          .join(''),
      ).toBe(script);
      for (const { endAt } of pipelinesOf(script)) expect(endAt).toBeLessThanOrEqual(script.length);
    }),
  );
});

it.each([
  ['a | b', true],
  ['a |\n  b', true],
  ['(a; b) | c', true],
  ['for x in 1; do a; done | b', true],
  ['x="$(a | b)"', true],
  ['case $1 in a|b) c | d;; esac', true],
  ['a || b', false],
  ['a >| file', false],
  ['echo "a | b" \'c | d\' e\\|f # g | h', false],
  ["cat <<END\nit's | text\nEND\necho $((1<<2))", false],
  ['case $1 in\n  a|b) c;;\nesac', false],
  ['echo ${x%|*}', false],
])('%j has a pipe: %s', (script, expected) => expect(hasPipe(script)).toBe(expected));

it('a command has its words without quotes, apart from its prefix and its redirections', () => {
  const [pipeline] = pipelinesOf('if LANG=C grep -q "a b" \'c\'d 2>&1 >log; then :; fi');
  expect(pipeline).toMatchObject({
    isCondition: true,
    end: ';',
    commands: [
      {
        prefix: ['if', 'LANG=C'],
        words: ['grep', '-q', 'a b', 'cd'],
        redirections: [
          { operator: '2>&', target: '1' },
          { operator: '>', target: 'log' },
        ],
      },
    ],
  });
});

it('deep substitutions need no stack', () => {
  expect(hasPipe(`${'$('.repeat(100_000)}a | b`)).toBe(true);
});
