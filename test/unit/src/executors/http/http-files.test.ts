import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, afterEach, describe, expect, it } from 'vitest';
import { createHttpExecutor } from '../../../../../src/executors/http/executor.ts';
import { FileWork, limits } from '../../../../../src/platform/file-work.ts';
import type { AttemptHandle, Executor, ExecutorResult } from '../../../../../src/state/jobs/executors.ts';
import { HeldTimers } from '../../../../support/fakes/held-timers.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const folder = new TemporaryFolder();
afterAll(() => folder.remove());

const timers = new HeldTimers([limits.fileTaskTimeoutMs]);
let executor: Executor;
afterEach(() => new Promise<void>((closed) => executor.close(closed)));

/** Starts a job whose CA certificates are in this file. */
function begin(file: string): { readonly handle: AttemptHandle; readonly ended: Promise<ExecutorResult> } {
  executor = createHttpExecutor({ version: '1', files: new FileWork(timers) });
  let end: (result: ExecutorResult) => void = () => undefined;
  const ended = new Promise<ExecutorResult>((resolve) => {
    end = resolve;
  });
  const config = { method: 'GET', url: 'http://127.0.0.1:1/', tlsRootCAsFile: file };
  const handle = executor.start(
    { executionId: '1-n0', jobName: 'job', scheduledAtMs: 0, attempt: 1, config, outputLimitBytes: 1_000 },
    { output: () => undefined, ended: end },
  );
  return { handle, ended };
}

describe('an HTTP job whose certificate file is on a mount that does not respond', () => {
  it('an HTTP job fails with the name of the folder if its certificate file is on a mount that does not respond', async () => {
    const { ended } = begin('/opt/away/ca.pem');
    await new Promise(process.nextTick);
    timers.fire(limits.fileTaskTimeoutMs);
    expect(await ended).toMatchObject({ success: false, error: expect.stringMatching('^/opt/away did not respond') });
  });

  it('an HTTP job that waits for an unreachable certificate file can be stopped', async () => {
    const { handle, ended } = begin('/opt/away/ca.pem');
    await new Promise(process.nextTick);
    handle.stop(0);
    expect(await ended).toMatchObject({ success: false, error: 'Get "http://127.0.0.1:1/": context canceled' });
  });
});

it.skipIf(process.platform === 'win32')('a named pipe is not accepted as a certificate file', async () => {
  const pipe = join(folder.path, 'pipe');
  execFileSync('mkfifo', [pipe]);
  const { error } = await begin(pipe).ended;
  expect(error).toBe(`tlsRootCAsFile can't be used: open ${pipe}: not a regular file`);
});
