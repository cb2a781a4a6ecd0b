import path from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { type HttpAnswer, send } from '../support/api/http-client.ts';
import { onTerminal, skipWithoutTerminal, type TerminalProcess } from '../support/cli/terminal-process.ts';
import { freePorts } from '../support/processes/free-ports.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';

const program = path.resolve(import.meta.dirname, '../../dist/bundle/actors/main.js');
const ctrlC = '\u0003';
const patient = { deadlineMs: 60_000 };

interface Seen {
  readonly terminal: TerminalProcess;
  readonly ask: (method: 'GET' | 'POST', path: string, body?: string) => Promise<HttpAnswer>;
}

/** Starts a node on a terminal, as a user would, runs a job on it, and presses Ctrl-C. */
async function withRunningJob(test: (seen: Seen) => Promise<void>): Promise<void> {
  const folder = new TemporaryFolder();
  const [http = 0, bind = 0, rpc = 0] = await freePorts(3);
  const addresses = [`--http-addr=127.0.0.1:${http}`, `--bind-addr=127.0.0.1:${bind}`, `--rpc-port=${rpc}`];
  const command = [process.execPath, program, 'agent', '--server', '--node-name=n0', ...addresses];
  try {
    await onTerminal(command, { directory: folder.path, size: { columns: 200, rows: 50 } }, async (terminal) => {
      await terminal.untilShown(
        `the web UI is at http://127.0.0.1:${http}/ui/, the API at http://127.0.0.1:${http}/v1`,
        patient,
      );
      const ask: Seen['ask'] = (method, target, body) =>
        send(http, { method, path: target, ...(body === undefined ? {} : { body }) });
      const config = { command: 'exec sleep 600', shell: 'true' };
      const job = { name: 'long', schedule: '@manually', executor: 'shell', executor_config: config };
      expect((await ask('POST', '/v1/jobs', JSON.stringify(job))).status).toBe(201);
      expect((await ask('POST', '/v1/jobs/long/run')).status).toBe(200);
      // The request succeeds before the process of the job has started, and a node without running processes would stop
      // immediately.
      await waitUntil(async () => /^carillon_executions_running 1$/m.test((await ask('GET', '/metrics')).text), {
        what: 'the job is running',
        ...patient,
      });
      terminal.type(ctrlC);
      await terminal.untilShown('Still running: long.', patient);
      expect(terminal.screen.text).not.toContain('{"level"');
      // A key press right after the first one would be ignored as a forwarded signal (key-presses.test.ts).
      await setTimeout(500);
      expect(terminal.written).not.toContain('Stopping running jobs');
      await test({ terminal, ask });
    });
  } finally {
    folder.remove();
  }
}

describe('Ctrl-C at the terminal of a node', { timeout: 150_000 }, () => {
  skipWithoutTerminal();

  it('after Ctrl-C, a node waits for its running jobs, which can still be stopped through the API', async () => {
    await withRunningJob(async ({ terminal, ask }) => {
      const [attempt] = JSON.parse((await ask('GET', '/v1/jobs/long/executions')).text);
      expect((await ask('POST', `/v1/jobs/long/executions/${attempt.id}/stop`)).status).toBe(202);
      expect(await terminal.ended).toMatchObject({ code: 0 });
    });
  });

  it('a second Ctrl-C stops the running jobs', async () => {
    await withRunningJob(async ({ terminal }) => {
      terminal.type(ctrlC);
      expect(await terminal.ended).toMatchObject({ code: 0 });
      expect(terminal.written).toContain('Stopping running jobs');
    });
  });
});
