import { describe, expect, it } from 'vitest';
import { wallNs } from '../../../../../src/common/units.ts';
import { limits, marksOf, OutputClock, TimedLines, unpackMarks } from '../../../../../src/state/outputs/outputs.ts';

const T0 = Date.parse('2026-03-05T04:03:02.001Z');
const all = Number.MAX_SAFE_INTEGER;
const bytes = (text: string): Uint8Array => Buffer.from(text);

describe('output times', () => {
  const marks = (clock: OutputClock, from = 0) => unpackMarks(clock.packed(from));

  it('are recorded at most once per second, and never decrease', () => {
    const clock = new OutputClock();
    for (const [offset, afterMs] of [
      [0, 5],
      [10, 600],
      [300, 1_005],
      [301, 90],
      [100_000, 7_200_000],
    ] as const)
      clock.wrote(offset, T0 + afterMs, all);
    const known = [
      { offset: 0, atMs: T0 + 5 },
      { offset: 300, atMs: T0 + 1_005 },
      { offset: 100_000, atMs: T0 + 7_200_000 },
    ];
    expect(marks(clock)).toEqual(known);
    expect(marks(clock, 299)).toEqual(known);
    expect(marks(clock, 300)).toEqual(known.slice(1));
    expect(marks(new OutputClock())).toEqual([]);
  });

  it('are limited in number and evenly distributed for long runs', () => {
    const clock = new OutputClock();
    const seconds = 20_000;
    for (let second = 0; second < seconds; second += 1) clock.wrote(second, T0 + 1_000 * second, all);
    const kept = marks(clock);
    expect(kept.length).toBeLessThanOrEqual(limits.maxOutputMarks);
    expect(kept.at(-1)?.offset).toBe(seconds - 1);
    expect(kept[0]?.offset).toBe(0);
    const pauses = kept.slice(1).map(({ atMs }, index) => atMs - (kept[index]?.atMs ?? 0));
    expect(Math.max(...pauses)).toBeLessThanOrEqual((1_000 * seconds) / (limits.maxOutputMarks / 4));
    expect(clock.packed(0).length).toBeLessThan(8 * limits.maxOutputMarks);
  });

  it('cover only the retained part of the output', () => {
    const clock = new OutputClock();
    for (let second = 0; second < 10_000; second += 1) clock.wrote(100 * second, T0 + 1_000 * second, 10_000);
    const kept = marks(clock, 990_000);
    expect(kept[0]).toEqual({ offset: 990_000, atMs: T0 + 9_900_000 });
    expect(kept).toHaveLength(100);
  });

  it('unrecorded output times equal the start time for runs under a second, and are unknown for longer runs', () => {
    const startedAtNs = wallNs(BigInt(T0) * 1_000_000n);
    const endedAfter = (ms: bigint) => marksOf({ startedAtNs, finishedAtNs: wallNs(startedAtNs + ms * 1_000_000n) });
    expect(endedAfter(999n)).toEqual([{ offset: 0, atMs: T0 }]);
    expect(endedAfter(1_000n)).toEqual([]);
  });
});

describe('output lines with timestamps', () => {
  const first = '2026-03-05T04:03:02.001Z ';
  const later = '2026-03-05T04:03:09.001Z ';
  const marks = [
    { offset: 10, atMs: T0 },
    { offset: 14, atMs: T0 + 7_000 },
  ];

  it('output lines have the time of their first byte, even if they are written in parts', () => {
    const lines = new TimedLines();
    const write = (text: string, offset: number): string =>
      Buffer.from(lines.write(bytes(text), offset, marks)).toString();
    expect(write('a\nbcd', 10)).toBe(`${first}a\n${first}bcd`);
    expect(write('e\n', 15)).toBe('e\n');
    expect(write('\nf\n', 17)).toBe(`${later}\n${later}f\n`);
  });

  it('output lines have a dash instead of the time if it is unknown or invalid', () => {
    const dash = '-'.padEnd(first.length);
    const write = (offset: number, atMs: number): string =>
      Buffer.from(new TimedLines().write(bytes('a\n'), 5, [{ offset, atMs }])).toString();
    expect(write(6, T0)).toBe(`${dash}a\n`);
    expect(write(0, 1e17)).toBe(`${dash}a\n`);
    expect(unpackMarks(new Uint8Array(2_000).fill(0xff))).toEqual([]);
  });
});
