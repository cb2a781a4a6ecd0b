import { describe, expect, it, vi } from 'vitest';
import { Cluster } from '../actions/harness/cluster.ts';
import { MINUTE_MS } from '../actions/harness/starts.ts';

vi.setConfig({ testTimeout: 300_000 });

const work = { name: 'work', schedule: '* * * * *', command: 'work', retries: 1, retry: { interval: '1s' } };
const output = 'a long line\n'.repeat(50);

/** Three runs have ended, and the second one has needed its retry. */
async function start(keys: object = {}): Promise<Cluster> {
  const cluster = await Cluster.start({ agents: 0 });
  await cluster.apply({ ...work, ...keys });
  cluster.script = () => ({ output, fails: cluster.starts.length === 1 });
  await cluster.runTo(3.5 * MINUTE_MS);
  return cluster;
}

const attemptsOf = (cluster: Cluster) =>
  cluster.ask<{ output: string; success: boolean }[]>('GET', '/v1/jobs/work/executions');

describe('when a deletion is undone', () => {
  it('the runs, the outputs and the days are as before', async () => {
    const cluster = await start();
    const read = async () => [
      await attemptsOf(cluster),
      await cluster.ask('GET', '/v1/runs?job=work'),
      await cluster.ask('GET', '/v1/jobs/work/days'),
    ];
    const before = await read();
    expect(before[0]).toMatchObject(Array(4).fill({ output: expect.stringContaining(output) }));
    await cluster.must('jobs delete work --yes');
    await cluster.must('jobs undo work');
    expect(await read()).toEqual(before);
  });

  it.each([
    ['is still active', 0],
    ['has ended in between', 20_000],
  ])('a run that %s counts, and is not listed', async (_, deletedMs) => {
    const cluster = await start();
    cluster.script = () => ({ output, runMs: 10_000 });
    await cluster.runUntil(() => cluster.starts.length === 5);
    await cluster.must('jobs delete work --yes');
    await cluster.runFor(deletedMs);
    await cluster.must('jobs undo work');
    expect(await cluster.notDone()).toEqual([]);
    await cluster.runTo(4.9 * MINUTE_MS);
    expect(await attemptsOf(cluster)).toMatchObject(Array(5).fill({ output: expect.stringContaining(output) }));
  });

  it('the runs that are older than retention.age are gone', async () => {
    const cluster = await start({ retention: { age: '5m' } });
    await cluster.must('jobs delete work --yes');
    await cluster.runTo(7.5 * MINUTE_MS);
    await cluster.must('jobs undo work');
    expect(await attemptsOf(cluster)).toMatchObject([{ success: true }]);
  });
});

it('a new job with the name of a deleted one starts without runs', async () => {
  const cluster = await start();
  await cluster.must('jobs delete work --yes');
  await cluster.ask('POST', '/v1/jobs', {
    name: 'work',
    schedule: '@manually',
    executor: 'shell',
    executor_config: { command: 'other' },
  });
  expect(await attemptsOf(cluster)).toEqual([]);
});
