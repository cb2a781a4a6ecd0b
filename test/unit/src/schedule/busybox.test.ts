import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { instantOfMs, wallMs } from '../../../../src/common/units.ts';
import { cronTimes } from '../../../../src/importers/crontab/cron-times.ts';
import { sixFieldsOfBusybox } from '../../../../src/schedule/busybox.ts';
import { testRules } from '../../../support/api/api-harness.ts';
import { testZones } from '../../../support/state/schedules.ts';

/** The expected schedules match the tables that `busybox crond -l 0` of version 1.35.0 prints for these lines. */
describe('a schedule from a crontab of BusyBox', () => {
  it.each([
    ['0 22-5 * * *', '0 0 22-23,0-5 * * *'],
    ['0 22-5/2 * * *', '0 0 22,0,2,4 * * *'],
    ['0 9 * * fri-mon', '0 0 9 * * 5-6,0-1'],
    ['0 9 * nov-feb *', '0 0 9 * 11-12,1-2 *'],
    ['0 0 28-3 * *', '0 0 0 28-31,1-3 * *'],
    ['50-10/5 * * * *', '0 50,55,0,5,10 * * * *'],
    // The steps of the days of the month begin with day 0.
    ['0 0 */10 * 1', '0 0 0 10,20,30 * 1'],
    ['*/15 8-18 * * mon-fri', '0 */15 8-18 * * mon-fri'],
    // A step without a range has no effect.
    ['0/5 * * * *', '0 0 * * * *'],
    ['0 0 15 * 0-6', '0 0 0 15 * *'],
    // BusyBox only knows 0 as Sunday.
    ['0 5 * * 7', '0 0 5 * * *'],
    ['0 5 * * 7-2', '0 0 5 * * 0-2'],
    ['@daily', '@daily'],
  ])('%s is converted to %s', (written, schedule) => {
    expect(sixFieldsOfBusybox(written.split(' '))).toEqual({ ok: true, schedule });
  });

  it('has the same due times after its conversion', () => {
    const bounds = [
      [0, 59],
      [0, 23],
      [1, 31],
      [1, 12],
      [0, 7],
    ] as const;
    const field = ([min, max]: readonly [number, number]): fc.Arbitrary<string> => {
      const value = fc.integer({ min, max });
      const step = fc.constantFrom('', '', '/2', '/3');
      const range = fc.oneof(
        fc.constant('*'),
        fc.tuple(value, value).map((ends) => ends.join('-')),
      );
      const item = fc.oneof(
        value.map(String),
        fc.tuple(range, step).map((parts) => parts.join('')),
      );
      return fc.oneof(
        fc.constant('*'),
        fc.array(item, { minLength: 1, maxLength: 2 }).map((items) => items.join(',')),
      );
    };
    const found = testZones.find('UTC');
    if (!found.ok) throw new Error(found.error);
    const { zone } = found;
    const fields = fc.tuple(field(bounds[0]), field(bounds[1]), field(bounds[2]), field(bounds[3]), field(bounds[4]));
    const day = fc.integer({ min: 0, max: 365 });
    fc.assert(
      fc.property(fields, day, (written, after) => {
        const result = sixFieldsOfBusybox(written);
        const from = Date.UTC(2026, 0, 1) / 1000 + after * 86_400 - 60;
        const expected = cronTimes(written, zone, { from, until: from + 7_200, kind: 'busybox' });
        const timing = {
          name: 'a',
          schedule: result.ok ? result.schedule : '@manually',
          timezone: 'UTC',
          startsAt: null,
        };
        const range = { after: instantOfMs(wallMs(from * 1000)), count: 121 };
        const preview = testRules.preview(timing, wallMs(0), range);
        const times = preview.ok ? preview.dueTimes.map(({ instant }) => instant[0]) : preview.error;
        const due = Array.isArray(times) ? times.filter((time) => time <= from + 7_200) : times;
        expect([written.join(' '), due]).toEqual([written.join(' '), expected]);
      }),
      { numRuns: 150 },
    );
  });
});
