import { execFileSync } from 'node:child_process';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { countDueTimes } from '../../../../actors/scheduler/core/due-times.ts';
import { wallMs } from '../../../../src/common/units.ts';
import { requiresBothDays } from '../../../../src/schedule/both-days.ts';
import { Calendar, dayOfDate } from '../../../../src/schedule/calendars.ts';
import { shortSchedule, withSecondsField } from '../../../../src/schedule/foreign-schedules.ts';
import { sixFields } from '../../../../src/schedule/parse.ts';
import { convertOnCalendar } from '../../../../src/schedule/systemd-calendar.ts';
import { countsWorkingDays } from '../../../../src/schedule/working-days.ts';
import { countYearly } from '../../../../src/schedule/yearly-count.ts';
import { needs } from '../../../support/processes/programs.ts';
import { compile, compiled, nextTimes, testZones } from '../../../support/state/schedules.ts';

const DAY_MS = 86_400_000;
const weekdayNames = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT'];

const excluding = (days: ReadonlySet<number>) => ({ except: ['holidays'], only: [], days: () => new Calendar(days) });

function nextDays(days: string, from: string, count: number, holidays: readonly string[] = []): string {
  const calendars = excluding(new Set(holidays.map((date) => dayOfDate(`2027-${date}`) ?? 0)));
  const times = nextTimes(compiled(`0 0 9 ${days}`, { calendars }), `2027-${from}T00:00:00Z`, count);
  return times.map((time) => time.slice(5, 10)).join(' ');
}

describe('working days and a plus before a weekday', () => {
  it.each([
    ['LB * *', '05-01', ['05-31'], '05-28 06-30'],
    ['1B * *', '02-01', ['02-01'], '02-02 03-01'],
    ['2B * *', '05-01', [], '05-04 06-02'],
    ['23B * *', '01-01', [], '03-31 12-31'],
    ['1B,15,LB * *', '05-01', [], '05-03 05-15 05-31'],
    ['LW * *', '05-01', ['05-31'], '06-30'],
    ['12-18 * +SAT', '01-01', [], '01-16 02-13'],
    ['13 * +FRI', '01-01', [], '08-13'],
    ['1-3 * +sat,+sun', '01-01', [], '01-02 01-03 04-03'],
    ['L * +FRIL', '01-01', [], '04-30 12-31'],
    ['13 * +6', '01-01', [], '01-02 01-09 01-13'],
  ])('%s from %s, with the holidays %j, is due on %s', (days, from, holidays, expected) => {
    expect(nextDays(days, from, expected.split(' ').length, holidays)).toBe(expected);
  });

  it.each(['0B * *', '24B * *', 'B * *', '1-3B * *', '* * 3B', '13 * +', '13 * +H', '13 * SAT,+SUN', '13 +MAY *'])(
    '%s is refused',
    (days) => expect(compile(`0 0 9 ${days}`).ok).toBe(false),
  );

  it.each([
    ['0 0 9 lb * *', '0 0 9 LB * *'],
    ['0 0 9 13 * +Friday', '0 0 9 13 * +FRI'],
    ['0 0 9 1-7 * +SAT-SUN', '0 0 9 1-7 * +SAT,SUN'],
    ['0 2 */2 * 1', '0 0 2 */2 * +MON'],
    ['Sat *-*-12..18 03:00', '0 0 3 12-18 * +SAT'],
    ['OnCalendar=Fri *-*-13', '0 0 0 13 * +FRI'],
  ])('%s is refused with the spelling %s', (written, meant) => {
    expect(compile(written)).toMatchObject({ explanation: expect.stringContaining(`did you mean "${meant}"?`) });
  });

  it.each(['0 9 LB * *', '0 9 12-18 * +SAT', '0 9 */2 * +MON-FRI', '0 9 1-9 * +FRI#2'])(
    '%s keeps its spelling with five fields',
    (short) => {
      expect(withSecondsField(short)).toBe(`0 ${short}`);
      expect(shortSchedule(`0 ${short}`)).toBe(short);
    },
  );

  it('a line of a crontab gets a plus if cron requires both days', () => {
    expect(sixFields(['0', '9', '1-7', '*', '*/3'])).toMatchObject({ schedule: '0 0 9 1-7 * +SUN,WED,SAT' });
    expect(sixFields(['0', '9', '*/2', '*', '1-5'])).toMatchObject({ schedule: '0 0 9 */2 * +MON-FRI' });
  });

  it.each([
    ['0 0 9 1,3B * *', true],
    ['0 0 9 ~B * *', true],
    ['@daily; 0 0 9 13 * +fri', true],
    ['0 0 9 LW FEB +6', false],
    ['TZ=GB 0 0 9 * * SAT', false],
    ['TZ=Etc/GMT+1 0 0 9 * * *', false],
    ['@at 2027-01-01T00:00:00+01:00', false],
  ])('%s has one of these spellings: %s', (schedule, isUsed) => {
    expect(compile(schedule).ok).toBe(true);
    expect(countsWorkingDays(schedule) || requiresBothDays(schedule)).toBe(isUsed);
  });

  it('a schedule can lead a join, even if it is not due in each year', () => {
    expect(countYearly('0 0 9 LB * *')).toBe(12);
    expect(countYearly('0 0 9 13 8 +FRI')).toBeCloseTo(1 / 6);
  });
});

describe('compared with a search that goes day by day', () => {
  const FIRST_DAY = Date.UTC(2027, 0, 1) / DAY_MS;
  const days = Array.from({ length: 365 }, (_, at) => FIRST_DAY + at);
  const dateOf = (day: number): Date => new Date(day * DAY_MS);
  const item = fc.oneof(
    fc.constant('LB'),
    fc.integer({ min: 1, max: 23 }).map((number) => `${number}B`),
    fc.integer({ min: 1, max: 31 }).map(String),
  );
  const drawn = fc.record({
    items: fc.array(item, { minLength: 1, maxLength: 5 }),
    weekdays: fc.subarray([0, 1, 2, 3, 4, 5, 6]),
    hasPlus: fc.boolean(),
    holidays: fc.array(fc.constantFrom(...days), { maxLength: 90, size: 'max' }).map((list) => new Set(list)),
    minute: fc.constantFrom(0, 30, 135, 540, 1_410),
  });

  // In Cairo, the clocks change on working days. Elsewhere they change on weekends, which the other items can select.
  it.each(['Europe/Berlin', 'Australia/Lord_Howe', 'America/Santiago', 'America/Havana', 'Africa/Cairo'])(
    'the due times in %s are the same',
    (timezone) => {
      const found = testZones.find(timezone);
      if (!found.ok) throw new Error(found.error);
      const localOf = (atMs: number): number => atMs + found.zone.offsetAt(atMs / 1_000) * 1_000;
      /** Returns the first minute at which the clocks have reached a local time. */
      function reached(localMs: number): number {
        let atMs = 2 * localMs - localOf(localMs) - 120 * 60_000;
        while (localOf(atMs) < localMs) atMs += 60_000;
        return atMs;
      }
      const property = fc.property(drawn, ({ items, weekdays, hasPlus, holidays, minute }) => {
        const workingDays = days.filter((day) => dateOf(day).getUTCDay() % 6 !== 0 && !holidays.has(day));
        const byMonth = Array.from({ length: 12 }, (_, month) =>
          workingDays.filter((day) => dateOf(day).getUTCMonth() === month),
        );
        const expected = days
          .filter((day) => {
            const ofMonth = byMonth[dateOf(day).getUTCMonth()] ?? [];
            const names = [
              `${dateOf(day).getUTCDate()}`,
              `${ofMonth.indexOf(day) + 1}B`,
              ofMonth.at(-1) === day && 'LB',
            ];
            const byDay = items.some((one) => names.includes(one));
            const byWeekday = weekdays.includes(dateOf(day).getUTCDay());
            return !holidays.has(day) && (hasPlus && weekdays.length > 0 ? byDay && byWeekday : byDay || byWeekday);
          })
          .map((day) => reached(day * DAY_MS + minute * 60_000));
        const weekday = weekdays.length === 0 ? '*' : (hasPlus ? '+' : '') + weekdays.map((day) => weekdayNames[day]);
        const text = `0 ${minute % 60} ${Math.floor(minute / 60)} ${items.join()} * ${weekday}`;
        const schedule = compiled(text, { timezone, clockChange: 'once', calendars: excluding(holidays) });
        const [fromMs, untilMs] = [reached(FIRST_DAY * DAY_MS) - 1, reached((FIRST_DAY + 365) * DAY_MS) - 1];
        const times = nextTimes(schedule, new Date(fromMs).toISOString(), expected.length + 1).map(Date.parse);
        expect(times.filter((atMs) => atMs <= untilMs)).toEqual(expected);
        expect(countDueTimes({ schedule, anchorMs: wallMs(0) }, wallMs(fromMs), wallMs(untilMs))).toBe(expected.length);
      });
      fc.assert(property, { numRuns: 40 });
    },
  );

  it.each(['Africa/Cairo', 'America/Havana'])(
    'with the rule wall_clock in %s, they are those of a list of dates',
    (timezone) => {
      for (const number of [1, 10, 19, 21]) {
        for (const month of [3, 4, 10, 11]) {
          const ofMonth = days.filter(
            (day) => dateOf(day).getUTCMonth() === month - 1 && dateOf(day).getUTCDay() % 6 !== 0,
          );
          const date = dateOf(ofMonth[number - 1] ?? 0).getUTCDate();
          const timesOf = (day: string): readonly string[] =>
            nextTimes(compiled(`0 30 0,23 ${day} ${month} *`, { timezone }), '2027-01-01T00:00:00Z', 3).filter((time) =>
              time.startsWith('2027'),
            );
          expect(timesOf(`${number}B`)).toEqual(timesOf(`${date}`));
        }
      }
    },
  );
});

it.each([
  'Sat *-*-12..18 03:00',
  'Fri *-*-13',
  'Mon..Fri *-*-1,15 09:30',
  'Sat,Sun *-01,07-1..10 23:00',
  'Tue *-*-1/2 06:00',
  'Mon..Thu *-*~1 18:00',
])('the schedule for OnCalendar=%s is due when systemd says', needs('systemd-analyze'), (expression) => {
  const output = execFileSync(
    'systemd-analyze',
    ['calendar', '--iterations=12', '--base-time=2027-01-01 00:00:00 UTC', expression],
    { encoding: 'utf8', env: { ...process.env, TZ: 'UTC', LC_ALL: 'C' } },
  );
  const expected = [...output.matchAll(/(?:Next elapse|Iter\S* #\d+): \w+ (\S+) (\S+) UTC/g)].map(
    ([, date, time]) => `${date}T${time}Z`,
  );
  const schedule = convertOnCalendar(expression) ?? '';
  expect(schedule).toContain('+');
  expect(nextTimes(compiled(schedule), '2027-01-01T00:00:00Z', 12)).toEqual(expected);
});

it('a date that rarely falls on its weekday stays due', () => {
  const times = nextTimes(compiled('0 0 9 13 8 +FRI'), '2027-01-01T00:00:00Z', 4);
  expect(times.map((time) => time.slice(0, 4))).toEqual(['2027', '2032', '2038', '2049']);
});
