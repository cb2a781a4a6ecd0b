import { expect, it } from 'vitest';
import { jobName, wallMs } from '../../../../../src/common/units.ts';
import { openProblems } from '../../../../../src/state/problems/problem-reads.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';
import { StateHarness, T0 } from '../../../../support/state/state-harness.ts';

const HOUR_MS = 3_600_000;

it('a job that has failed and missed runs while the clock was ahead works again after its next success', () => {
  const state = new StateHarness();
  state.adoptRules();
  state.setJob('a', { schedule: '@every 10s' });
  const run = (offsetMs: number, outcome: 'success' | 'failed'): void => {
    state.nowMs = wallMs(T0 + offsetMs);
    state.launch('a', 0);
    for (const record of state.running('a')) state.finish(record, outcome);
  };
  const [name, ahead] = [jobName('a'), { fromMs: wallMs(T0 + 10_000), toMs: wallMs(T0 + HOUR_MS), count: 360 }];
  const { scheduleRevision } = state.job('a');
  state.nowMs = ahead.toMs;
  state.apply({ type: 'missed', items: [{ name, scheduleRevision, ...ahead, reason: '', next: null }] });
  run(HOUR_MS + 10_000, 'success');
  run(HOUR_MS + 20_000, 'failed');
  state.apply({ type: 'rewindClock', nowMs: wallMs(T0 + 5_000), items: [{ job: name, next: null }] });
  expect(state.job('a').notDone?.listed).toBe(1);
  run(10_000, 'success');
  expect(state.job('a')).toMatchObject({ status: 'success', failure: null, lastDone: { forMs: T0 + 10_000 } });
  expect(openProblems(state.reader)).toEqual([]);
});

it('a job whose `starts_at` is in the future has its first due time after that', () => {
  const api = new ApiHarness();
  const job = { name: 'a', schedule: '0 0 2 * * *', timezone: 'UTC', starts_at: '2027-01-01T12:00:00Z' };
  api.send('POST', '/v1/jobs', { body: JSON.stringify(job) });
  const [listed] = JSON.parse(textOf(api.send('GET', '/v1/jobs?health=true')));
  expect(listed.first_due).toBe('2027-01-02T02:00:00Z');
});
