import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { fewThreads } from '../support/processes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient, isRunning } from './support/dkron-client.ts';
import { SharedNode } from './support/shared-node.ts';

/** All tests share a node, but use different jobs. */
describe('launches on a single node', () => {
  const node = new SharedNode({ flags: [fewThreads] });
  const dkron = new DkronClient(node);

  it('each time a job succeeds, all its descendants start once', async () => {
    await dkron.create({ name: 'parent', executor_config: { command: 'true' } });
    await dkron.create({ name: 'child-a', parent_job: 'parent', schedule: '', executor_config: { command: 'true' } });
    await dkron.create({ name: 'child-b', parent_job: 'parent', schedule: '', executor_config: { command: 'true' } });
    await dkron.create({
      name: 'grandchild',
      parent_job: 'child-a',
      schedule: '',
      executor_config: { command: 'true' },
    });
    for (let i = 0; i < 5; i++) await dkron.run('parent');
    for (const name of ['parent', 'child-a', 'child-b', 'grandchild']) {
      const attempts = await dkron.untilEnded(name, 5);
      expect(attempts, name).toHaveLength(5);
      expect(new Set(attempts.map((attempt) => attempt.group)).size).toBe(5);
      expect((await dkron.job(name)).success_count).toBe(5);
    }
  });

  it('the child jobs of a failed job do not start', async () => {
    await dkron.create({ name: 'failing-parent', executor_config: { command: 'false' } });
    await dkron.create({
      name: 'orphan',
      parent_job: 'failing-parent',
      schedule: '',
      executor_config: { command: 'true' },
    });
    await dkron.run('failing-parent', '?wait');
    await dkron.create({ name: 'settled', executor_config: { command: 'true' } });
    await dkron.run('settled', '?wait');
    expect(await dkron.executions('orphan')).toEqual([]);
  });

  it("never overlap if the job's concurrency is `forbid`", { timeout: 60_000 }, async () => {
    const file = path.join(node.dataDir, `overlap-${randomUUID()}`);
    const command = `echo start >> ${file}; sleep 2.3; echo end >> ${file}`;
    await dkron.create({
      name: 'alone',
      schedule: '@every 1s',
      concurrency: 'forbid',
      executor_config: { command, shell: 'true' },
    });
    await dkron.untilEnded('alone', 3);
    await node.request({ method: 'POST', path: '/v1/jobs/alone/toggle' });
    await dkron.untilAttempts('alone', 'none is running', (attempts) => !attempts.some(isRunning));
    const marks = readFileSync(file, 'utf8').split('\n').slice(0, -1);
    expect(marks).toEqual(marks.map((_mark, index) => (index % 2 === 0 ? 'start' : 'end')));
    expect(marks.length).toBeGreaterThanOrEqual(6);
  });

  it('launches are retried as often as the job allows, and all attempts have the same group', async () => {
    await dkron.create({ name: 'stubborn', retries: 2, executor_config: { command: 'false' } });
    await dkron.run('stubborn');
    const attempts = await dkron.untilEnded('stubborn', 3);
    expect(attempts.map((attempt) => attempt.attempt)).toEqual([1, 2, 3]);
    expect(new Set(attempts.map((attempt) => attempt.group)).size).toBe(1);
    const job = await dkron.job('stubborn');
    expect([job.error_count, job.success_count, job.status]).toEqual([3, 0, 'failed']);
  });

  it('failed launches are retried after the interval that the job specifies', { timeout: 60_000 }, async () => {
    const retry = { interval: '2s', backoff: 2, max_interval: '3s' };
    await dkron.create({ name: 'patient', retries: 2, retry, executor_config: { command: 'false' } });
    await dkron.run('patient');
    const attempts = await dkron.untilEnded('patient', 3);
    const pausesMs = attempts
      .slice(1)
      .map((attempt, index) => Date.parse(attempt.started_at) - Date.parse(attempts[index]?.finished_at ?? ''));
    // The pauses are 2 s and 3 s, or up to 10 % shorter. Without `retry`, they would be 1 s and 1.5 s, as in Dkron.
    expect(pausesMs.map((pauseMs, index) => pauseMs >= (index === 0 ? 1_800 : 2_700))).toEqual([true, true]);
  });

  it("succeed with any exit code in the job's success_codes", async () => {
    const config = { command: 'echo nothing to do; exit 3', shell: 'true' };
    await dkron.create({ name: 'idle', retries: 3, executor_config: { ...config, success_codes: '0,3' } });
    await dkron.run('idle', '?wait');
    await dkron.create({ name: 'strict', executor_config: { ...config, success_codes: '0,4' } });
    await dkron.run('strict', '?wait');
    const ends = [...(await dkron.executions('idle')), ...(await dkron.executions('strict'))];
    expect(ends.map(({ success, output }) => [success, output])).toEqual([
      [true, 'nothing to do\n'],
      [false, 'exit status 3\nnothing to do\n'],
    ]);
    expect([(await dkron.job('idle')).status, (await dkron.job('strict')).status]).toEqual(['success', 'failed']);
  });

  it('launches on a single node are not retried after a success', async () => {
    const file = path.join(node.dataDir, `retry-${randomUUID()}`);
    const command = `[ -e ${file} ] || { touch ${file}; exit 7; }`;
    await dkron.create({ name: 'second-time', retries: 5, executor_config: { command, shell: 'true' } });
    await dkron.run('second-time', '?wait');
    const attempts = await dkron.executions('second-time');
    expect(attempts.map((attempt) => [attempt.attempt, attempt.success])).toEqual([
      [1, false],
      [2, true],
    ]);
    expect(attempts[0]?.output).toBe('exit status 7\n');
  });

  it('the API confirms a launch when it is committed, or with ?wait when it has finished', async () => {
    await dkron.create({ name: 'slow', executor_config: { command: 'sleep 1' } });
    await dkron.run('slow');
    const started = await dkron.executions('slow');
    expect(started.map(isRunning)).toEqual([true]);
    await dkron.run('slow', '?wait');
    const [second] = (await dkron.executions('slow')).slice(1);
    expect(second).toMatchObject({ success: true, attempt: 1 });
    expect(second !== undefined && isRunning(second)).toBe(false);
  });

  it('a command receives the job name, attempt ID and due time in its environment', async () => {
    const names = [
      'CARILLON_JOB_NAME',
      'CARILLON_EXECUTION_ID',
      'CARILLON_SCHEDULED_AT',
      'CARILLON_ATTEMPT',
      'ENV_JOB_NAME',
    ];
    const command = `printf '%s\\n' ${names.map((name) => `"$${name}"`).join(' ')}`;
    await dkron.create({ name: 'curious', executor_config: { command, shell: 'true' } });
    await dkron.run('curious', '?wait');
    const [execution] = await dkron.executions('curious');
    const [jobName, executionId, scheduledAt, attempt, envJobName] = execution?.output?.split('\n') ?? [];
    expect([jobName, executionId, attempt, envJobName]).toEqual(['curious', execution?.id, '1', 'curious']);
    expect(scheduledAt).toMatch(/^\d{4}-\d{2}-\d{2}T\d{2}:\d{2}:\d{2}\.\d{3}Z$/);
  });

  it('attempts of a deleted job continue, and are counted for a new job with the same name', async () => {
    await dkron.create({ name: 'leaving', executor_config: { command: 'sleep 1' } });
    await dkron.run('leaving');
    expect((await node.request({ method: 'DELETE', path: '/v1/jobs/leaving' })).status).toBe(200);
    await dkron.create({ name: 'leaving', executor_config: { command: 'true' } });
    await dkron.run('leaving', '?wait');
    // The attempt that was still running now belongs to the new job with the same name, which must count it.
    const haveBoth = async (): Promise<boolean> => (await dkron.job('leaving')).success_count === 2;
    await waitUntil(haveBoth, { what: 'both executions are counted' });
    expect(await dkron.executions('leaving')).toHaveLength(2);
  });
});
