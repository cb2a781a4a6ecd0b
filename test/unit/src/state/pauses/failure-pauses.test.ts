import { beforeEach, expect, it } from 'vitest';
import { jobName, wallMs } from '../../../../../src/common/units.ts';
import { reasonText } from '../../../../../src/state/runs/explanations/reason-texts.ts';
import type { AttemptRecord } from '../../../../../src/state/runs/records.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

let state: StateHarness;
beforeEach(() => {
  state = new StateHarness();
  state.adoptRules();
  state.setJob('a', { pauseAfterFailures: 2 });
});

/** Lets the job be due, and returns whether it has started. */
function due(outcome: 'success' | 'failed'): boolean {
  state.nowMs = wallMs(state.nowMs + 10_000);
  state.launch('a', 0);
  const running = state.running('a');
  for (const record of running) state.finish(record, outcome);
  return running.length > 0;
}
const run = (outcome: 'success' | 'failed'): void => {
  expect(state.run('a').type).toBe('launched');
  for (const record of state.running('a')) state.finish(record, outcome);
};
const reasons = () => state.reader.notes(jobName('a')).map(({ reason }) => reasonText(reason));

it('a job is not started after the given number of failures in a row, until a manual run succeeds', () => {
  expect([due('failed'), due('success'), due('failed'), due('failed')]).toEqual([true, true, true, true]);
  expect([due('failed'), due('failed')]).toEqual([false, false]);
  expect(reasons()).toEqual(Array(2).fill('schedule paused: 2 failures in a row'));
  run('failed');
  expect(due('failed')).toBe(false);
  state.restart();
  run('success');
  expect([due('failed'), due('failed'), due('failed')]).toEqual([true, true, false]);
});

it('a paused job can be resumed, and fails the given number of times again before the next pause', () => {
  due('failed');
  due('failed');
  state.apply({ type: 'resumeJob', name: jobName('a') });
  expect([due('failed'), due('failed'), due('failed')]).toEqual([true, true, false]);
});

it('a change of the job does not end the pause, but removing the key does', () => {
  due('failed');
  due('failed');
  state.setJob('a', { pauseAfterFailures: 2, owner: 'ann' });
  expect(due('failed')).toBe(false);
  state.setJob('a', {});
  expect(due('failed')).toBe(true);
});

it('a lost run does not count if its node reports later that it has succeeded, even if other runs have failed since', () => {
  state.setJob('a', { pauseAfterFailures: 3 });
  due('failed');
  state.nowMs = wallMs(state.nowMs + 10_000);
  state.launch('a', 0);
  const [lost] = state.running('a') as [AttemptRecord];
  state.finish(lost, 'lost');
  due('failed');
  expect([state.job('a').failuresInRow, due('failed')]).toEqual([3, false]);
  state.finish(lost, 'success');
  expect([state.job('a').failuresInRow, due('failed')]).toEqual([1, true]);
});

it('stopped runs and trial runs do not count', () => {
  state.run('a', ['n0'], { params: {}, command: 'false' });
  for (const record of state.running('a')) state.finish(record, 'failed');
  state.run('a');
  const [record] = state.running('a');
  const { job, stamp, node } = record as never as { job: never; stamp: never; node: never };
  state.apply({ type: 'stop', nowNs: 0n as never, job, stamp, node });
  state.finish(record as never, 'failed');
  expect(state.job('a').failuresInRow).toBe(0);
});
