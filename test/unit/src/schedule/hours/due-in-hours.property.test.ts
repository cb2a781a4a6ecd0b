import fc from 'fast-check';
import { expect, it } from 'vitest';
import { wallMs } from '../../../../../src/common/units.ts';
import { cronExtensions } from '../../../../../src/schedule/cron-extensions.ts';
import { ScheduleRules } from '../../../../../src/state/jobs/definition/schedule-rules.ts';
import { openingsOf } from '../../../../../src/state/runs/timing/may-start.ts';
import { testZones } from '../../../../support/state/schedules.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const rules = new ScheduleRules(testZones, cronExtensions);

const schedules = ['0 0 9 * * *', '0 */15 * * * *', '0 30 2 * * *', '0 0 */5 * * *', '0 0 3,21 * * SUN', '@every 7h'];
const allHours = ['22:00-05:00', 'MON-FRI 08:00-18:00', 'except SUN 02:00-04:00', '02:15-02:45', 'SAT 22:00-05:00'];
const clockChanges = ['2027-03-28T01:00Z', '2027-10-31T01:00Z'].map(Date.parse);

function dueTimesUntil(
  timing: Parameters<typeof rules.dueTimes>[0],
  fromMs: number,
  untilMs: number,
): readonly number[] {
  const times: number[] = [];
  for (const dueMs of rules.dueTimes(timing, wallMs(0), wallMs(fromMs))) {
    if (dueMs > untilMs) break;
    times.push(dueMs);
  }
  return times;
}

it('the due times of a job with hours are those that a search minute by minute finds, across clock changes', () => {
  const choices = [
    fc.constantFrom(...schedules),
    fc.constantFrom(...allHours),
    fc.constantFrom(...clockChanges),
  ] as const;
  const property = fc.property(...choices, fc.integer({ min: 1, max: 4_000 }), (schedule, hours, changeMs, minutes) => {
    const job = { name: 'a', schedule, timezone: 'Europe/Berlin', startsAt: null, hours };
    const openings = openingsOf(rules, job);
    // Another test compares the openings with the clock.
    const isOpen = (atMs: number): boolean => (openings?.(atMs).fromMs ?? 0) <= atMs;
    const [fromMs, untilMs] = [changeMs - minutes * MINUTE_MS, changeMs + 2 * DAY_MS];
    const plain = dueTimesUntil({ ...job, hours: null }, fromMs, untilMs + 8 * DAY_MS);
    const expected = plain.filter((dueMs, at) => {
      const nextMs = plain[at + 1] ?? Number.POSITIVE_INFINITY;
      if (dueMs > untilMs || isOpen(dueMs)) return dueMs <= untilMs;
      let opensMs = dueMs;
      while (opensMs <= nextMs && !isOpen(opensMs)) opensMs += MINUTE_MS;
      return opensMs <= nextMs && !(isOpen(nextMs) && nextMs - opensMs < opensMs - dueMs);
    });
    expect(dueTimesUntil(job, fromMs, untilMs)).toEqual(expected);
    expect(dueTimesUntil({ ...job, latestOnly: false }, fromMs, untilMs)).toEqual(
      plain.filter((dueMs) => dueMs <= untilMs),
    );
  });
  fc.assert(property, { numRuns: 60 });
});
