import { describe, expect, it } from 'vitest';
import { skipWithoutTerminal } from '../support/cli/terminal-process.ts';
import { fewThreads, type NodeProcess, withNode } from '../support/processes/node-process.ts';
import { needsProc } from '../support/processes/programs.ts';
import { waitUntil } from '../support/wait-until.ts';
import { type Ended, run, runOnTerminal, start } from './support/cli-process.ts';
import { DkronClient } from './support/dkron-client.ts';
import { endProcesses, processesWith } from './support/marked-processes.ts';

/** A `carillon` command that runs in a separate process, and its output so far. */
class Watched {
  out = '';
  readonly ended: Promise<Ended>;
  readonly #kill: (signal: NodeJS.Signals) => void;

  constructor(node: NodeProcess, args: readonly string[]) {
    const [child, ended] = start(node, node.dataDir, args, (out) => {
      this.out = out;
    });
    this.ended = ended;
    this.#kill = (signal) => void child.kill(signal);
  }

  async until(text: string): Promise<void> {
    await waitUntil(() => this.out.includes(text), { what: `it writes ${text}`, seen: () => this.out });
  }

  interrupt(): void {
    this.#kill('SIGINT');
  }
}

/**
 * A job that runs for ten minutes and starts two background processes. One of them runs in a separate session, and the
 * parent process of the other one has ended.
 */
const forking = (marker: string) => ({
  command: 'echo begun; setsid sleep 600 & (sleep 600 &) ; sleep 600',
  shell: 'true',
  env: marker,
});

describe('a long-running job', needsProc, () => {
  it('a running job can be followed and stopped from another process, and leaves no process behind', {
    timeout: 90_000,
  }, async () => {
    const marker = `MARKER=followed-${process.pid}`;
    await withNode({ flags: [fewThreads] }, async (node) => {
      const dkron = new DkronClient(node);
      await dkron.create({ name: 'long', retries: 2, executor_config: forking(marker) });
      try {
        await dkron.run('long');
        const follower = new Watched(node, ['logs', '-f', 'long']);
        await follower.until('begun\n');
        await waitUntil(() => processesWith(marker).length >= 3, { what: 'all processes of the job are running' });

        const stopped = await run(node, node.dataDir, ['stop', 'long', '--wait']);
        expect([stopped.code, stopped.out, stopped.error]).toEqual([
          0,
          expect.stringMatching(/ was stopped\n$/),
          'Nothing else of long is running or waiting.\n',
        ]);
        expect(processesWith(marker)).toEqual([]);
        const followed = await follower.ended;
        expect([followed.code, followed.out]).toEqual([5, expect.stringMatching(/^begun\n.*stopped/s)]);
        expect(followed.error).toMatch(/^Error: attempt \d+-n0 failed\n$/);
        // Stopped attempts aren't retried.
        const attempts = await dkron.executions('long');
        expect(attempts.map(({ success, attempt }) => [success, attempt])).toEqual([[false, 1]]);
        const again = await run(node, node.dataDir, ['stop', 'long', attempts[0]?.id ?? '']);
        expect(again.code).toBe(3);
      } finally {
        endProcesses(processesWith(marker));
      }
    });
  });

  it('a running job is listed and can be stopped after it was deleted', { timeout: 90_000 }, async () => {
    const marker = `MARKER=deleted-${process.pid}`;
    await withNode({ flags: [fewThreads] }, async (node) => {
      const dkron = new DkronClient(node);
      const carillon = (...args: readonly string[]) => run(node, node.dataDir, args);
      try {
        for (const name of ['ghost', 'gone']) {
          await dkron.create({ name, executor_config: forking(marker) });
          await dkron.run(name);
        }
        await waitUntil(() => processesWith(marker).length >= 6, { what: 'all processes of both jobs are running' });
        expect(await carillon('jobs', 'delete', 'gone', '--stop')).toMatchObject({ code: 0, error: '' });
        const deleted = await carillon('jobs', 'delete', 'ghost');
        expect(deleted.error).toMatch(/^Still running: \d+-n0. To stop: carillon stop --all ghost\n$/);
        await waitUntil(() => processesWith(marker).length <= 4, { what: 'the stopped job has ended' });
        expect((await carillon('stop', '--all', '--wait', 'ghost')).code).toBe(0);
        expect(processesWith(marker)).toEqual([]);
        expect((await carillon('stop', 'ghost')).error).toMatch(/no job.*ghost|ghost.*not/);
      } finally {
        endProcesses(processesWith(marker));
      }
    });
  });

  it('a job keeps running if a user who follows its output presses Ctrl-C', { timeout: 90_000 }, async () => {
    const marker = `MARKER=watched-${process.pid}`;
    await withNode({ flags: [fewThreads] }, async (node) => {
      const dkron = new DkronClient(node);
      const events = new Watched(node, ['events', '--json']);
      await events.until('listening');
      await dkron.create({
        name: 'long',
        executor_config: { command: 'echo begun; sleep 600', shell: 'true', env: marker },
      });
      try {
        await dkron.run('long');
        await events.until('"started"');
        const follower = new Watched(node, ['logs', '-f', 'long']);
        await follower.until('begun\n');
        for (const watched of [follower, events]) watched.interrupt();
        expect(await follower.ended).toMatchObject({ code: 130, signal: null, out: 'begun\n', error: '' });
        expect(await events.ended).toMatchObject({ code: 0, signal: null, error: '' });
        expect(processesWith(marker).length).toBeGreaterThan(0);
        const picture = await run(node, node.dataDir, ['top']);
        expect(picture.out).toMatch(/1 running.*\n {2}long .* begun\n/s);
        expect((await run(node, node.dataDir, ['stop', 'long', '--all', '--wait'])).code).toBe(0);
        expect(processesWith(marker)).toEqual([]);
      } finally {
        endProcesses(processesWith(marker));
      }
    });
  });
});

describe('a long-running job, on two terminals', needsProc, () => {
  skipWithoutTerminal();

  it('a running job can be followed on one terminal and stopped on another, and leaves no process behind', {
    timeout: 90_000,
  }, async () => {
    const marker = `MARKER=terminals-${process.pid}`;
    await withNode({ flags: [fewThreads] }, async (node) => {
      const dkron = new DkronClient(node);
      await dkron.create({ name: 'long', executor_config: forking(marker) });
      const options = { directory: node.dataDir, size: { columns: 120, rows: 24 } };
      try {
        await dkron.run('long');
        await waitUntil(() => processesWith(marker).length >= 3, { what: 'all processes of the job are running' });
        const logs = ['logs', '-f', 'long'];
        await runOnTerminal(node, logs, options, async (left) => {
          await left.untilShown('begun');
          left.type('\u0003');
          expect(await left.ended).toEqual({ code: 130, isRestored: true });
        });
        expect(processesWith(marker).length).toBeGreaterThanOrEqual(3);
        await runOnTerminal(node, logs, options, async (follower) => {
          await follower.untilShown('begun');
          await runOnTerminal(node, ['stop', 'long', '--wait'], options, async (stopper) => {
            expect(await stopper.ended).toEqual({ code: 0, isRestored: true });
            expect(stopper.screen.text).toMatch(/\n\d+-n0 was stopped\nNothing else of long is running or waiting\.$/);
          });
          expect(processesWith(marker)).toEqual([]);
          expect(await follower.ended).toEqual({ code: 5, isRestored: true });
          expect(follower.screen.text).toMatch(/\nbegun\n.*stopped.*\nError: attempt \d+-n0 failed$/s);
        });
      } finally {
        endProcesses(processesWith(marker));
      }
    });
  });
});
