import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { instantOfMs, wallMs } from '../../../../src/common/units.ts';
import { clockChangeRules } from '../../../../src/schedule/zone-table.ts';
import {
  intervalUnits,
  type Repeat,
  readInterval,
  readRepeat,
  repeatWords,
  scheduleGap,
  writeInterval,
  writeRepeat,
} from '../../../../src/web/format/schedule-text.ts';
import { testRules } from '../../../support/api/api-harness.ts';

const runs = { numRuns: 300 };
const context = fc.record({
  timezone: fc.constantFrom('', 'Europe/Berlin'),
  clockChange: fc.constantFrom('', ...clockChangeRules),
});

/** Returns the next due times, from shortly before daylight saving time begins. */
function dueTimes(schedule: string, { timezone, clockChange }: { timezone: string; clockChange: string }) {
  const timing = { name: 'a', schedule, timezone, startsAt: null, calendars: null };
  const fromMs = wallMs(Date.parse('2027-03-27T00:00:00Z'));
  const rule = clockChangeRules.find((one) => one === clockChange) ?? null;
  const preview = testRules.preview({ ...timing, clockChange: rule }, fromMs, {
    after: instantOfMs(fromMs),
    count: 60,
  });
  return preview.ok ? preview.dueTimes.map(({ instant }) => instant[0]) : 'invalid';
}

const number = (least: number, most: number) => fc.integer({ min: least, max: most });
const item = (least: number, most: number): fc.Arbitrary<string> =>
  fc.oneof(
    { weight: 4, arbitrary: number(least, most).map(String) },
    fc.tuple(number(least, most), number(least, most)).map((ends) => ends.sort((a, b) => a - b).join('-')),
    fc.tuple(number(least, most), number(1, 12)).map((parts) => parts.join('/')),
    number(1, 12).map((step) => `*/${step}`),
  );
const list = (one: fc.Arbitrary<string>) => fc.array(one, { minLength: 1, maxLength: 3 }).map((all) => all.join(','));
const orStar = (one: fc.Arbitrary<string>) => fc.oneof(fc.constant('*'), list(one));
const weekday = fc.oneof(item(0, 6), fc.constantFrom('MON-FRI', 'sat', 'Sun', 'FRIL', 'FRI#2'));
const date = fc.oneof(item(1, 31), fc.constantFrom('L', 'L', 'LW', 'L-2', '15W'));
const cron = fc
  .tuple(
    fc.constantFrom('0', '0', '0', '30', '*'),
    fc.oneof({ weight: 3, arbitrary: item(0, 59) }, fc.constantFrom('*', 'H')),
    fc.oneof({ weight: 3, arbitrary: list(item(0, 23)) }, fc.constant('*')),
    fc.oneof({ weight: 2, arbitrary: fc.constant('*') }, orStar(date)),
    fc.constantFrom('*', '*', '*', '*', '1-6', '?'),
    fc.oneof({ weight: 2, arbitrary: fc.constant('*') }, orStar(weekday)),
    fc.constantFrom('', '', '', '', ' every 2 weeks from 2027-01-04'),
  )
  .map(([suffix, ...fields]) => [suffix, ...fields.slice(0, 5)].join(' ') + fields[5]);
const schedule = fc.oneof(
  { weight: 8, arbitrary: cron },
  fc.constantFrom(
    '@daily',
    '@midnight',
    '@hourly',
    '@weekly',
    '@monthly',
    '@yearly',
    '@every 90m from 06:00',
    '@manually',
  ),
  fc.tuple(cron, cron).map((both) => both.join('; ')),
  fc.tuple(number(0, 59), number(0, 23), cron).map(([minute, hour, other]) => {
    const days = other.split(' ').slice(3).join(' ');
    return `0 ${minute} ${hour} ${days};0 0 12 ${days}`;
  }),
);

describe('the schedule fields of the job form', () => {
  it('a schedule has the same due times after it was converted to form fields and back', () => {
    let shown = 0;
    fc.assert(
      fc.property(schedule, context, (text, settings) => {
        const repeat = readRepeat(text, settings.clockChange);
        if (repeat === null) return;
        const expected = dueTimes(text, settings);
        // The server rejects a list with `L` that contains a day twice, so no job has such a schedule.
        if (expected === 'invalid' && /L,|,L/.test(text)) return;
        shown += 1;
        expect(dueTimes(writeRepeat(repeat), settings)).toEqual(expected);
      }),
      runs,
    );
    // The number depends on the seed, so the limit is far below the usual one.
    expect(shown).toBeGreaterThan(15);
  });

  it('"every two hours" only becomes a list of times if a clock change is known to treat both alike', () => {
    expect(readRepeat('0 0 */2 * * *', 'wall_clock')?.times).toHaveLength(12);
    expect(readRepeat('0 0 */2 * * *', 'once')).toBeNull();
    expect(readRepeat('0 0 */2 * * *', '')).toBeNull();
  });

  it('form fields have the same values after they were converted to a schedule and back', () => {
    const time = fc
      .tuple(number(0, 23), number(0, 59))
      .map((parts) => parts.map((n) => `${n}`.padStart(2, '0')).join(':'));
    const days = (least: number, most: number) => fc.uniqueArray(number(least, most), { minLength: 1 });
    const selected: fc.Arbitrary<Partial<Repeat>> = fc.oneof(
      fc.record({ kind: fc.constant('hourly' as const), minute: number(0, 59).map(String) }),
      fc.record({ kind: fc.constant('daily' as const), times: fc.uniqueArray(time, { minLength: 1, maxLength: 6 }) }),
      fc.record({ kind: fc.constant('weekly' as const), weekdays: days(0, 6).filter((all) => all.length < 7) }),
      fc.record({
        kind: fc.constant('monthly' as const),
        dates: fc.tuple(days(1, 31), fc.boolean()).map(([all, isLast]) => (isLast ? [...all, 'L' as const] : all)),
      }),
    );
    const usual = readRepeat('0 0 9 * * *');
    fc.assert(
      fc.property(selected, context, (part, settings) => {
        const repeat = { ...usual, ...part } as Repeat;
        const read = readRepeat(writeRepeat(repeat), settings.clockChange);
        const sorted = (all: readonly unknown[] = []) => [...all].map(String).sort();
        expect(read?.kind).toBe(repeat.kind);
        for (const key of ['weekdays', 'dates', 'times'] as const)
          expect(sorted(read?.[key])).toEqual(sorted(repeat[key]));
        expect(typeof dueTimes(writeRepeat(repeat), settings)).toBe('object');
      }),
      runs,
    );
  });

  it('an interval has the same due times after it was converted to form fields and back', () => {
    const units = Object.keys(intervalUnits) as (keyof typeof intervalUnits)[];
    const length = fc.oneof(
      fc.constantFrom('90m', '1h30m', '24h', '36h', '90s', '1.5h', '500ms', '0s', '1h0m', '2h30s'),
      fc.tuple(number(1, 200), fc.constantFrom('s', 'm', 'h')).map((parts) => parts.join('')),
    );
    const times = fc.constantFrom('', '', ' from 06:00', ' from 06:00 to 18:00');
    fc.assert(
      fc.property(length, times, context, (text, window, settings) => {
        const spec = `@every ${text}${window}`;
        const interval = readInterval(spec);
        if (interval === null) expect(text).toMatch(/\.|ms|^0/);
        else expect(dueTimes(writeInterval(interval), settings)).toEqual(dueTimes(spec, settings));
      }),
      runs,
    );
    expect(units.map((unit) => writeInterval({ amount: '2', unit, from: '', to: '' }))).toEqual([
      '@every 2m',
      '@every 2h',
      '@every 48h',
      '@every 2s',
    ]);
  });

  it.each([
    ['', 'Enter a schedule'],
    [writeRepeat({ kind: 'weekly', weekdays: [], dates: [], times: ['09:00'], minute: '' }), 'Select at least one day'],
    [writeRepeat({ kind: 'daily', weekdays: [], dates: [], times: ['9'], minute: '' }), 'Enter a time such as 09:00'],
    [writeRepeat({ kind: 'hourly', weekdays: [], dates: [], times: [], minute: 'x' }), 'Enter a minute from 0 to 59'],
    [writeInterval({ amount: '', unit: 'hours', from: '', to: '' }), 'Enter a number greater than 0'],
    ['0 0 9 * * *', null],
  ])('report what is missing in "%s": %s', (text, gap) => {
    expect(scheduleGap(text)).toBe(gap);
    // The server rejects these schedules, too.
    if (gap !== null) expect(typeof dueTimes(text, { timezone: '', clockChange: '' })).toBe('string');
  });

  it.each([
    ['0 0 2,14 * * 1-5', 'Weekdays at 02:00 and 14:00'],
    ['0 0 9 * * SAT,SUN', 'Weekly on Sun and Sat at 09:00'],
    ['0 0 2 1,L * *', 'Monthly on day 1 and the last day at 02:00'],
    ['0 15 * * * *', 'Hourly at minute 15'],
    ['@daily', 'Daily at 00:00'],
  ])('describe %s as "%s"', (text, words) => {
    const repeat = readRepeat(text);
    expect(repeat && repeatWords(repeat)).toBe(words);
  });
});
