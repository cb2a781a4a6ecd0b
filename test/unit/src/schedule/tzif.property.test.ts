import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';
import { readPosixZone } from '../../../../src/schedule/posix-zone.ts';
import { readTzif } from '../../../../src/schedule/tzif.ts';
import { coveredOffsets, coveredSeconds } from '../../../../src/schedule/zone-offsets.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';
import { writeZoneFiles } from '../../../support/zone-files.ts';

const folder = new TemporaryFolder();
afterAll(() => folder.remove());
writeZoneFiles(
  folder.path,
  'R E 2022 ma - Mar lastSu 1u 1 S\nR E 2022 ma - O lastSu 1u 0 -\nZ Town 2 - EET 2021\n1 E CE%sT',
);
const file = readFileSync(join(folder.path, 'Town'));

describe('a damaged time zone file', () => {
  it('is refused wherever it is cut off', () => {
    expect(readTzif(file)).toHaveProperty('offsets');
    for (let length = 0; length < file.length; length += 1)
      expect(readTzif(file.subarray(0, length)), `${length} bytes`).toHaveProperty('error');
  });

  it('is refused, or still has ordered times and possible offsets', () => {
    const edits = fc.array(fc.tuple(fc.nat(file.length - 1), fc.nat(255)), { minLength: 1, maxLength: 4 });
    fc.assert(
      fc.property(edits, (changed) => {
        const bytes = Buffer.from(file);
        for (const [at, value] of changed) bytes[at] = value;
        const read = readTzif(bytes);
        if ('error' in read) return;
        const times = read.offsets.map(({ from }) => from);
        expect(times[0]).toBe(coveredSeconds.from);
        expect(times).toEqual([...new Set(times)].sort((one, other) => one - other));
        expect(read.offsets.filter(({ offset }) => !(Math.abs(offset) < 86_400))).toEqual([]);
      }),
      { numRuns: 1_000 },
    );
  });
});

describe('the rule for future times', () => {
  const changesIn2024 = (rule: string): string[] =>
    coveredOffsets(readPosixZone(rule) ?? [])
      .map(({ from, offset }) => `${new Date(from * 1_000).toISOString().slice(0, 16)} ${offset / 3_600}`)
      .filter((text) => text.startsWith('2024'));

  it.each([
    ['<+0330>-3:30<+0430>,J79/24,J263/24', ['2024-03-20T20:30 4.5', '2024-09-20T19:30 3.5']],
    ['AAA0BBB,59/0,300/-1', ['2024-02-29T00:00 1', '2024-10-26T22:00 0']],
    ['EST5EDT,0/0,J365/25', []],
  ])('%s has the changes that POSIX defines', (rule, changes) => {
    expect(readPosixZone(rule)).not.toBeNull();
    expect(changesIn2024(rule)).toEqual(changes);
  });

  it.each(['CET', 'CET-1CEST', 'CET-1CEST,M13.1.0,M10.5.0'])('%s is invalid', (rule) => {
    expect(readPosixZone(rule)).toBeNull();
  });
});
