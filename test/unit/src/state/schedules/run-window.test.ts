import { expect, it } from 'vitest';
import { jobName, stamp, wallMs } from '../../../../../src/common/units.ts';
import { newRun } from '../../../../../src/state/runs/records.ts';
import { lateLaunchesOfRun } from '../../../../../src/state/schedules/catchup.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

it("a run keeps the window with which it became due, although the cluster's setting is now a minute", () => {
  const state = new StateHarness();
  state.setJob('backup', { schedule: '@daily' });
  const job = state.job('backup');
  const run = newRun(jobName('backup'), stamp(1n), wallMs(0), 'schedule', 1);
  expect(lateLaunchesOfRun(job, run, null).windowMs).toBe(60_000);
  expect(lateLaunchesOfRun(job, { ...run, windowMs: 3_600_000 }, null).windowMs).toBe(3_600_000);
});
