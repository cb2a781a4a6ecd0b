import { expect, it } from 'vitest';
import { UnfinishedSteps } from '../../../../../actors/api/jobs/instance-steps.ts';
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
