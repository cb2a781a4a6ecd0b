import { describe, expect, it } from 'vitest';
import { UnfinishedSteps } from '../../../../../actors/api/jobs/instance-steps.ts';
import { wallMs } from '../../../../../src/common/units.ts';
import { isPausedByFailures } from '../../../../../src/state/jobs/records.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';

const GB = 2 ** 30;

it.each([
  ['return with it', 50 * GB, ['kept']],
  ['go first when space is short', GB / 10, []],
])('the runs of a deleted job %s, and those of other jobs stay', (_, freeBytes, expected) => {
  const api = new ApiHarness();
  const { state } = api;
  api.signature = { by: { who: 'ann', from: '10.0.0.1', atMs: state.nowMs }, keepsFormer: true };
  for (const name of ['gone', 'other']) {
    state.setJob(name);
    state.launch(name, 10);
    for (const attempt of state.running(name)) state.finish(attempt, 'success', 'kept');
  }
  api.send('DELETE', '/v1/jobs/gone');
  state.store.room = { freeBytes, totalBytes: 100 * GB };
  new UnfinishedSteps(api.services).check();
  api.runToEnd();

  expect(api.send('POST', '/v1/jobs/gone/changes/latest/undo').status).toBe(200);
  const outputsOf = (name: string): readonly string[] =>
    JSON.parse(textOf(api.send('GET', `/v1/jobs/${name}/executions`))).map(({ output }: { output: string }) => output);
  expect([outputsOf('gone'), outputsOf('other')]).toEqual([expected, ['kept']]);
});

describe('an undone deletion', () => {
  const HOUR_MS = 3_600_000;
  const report = { name: 'report', schedule: '@every 6h', executor: 'shell', executor_config: { command: 'true' } };

  function start() {
    const api = new ApiHarness();
    const send = (method: string, path: string, body?: object) => {
      api.signature = { by: { who: 'ann', from: '10.0.0.1', atMs: api.state.nowMs }, keepsFormer: true };
      const answer = api.send(method, path, body && { body: JSON.stringify(body) });
      expect(answer.status, textOf(answer)).toBeLessThan(300);
      return JSON.parse(textOf(answer));
    };
    const deleteFor = (durationMs: number): void => {
      send('DELETE', '/v1/jobs/report');
      api.state.nowMs = wallMs(api.state.nowMs + durationMs);
      send('POST', '/v1/jobs/report/changes/latest/undo');
    };
    send('POST', '/v1/jobs', report);
    return { state: api.state, send, deleteFor };
  }

  it('brings back the earlier definitions', () => {
    const { send, deleteFor } = start();
    send('POST', '/v1/jobs', { ...report, retries: 2 });
    const changes = send('GET', '/v1/jobs/report/changes');
    deleteFor(HOUR_MS);
    expect(send('GET', '/v1/jobs/report/changes')).toEqual(changes);
  });

  it('is the only way to get them: a new job with the same name has none', () => {
    const { state, send } = start();
    send('POST', '/v1/jobs', { ...report, retries: 2 });
    send('DELETE', '/v1/jobs/report');
    send('POST', '/v1/jobs', report);
    expect(state.reader.list('jobChanges')).toEqual([]);
  });

  it('continues the interval of @every', () => {
    const { state, deleteFor } = start();
    const { anchorMs, next } = state.job('report');
    deleteFor(HOUR_MS);
    expect(state.job('report')).toMatchObject({ anchorMs, next });
  });

  it.each([
    ['keeps a skip whose time is still ahead', HOUR_MS, true],
    ['skips no other run if the skipped time has passed', 7 * HOUR_MS, false],
  ])('%s', (_, durationMs, skipsNext) => {
    const { state, send, deleteFor } = start();
    send('POST', '/v1/jobs/report/skip');
    deleteFor(durationMs);
    expect(state.job('report').skipsNext).toBe(skipsNext);
  });

  it('leaves a job paused that its failures have paused', () => {
    const { state, send, deleteFor } = start();
    send('POST', '/v1/jobs', { ...report, pause_after_failures: 1 });
    state.launch('report', 6 * HOUR_MS);
    for (const attempt of state.running('report')) state.finish(attempt, 'failed');
    expect(isPausedByFailures(state.job('report'))).toBe(true);
    deleteFor(HOUR_MS);
    expect(isPausedByFailures(state.job('report'))).toBe(true);
  });
});
