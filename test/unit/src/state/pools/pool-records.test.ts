import { expect, it } from 'vitest';
import { StateHarness } from '../../../../support/state/state-harness.ts';

it('only a job with a pool is counted in the record of a pool', () => {
  const state = new StateHarness();
  state.setJob('few', { maxExecutions: 1 });
  state.run('few', ['n0', 'n1']);
  expect(state.reader.list('pools')).toEqual([]);
  state.apply({ type: 'setPool', name: 'disks', size: 1 });
  state.setJob('pooled', { pool: 'disks' });
  state.run('pooled', ['n0', 'n1']);
  expect(state.job('few')).toMatchObject({ pool: null, attemptsWaiting: 1, attemptsWaitingForPool: 0 });
  expect(state.job('pooled')).toMatchObject({ pool: 'disks', placement: null, attemptsWaitingForPool: 1 });
});
