import fc from 'fast-check';
import { expect, it } from 'vitest';
import { wallMs } from '../../../../src/common/units.ts';
import { addDueMinutes, nextDueMs } from '../../../../src/schedule/schedule.ts';
import { compiled } from '../../../support/state/schedules.ts';

const field = (most: number): fc.Arbitrary<string> =>
  fc.oneof(
    fc.constant('*'),
    fc.nat(most).map(String),
    fc.integer({ min: 1, max: most }).map((step) => `*/${step}`),
  );
const schedule = fc.oneof(
  fc.tuple(field(59), field(59), field(23)).map((fields) => `${fields.join(' ')} * * *`),
  fc.integer({ min: 1, max: 7_200 }).map((seconds) => `@every ${seconds}s`),
  fc.constantFrom('@manually', '@at 2026-10-25T01:30:00Z'),
);

it('addDueMinutes counts the same minutes as a list of all due times, even across a daylight saving change', () => {
  const fromMs = wallMs(Date.UTC(2026, 9, 24, 23));
  fc.assert(
    fc.property(schedule, fc.nat(100), (text, anchorMinutes) => {
      const anchorMs = wallMs(fromMs - anchorMinutes * 60_000);
      const one = compiled(text, { timezone: 'Europe/Berlin' });
      const expected = new Float64Array(240);
      for (let due = nextDueMs(one, wallMs(fromMs - 1), anchorMs); due !== null; due = nextDueMs(one, due, anchorMs)) {
        const minute = Math.floor((due - fromMs) / 60_000);
        if (minute >= expected.length) break;
        expected[minute] = (expected[minute] ?? 0) + 3;
      }
      const counts = new Float64Array(240);
      addDueMinutes(counts, one, { fromMs, anchorMs, weight: 3 });
      expect([...counts]).toEqual([...expected]);
    }),
    { numRuns: 60 },
  );
});
