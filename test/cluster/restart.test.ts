import { readFileSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { readShutdownWait } from '../../src/store/shutdown-wait.ts';
import { fewThreads, NodeProcess, withNode } from '../support/processes/node-process.ts';
import { onlyInFull } from '../support/sample.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient, isRunning } from './support/dkron-client.ts';
import { SharedNode } from './support/shared-node.ts';

const epochMs = (instant: string): number => Date.parse(instant);

describe('a restarted node', () => {
  /** Shared by all tests that only use their own jobs. */
  const node = new SharedNode({ flags: [fewThreads] });
  const dkron = new DkronClient(node);

  it('after kill -9, a job with an interval keeps its attempts, and its next runs are at the same times as before', {
    timeout: 90_000,
  }, async () => {
    const periodMs = 3_000;
    await dkron.create({ name: 'job1', schedule: '@every 3s', executor_config: { command: 'date' } });
    const { next: firstNext } = await dkron.job('job1');
    const before = await dkron.untilEnded('job1', 2);
    for (const attempt of before.filter((candidate) => !isRunning(candidate))) {
      expect(attempt.success).toBe(true);
      expect(attempt.output).toMatch(/UTC/);
    }

    await node.killAndBoot();

    const after = await dkron.executions('job1');
    const known = new Set(after.map((attempt) => attempt.id));
    for (const attempt of before) expect(known, `execution ${attempt.id}`).toContain(attempt.id);
    const { next } = await dkron.job('job1');
    expect((epochMs(next) - epochMs(firstNext)) % periodMs).toBe(0);
    await dkron.untilEnded('job1', after.length + 1);
    const { next: laterNext } = await dkron.job('job1');
    expect((epochMs(laterNext) - epochMs(firstNext)) % periodMs).toBe(0);
  });

  it('a node restarted after kill -9 has every job whose creation it acknowledged', {
    timeout: 120_000,
  }, async () => {
    const acknowledged: string[] = [];
    for (const [life, killAfter] of [1, 5, 17, 60].entries()) {
      const killAt = acknowledged.length + killAfter;
      await createUntilKilled(node.process, `life-${life}`, acknowledged, killAt);
      await node.process.boot();
      const names = new Set(await dkron.jobNames());
      expect(acknowledged.filter((name) => !names.has(name))).toEqual([]);
    }
    expect(acknowledged.length).toBeGreaterThanOrEqual(83);
  });

  it('a node restarted after kill -9 remembers which jobs were deleted, enabled and disabled', async () => {
    for (const name of ['stays', 'goes', 'turns']) await dkron.create({ name, executor_config: { command: 'true' } });
    expect((await node.request({ method: 'POST', path: '/v1/jobs/turns/toggle' })).status).toBe(200);
    expect((await node.request({ method: 'DELETE', path: '/v1/jobs/goes' })).status).toBe(200);
    await node.killAndBoot();
    const names = await dkron.jobNames();
    expect(['stays', 'goes', 'turns'].filter((name) => names.includes(name))).toEqual(['stays', 'turns']);
    expect((await dkron.job('turns')).disabled).toBe(true);
    expect((await dkron.job('stays')).disabled).toBe(false);
  });

  it.each(['SIGTERM', 'SIGINT'] as const)(
    'has stopped on %s with exit code 0 and lost nothing',
    { timeout: 90_000 },
    async (signal) => {
      await withNode({ flags: [fewThreads, '--drain-timeout=100ms'] }, async (node) => {
        const dkron = new DkronClient(node);
        await dkron.create({ name: 'done', executor_config: { command: 'echo hi' } });
        await dkron.run('done', '?wait');
        await dkron.create({ name: 'busy', executor_config: { command: 'sleep 60' } });
        await dkron.run('busy');
        await dkron.untilAttempts('busy', 'one is running', (attempts) => attempts.some(isRunning));
        const before = await dkron.executions('done');

        expect(await node.stop(signal)).toEqual({ code: 0, signal: null });
        await node.boot();

        expect(await dkron.executions('done')).toEqual(before);
        expect((await dkron.job('done')).success_count).toBe(1);
        const [stopped, ...others] = await dkron.untilEnded('busy', 1);
        expect(others).toEqual([]);
        expect(stopped?.success).toBe(false);
        expect(stopped?.output).not.toBe(undefined);
        expect((await dkron.job('busy')).error_count).toBe(1);
      });
    },
  );

  it('answers while it waits for a job after TERM, says what it waits for, and remembers the wait', {
    ...onlyInFull,
    timeout: 90_000,
  }, async () => {
    await withNode({ flags: [fewThreads] }, async (node) => {
      const dkron = new DkronClient(node);
      const go = path.join(node.dataDir, 'go');
      const command = `until [ -e '${go}' ]; do sleep 0.05; done`;
      await dkron.create({ name: 'long', executor_config: { command, shell: 'true' } });
      await dkron.run('long');
      await waitUntil(
        async () =>
          /^carillon_executions_running 1$/m.test((await node.request({ method: 'GET', path: '/metrics' })).text),
        {
          what: 'the job runs',
        },
      );
      const stopped = node.stop();
      const readStopping = async () =>
        JSON.parse((await node.request({ method: 'GET', path: '/v1/problems' })).text).stopping ?? false;
      expect(await waitUntil(readStopping, { what: 'the API shows the shutdown' })).toMatchObject([
        { text: expect.stringMatching(/is shutting down.*: long$/) },
      ]);
      expect((await node.request({ method: 'GET', path: '/health/ready' })).status).toBe(503);
      writeFileSync(go, '');
      expect(await stopped).toEqual({ code: 0, signal: null });
      expect(readShutdownWait(path.join(node.dataDir, 'data'))).not.toBeNull();
      await node.boot();
      expect(await dkron.untilEnded('long', 1)).toMatchObject([{ success: true }]);
    });
  });

  it("starts the runs that it missed, as far as the job's catchup policy allows", {
    ...onlyInFull,
    timeout: 90_000,
  }, async () => {
    const secondsFromNow = (seconds: number): number => (Math.ceil(Date.now() / 1000) + seconds) * 1000;
    const [firstMs, lastMs] = [secondsFromNow(5), secondsFromNow(9)];
    const policies = {
      unsaid: undefined,
      few: { policy: 'all', cap: 2 },
      once: { policy: 'once' },
      skip: { policy: 'skip' },
      short: { policy: 'all', window: '1s' },
    };
    for (const [name, catchup] of Object.entries(policies)) {
      await dkron.create({
        name,
        schedule: '* * * * * *',
        starts_at: new Date(firstMs).toISOString(),
        expires_at: new Date(lastMs).toISOString(),
        executor_config: { command: 'echo $CARILLON_SCHEDULED_AT', shell: 'true' },
        catchup,
      });
    }
    await node.process.kill();
    await waitUntil(() => Date.now() > lastMs + 1_500, { what: 'all due times have passed' });
    await node.process.boot();

    for (const [name, launched] of Object.entries({ unsaid: 5, few: 2, once: 1, skip: 0, short: 0 })) {
      const attempts = await dkron.untilEnded(name, launched);
      const times = attempts.map(({ output = '' }) => (Date.parse(output.trim()) - firstMs) / 1000);
      expect(times, name).toEqual([0, 1, 2, 3, 4].slice(5 - launched));
      await waitUntil(async () => (await missedOf(node.process, name)) === 5 - launched, {
        what: `the missed runs of ${name} are recorded`,
      });
    }
  });

  it('keeps its node name if the host name has changed, as in a recreated container', async () => {
    await withNode({ flags: [fewThreads, '--node-name='] }, async (node) => {
      const nameFile = path.join(node.dataDir, 'data', 'node-name');
      expect(readFileSync(nameFile, 'utf8')).toBe(`${hostname()}\n`);
      await node.kill();
      writeFileSync(nameFile, 'of-before\n');
      await node.boot();
      const { text } = await node.request({ method: 'GET', path: '/v1/members' });
      expect(JSON.parse(text)).toMatchObject([{ Name: 'of-before' }]);
      expect(readFileSync(nameFile, 'utf8')).toBe('of-before\n');
    });
  });

  it('refuses to start a second process on the same data directory', async () => {
    const twin = await NodeProcess.start({ flags: [fewThreads, `--data-dir=${node.dataDir}/data`] }).then(
      async (started) => {
        await started.dispose();
        return 'started';
      },
      (error: unknown) => String(error),
    );
    expect(twin).toContain('ended before it served');
    expect((await node.request({ method: 'GET', path: '/health/ready' })).status).toBe(200);
  });
});

/** Creates jobs with several concurrent requests, and kills the node when `killAt` jobs were acknowledged in total. */
async function createUntilKilled(
  node: NodeProcess,
  prefix: string,
  acknowledged: string[],
  killAt: number,
): Promise<void> {
  let serial = 0;
  const createSome = async (): Promise<void> => {
    while (node.running && acknowledged.length < killAt) {
      const name = `${prefix}-${serial++}`;
      const body = JSON.stringify({ name, schedule: '@manually', executor: 'shell' });
      // A request that is interrupted by the kill gets no response, so the job may or may not exist.
      const answer = await node.request({ method: 'POST', path: '/v1/jobs', body }).catch(() => undefined);
      if (answer !== undefined) {
        expect(answer.status).toBe(201);
        acknowledged.push(name);
      }
    }
  };
  const creators = Array.from({ length: 4 }, createSome);
  await waitUntil(() => acknowledged.length >= killAt, { what: `${killAt} acknowledged jobs`, intervalMs: 1 });
  await node.kill();
  await Promise.all(creators);
}

/** Returns the number of missed runs of a job. */
async function missedOf(node: NodeProcess, name: string): Promise<number> {
  const { text } = await node.request({ method: 'GET', path: `/v1/launches?state=missed&job=${name}` });
  const notes: readonly { readonly count: number }[] = JSON.parse(text);
  return notes.reduce((sum, { count }) => sum + count, 0);
}
