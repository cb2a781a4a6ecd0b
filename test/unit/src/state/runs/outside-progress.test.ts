import { expect, it } from 'vitest';
import { wallNsOf } from '../../../../../src/common/units.ts';
import { noProgress, type OutsideProgress } from '../../../../../src/state/runs/attempts/outside-progress.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

function begin() {
  const state = new StateHarness();
  state.setJob('sync');
  state.launch('sync', 10);
  const [record] = state.running('sync');
  if (record === undefined) throw new Error('the job is not running');
  const { job, stamp, node } = record;
  const note = (change: Partial<OutsideProgress>) =>
    state.apply({ type: 'noteProgress', items: [{ job, stamp, node, progress: { ...noProgress, ...change } }] });
  return { state, record, note };
}

it('never forgets that the Job of a running attempt was created, and stores no progress after its end', () => {
  const { state, record, note } = begin();
  note({ isCreated: true });
  note({ waitingFor: 'the API server' });
  expect(state.running('sync')[0]?.progress).toEqual({ ...noProgress, isCreated: true, waitingFor: 'the API server' });
  state.finish(record, 'success');
  note({ waitingFor: 'nothing' });
  expect(state.attemptsOfJob('sync')[0]?.progress).toBeUndefined();
  expect(state.changesOf('attemptWaiting')).toMatchObject([{ job: 'sync', reason: 'the API server' }]);
});

it.each([
  [false, 'failed', 'stopped'],
  [true, 'success', 'succeeded'],
  [true, 'lost', 'stopped'],
] as const)('if a stop is refused (%s) and the outcome is %s, the run has %s', (isStopRefused, outcome, result) => {
  const { state, record, note } = begin();
  const { job, stamp, node } = record;
  state.apply({ type: 'stop', job, stamp, node, nowNs: wallNsOf(state.nowMs) });
  note({ isStopRefused });
  state.finish(record, outcome);
  expect(state.reader.run(record)?.result).toBe(result);
});
