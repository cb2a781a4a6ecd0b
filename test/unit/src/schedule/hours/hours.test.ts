import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { cronExtensions } from '../../../../../src/schedule/cron-extensions.ts';
import type { Hours } from '../../../../../src/schedule/hours/hours.ts';
import { openingAt } from '../../../../../src/schedule/hours/opening.ts';
import { limits, readHours } from '../../../../../src/schedule/hours/read-hours.ts';
import { ScheduleRules } from '../../../../../src/state/jobs/definition/schedule-rules.ts';
import { type Zone, zoneOfJob } from '../../../../../src/state/schedules/local-time.ts';
import { testZones } from '../../../../support/state/schedules.ts';

const rules = new ScheduleRules(testZones, cronExtensions);
const zoneNamed = (timezone: string): Zone => zoneOfJob(rules, { schedule: '', timezone });

function hoursOf(text: string): Hours {
  const read = readHours(text);
  if ('error' in read) throw new Error(read.error);
  return read.hours;
}

function errorOf(text: string): string {
  const read = readHours(text);
  return 'error' in read ? read.error : 'accepted';
}

describe('the spelling of hours', () => {
  it.each([
    ['22:00 – 05:00', '22:00-05:00'],
    ['mon-fri', 'MON-FRI 00:00-24:00'],
    ['Monday - Wednesday, fri  8:00-12:00, 14:00-18:00;', 'MON,TUE,WED,FRI 08:00-12:00; MON-WED,FRI 14:00-18:00'],
    ['FRI-MON', 'except TUE-THU'],
    ['22:00-00:00', '22:00-24:00'],
    ['SUN 22:00-05:00', 'MON 00:00-05:00\nSUN 22:00-24:00'],
    ['Except 12:00-13:00; 08:00-18:00', '08:00-12:00,13:00-18:00'],
  ])('%j means %j', (text, meaning) => {
    expect(hoursOf(text)).toEqual(hoursOf(meaning));
  });

  it.each([
    ['22-5', '22:00-05:00'],
    ['9-5', '09:00-17:00'],
    ['10pm-5am', '22:00-05:00'],
    ['1-5:30 PM', '13:00-17:30'],
    ['between 10 pm and midnight', '22:00-24:00'],
    ['2200-0500', '22:00-05:00'],
    ['22.00 to 05.00', '22:00-05:00'],
    ['22:00:00-05:00:00', '22:00-05:00'],
    ['24:00-05:00', '00:00-05:00'],
    ['08:00-18:00 on weekdays', 'MON-FRI 08:00-18:00'],
    ['Mo-Fr 08:00-18:00, Sa 09:00-12:00', 'MON-FRI 08:00-18:00; SAT 09:00-12:00'],
    ['MON-FRI except WED', 'MON-FRI; except WED'],
    ['not on Sundays', 'except SUN'],
    ['except SAT 01:00-02:00, SUN 02:00-04:00', 'except SAT 01:00-02:00; except SUN 02:00-04:00'],
  ])('%j is refused with the spelling %j', (text, spelling) => {
    expect(errorOf(text)).toBe(`hours can't be written as "${text}"; did you mean "${spelling}"?`);
  });

  it.each([
    '',
    ';',
    'except',
    'night',
    '22:00',
    '25:00-05:00',
    '22:00-24:30',
    '22:60-05:00',
    '22:00-05:00 UTC',
    'MON-',
  ])('%j is refused with examples', (text) => {
    expect(errorOf(text)).toMatch(/^hours must have a form such as "22:00-05:00", /);
  });

  it.each(['22:00-22:00', 'SAT 22-22'])('%j is refused, because it could mean always or never', (text) => {
    expect(errorOf(text)).toMatch(/^the range 22:00-22:00 in hours ends when it begins: .* 00:00-24:00/);
  });

  it.each(['except MON-SUN', 'SAT 22:00-05:00; except SAT-SUN'])('%j is refused, because it never opens', (text) => {
    expect(errorOf(text)).toMatch(/^the hours never open/);
  });

  it('has a maximum length', () => {
    expect(errorOf('MON'.padEnd(limits.hoursCharacters))).toBe('accepted');
    expect(errorOf('MON'.padEnd(limits.hoursCharacters + 1))).toMatch(/at most 512 characters/);
  });
});

describe('an opening', () => {
  it.each([
    ['SAT 22:00-05:00', '2027-01-10T03:00+01:00', '2027-01-09T22:00+01:00', '2027-01-10T05:00+01:00'],
    ['SAT 22:00-05:00', '2027-01-09T03:00+01:00', '2027-01-09T22:00+01:00', '2027-01-10T05:00+01:00'],
    ['SAT 22:00-05:00', '2027-01-10T05:00+01:00', '2027-01-16T22:00+01:00', '2027-01-17T05:00+01:00'],
    ['SAT 22:00-05:00', '2027-10-30T22:00+02:00', '2027-10-30T22:00+02:00', '2027-10-31T05:00+01:00'],
    ['SUN 02:00-03:00', '2027-03-27T12:00+01:00', '2027-03-28T03:00+02:00', '2027-03-28T04:00+02:00'],
    ['SUN 02:00-03:00', '2027-03-28T04:00+02:00', '2027-04-04T02:00+02:00', '2027-04-04T03:00+02:00'],
    ['SUN 02:00-02:30', '2027-10-31T02:30+02:00', '2027-10-31T02:00+01:00', '2027-10-31T02:30+01:00'],
    ['except SUN 02:00-03:00', '2027-03-30T12:00+02:00', '2027-03-21T03:00+01:00', '2027-04-04T02:00+02:00'],
    ['SUN; MON 00:00-06:00', '2027-01-11T01:00+01:00', '2027-01-10T00:00+01:00', '2027-01-11T06:00+01:00'],
  ])('of %j in Berlin at %s lasts from %s until %s', (text, at, from, until) => {
    expect(openingAt(hoursOf(text), zoneNamed('Europe/Berlin'), Date.parse(at))).toEqual({
      fromMs: Date.parse(from),
      untilMs: Date.parse(until),
    });
  });

  it.each(['00:00-24:00', 'MON-SUN', '06:00-18:00; 18:00-06:00'])('of %j has no ends', (text) => {
    expect(openingAt(hoursOf(text), zoneNamed('Europe/Berlin'), 0)).toEqual({ fromMs: -Infinity, untilMs: Infinity });
  });
});

describe('compared with a search that goes minute by minute', () => {
  const MINUTE_MS = 60_000;
  const dayNames = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT'];
  // Most ranges begin or end in the hours in which clocks change.
  const minute = fc.oneof(
    fc.integer({ min: -6, max: 16 }).map((quarter) => (quarter * 15 + 1_440) % 1_440),
    fc.integer({ min: 0, max: 1_439 }),
  );
  const part = fc.record({
    isExcept: fc.boolean(),
    days: fc.oneof(fc.subarray([0, 6]), fc.subarray([0, 1, 2, 3, 4, 5, 6])),
    times: fc.tuple(minute, minute).map(([from, until]) => (from === until ? [0, 1_440] : [from, until])),
  });
  type Part = { readonly isExcept: boolean; readonly days: readonly number[]; readonly times: readonly number[] };

  const clock = (minutes: number): string => `${Math.floor(minutes / 60)}:${String(minutes % 60).padStart(2, '0')}`;
  const write = ({ isExcept, days, times }: Part): string =>
    `${isExcept ? 'except' : ''} ${days.map((day) => dayNames[day]).join()} ${times.map(clock).join('-')}`;

  function isAllowed(parts: readonly Part[], localMs: number): boolean {
    const date = new Date(localMs);
    const [today, now] = [date.getUTCDay(), date.getUTCHours() * 60 + date.getUTCMinutes()];
    const matches = ({ days, times: [from = 0, until = 0] }: Part): boolean => {
      const has = (day: number): boolean => days.length === 0 || days.includes(day);
      if (from < until) return has(today) && now >= from && now < until;
      return (has(today) && now >= from) || (has((today + 6) % 7) && now < until);
    };
    if (parts.some((each) => each.isExcept && matches(each))) return false;
    return parts.every((each) => each.isExcept) || parts.some(matches);
  }

  /** Returns the length of the first opening that ends after `fromMs`, if all of it is within these local times. */
  function skippedLengthMs(parts: readonly Part[], fromMs: number, untilMs: number): number {
    let beginMs = fromMs;
    while (beginMs < untilMs && !isAllowed(parts, beginMs)) beginMs += MINUTE_MS;
    let endMs = beginMs;
    while (endMs <= untilMs && isAllowed(parts, endMs)) endMs += MINUTE_MS;
    return endMs > untilMs || isAllowed(parts, beginMs - MINUTE_MS) ? 0 : endMs - beginMs;
  }

  it.each([
    ['Europe/Berlin', '2027-03-28T01:00Z'],
    ['Europe/Berlin', '2027-10-31T01:00Z'],
    ['Australia/Lord_Howe', '2027-04-03T15:00Z'],
    ['Australia/Lord_Howe', '2027-10-02T15:30Z'],
    ['America/Santiago', '2027-04-04T03:00Z'],
    ['America/Santiago', '2027-09-05T04:00Z'],
    ['America/Havana', '2027-03-14T05:00Z'],
    ['America/Havana', '2027-11-07T05:00Z'],
  ])('openings are the same in %s around the clock change at %s', (name, change) => {
    const [zone, changeMs] = [zoneNamed(name), Date.parse(change)];
    expect(zone.offsetMs(changeMs)).not.toBe(zone.offsetMs(changeMs - 1));
    const distanceMs = fc
      .tuple(fc.oneof(fc.integer({ min: -180, max: 180 }), fc.integer({ min: -9_000, max: 9_000 })), fc.nat(2))
      .map(([minutes, ms]) => minutes * MINUTE_MS + ms - 1);
    const property = fc.property(fc.array(part, { minLength: 1, maxLength: 4 }), distanceMs, (parts, awayMs) => {
      const isOpen = (ms: number): boolean => isAllowed(parts, ms + zone.offsetMs(ms));
      const search = (wanted: boolean, fromMs: number, step: number): number => {
        for (let count = 0; count < 15 * 1_440; count += 1)
          if (isOpen(fromMs + count * step * MINUTE_MS) === wanted) return fromMs + count * step * MINUTE_MS;
        return step * Infinity;
      };
      const atMs = changeMs + awayMs;
      const openMs = search(true, Math.floor(atMs / MINUTE_MS) * MINUTE_MS, 1);
      const text = parts.map(write).join(';');
      if (openMs === Infinity) return void expect(errorOf(text)).toMatch(/never open/);
      const shown = { fromMs: search(false, openMs, -1) + MINUTE_MS, untilMs: search(false, openMs, 1) };
      const skippedMs = skippedLengthMs(
        parts,
        changeMs + zone.offsetMs(changeMs - 1),
        changeMs + zone.offsetMs(changeMs),
      );
      const moved = { fromMs: changeMs, untilMs: changeMs + skippedMs };
      const isMovedNext = skippedMs > 0 && atMs < moved.untilMs && moved.untilMs < shown.fromMs;
      expect(openingAt(hoursOf(text), zone, atMs)).toEqual(isMovedNext ? moved : shown);
    });
    fc.assert(property, { numRuns: 60 });
  });
});
