import { chmodSync, existsSync, readFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { limits } from '../../../../../src/executors/shell/attempt.ts';
import { findInPath } from '../../../../../src/executors/shell/programs.ts';
import { PsProcessTable } from '../../../../../src/platform/processes/ps-process-table.ts';
import { listProcesses } from '../../../../runner/processes.mjs';
import { HeldTimers } from '../../../../support/fakes/held-timers.ts';
import { needs, setsid } from '../../../../support/processes/programs.ts';
import { ShellJobs } from '../../../../support/processes/shell-jobs.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';
import { waitUntil } from '../../../../support/wait-until.ts';

describe('shell jobs on a system without /proc', needs('ps'), () => {
  let folder: TemporaryFolder;
  let timers: HeldTimers;
  let jobs: ShellJobs;
  const until = (file: string): string => `until [ -e ${folder.path}/${file} ]; do sleep 0.05; done`;

  beforeEach(() => {
    folder = new TemporaryFolder();
    timers = new HeldTimers([limits.outputPollMs]);
    jobs = new ShellJobs({ mode: 'spawn', processTable: new PsProcessTable(), timers });
  });
  afterEach(async () => {
    await jobs.close();
    vi.unstubAllEnvs();
    folder.remove();
  });

  /** Each call of `ps` first runs this command. Returns a function that counts the calls. */
  function beforePs(command: string): () => number {
    const log = `${folder.path}/calls`;
    folder.write('ps', `#!/bin/sh\necho >> ${log}\n${command}\nexec ${findInPath('ps', process.env.PATH ?? '')} "$@"`);
    chmodSync(`${folder.path}/ps`, 0o755);
    vi.stubEnv('PATH', `${folder.path}:${process.env.PATH}`);
    return () => (existsSync(log) ? readFileSync(log).length : 0);
  }

  it.each([
    ['a slow filter', 'exec > >(WAIT; cat); echo one'],
    ['a background process', '(WAIT; echo one) &'],
  ])('get the output of %s, even if the main process ended before it was looked up', async (_, command) => {
    beforePs(until('ended'));
    const job = jobs.start({ command: `${command.replace('WAIT', until('go'))}\necho $$ >&2`, shell: 'bash' });
    const main = await job.saw('\n');
    await waitUntil(() => listProcesses().every(({ pid }) => pid !== Number(main)), { what: 'the shell has ended' });
    folder.write('ended', '');
    await waitUntil(() => timers.count(limits.outputPollMs) === 1, { what: 'the job waits for its output' });
    folder.write('go', '');
    expect(Buffer.from((await job.ended).output).toString()).toBe(`${main}one\n`);
  });

  it('start and end while ps runs, and share its calls when they start and when they are stopped', async () => {
    const calls = beforePs(until('go'));
    const all = Array.from({ length: 50 }, () => jobs.start({ command: 'sleep 1000', mem_limit: '1gb' }));
    expect(await jobs.record({ command: 'echo short' })).toEqual({ success: true, output: 'short\n' });
    for (const { handle } of all) handle.stop(60_000);
    await waitUntil(() => calls() === 1, { what: 'ps was called once' });
    folder.write('go', '');
    const results = await Promise.all(all.map(({ ended }) => ended));
    expect(new Set(results.map(({ error }) => error))).toEqual(new Set(['signal: terminated']));
    expect(calls()).toBeLessThan(15);
  });

  it('are stopped with descendants in other sessions, even if a call of ps is killed', async () => {
    const job = jobs.start({ command: `${setsid} sh -c 'echo $$; exec sleep 1000' & wait`, shell: 'true' });
    const detached = Number(await job.saw('\n'));
    await job.started;
    beforePs(`mkdir ${folder.path}/killed && kill -9 $$`);
    job.handle.stop(60_000);
    expect(await job.ended).toMatchObject({ error: 'signal: terminated' });
    expect(listProcesses().filter(({ pid }) => pid === detached)).toEqual([]);
  });

  it('report their memory, but no processor time, because it is unknown', async () => {
    const calls = beforePs('');
    const job = jobs.start({ command: until('go'), shell: 'true' });
    await waitUntil(() => calls() > 3, { what: 'the job was measured' });
    folder.write('go', '');
    expect((await job.ended).measured).toEqual({ memoryBytes: expect.any(Number) });
  });
});
