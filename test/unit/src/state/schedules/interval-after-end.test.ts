import { expect, it } from 'vitest';
import { instantOfMs, wallMs, ZERO_INSTANT } from '../../../../../src/common/units.ts';
import { cronExtensions } from '../../../../../src/schedule/cron-extensions.ts';
import { IntlZones } from '../../../../../src/schedule/time-zones.ts';
import { ScheduleRules } from '../../../../../src/state/jobs/definition/schedule-rules.ts';
import { StateHarness, T0 } from '../../../../support/state/state-harness.ts';

const rules = new ScheduleRules(new IntlZones('UTC'), cronExtensions);
const schedule = '@every 10m after the last run';
const MINUTE_MS = 60_000;

function begin(): StateHarness {
  const harness = new StateHarness();
  harness.adoptRules();
  harness.setJob('sync', { schedule });
  return harness;
}

/** The first due time of the job, in minutes after its creation. */
function dueMinute(harness: StateHarness): number | null {
  const job = harness.job('sync');
  const [dueMs] = rules.dueTimes(job, job.anchorMs, wallMs(T0));
  return dueMs === undefined ? null : (dueMs - T0) / MINUTE_MS;
}

function finishAt(harness: StateHarness, minute: number): void {
  harness.nowMs = wallMs(T0 + minute * MINUTE_MS);
  for (const one of harness.running('sync')) harness.finish(one, 'failed');
}

it('the job is not due during a run, and its next interval begins at the end of the run', () => {
  const harness = begin();
  expect(dueMinute(harness)).toBe(10);
  harness.launch('sync', 10 * MINUTE_MS);
  expect(dueMinute(harness)).toBeNull();
  expect(harness.job('sync').next).toEqual(ZERO_INSTANT);
  finishAt(harness, 37);
  expect(dueMinute(harness)).toBe(47);
  expect(harness.job('sync').next).toEqual(instantOfMs(wallMs(T0 + 47 * MINUTE_MS)));
});

it('only one of the launches that were planned after an outage starts', () => {
  const harness = begin();
  for (const minute of [10, 20, 30]) harness.launch('sync', minute * MINUTE_MS);
  expect(harness.running('sync')).toHaveLength(1);
});

it('a job that gets this schedule during a run waits for the end of this run', () => {
  const harness = begin();
  harness.setJob('sync', { schedule: '@hourly' });
  harness.run('sync');
  harness.setJob('sync', { schedule });
  expect(dueMinute(harness)).toBeNull();
  finishAt(harness, 3);
  expect(dueMinute(harness)).toBe(13);
});
