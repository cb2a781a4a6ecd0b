import fc from 'fast-check';
import { expect, it } from 'vitest';
import { instantOfMs, wallMs } from '../../../../src/common/units.ts';
import { sixFields } from '../../../../src/schedule/parse.ts';
import { testRules } from '../../../support/api/api-harness.ts';

const minuteMs = 60_000;
const bounds = [
  [0, 59],
  [0, 23],
  [1, 31],
  [1, 12],
  [0, 7],
] as const;

const item = ([least, most]: readonly [number, number]): fc.Arbitrary<string> =>
  fc.oneof(
    fc.integer({ min: least, max: most }).map(String),
    fc
      .tuple(
        fc.integer({ min: least, max: most }),
        fc.integer({ min: least, max: most }),
        fc.integer({ min: 1, max: 4 }),
      )
      .map(([from, to, step]) => `${from}-${to}${step === 1 ? '' : `/${step}`}`),
    fc.integer({ min: 1, max: most }).map((step) => `*/${step}`),
  );
const field = (range: readonly [number, number]): fc.Arbitrary<string> =>
  fc.oneof(
    { weight: 2, arbitrary: fc.constant('*') },
    fc.array(item(range), { minLength: 1, maxLength: 3 }).map((items) => items.join(',')),
  );

/**
 * The algorithm in cron's source code: each value of a field is a bit, and fields that begin with a star have a flag.
 */
function isDueInCron(fields: readonly string[], at: Date): boolean {
  const now = [at.getUTCMinutes(), at.getUTCHours(), at.getUTCDate(), at.getUTCMonth() + 1, at.getUTCDay()];
  const holds = fields.map((text, index) => {
    const [least, most] = bounds[index] ?? [0, 0];
    const wanted = now[index] ?? 0;
    return text.split(',').some((one) => {
      const [range = '', step = '1'] = one.split('/');
      const [from = 0, to = from] = range === '*' ? [least, most] : range.split('-').map(Number);
      for (let value = from; value <= to; value += Number(step)) {
        if (value === wanted || (index === 4 && value === 7 && wanted === 0)) return true;
      }
      return false;
    });
  });
  const [minute, hour, day, month, weekday] = holds;
  const hasStar = [fields[2], fields[4]].some((text) => text?.startsWith('*'));
  return Boolean(minute && hour && month && (hasStar ? day && weekday : day || weekday));
}

it('sixFields converts five cron fields to a schedule with the same due times, or rejects them', () => {
  const fields = fc.tuple(field(bounds[0]), field(bounds[1]), field(bounds[2]), field(bounds[3]), field(bounds[4]));
  const minute = fc.integer({ min: 0, max: 366 * 24 * 60 }).map((after) => Date.UTC(2026, 0, 1) + after * minuteMs);
  let translated = 0;
  fc.assert(
    fc.property(fields, fc.array(minute, { minLength: 20, maxLength: 20 }), (written, minutes) => {
      const result = sixFields(written);
      if (!result.ok) return;
      translated += 1;
      for (const atMs of minutes) {
        const timing = { name: 'a', schedule: result.schedule, timezone: 'UTC', startsAt: null };
        const preview = testRules.preview(timing, wallMs(0), { after: instantOfMs(wallMs(atMs - 1)), count: 1 });
        if (!preview.ok) throw new Error(`${written.join(' ')} became ${result.schedule}: ${preview.error}`);
        const isDue = preview.dueTimes[0]?.instant[0] === atMs / 1_000;
        expect([written.join(' '), new Date(atMs), isDue]).toEqual([
          written.join(' '),
          new Date(atMs),
          isDueInCron(written, new Date(atMs)),
        ]);
      }
    }),
    { numRuns: 300 },
  );
  expect(translated).toBeGreaterThan(100);
});
