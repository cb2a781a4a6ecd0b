import { describe, expect, test } from 'vitest';
import { IntlZones, zoneNames } from '../../../../src/schedule/time-zones.ts';
import { checkTimezone, ZoneTable } from '../../../../src/schedule/zone-table.ts';
import { compiled, errorOf, nextTimes, testZones } from '../../../support/state/schedules.ts';

describe('time zone names', () => {
  test.each([
    '',
    'Local',
    'UTC',
    'Europe/Berlin',
    'EST5EDT',
    'EST',
    'US/Eastern',
    'Etc/GMT+2',
    'GMT0',
    'Asia/Calcutta',
    'America/Argentina/ComodRivadavia',
  ])('%s is valid', (name) => {
    expect(checkTimezone(testZones, name)).toBeNull();
  });

  test.each([
    '+02:00',
    'GMT+2',
    'utc',
    'local',
    'europe/berlin',
    'EUROPE/BERLIN',
    'Mars/Phobos',
    'PST',
    'Europe',
    'Europe/Berlin ',
    '__proto__',
    '日本',
  ])('%s is unknown', (name) => {
    expect(checkTimezone(testZones, name)).toBe(`unknown time zone ${name}`);
  });

  test.each(['../etc/passwd', 'a..b', '/etc/localtime', '\\x'])('%s is rejected as a path', (name) => {
    expect(checkTimezone(testZones, name)).toBe('time: invalid location name');
  });

  test('all time zones in the built-in list are known to Node.js', () => {
    const unknown = [...zoneNames].filter((name) => checkTimezone(testZones, name) !== null);
    // Older versions of Node.js may not know the newest time zone in the list.
    expect(unknown.filter((name) => name !== 'America/Coyhaique')).toEqual([]);
  });

  test.each(['', 'Local'])("'%s' is the server's time zone", (name) => {
    const found = new IntlZones('Europe/Berlin').find(name);
    expect(found.ok && found.zone.name).toBe('Europe/Berlin');
  });
});

describe('time zone offset tables', () => {
  test('time zone offsets match Intl for past and future dates', () => {
    for (const name of [
      'Europe/Berlin',
      'Australia/Lord_Howe',
      'Africa/Casablanca',
      'Asia/Gaza',
      'Pacific/Apia',
      'Africa/Monrovia',
    ]) {
      const found = testZones.find(name);
      if (!found.ok) throw new Error(found.error);
      const format = new Intl.DateTimeFormat('en-US', {
        timeZone: name,
        hourCycle: 'h23',
        year: 'numeric',
        month: 'numeric',
        day: 'numeric',
        hour: 'numeric',
        minute: 'numeric',
        second: 'numeric',
      });
      for (let year = 1970; year < 2200; year += year < 2040 ? 0.013 : 1.77) {
        const seconds = Math.floor((year - 1970) * 31_556_952);
        const parts = Object.fromEntries(
          format.formatToParts(seconds * 1000).map(({ type, value }) => [type, Number(value)]),
        );
        const { year: y = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0 } = parts;
        const local = Date.UTC(y, month - 1, day, hour, minute, second) / 1000;
        expect(found.zone.offsetAt(seconds), `${name} ${new Date(seconds * 1000).toISOString()}`).toBe(local - seconds);
      }
    }
  });

  test('time zone offsets change at the exact second', () => {
    const found = testZones.find('America/New_York');
    if (!found.ok) throw new Error(found.error);
    const change = Date.parse('2024-03-10T07:00:00Z') / 1000;
    expect([found.zone.offsetAt(change - 1), found.zone.offsetAt(change)]).toEqual([-18_000, -14_400]);
    found.zone.seek(change);
    expect(found.zone.start).toBe(change);
    expect(found.zone.end).toBe(Date.parse('2024-11-03T06:00:00Z') / 1000);
  });

  test('offset tables drop their oldest entries after offsets of thousands of years were read', () => {
    let probes = 0;
    const zone = new ZoneTable('Test/Steady', () => {
      probes += 1;
      return 3600;
    });
    for (let year = 0; year < 3_000; year += 1) expect(zone.offsetAt(year * 31_556_952)).toBe(3600);
    const before = probes;
    expect(zone.offsetAt(0)).toBe(3600);
    expect(probes).toBeGreaterThan(before);
  });
});

describe('the timezone of a job', () => {
  const from = '2024-01-15T10:20:30Z';

  test('the timezone of a job applies to schedule fields, even for the first due time, which Dkron gets wrong', () => {
    expect(nextTimes(compiled('0 0 12 * * *', { timezone: 'America/New_York' }), from, 1)).toEqual([
      '2024-01-15T17:00:00Z',
    ]);
  });

  test('the timezone of a job is overridden by a time zone in the schedule', () => {
    const schedule = compiled('CRON_TZ=Asia/Tokyo 0 0 0 * * *', { timezone: 'America/New_York' });
    expect(nextTimes(schedule, from, 1)).toEqual(['2024-01-15T15:00:00Z']);
  });

  test('the timezone of a job applies to descriptors such as @daily', () => {
    expect(nextTimes(compiled('@daily', { timezone: 'America/New_York' }), from, 1)).toEqual(['2024-01-16T05:00:00Z']);
  });

  test("the timezone of a job is rejected if it doesn't exist", () => {
    expect(errorOf('0 0 0 * * *', { timezone: 'Mars/Phobos' })).toBe('unknown time zone Mars/Phobos');
  });
});
