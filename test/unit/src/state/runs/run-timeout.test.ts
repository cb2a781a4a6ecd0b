import { beforeEach, expect, it } from 'vitest';
import { wallMs } from '../../../../../src/common/units.ts';
import type { SubmittedJob } from '../../../../../src/state/jobs/records.ts';
import { StateHarness, T0 } from '../../../../support/state/state-harness.ts';

const launchMs = wallMs(T0 + 1_000);
let state: StateHarness;
beforeEach(() => {
  state = new StateHarness();
});

/** Lets each attempt fail at this number of seconds after the launch. A retry starts a second later. */
function timeoutsOf(fields: Partial<SubmittedJob>, endsSeconds: readonly number[]): readonly unknown[] {
  state.setJob('a', { retries: 9, runTimeout: '1m', ...fields });
  state.nowMs = launchMs;
  state.launch('a', 0);
  for (const seconds of endsSeconds) {
    state.nowMs = wallMs(launchMs + seconds * 1_000);
    for (const record of state.running('a')) state.finish(record, 'failed');
    state.nowMs = wallMs(state.nowMs + 1_000);
    state.assignAll();
  }
  return state.changesOf('attemptOpened').map(({ start }) => start.executorConfig?.timeout);
}

it.each([
  ['shell', {}, ['60s', '40s', '10s']],
  ['shell', { timeout: '30s' }, ['30s', '30s', '10s']],
  ['shell', { timeout: '1h' }, ['60s', '40s', '10s']],
  ['http', { timeout: '45' }, ['45', '40', '10']],
  ['a plugin', {}, [undefined, undefined, undefined]],
])('each attempt of %s with %j only gets the time that is left', (executor, executorConfig, expected) => {
  expect(timeoutsOf({ executor, executorConfig }, [19, 49])).toEqual(expected);
});

it('an HTTP job without `timeout` keeps its default of 30 seconds while more time is left', () => {
  expect(timeoutsOf({ executor: 'http', executorConfig: {} }, [19, 49])).toEqual([undefined, undefined, '10']);
});

it.each([
  [58, ['60s', '1s'], ''],
  [59, ['60s'], 'failed'],
])('no retry starts after the limit, if the first attempt takes %i seconds', (seconds, expected, status) => {
  expect([timeoutsOf({}, [seconds]), state.job('a').status]).toEqual([expected, status]);
});

it('without a limit, attempts keep their settings', () => {
  expect(timeoutsOf({ runTimeout: null }, [19, 3_600])).toEqual([undefined, undefined, undefined]);
});

it('the next run gets the whole time again', () => {
  timeoutsOf({}, [59]);
  state.launch('a', 0);
  expect(state.changesOf('attemptOpened').at(-1)?.start.executorConfig?.timeout).toBe('60s');
});
