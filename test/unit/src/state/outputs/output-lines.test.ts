import { describe, expect, it } from 'vitest';
import { runToCompletion } from '../../../../../src/common/time-slices.ts';
import {
  failurePattern,
  findMatches,
  type MatchPosition,
  OutputLines,
  textPattern,
} from '../../../../../src/state/outputs/output-lines.ts';

const read = (text: string, droppedLines: number | null = 0): OutputLines =>
  runToCompletion(OutputLines.read({ bytes: Buffer.from(text), droppedBytes: 0, droppedLines, marks: [] }));
const wide = { lines: 5, bytes: 1_000, lineBytes: 100 };
const textsOf = (page: ReturnType<OutputLines['from']>) =>
  page.map(({ number, bytes }) => `${number} ${Buffer.from(bytes)}`);

describe('the lines of an output', () => {
  const numbers = Array.from({ length: 50_000 }, (_, index) => `line ${index + 101}\n`).join('');

  it('are numbered from the first line that was written', () => {
    const lines = read(numbers, 100);
    expect([lines.first, lines.end]).toEqual([101, 50_101]);
    for (const number of [101, 4_321, 50_099]) {
      expect(textsOf(lines.from(number, { ...wide, lines: 2 }))).toEqual([
        `${number} line ${number}`,
        `${number + 1} line ${number + 1}`,
      ]);
    }
    expect(textsOf(lines.before(50_101, { ...wide, lines: 2 }))).toEqual(['50099 line 50099', '50100 line 50100']);
    expect(textsOf(lines.before(103, wide))).toEqual(['101 line 101', '102 line 102']);
    expect(lines.from(60_000, wide)).toEqual([]);
    expect(read('').end).toBe(1);
    expect(textsOf(read('a\n\nb').from(1, wide))).toEqual(['1 a', '2 ', '3 b']);
  });

  it('long lines are cut off, and a page has a limited size', () => {
    const lines = read(`${'x'.repeat(100_000)}\n${'y'.repeat(90)}\nz\n`);
    expect(lines.end).toBe(4);
    expect(lines.from(1, wide)).toMatchObject([{ omittedBytes: 99_900 }, { omittedBytes: 0 }, { omittedBytes: 0 }]);
    expect(textsOf(lines.before(4, { ...wide, bytes: 10 }))).toEqual(['3 z']);
    expect(lines.from(1, { ...wide, bytes: 10 })).toHaveLength(1);
  });
});

describe('a search in an output', () => {
  const lines = read('Deadlock, deadlock\nok\n\x1b[31mdead\x1b[0mlock\nprogress 1\rdone\n', 10);
  const find = (text: string, direction: 'after' | 'before' = 'after', from?: MatchPosition, isExact = false) =>
    runToCompletion(findMatches(lines, textPattern(text, isExact), from === undefined ? null : { from, direction }));

  it('a search counts all matches, ignoring case and colours', () => {
    expect(find('deadlock')).toEqual({ total: 3, match: null, marks: [0, 50] });
    expect(find('deadlock', 'after', undefined, true).total).toBe(2);
    expect(find('progress').total).toBe(0);
  });

  it('a search finds the next and the previous match, and wraps around', () => {
    const all = [
      { line: 11, place: 0, index: 1 },
      { line: 11, place: 1, index: 2 },
      { line: 13, place: 0, index: 3 },
    ] as const;
    const [first, second, third] = all;
    expect(all.map((from) => find('deadlock', 'after', from).match)).toEqual([second, third, first]);
    expect(all.map((from) => find('deadlock', 'before', from).match)).toEqual([third, first, second]);
    expect(find('deadlock', 'before', { line: 12, place: 0 }).match).toEqual(second);
    expect(find('nothing', 'after', first).match).toBeNull();
  });

  it('a search can find the lines that report errors', () => {
    const log = read('0 errors\nerror: disk full\nfine\nTypeError: x\n    at read (file.js:1)\n');
    const step = { from: { line: 2, place: 0 }, direction: 'after' } as const;
    expect(runToCompletion(findMatches(log, failurePattern, step))).toMatchObject({ total: 2, match: { line: 4 } });
  });
});
