import { afterEach, beforeEach, expect, it } from 'vitest';
import { wallMs } from '../../../../../src/common/units.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
  const { state } = api.harness;
  state.adoptRules();
  state.setJob('extract');
  state.setJob('load', { schedule: '', parentJob: 'extract' });
  state.setJob('report', { schedule: '', parentJob: 'load' });
  state.run('extract');
  for (const [job, outcome] of [
    ['extract', 'success'],
    ['load', 'failed'],
  ] as const) {
    state.nowMs = wallMs(state.nowMs + 1_000);
    for (const record of state.running(job)) state.finish(record, outcome);
    state.assignAll();
  }
});
afterEach(() => api.close());

it('carillon chain shows the chain of the latest run of a job, or of a run with this ID', async () => {
  const { out, error } = await api.cli(['chain', 'extract']);
  expect(error).toBe('');
  expect(out).toMatch(/^load failed\. report did not run\.\n\nJOB +STATE +STARTED +TOOK +TIME +AFTER +WHY\n/);
  expect(out).toMatch(
    /\nreport +not started +- +- +·+ +load +load failed\n\nNOT DONE.*\nload .* failed .*\nreport .* blocked .*\nTo repeat these 2 runs: /,
  );
  const { runs } = JSON.parse((await api.cli(['chain', 'load', '--json'])).out);
  expect((await api.cli(['chain', runs[1].run])).out).toBe(out);
});

it('reports an unknown run', async () => {
  const { error, exitCode } = await api.cli(['chain', 'nothing']);
  expect([exitCode, error]).toEqual([2, expect.stringContaining('job nothing does not exist')]);
});
