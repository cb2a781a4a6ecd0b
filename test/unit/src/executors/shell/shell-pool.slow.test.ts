import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { limits as shellExecutorLimits } from '../../../../../src/executors/shell/executor.ts';
import { limits as pooledShellLimits } from '../../../../../src/executors/shell/pooled-shell.ts';
import { limits as shellPoolLimits } from '../../../../../src/executors/shell/shell-pool.ts';
import { LinuxProcessTable } from '../../../../../src/platform/processes/process-table.ts';
import { systemTimers } from '../../../../../src/platform/timers.ts';
import { HeldTimers } from '../../../../support/fakes/held-timers.ts';
import { needsProc } from '../../../../support/processes/programs.ts';
import { ShellJobs } from '../../../../support/processes/shell-jobs.ts';
import { waitUntil } from '../../../../support/wait-until.ts';

const table = new LinuxProcessTable();
/** Unique, because an executor kills the shells that another one with the same key has left behind. */
const nodeKey = `tower-${process.pid}`;
let jobs: ShellJobs | null = null;

function open(): ShellJobs {
  // The initial test of the shells never times out, even if the machine is busy.
  const timers = new HeldTimers([shellPoolLimits.shellTrialMs]);
  jobs = new ShellJobs({
    mode: 'pool',
    niceness: 5,
    nodeKey,
    environment: { PATH: process.env.PATH },
    timers,
  });
  return jobs;
}

afterEach(async () => {
  await jobs?.close();
  jobs = null;
});

const parentOf = (pid: number): number => table.rows().find((row) => row.pid === pid)?.parentPid ?? 0;
const nameOf = (pid: number): string => readFileSync(`/proc/${pid}/comm`, 'utf8').trim();

describe('pre-forked shells', needsProc, () => {
  it('pre-forked shells start simple jobs, and all other jobs are started with child_process.spawn', async () => {
    const shells = open();
    const plain = await shells.start({ command: 'sleep 1000' }).started;
    expect(nameOf(parentOf(plain.pid))).toBe('bash');
    const fed = await shells.start({ command: 'sleep 1001', payload: 'QQ==' }).started;
    expect(parentOf(fed.pid)).toBe(process.pid);
    expect(await shells.record({ command: 'nice' })).toEqual({ success: true, output: '5\n' });
  });

  it('pre-forked shells are not used if the system refuses to create them', async () => {
    const environment = { PATH: process.env.PATH, HOME: 'x'.repeat(1 << 18) };
    jobs = new ShellJobs({ mode: 'pool', environment });
    const { error } = await jobs.start({ command: '/bin/true' }).ended;
    expect(error).toBe('fork/exec /bin/true: argument list too long');
  });

  it('do not delay short jobs, however many long jobs are running', async () => {
    const shells = open();
    const long = Array.from({ length: shellPoolLimits.maxPooledShells + 6 }, () =>
      shells.start({ command: 'sleep 1000' }),
    );
    const short = shells.start({ command: 'echo short' });
    expect(Buffer.from((await short.ended).output).toString()).toBe('short\n');
    const pids = await Promise.all(long.map(async ({ started }) => (await started).pid));
    const parents = pids.map(parentOf);
    expect(new Set(parents.filter((parent) => parent !== process.pid)).size).toBe(shellPoolLimits.maxPooledShells);
    await shells.close();
    jobs = null;
    const results = await Promise.all(long.map(({ ended }) => ended));
    expect(new Set(results.map(({ success }) => success))).toEqual(new Set([false]));
    expect(pids.filter((pid) => table.identify(pid).startTicks !== 0)).toEqual([]);
  });

  it('are tested again if their first test timed out on a busy machine', async () => {
    const timers = new HeldTimers([shellPoolLimits.shellTrialMs, shellPoolLimits.shellTrialRetryDelayMs]);
    jobs = new ShellJobs({ mode: 'pool', timers });
    timers.fire(shellPoolLimits.shellTrialMs);
    const parentOfNext = async (): Promise<number> => {
      const job = (jobs as ShellJobs).start({ command: 'sleep 1000' });
      const { pid } = await job.started;
      const parent = parentOf(pid);
      job.handle.stop(1_000);
      await job.ended;
      return parent;
    };
    expect(await parentOfNext()).toBe(process.pid);
    timers.fire(shellPoolLimits.shellTrialRetryDelayMs);
    // The second test runs in the background. Until it has succeeded, jobs don't use the pool.
    while ((await parentOfNext()) === process.pid);
    expect([timers.count(shellPoolLimits.shellTrialMs), timers.count(shellPoolLimits.shellTrialRetryDelayMs)]).toEqual([
      0, 0,
    ]);
  });

  it('pass their initial test even if its output is closed before its result arrives', async () => {
    // Jobs are monitored without the usual delay, so that the closed pipe is detected before the shell can report its
    // result.
    const after = (delayMs: number, fire: () => void): (() => void) =>
      systemTimers.after(delayMs === pooledShellLimits.outputFollowMs ? 0 : delayMs, fire);
    for (let round = 0; round < 8; round += 1) {
      const shells = new ShellJobs({ mode: 'pool', timers: { after } });
      jobs = shells;
      const { handle, started, ended } = shells.start({ command: 'sleep 1000' });
      expect(nameOf(parentOf((await started).pid))).toBe('bash');
      handle.stop(1_000);
      await ended;
      await shells.close();
      jobs = null;
    }
  });

  it('allow a job to be stopped while it waits for a shell', async () => {
    const shells = open();
    const waiting = shells.start({ command: 'touch /nope/never' });
    waiting.handle.stop(1_000);
    expect(await waiting.ended).toMatchObject({ success: false, error: 'signal: terminated' });
  });

  it('report a job as failed if its shell dies, and run the next ones', async () => {
    const shells = open();
    const job = shells.start({ command: 'echo $PPID; sleep 1000', shell: 'true' });
    const { pid } = await job.started;
    const shell = Number(await job.saw('\n'));
    expect(shell).toBe(parentOf(pid));
    process.kill(shell, 'SIGKILL');
    expect(await job.ended).toMatchObject({
      success: false,
      error: 'shell: the process that monitored the job has died, so the job was killed',
    });
    expect(table.identify(pid).startTicks).toBe(0);
    const next = await Promise.all(Array.from({ length: 12 }, () => shells.record({ command: 'echo next' })));
    expect(new Set(next.map(({ output }) => output))).toEqual(new Set(['next\n']));
  });

  it("report a job as failed if its shell dies before the job's process was found", async () => {
    jobs = new ShellJobs({
      mode: 'pool',
      nodeKey,
      timers: new HeldTimers([shellPoolLimits.shellTrialMs, pooledShellLimits.outputFollowMs]),
    });
    const directory = mkdtempSync(join(tmpdir(), 'carillon-shells-'));
    const file = join(directory, 'pids');
    const job = jobs.start({
      command: `echo $PPID $$ >${file}.new; mv ${file}.new ${file}; sleep 1000`,
      shell: 'true',
    });
    await waitUntil(() => existsSync(file), { what: 'the job has written its PIDs' });
    const [shell = 0, pid = 0] = readFileSync(file, 'utf8').split(' ').map(Number);
    rmSync(directory, { recursive: true });
    process.kill(shell, 'SIGKILL');
    expect(await job.ended).toMatchObject({
      success: false,
      error: 'shell: the process that monitored the job has died, so the job was killed',
    });
    expect(table.identify(pid).startTicks).toBe(0);
  });

  it('pre-forked shells report signals for which Node.js has no name', async () => {
    const { output } = await open().record({ command: 'kill -40 $$', shell: 'true' });
    expect(output).toBe('signal: signal 40\n');
  });

  it('pass no variables from one job to the next', async () => {
    const shells = open();
    const environmentOf = async (config: Record<string, string>): Promise<readonly string[]> => {
      const { output } = await shells.record({ command: 'env', ...config });
      return output
        .trim()
        .split('\n')
        .map((line) => line.replace(/^(CARILLON_(?:EXECUTION_ID|VALUES)=).*/, '$1'))
        .sort();
    };
    const { homedir, username } = userInfo();
    const usual = [
      'CARILLON_ATTEMPT=3',
      'CARILLON_EXECUTION_ID=',
      'CARILLON_JOB_NAME=bell',
      'CARILLON_NODE=n0',
      `CARILLON_NODE_KEY=${nodeKey}`,
      'CARILLON_SCHEDULED_AT=2026-01-02T03:04:05.006Z',
      'CARILLON_VALUES=',
      'ENV_JOB_NAME=bell',
      `HOME=${homedir}`,
      `LOGNAME=${username}`,
      `PATH=${process.env.PATH}`,
      'SHLVL=0',
      `USER=${username}`,
    ];
    for (let round = 0; round < 2 * shellExecutorLimits.shellPoolSize; round += 1) {
      const env = `TOLL=${round}'"$HOME,LC_ALL=POSIX`;
      expect(await environmentOf({ env })).toEqual([...usual, 'LC_ALL=POSIX', `TOLL=${round}'"$HOME`].sort());
      expect(await environmentOf({})).toEqual(usual);
      expect((await shells.record({ command: 'pwd -P', cwd: '/' })).output).toBe('/\n');
      expect((await shells.record({ command: 'pwd -P' })).output).toBe(`${process.cwd()}\n`);
    }
  });

  it('pass parameters to a run, without replacing other variables', async () => {
    const params = { day: "monday's\n$HOME", path: '/evil' };
    const { ended } = open().start(
      { command: 'printf "%s|" "$PARAM_DAY" "$PARAM_PATH" "$PATH"', env: 'PARAM_DAY=x', shell: 'true' },
      'bell',
      params,
    );
    expect(Buffer.from((await ended).output).toString()).toBe(`monday's\n$HOME|/evil|${process.env.PATH}|`);
  });

  it('do not set variables that are missing in the environment of the agent', async () => {
    jobs = new ShellJobs({ mode: 'pool', environment: { PATH: process.env.PATH } });
    const { output } = await jobs.record({ command: 'env' });
    expect(output).toContain('CARILLON_ATTEMPT=3\n');
    expect(output).not.toMatch(/CARILLON_NODE_KEY|LC_ALL|pool_/);
  });

  it('do not pass their file descriptors to a job', async () => {
    const shells = open();
    const command = 'ls -l /proc/self/fd';
    for (const cwd of ['', '/']) {
      const { output } = await shells.record({ command, cwd });
      const pipes = [...output.matchAll(/ (\d+) -> (\S+carillon-pipes-\S+)/g)].map(([, number, path]) => [
        number,
        path,
      ]);
      expect(pipes).toEqual([
        ['1', pipes[0]?.[1]],
        ['2', pipes[0]?.[1]],
      ]);
      expect(output).not.toContain('socket:');
    }
  });

  it("add none of their own messages to a job's output", async () => {
    const shells = open();
    const commands = ['kill -KILL $$', 'exit 137', 'kill -HUP $$', 'true'];
    const run = async (command: string): Promise<string> => (await shells.record({ command, shell: 'true' })).output;
    for (let round = 0; round < 60; round += 1) {
      expect(await Promise.all(commands.map(run))).toEqual([
        'signal: killed\n',
        'exit status 137\n',
        'signal: hangup\n',
        '',
      ]);
    }
  });
});
