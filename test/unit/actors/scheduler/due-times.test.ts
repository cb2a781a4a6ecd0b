import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  type AnchoredSchedule,
  countDueTimes,
  type DueBounds,
  firstDueMs,
  firstDueTimes,
  lastDueMs,
  lastDueTimes,
  planDue,
} from '../../../../actors/scheduler/core/due-times.ts';
import { instantOfMs, wallMs } from '../../../../src/common/units.ts';
import { Calendar } from '../../../../src/schedule/calendars.ts';
import { cronExtensions } from '../../../../src/schedule/cron-extensions.ts';
import { getNextRun, limits, nextDueMs, nextInstant, ScheduleInterner } from '../../../../src/schedule/schedule.ts';
import type { CatchupPolicy } from '../../../../src/state/jobs/records.ts';
import { scheduleLimits } from '../../../../src/state/schedules/limits.ts';
import { compiled, testZones } from '../../../support/state/schedules.ts';

const at = (time: string) => wallMs(Date.parse(time));
const T0 = at('2024-01-15T10:20:30Z');
const later = (ms: number) => wallMs(T0 + ms);
const anchored = (spec: string, anchorMs = T0): AnchoredSchedule => ({ schedule: compiled(spec), anchorMs });

describe('@every', () => {
  test('@every is due at multiples of its interval after its start time, which is rounded down to the second', () => {
    const { schedule } = anchored('@every 10s');
    const anchorMs = wallMs(T0 + 700);
    expect(nextDueMs(schedule, anchorMs, anchorMs)).toBe(T0 + 10_000);
    expect(nextDueMs(schedule, later(10_000), anchorMs)).toBe(T0 + 20_000);
    expect(nextDueMs(schedule, later(3_600_003), anchorMs)).toBe(T0 + 3_610_000);
  });

  test('@every is also due before its start time, because the clock may have been ahead when the start time was stored', () => {
    const { schedule } = anchored('@every 10s');
    expect(nextDueMs(schedule, later(-86_400_000 + 3), T0)).toBe(T0 - 86_400_000 + 10_000);
  });

  test('@every supports an interval of centuries', () => {
    const { schedule } = anchored('@every 2562047h');
    expect(nextDueMs(schedule, T0, T0)).toBe(T0 + 2_562_047 * 3_600_000);
  });
});

describe('@at', () => {
  const spec = '@at 2024-01-15T10:20:31.000000001Z';

  test('@at keeps the nanoseconds of its time, and is due at the next whole millisecond', () => {
    expect(nextInstant(compiled(spec), T0, T0)).toEqual([T0 / 1000 + 1, 1]);
    expect(nextDueMs(compiled(spec), T0, T0)).toBe(T0 + 1_001);
  });

  test('@at is due once', () => {
    expect(nextDueMs(compiled(spec), later(1_001), T0)).toBeNull();
    expect(nextInstant(compiled(spec), later(1_001), T0)).toBeNull();
    expect(nextInstant(compiled(spec), later(1_000), T0)).not.toBeNull();
  });
});

describe('the displayed next run', () => {
  const schedule = compiled('0 0 * * * *');

  test('the displayed next run is `starts_at` if that time is in the future', () => {
    expect(getNextRun({ startsAt: [T0 / 1000 + 5, 7] }, schedule, T0, T0)).toEqual([T0 / 1000 + 5, 7]);
  });

  test('the displayed next run is the next due time if `starts_at` has passed or is not set', () => {
    const next = instantOfMs(at('2024-01-15T11:00:00Z'));
    expect(getNextRun({ startsAt: [T0 / 1000, 0] }, schedule, T0, T0)).toEqual(next);
    expect(getNextRun({ startsAt: null }, schedule, T0, T0)).toEqual(next);
    expect(getNextRun({ startsAt: null }, compiled('@manually'), T0, T0)).toBeNull();
  });
});

describe('due times in a range', () => {
  const specs = [
    '* * * * * *',
    '*/7 */3 * * * *',
    '0 30 2 * * *',
    '0 */20 * * * MON-FRI',
    '5 5 5 * * *',
    '30 15 3 * 3,10 SUN',
    '0 0 0 L * *',
    '0 0 12 * * 5#3',
    '@every 7m',
    '@every 1s',
    '0 0 0 31 2 *',
  ];
  const zones = ['UTC', 'Europe/Berlin', 'America/New_York', 'Australia/Lord_Howe'];
  const range = fc
    .tuple(
      fc.constantFrom(...specs),
      fc.constantFrom(...zones),
      fc.integer({ min: -200, max: 200 }),
      fc.oneof(fc.nat(7_200), fc.nat(12 * 86_400)),
    )
    .map(([spec, zone, day, seconds]) => ({
      of: { schedule: compiled(`CRON_TZ=${zone} ${spec}`), anchorMs: at('2023-01-01T00:00:00Z') },
      afterMs: wallMs(at('2024-03-20T01:23:45Z') + day * 86_400_000),
      seconds,
    }));

  test('can be counted without listing all of them', () => {
    fc.assert(
      fc.property(range, fc.nat(999), ({ of, afterMs, seconds }, extraMs) => {
        const untilMs = wallMs(
          afterMs + Math.min(seconds, of.schedule.type === 'cron' ? 5_000 : 50_000) * 1000 + extraMs,
        );
        const walked = firstDueTimes(of, afterMs, untilMs, 100_000);
        expect(countDueTimes(of, afterMs, untilMs)).toBe(walked.length);
        expect(lastDueMs(of, afterMs, untilMs)).toBe(walked.at(-1) ?? null);
        for (const most of [1, 5, 100]) expect(lastDueTimes(of, afterMs, untilMs, most)).toEqual(walked.slice(-most));
      }),
      { numRuns: 300 },
    );
  });

  test('are counted correctly over days and months', () => {
    const sparse = fc.constantFrom(
      '0 30 2 * * *',
      '0 */20 * * * MON-FRI',
      '5 5 5 * * *',
      '30 15 3 * 3,10 SUN',
      '0 0 0 L * *',
    );
    fc.assert(
      fc.property(sparse, fc.constantFrom(...zones.slice(0, 3)), fc.nat(400), (spec, zone, days) => {
        const of = anchored(`CRON_TZ=${zone} ${spec}`);
        const untilMs = wallMs(T0 + days * 86_400_000);
        expect(countDueTimes(of, T0, untilMs)).toBe(firstDueTimes(of, T0, untilMs, 1_000_000).length);
      }),
      { numRuns: 60 },
    );
  });

  test.each([
    ['schedules for different days', '0 */5 * * * 1-5; 0 0 12 * * 6', 365, 261 * 288 + 52],
    ['schedules that share some times', '0 */10 * * * *; 0 */15 * * * *', 5, 5 * 24 * 8],
    ['an interval from a time of day', '@every 7m from 06:00', 365, 365 * 206],
  ])('are counted for %s', (_, spec, days, count) => {
    expect(countDueTimes(anchored(spec), T0, later(days * 86_400_000))).toBe(count);
  });

  test('the number of due times in a year is estimated if combined schedules have some due times in common', () => {
    const count = countDueTimes(anchored('0 * * * * *; 0 0 * * * *'), T0, later(365 * 86_400_000));
    expect(count / (365 * 24 * 60)).toBeCloseTo(1, 2);
  });

  test('are counted for an `@every … from` schedule that skips the days of a calendar', () => {
    const calendars = {
      except: ['holidays'],
      only: [],
      days: () => new Calendar([at('2024-01-17T00:00:00Z') / 86_400_000]),
    };
    const schedule = compiled('@every 90m from 06:00', { calendars });
    expect(countDueTimes({ schedule, anchorMs: T0 }, at('2024-01-15T00:00:00Z'), at('2024-01-19T00:00:00Z'))).toBe(48);
  });

  test('are counted correctly for a year if a job is due every second', () => {
    const year = 366 * 86_400;
    expect(countDueTimes(anchored('* * * * * *'), T0, later(year * 1000))).toBe(year);
    expect(countDueTimes(anchored('CRON_TZ=Europe/Berlin * * * * * *'), T0, later(year * 1000))).toBe(year);
    expect(countDueTimes(anchored('@every 1s'), T0, later(year * 1000))).toBe(year);
    expect(countDueTimes(anchored(',,, * * * * *'), T0, later(year * 1000))).toBe(0);
    expect(countDueTimes(anchored('* * * * * *'), T0, T0)).toBe(0);
  });
});

describe('planDue', () => {
  const bounds = (floorMs = T0): DueBounds => ({ floorMs, startsAt: null, expiresAt: null });
  const all = (window: string, cap: number): CatchupPolicy => ({ policy: 'all', window, cap });
  const plan = (spec: string, policy: CatchupPolicy | null, lateMs: number, limit: DueBounds = bounds()) =>
    planDue(anchored(spec), limit, policy, later(lateMs));

  test('launches a run that is on time', () => {
    expect(plan('@every 10s', null, 10_003)).toEqual({ missed: null, launches: [T0 + 10_000] });
    expect(plan('@every 10s', null, 9_999)).toEqual({ missed: null, launches: [] });
  });

  test('launches the due times of the last minute by default, and reports earlier ones as missed', () => {
    const { missed, launches } = plan('@every 10s', null, 3_600_000);
    expect(launches).toEqual(
      [3_540_000, 3_550_000, 3_560_000, 3_570_000, 3_580_000, 3_590_000, 3_600_000].map((ms) => T0 + ms),
    );
    expect(missed).toEqual({ fromMs: T0 + 10_000, toMs: T0 + 3_530_000, count: 353 });
  });

  test("gives the window `default` the cluster's window", () => {
    const launchesWith = (window: string) =>
      plan('@every 1h', { policy: 'once', window, cap: 1 }, 3_690_000, { ...bounds(), catchupWindow: 'half_interval' })
        .launches;
    expect([launchesWith('default'), launchesWith('60s')]).toEqual([[T0 + 3_600_000], []]);
  });

  test('counts all missed due times of combined schedules', () => {
    const { missed } = plan('0 */5 * * * 1-5; 0 0 12 * * 6', null, 86_400_000);
    expect(missed).toEqual({ fromMs: at('2024-01-15T10:25:00Z'), toMs: at('2024-01-16T10:15:00Z'), count: 287 });
  });

  test('never catches up more runs than `cap` allows', () => {
    const { missed, launches } = plan('* * * * * *', all('1h', 3), 60_000);
    expect(launches).toEqual([T0 + 58_000, T0 + 59_000, T0 + 60_000]);
    expect(missed).toMatchObject({ fromMs: T0 + 1_000, toMs: T0 + 57_000, count: 57 });
    expect(plan('* * * * * *', all('24h', 1_000_000), 7_200_000).launches).toHaveLength(scheduleLimits.maxCatchupCap);
  });

  test('launches only the last due time in the catch-up window if the catch-up policy is `once`', () => {
    const once: CatchupPolicy = { policy: 'once', window: '1h', cap: 100 };
    expect(plan('@every 10m', once, 3_600_000 + 5_000)).toEqual({
      missed: { fromMs: T0 + 600_000, toMs: T0 + 3_000_000, count: 5, gapsMs: Array(4).fill(600_000) },
      launches: [T0 + 3_600_000],
    });
    expect(plan('@every 2h', once, 3 * 3_600_000 + 1)).toEqual({
      missed: { fromMs: T0 + 7_200_000, toMs: T0 + 7_200_000, count: 1 },
      launches: [],
    });
  });

  test.each([
    ['@every 10m', 600_000, 1_200_000],
    ['@every 1s', 1_000, 1_799_000],
  ])('launches the last due time of %s that was not skipped because of a pause', (spec, intervalMs, lastMs) => {
    const once: CatchupPolicy = { policy: 'once', window: '6h', cap: 100 };
    const [pausedMs, resumedMs, nowMs] = [later(1_800_000), later(9_000_000), later(8_999_000)];
    const isSkipped = (atMs: number): boolean => pausedMs <= atMs && atMs < resumedMs;
    const paused = { ...bounds(), pauseLimitsMs: [pausedMs, resumedMs], isSkipped };
    expect(planDue(anchored(spec), paused, once, nowMs).launches).toEqual([later(lastMs)]);
    const afterRun = planDue(anchored(spec), { ...paused, floorMs: later(lastMs) }, once, nowMs);
    expect(afterRun.missed?.fromMs).toBe(later(lastMs + intervalMs));
  });

  test('launches only runs that are on time if the catch-up policy is `skip`', () => {
    const skip: CatchupPolicy = { policy: 'skip', window: '1h', cap: 100 };
    expect(plan('@every 10s', skip, 10_900).launches).toEqual([T0 + 10_000]);
    expect(plan('@every 10s', skip, 11_100)).toEqual({
      missed: { fromMs: T0 + 10_000, toMs: T0 + 10_000, count: 1 },
      launches: [],
    });
  });

  test('launches a run that is only slightly late, even if the catch-up window is shorter than this delay', () => {
    expect(plan('@every 10s', all('0s', 0), 10_900).launches).toEqual([T0 + 10_000]);
    expect(plan('@every 10s', all('broken', 5), 10_900).launches).toEqual([T0 + 10_000]);
  });

  test('counts the missed due times of a year if the job is due every second', () => {
    const { missed, launches } = plan('* * * * * *', null, 365 * 86_400_000);
    expect(launches).toHaveLength(61);
    expect(missed?.count).toBe(365 * 86_400 - 61);
    expect(missed?.toMs).toBe((launches[0] ?? 0) - 1_000);
  });

  test('finds the last due times of a year without visiting all of them', () => {
    let looks = 0;
    const schedule = {
      type: 'every' as const,
      get periodSeconds() {
        looks += 1;
        return 1;
      },
    };
    const year = 365 * 86_400_000;
    const { missed, launches } = planDue({ schedule, anchorMs: T0 }, bounds(), all('8760h', 1_000), later(year));
    expect(launches).toEqual(Array.from({ length: 1_000 }, (_, index) => T0 + year - (999 - index) * 1_000));
    expect(missed?.count).toBe(365 * 86_400 - 1_000);
    expect(looks).toBeLessThan(10_000);
  });

  test('launches due times from starts_at to expires_at, inclusively', () => {
    const limit: DueBounds = { floorMs: T0, startsAt: [T0 / 1000 + 20, 0], expiresAt: [T0 / 1000 + 40, 0] };
    expect(plan('@every 10s', null, 60_000, limit).launches).toEqual([20_000, 30_000, 40_000].map((ms) => T0 + ms));
    expect(firstDueMs(anchored('@every 10s'), limit)).toBe(T0 + 20_000);
    expect(firstDueMs(anchored('@every 10s'), { ...limit, floorMs: later(40_000) })).toBeNull();
    expect(firstDueMs(anchored('@every 10s'), { ...limit, startsAt: [T0 / 1000 + 20, 1] })).toBe(T0 + 30_000);
  });
});

describe('compiled schedules', () => {
  const interner = (): ScheduleInterner => new ScheduleInterner(testZones, cronExtensions);
  const scheduleOf = (of: ScheduleInterner, spec: string, name: string, zone = '') => {
    const result = of.compile({ schedule: spec, timezone: zone }, name);
    return result.ok ? result.schedule : result.error;
  };

  test('a compiled schedule is shared by all jobs with the same schedule and time zone, unless it depends on the job name', () => {
    const shared = interner();
    expect(scheduleOf(shared, '0 0 * * * *', 'a')).toBe(scheduleOf(shared, '0 0 * * * *', 'b'));
    expect(scheduleOf(shared, '0 0 * * * *', 'a', 'Europe/Berlin')).not.toBe(scheduleOf(shared, '0 0 * * * *', 'a'));
    expect(scheduleOf(shared, '0 ~ * * * *', 'a')).not.toBe(scheduleOf(shared, '0 ~ * * * *', 'b'));
    expect(scheduleOf(shared, '0 H * * * *', 'a')).not.toBe(scheduleOf(shared, '0 H * * * *', 'b'));
    expect(scheduleOf(shared, 'x', 'a')).toBe('expected exactly 6 fields, found 1: [x]');
  });

  test('the number of compiled schedules in memory is limited', () => {
    const shared = interner();
    for (let index = 0; index < limits.compiledSchedules + 500; index += 1)
      shared.compile({ schedule: '0 ~ * * * *', timezone: '' }, `job${index}`);
    expect(shared.size).toBe(limits.compiledSchedules);
    shared.compile({ schedule: `${'*,'.repeat(500)} * * * * *`, timezone: '' }, 'a');
    expect(shared.size).toBe(limits.compiledSchedules);
  });
});

describe('due times during the 100 s for which a server has waited for its jobs before it stopped', () => {
  const shutdownWait = { fromMs: later(0), untilMs: later(100_000) };
  const launchesAt = (lateMs: number, policy: Parameters<typeof planDue>[2] = null): number => {
    const bounds = { floorMs: later(0), startsAt: null, expiresAt: null, shutdownWait };
    return planDue(anchored('@every 10s'), bounds, policy, later(lateMs)).launches.length;
  };

  test('are all launched if it returns within the default window', () => expect(launchesAt(155_000)).toBe(15));

  test('only launch the latest one of a crontab line', () => {
    const bounds = { floorMs: later(0), startsAt: null, expiresAt: null, shutdownWait, isFromCrontab: true } as const;
    expect(planDue(anchored('@every 10s'), bounds, null, later(155_000))).toMatchObject({
      launches: [later(150_000)],
      missed: { count: 14 },
    });
  });

  test('are missed if it is down for longer afterwards', () => expect(launchesAt(165_000)).toBe(6));

  test('count against a window that the job has set', () =>
    expect(launchesAt(155_000, { policy: 'all', window: '30s', cap: 100 })).toBe(3));
});
