import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { cutAt, type Line, placesOf, terminalLines, textOf } from '../../../../src/web/format/terminal-text.ts';

const textIn = (lines: readonly Line[]): string => lines.map(textOf).join('\n');
const looksOf = (text: string): readonly string[] =>
  terminalLines(text).flatMap((line) => line.map((span) => `${span.look}:${span.text}`));

describe('terminal output in the web UI', () => {
  it('keeps colours and bold text across lines', () => {
    expect(looksOf('a\x1b[1;31mb\nc\x1b[0md\x1b[92me\x1b[39mf')).toEqual([
      ':a',
      'ansi-red ansi-bold:b',
      'ansi-red ansi-bold:c',
      ':d',
      'ansi-green:e',
      ':f',
    ]);
  });

  it('supports all ANSI colours, backgrounds and text styles', () => {
    expect(looksOf('\x1b[3;4;44ma\x1b[24;49;7mb\x1b[0;9mc')).toEqual([
      'ansi-on-blue ansi-italic ansi-underlined:a',
      'ansi-italic ansi-inverse:b',
      'ansi-struck:c',
    ]);
    const coloursOf = (codes: string) => terminalLines(`\x1b[${codes}ma`)[0]?.[0]?.colours;
    expect(coloursOf('38;2;1;20;300')).toEqual({ '--ansi': 'rgb(1 20 255)' });
    expect(coloursOf('38;5;208;48;5;232')).toEqual({ '--ansi': 'rgb(255 135 0)', '--ansi-on': 'rgb(8 8 8)' });
    expect(looksOf('\x1b[38;5;9ma')).toEqual(['ansi-red:a']);
  });

  it('marks search matches that span a change of colour', () => {
    const [line = []] = terminalLines('ab\x1b[31mCabc');
    const pieces = cutAt(line, placesOf('BC', textOf(line)), 2);
    expect(pieces.map(({ text, match }) => [text, match])).toEqual([
      ['a', null],
      ['b', 0],
      ['C', 0],
      ['a', null],
      ['bc', 1],
    ]);
  });

  it.each([
    ['titles and links', '\x1b]0;title\x07a\x1b]8;;http://x\x1b\\b', 'ab'],
    ['moves and clearing', '\x1b[2J\x1b[1;1Ha\x1b[Kb', 'ab'],
    ['colours by number', '\x1b[38;5;31ma\x1b[48;2;1;31;3mb', 'ab'],
    ['bells and the like', 'a\x07\x00b\x7f', 'ab'],
    ['a sequence that is cut off', 'ab\x1b[3', 'ab'],
    ['other ends of lines', 'a\r\nb', 'a\nb'],
    ['a bar that is drawn anew', '10%\r\x1b[32m50%\x1b[0m\r', '50%'],
  ])('is shown without %s', (_what, text, shown) => {
    expect(textIn(terminalLines(text))).toBe(shown);
  });

  it('text is shown unchanged except for control sequences', () => {
    const piece = fc.oneof(
      fc.string({ unit: 'grapheme' }).map((text) => text.replace(/\p{Cc}/gu, '')),
      fc.constantFrom('<b>', '"&\'', '\t', '\n'),
    );
    const control = fc.constantFrom('\x1b[31m', '\x1b[0m', '\x1b[10;20H', '\x1b]0;x\x07', '\x1b(B', '\x08');
    fc.assert(
      fc.property(fc.array(fc.tuple(piece, control)), (pieces) => {
        const written = pieces.map(([text, sequence]) => text + sequence).join('');
        expect(textIn(terminalLines(written))).toBe(pieces.map(([text]) => text).join(''));
      }),
    );
  });
});
