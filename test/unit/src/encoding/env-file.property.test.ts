import fc from 'fast-check';
import { expect, it } from 'vitest';
import { parseEnvFile } from '../../../../src/encoding/env-file.ts';

const inherited = new Map([
  ['SET', 'yes'],
  ['EMPTY', ''],
]);

function readA(text: string): string | undefined {
  const parsed = parseEnvFile(text, inherited);
  return parsed.ok ? parsed.variables.get('A') : `line ${parsed.line}: ${parsed.error}`;
}

/** Turns `%` into `$`, so that the texts don't look like forgotten templates. */
const dollars = (text: string): string => text.replaceAll('%', '$');

it.each([
  ['A=db://h/x?a=1&b=2', 'db://h/x?a=1&b=2'],
  ['A: b', 'b'],
  ['export A = two words ', 'two words'],
  ['A=b # note', 'b'],
  ['A=b# text', 'b# text'],
  ['A=#fff', '#fff'],
  ['A= # note', ''],
  ['A="b # text" # note', 'b # text'],
  ["A='%SET %{SET}\\t'", '%SET %{SET}\\t'],
  ["A='Let\\'s'", "Let's"],
  ['A="{\\"a\\": 1}\\t\\n\\\\ \\%SET \\d"', '{"a": 1}\t\n\\ %SET \\d'],
  ['A=a\\tb', 'a\\tb'],
  ["A='one\ntwo'", 'one\ntwo'],
  ['\uFEFF# note\r\n\r\nB=1\r\nA="%B\r\n%{B}"\r\n', '1\n1'],
  ['A=%B\nB=later', ''],
  ['A=%%SET %1 5%', '%SET %1 5%'],
  ['A=%{EMPTY:-a}|%{EMPTY-b}|%{NONE-c}|%{NONE:-%{SET}}', 'a||c|yes'],
  ['A=%{SET:+a}|%{EMPTY:+b}|%{EMPTY+c}|%{NONE+d}|%{EMPTY?e}', 'a||c||'],
  ['A=%(id) `id`', '%(id) `id`'],
  ['A', undefined],
  ['B=1\nA=%{EMPTY:?secret}', 'line 2: a required variable has no value'],
  ['\nA="secret\nB=1', 'line 2: the closing quote is missing'],
  ['A="a"secret', 'line 1: there is text after the closing quote'],
  ['my secret', 'line 1: expected NAME=value'],
])('reads %j', (text, value) => {
  expect(readA(dollars(text))).toBe(value && dollars(value));
});

it('refuses values that double with each line', () => {
  expect(readA(`A=12345678\n${'A=$A$A\n'.repeat(100)}`)).toMatch(/^line \d+: the values are longer/);
});

const pieces = fc.constantFrom(...'A="\'\\$#{}:-?+ \t\n', 'SET', 'é', 'export ');

it('reads back each value that was written in double quotes', () => {
  fc.assert(
    fc.property(fc.string({ unit: pieces }), (value) => {
      expect(readA(`B=1\nA="${value.replace(/["\\$]/g, '\\$&')}"\nC=2`)).toBe(value);
    }),
  );
});

it('names a line of any text that it refuses', () => {
  fc.assert(
    fc.property(fc.string({ unit: pieces, maxLength: 40 }), (text) => {
      const parsed = parseEnvFile(text, inherited);
      if (!parsed.ok) expect(text.split('\n')[parsed.line - 1]?.trim()).toBeTruthy();
    }),
  );
});

it.each([
  ['PW=foo%bar\r\n\r\n# note\r\nREPO="/backups/%{HOSTNAME}/%other"', [1, 4]],
  ['A="two\nlines"\nB=%{NONE:-%other}', [3]],
  ["A='foo%bar'\nB=a%%b%1\nC=%EMPTY%A\nD=%{NONE:-}%{NONE+%other}%{SET:-%other}\nNONE", []],
])('in %j, the lines %j have variables that are not set', (text, lines) => {
  expect(parseEnvFile(dollars(text), inherited)).toMatchObject({ linesWithUnsetVariables: lines });
});
