import { beforeEach, expect, it } from 'vitest';
import { wallMs } from '../../../../../src/common/units.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';
import { hostNames, matchNodes, runInstances } from '../../../../support/state/fleet-jobs.ts';

const MINUTE_MS = 60_000;
const hosts = hostNames(3);
let api: ApiHarness;

const get = (path: string) => JSON.parse(textOf(api.send('GET', path)));
const post = (path: string, body: object) => JSON.parse(textOf(api.send('POST', path, { body: JSON.stringify(body) })));

function save(command: string): void {
  const { state } = api;
  state.nowMs = wallMs(state.nowMs + MINUTE_MS);
  api.signature = { by: { who: 'ann', from: '', atMs: state.nowMs }, keepsFormer: true };
  post('/v1/jobs', { name: 'backup', schedule: '* * * * *', tags: { fleet: 'app' }, per_node: true, command });
  matchNodes(state, 'backup', { matched: hosts });
  state.nowMs = wallMs(state.nowMs + MINUTE_MS);
}

beforeEach(() => {
  api = new ApiHarness();
  save('tar');
  runInstances(api.state, 'backup', hosts, MINUTE_MS, () => null);
  save('tra');
  runInstances(api.state, 'backup', hosts, MINUTE_MS, () => 'not found');
});

it('the plan of a rerun says once that the job of its instances was changed, and that their hosts are down', () => {
  save('tar');
  const { steps, notes } = post('/v1/reruns/plan', { not_repeated: true });
  expect(steps).toHaveLength(3);
  expect(notes).toEqual([
    { job: 'backup', message: expect.stringContaining('the job was changed') },
    { job: 'backup@h-0000', message: expect.stringContaining('is not running (3 instances lack their nodes)') },
  ]);
});

it('the comparison with the last success of an instance shows the change of its job', () => {
  const failed = get('/v1/jobs/backup@h-0000/executions').find(({ success }: { success: boolean }) => !success);
  const comparison = get(`/v1/jobs/backup@h-0000/executions/${failed?.id}/comparison`);
  expect(comparison.changed_by).toMatchObject([{ who: 'ann' }]);
  expect(JSON.stringify(comparison.settings)).toMatch(/tar.*tra/);
});

it('the problem of failed instances says that their job was changed after its last success', () => {
  expect(textOf(api.send('GET', '/v1/problems'))).toContain('"changed_at":');
});

it.each(['undo', 'restore'])('%s through the name of an instance leaves the job of all nodes alone', (action) => {
  expect(api.send('POST', `/v1/jobs/backup@h-0000/changes/latest/${action}`).status).toBe(404);
  expect(get('/v1/jobs/backup').executor_config.command).toBe('tra');
  expect(api.send('POST', `/v1/jobs/backup/changes/latest/${action}`).status).toBe(200);
});
