import { describe, expect, it } from 'vitest';
import { Cluster } from './actions/harness/cluster.ts';

const MINUTE_MS = 60_000;

/** A run for `ann` has failed in the first seconds of the day, and its retry is due three and a half minutes later. */
async function withSleepingRetry(fields: object, isPlanned = true) {
  const cluster = await Cluster.start({ agents: 0 });
  const params = [{ name: 'to', default: 'all' }];
  await cluster.apply({ name: 'remind', command: 'true', params, retries: 1, retry: { interval: '210s' }, ...fields });
  cluster.script = () => ({ fails: true });
  if (isPlanned)
    await cluster.ask('PUT', '/v1/jobs/remind/planned-runs/ann?create', { at: '1s', params: { to: 'ann' } });
  else await cluster.ask('POST', '/v1/jobs/remind/run', { params: { to: 'ann' } });
  await cluster.runFor(10_000);
  cluster.script = () => ({});
  return cluster;
}

describe('a retry that sleeps in the record of a planned run', { timeout: 120_000 }, () => {
  it.each([
    [{ schedule: '0 2 * * * *', concurrency: 'forbid' }, ['ann', 'ann']],
    [{ schedule: '0 2 * * * *', concurrency: 'queue' }, ['ann', 'ann', 'all']],
    [{ schedule: '0 2 * * * *', concurrency: 'replace' }, ['ann', 'all']],
    [{ schedule: '0 2 * * * *', concurrency: 'allow' }, ['ann', 'all', 'ann']],
  ])('overlaps a due time of %j, as that of a manual run does', async (fields, starts) => {
    for (const isPlanned of [false, true]) {
      const cluster = await withSleepingRetry(fields, isPlanned);
      await cluster.runFor(4 * MINUTE_MS);
      expect(cluster.starts.map(({ params }) => params.to)).toEqual(starts);
    }
  });

  it('is still explained after another run for its time was cancelled, and a deletion was undone', async () => {
    const cluster = await Cluster.start({ agents: 0 });
    await cluster.apply({
      name: 'remind',
      schedule: '@manually',
      command: 'true',
      retries: 12,
      retry: { interval: '5m' },
    });
    cluster.script = () => ({ fails: true });
    const runs = ['ann', 'bob'].map((key) => ({ key, at: '2026-01-01T00:00:00Z' }));
    await cluster.ask('PUT', '/v1/jobs/remind/planned-runs?create', { runs });
    await cluster.runFor(10_000);
    await cluster.ask('DELETE', '/v1/jobs/remind/planned-runs/bob');
    const waiting = { answer: expect.stringMatching(/^Failed; attempt 2 of 13 starts at [\d:]+$/) };
    expect(await cluster.ask('GET', '/v1/jobs/remind/why')).toMatchObject(waiting);
    for (const action of ['delete', 'undo']) await cluster.must(`jobs ${action} remind --yes`);
    await cluster.runFor(10_000);
    expect(await cluster.ask('GET', '/v1/jobs/remind/why')).toMatchObject(waiting);
    expect(await cluster.ask('GET', '/v1/problems')).toMatchObject({ causes: [] });
  });

  it('is shown with its failed attempt, which outlasts later runs', async () => {
    const cluster = await withSleepingRetry({ schedule: '@manually', retention: { count: 2 } });
    expect((await cluster.cli('why remind')).out).toContain('ttempt 2 of 2');
    for (let run = 0; run < 4; run += 1) await cluster.must('run remind --wait');
    const [failed] = await cluster.ask<{ run: string }[]>('GET', '/v1/executions?job=remind&state=failed');
    expect(failed).toMatchObject({ next_attempt: { attempt: 2 } });
    expect(await cluster.ask('GET', '/v1/executions?job=remind&state=waiting')).toHaveLength(1);
    expect(await cluster.ask('GET', '/v1/jobs/remind/planned-counts')).toMatchObject({ waiting: 1 });
    cluster.script = () => ({ runMs: 5 * MINUTE_MS });
    await cluster.runFor(4 * MINUTE_MS);
    expect(await cluster.ask('GET', `/v1/runs/${failed?.run}`)).toMatchObject({
      attempts: [{ attempt: 1 }, { attempt: 2 }],
    });
  });
});
