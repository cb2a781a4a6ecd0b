import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { wallMs } from '../../../../src/common/units.ts';
import { nextDueMs } from '../../../../src/schedule/schedule.ts';
import { sampleOf } from '../../../support/sample.ts';
import {
  admitsMinute,
  fieldsOf,
  IntlClock,
  type LocalTime,
  type OracleField,
  type OracleSpec,
  robfigNext,
  textOf,
} from '../../../support/state/robfig-oracle.ts';
import { compiled } from '../../../support/state/schedules.ts';

/**
 * Time zones and the years whose offset changes are tested: recent years, or the last ones in which there were changes.
 * Changes in the first eight differ most: by half an hour, by a day, at midnight, and twice a month.
 */
const zones: readonly (readonly [name: string, firstYear: number, lastYear: number])[] = [
  ['Europe/Berlin', 2022, 2030],
  ['America/Sao_Paulo', 2012, 2020],
  ['Australia/Lord_Howe', 2022, 2029],
  ['Pacific/Apia', 2012, 2022],
  ['Africa/Casablanca', 2018, 2026],
  ['America/New_York', 2023, 2030],
  ['Antarctica/Troll', 2023, 2027],
  ['Pacific/Chatham', 2022, 2028],
  ['Africa/Cairo', 2023, 2028],
  ['Africa/El_Aaiun', 2020, 2026],
  ['Africa/Tripoli', 2012, 2014],
  ['America/Adak', 2023, 2027],
  ['America/Anchorage', 2023, 2027],
  ['America/Argentina/San_Luis', 2004, 2010],
  ['America/Asuncion', 2018, 2023],
  ['America/Bogota', 1991, 1994],
  ['America/Caracas', 2007, 2017],
  ['America/Chicago', 2023, 2027],
  ['America/Halifax', 2023, 2027],
  ['America/Havana', 2023, 2028],
  ['America/Los_Angeles', 2023, 2027],
  ['America/Mexico_City', 2018, 2023],
  ['America/Montevideo', 2010, 2016],
  ['America/Noronha', 1999, 2003],
  ['America/Port-au-Prince', 2017, 2027],
  ['America/Santiago', 2019, 2027],
  ['America/St_Johns', 2008, 2014],
  ['Asia/Amman', 2016, 2023],
  ['Asia/Baku', 2012, 2017],
  ['Asia/Beirut', 2019, 2022],
  ['Asia/Jerusalem', 2023, 2027],
  ['Asia/Kathmandu', 1985, 1988],
  ['Asia/Pyongyang', 2014, 2019],
  ['Asia/Tehran', 2017, 2023],
  ['Asia/Ulaanbaatar', 2014, 2018],
  ['Atlantic/Azores', 2023, 2027],
  ['Australia/Adelaide', 2023, 2027],
  ['Australia/Sydney', 2023, 2027],
  ['Europe/Chisinau', 2017, 2021],
  ['Europe/Dublin', 2023, 2027],
  ['Europe/Istanbul', 2013, 2017],
  ['Europe/Lisbon', 2023, 2027],
  ['Europe/London', 2023, 2027],
  ['Pacific/Auckland', 2023, 2027],
  ['Pacific/Easter', 2019, 2027],
  ['Pacific/Norfolk', 2014, 2026],
];

/** With `ZONE_RUNS=10`, ten times as many schedules are tested. */
const times = Number(process.env.ZONE_RUNS ?? 1);

const DAY = 86_400;
const startOfYear = (year: number): number => Date.UTC(year, 0, 1) / 1000;
const range = (first: number, last: number, step = 1): number[] => {
  const values: number[] = [];
  for (let value = first; value <= last; value += step) values.push(value);
  return values;
};

const star = (first: number, last: number): OracleField => ({ text: '*', values: range(first, last), star: true });
const some = (first: number, last: number): fc.Arbitrary<OracleField> =>
  fc.uniqueArray(fc.integer({ min: first, max: last }), { minLength: 1, maxLength: 4 }).map((values) => ({
    text: values.join(','),
    values,
    star: false,
  }));
const stepped = (first: number, last: number): fc.Arbitrary<OracleField> =>
  fc
    .integer({ min: 2, max: last })
    .map((step) => ({ text: `*/${step}`, values: range(first, last, step), star: false }));
const bounded = (first: number, last: number): fc.Arbitrary<OracleField> =>
  fc.tuple(fc.integer({ min: first, max: last }), fc.integer({ min: first, max: last })).map(([a, b]) => ({
    text: `${Math.min(a, b)}-${Math.max(a, b)}`,
    values: range(Math.min(a, b), Math.max(a, b)),
    star: false,
  }));

const field = (first: number, last: number, starWeight: number): fc.Arbitrary<OracleField> =>
  fc.oneof(
    { weight: starWeight, arbitrary: fc.constant(star(first, last)) },
    { weight: 2, arbitrary: some(first, last) },
    { weight: 1, arbitrary: stepped(first, last) },
    { weight: 1, arbitrary: bounded(first, last) },
  );

/** Only one second per minute, to limit the number of due times in a period of several days. */
const spec: fc.Arbitrary<OracleSpec> = fc.record({
  second: fc.oneof(
    { weight: 3, arbitrary: fc.constant({ text: '0', values: [0], star: false }) },
    {
      weight: 1,
      arbitrary: some(0, 59).map(({ values: [value = 0] }) => ({ text: `${value}`, values: [value], star: false })),
    },
  ),
  minute: fc.oneof(
    some(0, 59),
    fc.constant({ text: '0', values: [0], star: false }),
    fc.constant({ text: '*/15', values: [0, 15, 30, 45], star: false }),
  ),
  hour: field(0, 23, 3),
  day: field(1, 31, 6),
  month: field(1, 12, 9),
  weekday: field(0, 6, 6),
});

/**
 * Whether robfig/cron gives the same result as a check of each minute. That is the case if the offset changes by whole
 * hours, on the hour, and not around midnight.
 */
function isPlain(clock: IntlClock, change: number): boolean {
  const [before, after] = [clock.local(change - 1) + 1, clock.local(change)];
  if ((after - before) % 3600 !== 0 || before % 3600 !== 0) return false;
  return Math.floor((Math.min(before, after) - 1) / DAY) === Math.floor((Math.max(before, after) + 1) / DAY);
}

/**
 * All minutes of a period with their local times. They are computed only once. Intl is slow, so it is only used for
 * each minute in hours in which the offset changes.
 */
interface Window {
  readonly from: number;
  readonly to: number;
  readonly minutes: readonly { readonly at: number; readonly time: LocalTime }[];
}

function windowAround(clock: IntlClock, change: number): Window {
  const from = Math.floor(change / 3600) * 3600 - 30 * 3600;
  const to = from + 60 * 3600;
  const minutes = range(from, to - 3600, 3600).flatMap((hour) => {
    const offset = clock.offset(hour);
    const isSteady = clock.offset(hour + 3600) === offset;
    return range(hour, hour + 3540, 60).map((at) => ({ at, time: isSteady ? fieldsOf(at + offset) : clock.at(at) }));
  });
  return { from, to, minutes };
}

const minuteByMinute = (wanted: OracleSpec, { minutes }: Window): number[] =>
  minutes
    .filter(({ time }) => admitsMinute(wanted, time))
    .flatMap(({ at }) => [...wanted.second.values].sort((a, b) => a - b).map((second) => at + second));

describe('due times around changes of the UTC offset', () => {
  test.each(sampleOf(zones, 8))(
    'due times in %s from %i to %i match a minute-by-minute check',
    (name, firstYear, lastYear) => {
      const clock = new IntlClock(name);
      const changes = clock.changes(startOfYear(firstYear), startOfYear(lastYear + 1));
      expect(changes.length).toBeGreaterThan(0);
      for (const change of changes) {
        const window = windowAround(clock, change);
        const plain = isPlain(clock, change);
        fc.assert(
          fc.property(spec, (wanted) => {
            const schedule = compiled(`CRON_TZ=${name} ${textOf(wanted)}`, { clockChange: 'wall_clock' });
            const next = (after: number): number => {
              const dueMs = nextDueMs(schedule, wallMs(after * 1000), wallMs(0));
              return dueMs === null ? Number.POSITIVE_INFINITY : dueMs / 1000;
            };
            const found: number[] = [];
            for (let at = next(window.from - 1); at < window.to; at = next(at)) {
              expect(at, `${textOf(wanted)}: due times increase`).toBeGreaterThan(found.at(-1) ?? window.from - 1);
              found.push(at);
            }
            if (plain) expect(found, textOf(wanted)).toEqual(minuteByMinute(wanted, window));
          }),
          { numRuns: 6 * times },
        );
      }
    },
  );

  test.each(sampleOf(zones, 8))(
    'due times in %s match the algorithm of robfig/cron from any start time',
    (name, firstYear, lastYear) => {
      const clock = new IntlClock(name);
      const changes = clock.changes(startOfYear(firstYear), startOfYear(lastYear + 1));
      const start = fc.tuple(fc.constantFrom(...changes), fc.integer({ min: -40 * DAY, max: 2 * DAY }));
      const near = fc.tuple(fc.constantFrom(...changes), fc.integer({ min: -7200, max: 7200 }));
      fc.assert(
        fc.property(spec, fc.oneof(start, near), (wanted, [change, distance]) => {
          const schedule = compiled(`CRON_TZ=${name} ${textOf(wanted)}`, { clockChange: 'wall_clock' });
          const after = change + distance;
          const dueMs = nextDueMs(schedule, wallMs(after * 1000), wallMs(0));
          const expected = robfigNext(wanted, clock, after);
          // In the Chatham Islands, robfig/cron sometimes returns an earlier time, and would never leave that hour.
          if (expected !== null && expected <= after) expect(dueMs).toBeGreaterThan(after * 1000);
          else
            expect(dueMs === null ? null : new Date(dueMs).toISOString()).toBe(
              expected === null ? null : new Date(expected * 1000).toISOString(),
            );
        }),
        { numRuns: 30 * times },
      );
    },
  );

  test('the reference clock of this test returns the correct local time', () => {
    expect(fieldsOf(new IntlClock('Asia/Kathmandu').local(Date.parse('2024-01-01T00:00:00Z') / 1000))).toEqual({
      year: 2024,
      month: 1,
      day: 1,
      weekday: 1,
      hour: 5,
      minute: 45,
      second: 0,
    });
  });
});
