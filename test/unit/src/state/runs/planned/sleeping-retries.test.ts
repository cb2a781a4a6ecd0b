import { expect, it } from 'vitest';
import { jobName, wallMs, wallNsOf } from '../../../../../../src/common/units.ts';
import { planOfKey } from '../../../../../../src/state/runs/planned/find-plan.ts';
import { StateHarness } from '../../../../../support/state/state-harness.ts';

it('a retry whose history was deleted still takes place if the deletion of its job is undone', () => {
  const state = new StateHarness();
  const name = jobName('remind');
  state.setJob(name, { retries: 1 });
  state.apply({ type: 'planRun', run: { job: name, atMs: state.nowMs, id: 'key', input: null, by: '', failure: '' } });
  state.startPlans();
  state.assignAll();
  for (const attempt of state.running(name)) state.finish(attempt, 'failed');
  state.apply({ type: 'deleteExecutions', name });

  const job = { ...state.job(name), id: '' };
  const jobId = state.reader.get('jobIds', name) ?? '';
  const by = { who: 'ann', from: '', atMs: state.nowMs };
  state.apply({ type: 'deleteJob', name, running: 'kept', by, keepsFormer: true });
  state.apply({ type: 'setJob', nowMs: state.nowMs, job, next: null, jobId });
  expect(planOfKey(state.reader, name, 'key')?.state).toBe('retrying');

  state.nowMs = wallMs(state.nowMs + 1_000);
  const runs = [{ atMs: state.nowMs, job: name, id: 'key' }];
  state.apply({ type: 'startPlannedRuns', nowNs: wallNsOf(state.nowMs), runs });
  state.assignAll();
  expect(state.running(name).map(({ attempt }) => attempt)).toEqual([2]);
});
