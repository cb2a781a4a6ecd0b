import { describe, expect, test } from 'vitest';
import { Calendar, dayOfDate } from '../../../../src/schedule/calendars.ts';
import { compiled, errorOf, nextTimes } from '../../../support/state/schedules.ts';

describe('a list of schedules', () => {
  test('a list of schedules is due whenever one of them is due', () => {
    const schedule = compiled('0 0 6 * * *; 0 0 6,18 * * 6; @at 2024-01-20T07:30:00Z');
    expect(nextTimes(schedule, '2024-01-19T12:00:00Z', 4)).toEqual([
      '2024-01-20T06:00:00Z',
      '2024-01-20T07:30:00Z',
      '2024-01-20T18:00:00Z',
      '2024-01-21T06:00:00Z',
    ]);
  });

  test.each([
    ['0 0 6 * * *; 0 0 25 * * *', 'end of range (25) above maximum (23): 25'],
    ['@manually; @daily', '@manually cannot be combined with other schedules'],
    [';', 'empty spec string'],
  ])('%s is rejected', (spec, error) => {
    expect(errorOf(spec)).toBe(error);
  });
});

describe('@every with a time of day', () => {
  test('@every with a start time restarts each day at that time in the time zone of the job', () => {
    const schedule = compiled('@every 90m from 18:00', { timezone: 'Europe/Berlin' });
    const times = nextTimes(schedule, '2024-01-15T14:00:00Z', 17);
    expect(times.slice(0, 3)).toEqual(['2024-01-15T15:30:00Z', '2024-01-15T17:00:00Z', '2024-01-15T18:30:00Z']);
    expect(times.at(-1)).toBe('2024-01-16T15:30:00Z');
  });

  test('@every with an end time stops at that time, even if it is after midnight', () => {
    const schedule = compiled('@every 50m from 22:30 to 00:30');
    expect(nextTimes(schedule, '2024-01-15T12:00:00Z', 4)).toEqual([
      '2024-01-15T22:30:00Z',
      '2024-01-15T23:20:00Z',
      '2024-01-16T00:10:00Z',
      '2024-01-16T22:30:00Z',
    ]);
  });

  test.each(['90s from 06:00', '25h from 06:00', '1h from 24:00', '1h from noon', 'x from 06:00'])(
    '%s is rejected',
    (text) => {
      expect(errorOf(`@every ${text}`)).toMatch(/^expected an interval such as "@every 90m from 06:00"/);
    },
  );
});

describe('daylight saving changes with clock_change: once', () => {
  const berlin = { timezone: 'Europe/Berlin', clockChange: 'once' } as const;

  test.each([
    // When clocks are set forward, 02:30 is due as soon as the clock shows 03:00.
    ['0 30 2 * * *', '2026-03-28T12:00:00Z', '2026-03-29T01:00:00Z', '2026-03-30T00:30:00Z'],
    // All skipped times are due together.
    ['0 0,20,40 2 * * *', '2026-03-29T00:00:00Z', '2026-03-29T01:00:00Z', '2026-03-30T00:00:00Z'],
    // When clocks are set back, only the first 02:30 counts.
    ['0 30 2 * * *', '2026-10-24T12:00:00Z', '2026-10-25T00:30:00Z', '2026-10-26T01:30:00Z'],
    ['0 0 3 * * *', '2026-10-24T12:00:00Z', '2026-10-25T02:00:00Z', '2026-10-26T02:00:00Z'],
    // Schedules with a star in the minute or hour follow the clock, as in cron.
    ['0 30 * * * *', '2026-10-25T00:00:00Z', '2026-10-25T00:30:00Z', '2026-10-25T01:30:00Z'],
    ['0 */30 2 * * *', '2026-03-28T12:00:00Z', '2026-03-30T00:00:00Z', '2026-03-30T00:30:00Z'],
  ])('give %s after %s the correct due times', (spec, from, ...times) => {
    expect(nextTimes(compiled(spec, berlin), from, 2)).toEqual(times);
  });

  test("clock_change: once doesn't affect due times on days without a daylight saving change", () => {
    const spec = '0 15 1-3 * * 1-5';
    const [steady, plain] = [compiled(spec, berlin), compiled(spec, { timezone: 'Europe/Berlin' })];
    expect(nextTimes(steady, '2026-03-30T12:00:00Z', 400)).toEqual(nextTimes(plain, '2026-03-30T12:00:00Z', 400));
  });
});

describe('calendars', () => {
  const days: ReadonlyMap<string, readonly string[]> = new Map([
    ['holidays', ['2026-12-25', '2026-12-26']],
    ['workdays', ['2026-12-24', '2026-12-25', '2026-12-28']],
  ]);
  const source = {
    days: (name: string) => new Calendar((days.get(name) ?? []).map((date) => dayOfDate(date) ?? 0)),
  };
  const on = (except: string[], only: string[], spec: string, from = '2026-12-23T12:00:00Z'): string[] =>
    nextTimes(compiled(spec, { timezone: 'Europe/Berlin', calendars: { except, only, ...source } }), from, 3);

  test('calendars can exclude days, which begin at midnight in the time zone of the job', () => {
    expect(on(['holidays'], [], '0 30 0 * * *')).toEqual([
      '2026-12-23T23:30:00Z',
      '2026-12-26T23:30:00Z',
      '2026-12-27T23:30:00Z',
    ]);
    expect(on(['holidays'], [], '@every 12h', '2026-12-24T12:00:00Z')).toEqual([
      '2026-12-27T00:00:00Z',
      '2026-12-27T12:00:00Z',
      '2026-12-28T00:00:00Z',
    ]);
  });

  test('calendars can restrict a job to their days, and the job is never due after the last of these days', () => {
    expect(on(['holidays'], ['workdays'], '0 0 9 * * *')).toEqual([
      '2026-12-24T08:00:00Z',
      '2026-12-28T08:00:00Z',
      'never',
    ]);
    expect(on([], ['unknown'], '0 0 9 * * *')).toEqual(['never']);
  });
});
