import fc from 'fast-check';
import { expect, it } from 'vitest';
import { Calendar, findClosingCalendar, firstOpenDay, readCalendar } from '../../../../src/schedule/calendars.ts';

const LAST_DAY = 30;
const day = fc.integer({ min: -5, max: LAST_DAY });
const calendars = fc.array(fc.array(day, { maxLength: 60, size: 'max' }), { maxLength: 3 });

it('the search for the next open day finds the same day as trying each day', () => {
  fc.assert(
    fc.property(calendars, calendars, day, (except, only, from) => {
      const all = [...except, ...only];
      const names = all.map((_, at) => String(at));
      const rule = { except: names.slice(0, except.length), only: names.slice(except.length) };
      const source = { days: (name: string) => new Calendar(all[Number(name)] ?? []) };
      const isOpen = (one: number): boolean =>
        !except.flat().includes(one) && (only.length === 0 || only.flat().includes(one));
      const tried = Array.from({ length: LAST_DAY + 2 - from }, (_, at) => from + at);
      expect(firstOpenDay(rule, source, from)).toBe(tried.find(isOpen) ?? Number.POSITIVE_INFINITY);
      expect(findClosingCalendar(rule, source, from) === null).toBe(isOpen(from));
    }),
  );
});

it('reads the dates of a calendar once, and leaves out invalid ones', () => {
  const dates = { '1970-01-03': '', '1970-02-30': '', '1970-01-01': 'New Year' };
  expect(readCalendar(dates).days).toEqual([0, 2]);
  expect(readCalendar(dates)).toBe(readCalendar(dates));
});
