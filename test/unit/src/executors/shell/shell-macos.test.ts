import { afterEach, expect, it, vi } from 'vitest';
import { ShellJobs } from '../../../../support/processes/shell-jobs.ts';

vi.mock('../../../../../src/platform/system.ts', async (original) => {
  const real = await original<typeof import('../../../../../src/platform/system.ts')>();
  return { ...real, system: { ...real.system, reportsEndOfPipes: false } };
});

// As on macOS, the event loop reports the data in a named pipe, but not its end.
vi.mock('node:net', async (original) => {
  const real = await original<typeof import('node:net')>();
  class Socket extends real.Socket {
    override push(chunk: unknown): boolean {
      return chunk === null || super.push(chunk);
    }
  }
  return { ...real, Socket };
});

// Without timers, an attempt can't give up waiting for its output.
const jobs = new ShellJobs({ mode: 'spawn', timers: { after: () => () => undefined } });
afterEach(() => new Promise<void>((done) => jobs.executor.close(done)));

it('a run ends with its whole output even if the system does not report the end of a named pipe', async () => {
  const { success, output } = await jobs.start({ command: 'echo first; seq 30000 &', shell: 'true' }).ended;
  const lines = Buffer.from(output).toString().trimEnd().split('\n');
  expect(success).toBe(true);
  expect(lines).toEqual(['first', ...Array.from({ length: 30_000 }, (_, at) => String(at + 1))]);
});
