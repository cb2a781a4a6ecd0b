import { randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { fewThreads, withNode } from '../support/processes/node-process.ts';
import { needsProc } from '../support/processes/programs.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';
import { endProcesses, processesWith } from './support/marked-processes.ts';
import { SharedNode } from './support/shared-node.ts';

const lines = (file: string): string[] => {
  try {
    return readFileSync(file, 'utf8').split('\n').slice(0, -1);
  } catch {
    return [];
  }
};

describe('a node killed with kill -9 while a job runs', needsProc, () => {
  /** A job with descendants that have left its process group and session, and one whose parent process has ended. */
  const family = [
    'sleep 300 &',
    'setsid sleep 301 &',
    '(setsid sh -c "sleep 302 & sleep 303" &) ;',
    'echo started; sleep 304',
  ].join(' ');

  it("kills the job's processes after its restart and records the attempt as lost", { timeout: 90_000 }, async () => {
    const marker = `CARILLON_TEST_FAMILY=${randomUUID()}`;
    try {
      await withNode({}, async (node) => {
        const dkron = new DkronClient(node);
        const config = { command: family, shell: 'true', env: marker };
        await dkron.create({ name: 'family', executor_config: config });
        await dkron.run('family');
        await waitUntil(() => processesWith(marker).length >= 5, {
          what: 'all processes of the job are running',
          seen: () => String(processesWith(marker)),
        });

        await node.kill();
        expect(processesWith(marker).length).toBeGreaterThan(0);
        await node.boot();

        await waitUntil(() => processesWith(marker).length === 0, {
          what: 'no process of the job is left',
          seen: () => String(processesWith(marker)),
        });
        const attempts = await dkron.untilEnded('family', 1);
        expect(attempts).toHaveLength(1);
        expect(attempts[0]?.success).toBe(false);
        expect(attempts[0]?.output).toMatch(/lost|restart|ended/i);
        const job = await dkron.job('family');
        expect([job.status, job.success_count, job.error_count]).toEqual(['failed', 0, 1]);
      });
    } finally {
      endProcesses(processesWith(marker));
    }
  });

  it("reruns a lost attempt only if the job's on_lost policy says so", { timeout: 90_000 }, async () => {
    await withNode({ flags: [fewThreads] }, async (node) => {
      const dkron = new DkronClient(node);
      const file = path.join(node.dataDir, 'starts');
      const config = { command: `echo $CARILLON_JOB_NAME >> ${file}; [ -e ${file}.go ] || sleep 300`, shell: 'true' };
      await dkron.create({ name: 'again', executor_config: config, on_lost: 'rerun' });
      await dkron.create({ name: 'once', executor_config: config });
      await dkron.run('again');
      await dkron.run('once');
      await waitUntil(() => lines(file).length === 2, { what: 'both jobs have started' });

      await node.kill();
      writeFileSync(`${file}.go`, '');
      await node.boot();

      const again = await dkron.untilEnded('again', 2);
      expect(again.map((attempt) => attempt.success)).toEqual([false, true]);
      expect(again[1]?.group).toBe(again[0]?.group);
      const once = await dkron.untilEnded('once', 1);
      expect(once.map((attempt) => attempt.success)).toEqual([false]);
      expect(lines(file).sort()).toEqual(['again', 'again', 'once']);
    });
  });
});

describe('a one-time job whose node crashes near its due time (P1)', () => {
  const node = new SharedNode({ flags: [fewThreads] });
  const dkron = new DkronClient(node);
  const dueInMs = 4_000;

  it.each([
    ['before its due time, and restarted before it', -2_500, -1_500],
    ['before its due time, and restarted after it', -1_000, 500],
    ['just before its due time, and restarted after it', -50, 500],
    ['just after its due time, and restarted later', 50, 500],
  ])('starts exactly once: killed %s', { timeout: 60_000 }, async (what, killAtMs, backAtMs) => {
    const name = what.replace(/\W+/g, '-');
    const file = path.join(node.dataDir, name);
    const dueAtMs = Date.now() + dueInMs;
    const at = (offsetMs: number): Promise<unknown> =>
      waitUntil(() => Date.now() >= dueAtMs + offsetMs, { what: `${offsetMs} ms from the due time`, intervalMs: 1 });
    await dkron.create({
      name,
      schedule: `@at ${new Date(dueAtMs).toISOString()}`,
      executor_config: { command: `echo x >> ${file}`, shell: 'true' },
    });
    await at(killAtMs);
    await node.process.kill();
    await at(backAtMs);
    await node.process.boot();

    const attempts = await dkron.untilEnded(name, 1);
    expect(attempts).toHaveLength(1);
    // If the crash has interrupted the start, the attempt is recorded as lost. If its process has run, it must not
    // run again.
    expect(lines(file).length).toBeLessThanOrEqual(1);
    if (attempts[0]?.success === true) expect(lines(file)).toHaveLength(1);

    await node.killAndBoot();
    await dkron.create({ name: 'after', executor_config: { command: 'true' } });
    await dkron.run('after', '?wait');
    expect(await dkron.executions(name)).toEqual(attempts);
  });
});
