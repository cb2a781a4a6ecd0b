import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { countDueTimes } from '../../../../actors/scheduler/core/due-times.ts';
import { wallMs } from '../../../../src/common/units.ts';
import { Calendar } from '../../../../src/schedule/calendars.ts';
import type { Schedule } from '../../../../src/schedule/compiled-schedule.ts';
import { nextDueMs } from '../../../../src/schedule/schedule.ts';
import { compiled, errorOf, nextTimes } from '../../../support/state/schedules.ts';

const DAY_MS = 86_400_000;
const anchorMs = wallMs(0);
const dateOf = (day: number): string => new Date(day * DAY_MS).toISOString().slice(0, 10);

/** Identifies a week by its Monday, which is found by going back one day at a time. */
function mondayBefore(day: number): number {
  let monday = day;
  while (new Date(monday * DAY_MS).getUTCDay() !== 1) monday -= 1;
  return monday;
}

function dueTimes(schedule: Schedule, afterMs: number, untilMs: number): number[] {
  const times: number[] = [];
  for (let atMs = nextDueMs(schedule, wallMs(afterMs), anchorMs); atMs !== null && atMs <= untilMs; ) {
    times.push(atMs);
    atMs = nextDueMs(schedule, atMs, anchorMs);
  }
  return times;
}

const zones = ['UTC', 'Europe/Berlin', 'America/Havana', 'Asia/Beirut', 'Pacific/Auckland', 'America/Santiago'];
const localDays = new Map(
  zones.map((timeZone) => [timeZone, new Intl.DateTimeFormat('en-CA', { timeZone, dateStyle: 'short' })]),
);
const localDay = (zone: string, atMs: number): number =>
  Date.parse(`${localDays.get(zone)?.format(atMs)}T00:00:00Z`) / DAY_MS;

describe('a schedule with every N weeks from DATE', () => {
  test('a schedule with `every N weeks` is due at the same times as without it, but only in every Nth week', () => {
    const firstDay = Date.UTC(2026, 0, 1) / DAY_MS;
    const wanted = fc.record({
      zone: fc.constantFrom(...zones),
      times: fc.constantFrom('0 0 9 * * MON', '0 0 0 * * *', '0 30 2 * * SUN', '0 59 23 * * 0,1', '0 0 */7 1-9 * 3'),
      every: fc.integer({ min: 1, max: 9 }),
      from: fc.integer({ min: firstDay, max: firstDay + 800 }),
      start: fc.integer({ min: firstDay * 24, max: (firstDay + 800) * 24 }),
      clockChange: fc.constantFrom({}, { clockChange: 'once' } as const),
    });
    fc.assert(
      fc.property(wanted, ({ zone, times, every, from, start, clockChange }) => {
        const options = { timezone: zone, ...clockChange };
        const [afterMs, untilMs] = [start * 3_600_000, start * 3_600_000 + 200 * DAY_MS];
        const expected = dueTimes(compiled(times, options), afterMs, untilMs).filter((atMs) => {
          const days = mondayBefore(localDay(zone, atMs)) - mondayBefore(from);
          return days >= 0 && days % (7 * every) === 0;
        });
        const schedule = compiled(`${times} every ${every} weeks from ${dateOf(from)}`, options);
        expect(dueTimes(schedule, afterMs, untilMs)).toEqual(expected);
        expect(countDueTimes({ schedule, anchorMs }, wallMs(afterMs), wallMs(untilMs))).toBe(expected.length);
      }),
      { numRuns: 300 },
    );
  });

  test('`every N weeks from DATE` can start at a date that is more than five years away', () => {
    const schedule = compiled('0 0 9 * * MON every 2 weeks from 2045-01-04');
    expect(nextTimes(schedule, '2027-01-01T00:00:00Z', 2)).toEqual(['2045-01-02T09:00:00Z', '2045-01-16T09:00:00Z']);
  });

  test('`every N weeks` can be combined with calendars, descriptors and other schedules', () => {
    const calendars = { except: ['holidays'], only: [], days: () => new Calendar([Date.UTC(2027, 0, 18) / DAY_MS]) };
    const schedule = compiled('0 0 9 * * MON every 2 weeks from 2027-01-04', { calendars });
    expect(nextTimes(schedule, '2027-01-01T00:00:00Z', 2)).toEqual(['2027-01-04T09:00:00Z', '2027-02-01T09:00:00Z']);
    const several = compiled('@weekly every 2 weeks from 2027-01-04; TZ=Asia/Tokyo 0 0 9 * * TUE');
    expect(nextTimes(several, '2027-01-06T00:00:00Z', 3)).toEqual([
      '2027-01-10T00:00:00Z',
      '2027-01-12T00:00:00Z',
      '2027-01-19T00:00:00Z',
    ]);
  });

  test.each([
    ['0 0 9 * * MON every 0 weeks from 2027-01-04', '"every 0 weeks": the number of weeks must be from 1 to 52'],
    [
      '0 0 9 * * MON every 2 weeks from 2027-02-30',
      '"every 2 weeks from 2027-02-30": 2027-02-30 is not a date such as 2027-01-04',
    ],
    [
      '0 0 9 * * MON every 2 weeks',
      '"every 2 weeks" must have the form "every N weeks from DATE", as in "0 0 9 * * MON every 2 weeks from 2027-01-04"',
    ],
    [
      '@every 5m every 2 weeks from 2027-01-04',
      '@every can\'t be combined with "every 2 weeks", only a cron expression can, as in "0 0 9 * * MON every 2 weeks from 2027-01-04"',
    ],
    ['0 0 25 * * MON every 2 weeks from 2027-01-04', 'end of range (25) above maximum (23): 25'],
  ])('%s is rejected', (spec, error) => {
    expect(errorOf(spec)).toBe(error);
  });
});
