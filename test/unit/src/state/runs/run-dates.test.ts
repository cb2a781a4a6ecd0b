import { expect, it } from 'vitest';
import { type WallMs, wallMs } from '../../../../../src/common/units.ts';
import type { JobRecord } from '../../../../../src/state/jobs/records.ts';
import { fillRunDates } from '../../../../../src/state/runs/placeholders/fill-run-dates.ts';
import { runDateError } from '../../../../../src/state/runs/placeholders/run-dates.ts';
import { testRules } from '../../../../support/api/api-harness.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

function jobWith(schedule: string, timezone = 'Europe/Berlin'): JobRecord {
  const state = new StateHarness();
  state.setJob('a', { schedule, timezone });
  return state.job('a');
}
const filled = (value: string, at: string, schedule = '0 0 2 * * *'): string => {
  const dueMs: WallMs = wallMs(Date.parse(at));
  return fillRunDates({ day: value }, testRules, { job: jobWith(schedule), dueMs }).day ?? '';
};

it.each([
  ['${run.date}', '2026-12-22T23:30:00Z', '2026-12-23'],
  ['${run.date-1d}', '2026-12-22T23:30:00Z', '2026-12-22'],
  ['${run.date-1d:%Y%m%d}', '2026-01-01T01:00:00Z', '20251231'],
  ['${run.date-1w}/${run.date+1w}', '2026-03-05T01:00:00Z', '2026-02-26/2026-03-12'],
  ['${run.month}', '2026-03-31T01:00:00Z', '2026-03-01'],
  ['${run.month-1mo}', '2026-01-31T01:00:00Z', '2025-12-01'],
  // The last day of the previous month.
  ['${run.month-1d}', '2026-03-15T01:00:00Z', '2026-02-28'],
  ['${run.date-1mo}', '2026-03-31T01:00:00Z', '2026-02-28'],
  ['${run.date-1y}', '2024-02-29T01:00:00Z', '2023-02-28'],
  ['${run.date:%G-W%V-%u %j %H:%M:%S %%}', '2027-01-01T01:02:03Z', '2026-W53-5 001 02:02:03 %'],
  ['from ${run.previous} to ${run.date}', '2026-03-29T00:00:00Z', 'from 2026-03-28 to 2026-03-29'],
  ['${param.x} ${run.other} $run.date', '2026-03-29T00:00:00Z', '${param.x} ${run.other} $run.date'],
])('%s of a run that is due at %s is %s', (value, at, expected) => {
  expect(filled(value, at)).toBe(expected);
});

it.each([
  // Daylight saving time begins on 29 March and ends on 25 October. Days then have 23 and 25 hours.
  ['2026-03-29T22:30:00Z', '2026-03-30', '2026-03-29'],
  ['2026-03-28T23:00:00Z', '2026-03-29', '2026-03-28'],
  ['2026-10-25T22:59:59Z', '2026-10-25', '2026-10-24'],
  ['2026-10-25T23:00:00Z', '2026-10-26', '2026-10-25'],
])('around a change of the clocks, yesterday is one local day before %s', (at, today, yesterday) => {
  expect(filled('${run.date} ${run.date-1d}', at)).toBe(`${today} ${yesterday}`);
});

it('hours are counted without regard to clock changes, and days keep the time of day', () => {
  expect(filled('${run.date-24h:%H:%M}', '2026-03-29T10:00:00Z')).toBe('11:00');
  expect(filled('${run.date-1d:%H:%M}', '2026-03-29T10:00:00Z')).toBe('12:00');
});

it.each([
  ['0 0 2 * * MON', '2026-12-21T01:00:00Z', '2026-12-14 02:00'],
  ['0 0 6 1 1 *', '2026-01-01T05:00:00Z', '2025-01-01 06:00'],
  ['* * * * * *', '2026-12-21T01:00:00Z', '2026-12-21 01:59'],
  ['@manually', '2026-12-21T01:00:00Z', ''],
])('the previous due time of the schedule %s before %s is %s', (schedule, at, expected) => {
  expect(filled('${run.previous:%Y-%m-%d %H:%M}', at, schedule)).toBe(expected);
});

it.each([
  ['${run.yesterday}', '${run.date-1d:%Y%m%d}'],
  ['${run.date - 1d}', '${run.date-1d:%Y%m%d}'],
  ['${run.date:%Q}', 'unknown format %Q'],
  ['${run.date:%}', 'unknown format %'],
])('%s is rejected with the right form', (value, expected) => {
  expect(runDateError(value)).toContain(expected);
});

it.each([
  ['@monthly', '${run.month-1mo:%Y-%m}', '2026-10'],
  ['@daily', '${run.date}', '2026-11-30'],
  ['@hourly', '${run.date:%d %H}', '30 19'],
])('the dates of %s are in the time zone of the job', (schedule, day, expected) => {
  const dueMs = wallMs(Date.parse('2026-12-01T00:00:00Z'));
  const job = { ...jobWith(schedule, 'America/New_York'), executorConfig: { placeholders: 'strict' } };
  expect(fillRunDates({ day }, testRules, { job, dueMs })).toEqual({ day: expected });
});

it('the dates of a job from release 0.6 stay in its own time zone', () => {
  const [job, dueMs] = [jobWith('@monthly', 'America/New_York'), wallMs(Date.parse('2026-12-01T00:00:00Z'))];
  expect(fillRunDates({ day: '${run.month-1mo:%Y-%m}' }, testRules, { job, dueMs })).toEqual({ day: '2026-10' });
});
