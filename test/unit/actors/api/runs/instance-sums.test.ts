import { expect, it } from 'vitest';
import { wallMs } from '../../../../../src/common/units.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';
import { hostNames, matchNodes, runInstances } from '../../../../support/state/fleet-jobs.ts';

const MINUTE_MS = 60_000;

it('the days and statistics of a job with per_node add up its instances, including deleted runs', () => {
  const api = new ApiHarness();
  const { state } = api;
  const hosts = hostNames(8);
  const job = { name: 'backup', schedule: '* * * * *', tags: { fleet: 'app' }, per_node: true, command: 'b' };
  api.send('POST', '/v1/jobs', { body: JSON.stringify(job) });
  matchNodes(state, 'backup', { matched: hosts });
  for (let round = 0; round < 15; round += 1) {
    state.nowMs = wallMs(state.nowMs + MINUTE_MS);
    runInstances(state, 'backup', hosts, MINUTE_MS, (node) => (node === 'h-0007' ? 'disk full' : null));
  }
  const get = (path: string) => JSON.parse(textOf(api.send('GET', path)));
  const sums = { succeeded: 7 * 15, failed: 15 };
  const { days } = get('/v1/jobs/backup/days');
  expect(days).toMatchObject([{ runs: sums }]);
  expect(days[0].deleted_runs).toBeGreaterThan(0);
  expect(get('/v1/jobs/backup@h-0007/days').runs).toEqual({ failed: 15 });
  expect(get('/v1/stats?days=1').stats).toMatchObject([{ success_count: sums.succeeded, failed_count: sums.failed }]);
});
