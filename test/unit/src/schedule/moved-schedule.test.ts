import { expect, it } from 'vitest';
import { wallMs } from '../../../../src/common/units.ts';
import { moveSchedule } from '../../../../src/schedule/moved-schedule.ts';
import { testRules } from '../../../support/api/api-harness.ts';

it.each([
  ['0 0 2 * * *', 45, '0 45 2 * * *'],
  ['@daily', 90, '0 30 1 * * *'],
  ['@hourly', 70, '0 10 * * * *'],
  ['30 50 1,13 * * *', 20, '30 10 2,14 * * *'],
  ['TZ=Europe/Berlin 0 30 23 * * MON-FRI', 60, 'TZ=Europe/Berlin 0 30 0 * * 2,3,4,5,6'],
  ['0 15 0 * * SUN', -30, '0 45 23 * * 6'],
  ['0 0 3 1 * *', 30, '0 30 3 1 * *'],
])('moves %j by %i minutes', (schedule, minutes, moved) => {
  expect(moveSchedule(schedule, minutes)).toEqual({ schedule: moved });
  const dueAfter = (spec: string, atMs: number): number[] => {
    const timing = { name: 'a', schedule: spec, timezone: 'UTC', clockChange: null, calendars: null };
    const times: number[] = [];
    for (const dueMs of testRules.dueTimes(timing, wallMs(0), wallMs(atMs))) if (times.push(dueMs) === 20) break;
    return times;
  };
  const startMs = Date.UTC(2027, 5, 1, 12, 59);
  const byMs = minutes * 60_000;
  // The hour of an hourly schedule doesn't matter, so only its minute is moved.
  const shiftMs = schedule === '@hourly' ? byMs % 3_600_000 : byMs;
  expect(dueAfter(moved, startMs + shiftMs)).toEqual(dueAfter(schedule, startMs).map((atMs) => atMs + shiftMs));
});

it.each(['@every 1h', '@manually', '0 */5 * * * *', '0 H 2 * * *', '0 30 23 1 * *', '0 30 12,23 * * MON', ''])(
  'refuses to move %j, and says why',
  (schedule) => expect(moveSchedule(schedule, 45)).toEqual({ problem: expect.any(String) }),
);
