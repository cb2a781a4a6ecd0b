import { beforeEach, describe, expect, it } from 'vitest';
import { jobName } from '../../../../../src/common/units.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';

let api: ApiHarness;

const get = (path: string): ReturnType<typeof JSON.parse> => JSON.parse(textOf(api.send('GET', path)));
const waitingRun = (job: string): string => get(`/v1/executions?state=waiting&job=${job}`)[0].run;
const stop = (job: string, run: string, query = '') =>
  api.send('POST', `/v1/jobs/${job}/executions/${run}/stop${query}`);

beforeEach(() => {
  api = new ApiHarness();
  api.state.adoptRules();
  api.signature = { by: { who: 'ann', from: '', atMs: api.state.nowMs } };
});

describe('a run that waits', () => {
  it.each([
    ['for a pool', { pool: 'disks' }],
    ['for the previous run', { concurrency: 'queue' }],
    ['for other runs of the job', { maxExecutions: 1 }],
  ])('%s can be stopped with its ID, and is then skipped', (_, fields) => {
    api.state.apply({ type: 'setPool', name: 'disks', size: 1 });
    api.state.setJob('report', { schedule: '@every 10s', ...fields });
    for (const atMs of [10_000, 20_000]) api.state.launch('report', atMs);
    const run = waitingRun('report');
    const answer = stop('report', run);
    expect([answer.status, JSON.parse(textOf(answer))]).toMatchObject([202, { run, state: 'waiting' }]);
    expect(get('/v1/executions?state=waiting')).toEqual([]);
    expect(get('/v1/executions?state=skipped')).toMatchObject([
      { job_name: 'report', count: 1, reason: 'stopped by ann before it had started' },
    ]);
    expect(get('/v1/problems').problems).toEqual([]);
    expect(get('/v1/executions?state=running')).toHaveLength(1);
    expect(stop('report', run).status).toBe(404);
  });

  it('on some of its nodes is also stopped on the others, for whose end the request can wait', () => {
    api.state.setJob('report', { maxExecutions: 1 });
    api.state.launch('report', 10_000, ['n0', 'n1']);
    const path = `/v1/jobs/report/executions/${waitingRun('report')}/stop?wait`;
    expect(api.request('POST', path)).toBe(null);
    expect(api.state.reader.waitingWork(jobName('report'))).toEqual([]);
    expect(api.state.running('report')).toMatchObject([{ node: 'n0', stop: 'request' }]);
    expect(api.stopping.size).toBe(1);
  });
});
