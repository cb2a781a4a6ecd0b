import { execSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, watch, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { ProcessTree } from '../../../../../src/executors/shell/process-tree.ts';
import { LinuxProcessTable } from '../../../../../src/platform/processes/process-table.ts';
import { processesWith } from '../../../../cluster/support/marked-processes.ts';
import { hasProc, listProcesses } from '../../../../runner/processes.mjs';
import { HeldTimers } from '../../../../support/fakes/held-timers.ts';
import { needsProc, setsid } from '../../../../support/processes/programs.ts';
import { modes, type RunningJob, ShellJobs } from '../../../../support/processes/shell-jobs.ts';

const GRACE_MS = 54_321;
const SHORTER_GRACE_MS = 12_345;
const MEMORY_POLL_MS = 1_000;
const DRAIN_MS = 250;
const STOP_GRACE_MS = 23_456;
const OUTPUT_POLL_MS = 500;

/** The main processes by the IDs of their attempts, as far as the executor has reported them. */
const mainPids = new Map<string, number>();

/** Returns the PIDs of all processes with this attempt ID in their environment, or in its process group. */
const carriers = (executionId: string): readonly number[] =>
  listProcesses()
    .filter(
      ({ words, groupId }) =>
        words.includes(`CARILLON_EXECUTION_ID=${executionId} `) || groupId === mainPids.get(executionId),
    )
    .map(({ pid }) => pid);

const stateOf = (wanted: number): string | undefined => listProcesses().find(({ pid }) => pid === wanted)?.state;

/** Starts processes in another session, orphaned, both, and without the job's environment. Each one prints a word. */
const scattered = `
  setsid sh -c 'sleep 1000 & echo one; exec sleep 1001' &
  (sh -c 'setsid sh -c "echo two; exec sleep 1002" &' &)
  (sh -c 'echo three; exec sleep 1003' &)
  env -i sh -c 'echo four; exec sleep 1004' &
  sleep 1005
`;

const inBackground = "(while ! test -e $GO; do sleep 0.01; done; seq -f 'file %g' 1 400; echo ERROR) & exit 3";

describe.each(hasProc ? modes : ['spawn' as const])('the processes of a shell job in %s mode', (mode) => {
  const timers = new HeldTimers([GRACE_MS, SHORTER_GRACE_MS, MEMORY_POLL_MS, DRAIN_MS, STOP_GRACE_MS, OUTPUT_POLL_MS]);
  const jobs = new ShellJobs({ mode, timers, stopGraceMs: STOP_GRACE_MS });
  let count = 0;
  afterAll(() => jobs.close());

  const start = (config: Readonly<Record<string, string>>): { readonly job: RunningJob; readonly id: string } => {
    count += 1;
    const [job, id] = [jobs.start(config), jobs.idOf(count)];
    void job.started.then(({ pid }) => mainPids.set(id, pid));
    return { job, id };
  };
  /** Without /proc, the executor only sets some timers when `ps` has ended. */
  const untilSet = async (delayMs: number): Promise<void> => {
    while (timers.count(delayMs) === 0) await new Promise(setImmediate);
  };
  const shell = (command: string, more: Readonly<Record<string, string>> = {}): ReturnType<typeof start> =>
    start({ command, shell: 'true', ...more });
  const textOf = (output: Uint8Array): string => Buffer.from(output).toString('latin1');

  it('write stdout and stderr in their original order', async () => {
    const { job } = shell('for i in $(seq 300); do echo o$i; echo e$i >&2; done');
    const expected = Array.from({ length: 300 }, (_, index) => `o${index + 1}\ne${index + 1}\n`).join('');
    expect(textOf((await job.ended).output)).toBe(expected);
  });

  it('show their output while they run', async () => {
    const { job } = shell('echo first; echo second >&2; sleep 1000');
    await job.saw('first\nsecond\n');
    job.handle.stop(GRACE_MS);
    expect(await job.ended).toMatchObject({ success: false, error: 'signal: terminated' });
  });

  it('can read a payload of any size, or ignore it', async () => {
    const payload = Buffer.alloc(5_000_000, 'carillon').toString('base64');
    const sum = execSync('cksum', { input: Buffer.alloc(5_000_000, 'carillon'), encoding: 'latin1' });
    const read = start({ command: 'cksum', payload });
    expect(textOf((await read.job.ended).output)).toBe(sum);
    expect(await start({ command: 'true', payload }).job.ended).toMatchObject({ success: true });
    const closed = shell('exec <&-; echo closed', { payload });
    expect(textOf((await closed.job.ended).output)).toBe('closed\n');
  });

  it('can write any amount of output, of which only the last part is stored', async () => {
    const before = process.memoryUsage().rss;
    const { job } = shell('head -c 200000000 /dev/zero | tr "\\0" x; echo end');
    const { output, droppedBytes, success } = await job.ended;
    expect(success).toBe(true);
    expect(output.length).toBe(256_000);
    expect(textOf(output.subarray(-5))).toBe('xend\n');
    expect(droppedBytes).toBe(200_000_004 - 256_000);
    expect(process.memoryUsage().rss - before).toBeLessThan(120e6);
  });

  it('are all killed by a stop, including detached ones', needsProc, async () => {
    const { job, id } = shell(scattered);
    await Promise.all(['one', 'two', 'three', 'four'].map((word) => job.saw(word)));
    expect(carriers(id).length).toBeGreaterThanOrEqual(5);
    const root = await job.started;
    const mark = `CARILLON_EXECUTION_ID=${id}`;
    const table = new LinuxProcessTable();
    const all = new ProcessTree(table, { mark, root, groupOutlivesRoot: true }).members();
    expect(all.length).toBeGreaterThan(processesWith(mark).length);
    job.handle.stop(GRACE_MS);
    expect(await job.ended).toMatchObject({ success: false, error: 'signal: terminated' });
    expect(all.filter((pid) => table.identify(pid).startTicks !== 0)).toEqual([]);
    expect(timers.count(GRACE_MS)).toBe(0);
  });

  it('all processes of a shell job are killed after a timeout', async () => {
    // Without /proc, a process in another session is only found as long as its parent exists.
    const command = hasProc ? scattered : '(sleep 1000 &); sleep 1001';
    const { job, id } = shell(command, { timeout: '700ms' });
    const result = await job.ended;
    expect(result).toMatchObject({ success: false, error: 'signal: killed' });
    const text = `shell: Job 'bell' execution time exceeding defined timeout 700ms. Job was killed`;
    expect(textOf(result.output).endsWith(text)).toBe(true);
    expect(carriers(id)).toEqual([]);
  });

  it.each([
    ['timeout', { timeout: '300ms' }, /execution time exceeding defined timeout 300ms\. Job was killed$/],
    ['mem_limit', { mem_limit: '1KB' }, /exceeding defined limit \(1024 bytes\)\. Job was killed$/],
  ])('can clean up if they exceed their %s', async (_limit, config, text) => {
    const folder = mkdtempSync(join(tmpdir(), 'carillon-test-'));
    // The child reports that it is ready, because until it has left bash, a signal would make it run the traps, too.
    const command = `
      mkdir ${folder}/lock || exit 9
      trap 'rmdir ${folder}/lock; echo "cleaned up"' EXIT
      trap 'exit 0' TERM
      sh -c 'echo ready; exec sleep 1000' & wait $!`;
    const { job, id } = shell(command, { shell: '/bin/bash', ...config });
    await job.saw('ready');
    if ('mem_limit' in config) await untilSet(MEMORY_POLL_MS);
    timers.fire(MEMORY_POLL_MS);
    const { success, error, output } = await job.ended;
    expect([success, error]).toEqual([false, 'signal: killed']);
    expect(textOf(output)).toMatch(/^ready\ncleaned up\n/);
    expect(textOf(output)).toMatch(text);
    expect([existsSync(`${folder}/lock`), carriers(id), timers.count(STOP_GRACE_MS)]).toEqual([false, [], 0]);
    rmSync(folder, { recursive: true });
  });

  it('are killed if they exceed their timeout and ignore SIGTERM', async () => {
    const { job, id } = shell('trap "" TERM; echo ready; while :; do sleep 0.01; done', { timeout: '300ms' });
    await job.saw('ready');
    while (timers.count(STOP_GRACE_MS) === 0) await new Promise(setImmediate);
    timers.fire(STOP_GRACE_MS);
    expect(await job.ended).toMatchObject({ success: false, error: 'signal: killed' });
    expect(carriers(id)).toEqual([]);
  });

  it('are killed immediately if the timeout is negative', async () => {
    const { job } = start({ command: 'sleep 1000', timeout: '-1m' });
    const { error, output } = await job.ended;
    expect(error).toBe('signal: killed');
    expect(textOf(output)).toBe("shell: Job 'bell' execution time exceeding defined timeout -1m0s. Job was killed");
  });

  it('the processes of a shell job can end by themselves on SIGTERM', async () => {
    const { job } = shell('trap "echo bye; exit 0" TERM; sh -c "echo ready; exec sleep 1000" & wait');
    await job.saw('ready');
    job.handle.stop(GRACE_MS);
    job.handle.stop(GRACE_MS);
    const result = await job.ended;
    expect([result.success, textOf(result.output)]).toEqual([true, 'ready\nbye\n']);
    expect(timers.count(GRACE_MS)).toBe(0);
  });

  it('the processes of a shell job are killed after the grace period', async () => {
    const { job, id } = shell('trap "" TERM; echo ready; while :; do sleep 0.01; done');
    await job.saw('ready');
    job.handle.stop(GRACE_MS);
    timers.fire(GRACE_MS);
    expect(await job.ended).toMatchObject({ success: false, error: 'signal: killed' });
    expect(carriers(id)).toEqual([]);
  });

  it('are killed after a shorter grace period if a second stop requests one', async () => {
    const { job, id } = shell('trap "" TERM; echo ready; while :; do sleep 0.01; done');
    await job.saw('ready');
    job.handle.stop(GRACE_MS);
    job.handle.stop(SHORTER_GRACE_MS);
    expect(timers.count(SHORTER_GRACE_MS)).toBe(1);
    timers.fire(SHORTER_GRACE_MS);
    expect(await job.ended).toMatchObject({ success: false, error: 'signal: killed' });
    expect([carriers(id), timers.count(GRACE_MS)]).toEqual([[], 0]);
  });

  it('are reported as ended only when all of their descendants have ended', async () => {
    const { job, id } = shell(
      `trap 'echo bye' TERM; ${setsid} sh -c 'trap "" TERM; echo $$ ready; while :; do sleep 0.01; done' >&2 & wait; exec >&-; exit 5`,
    );
    const detached = Number.parseInt(await job.saw('ready'), 10);
    let isOver = false;
    void job.ended.then(() => {
      isOver = true;
    });
    job.handle.stop(GRACE_MS);
    await job.saw('bye');
    expect([isOver, stateOf(detached)]).toEqual([false, expect.any(String)]);
    timers.fire(GRACE_MS);
    timers.fire(DRAIN_MS);
    await job.ended;
    expect([carriers(id), stateOf(detached)]).toEqual([[], undefined]);
  });

  it('output of a stopped job is read until all of its processes have ended', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'carillon-test-'));
    const save = `echo stopping; while ! test -e ${folder}/go; do sleep 0.01; done; echo saved; exit`;
    const { job } = shell(`sh -c 'trap "${save}" TERM; echo ready; while :; do sleep 0.01; done' & wait`);
    const { pid } = await job.started;
    await job.saw('ready');
    job.handle.stop(GRACE_MS);
    await job.saw('stopping');
    while (stateOf(pid) !== undefined) await new Promise(setImmediate);
    timers.fire(DRAIN_MS);
    writeFileSync(`${folder}/go`, '');
    expect(textOf((await job.ended).output)).toMatch(/stopping\nsaved\n$/);
    rmSync(folder, { recursive: true });
  });

  it('are reported as ended shortly after a stop even if an unrelated process keeps their output open', async () => {
    const { job } = shell(`(env -i ${setsid} sh -c 'echo "pid $$"; exec sleep 1000' &); echo ready; sleep 1000`);
    await job.saw('ready');
    const stranger = Number(/pid ([0-9]+)\n/.exec(await job.saw('pid '))?.[1]);
    job.handle.stop(GRACE_MS);
    while (timers.count(GRACE_MS) > 0 || timers.count(DRAIN_MS) === 0) await new Promise(setImmediate);
    timers.fire(DRAIN_MS);
    expect(await job.ended).toMatchObject({ error: 'signal: terminated' });
    process.kill(stranger, 'SIGKILL');
  });

  it('can be stopped while SIGSTOP suspends them', async () => {
    const { job } = shell('echo ready; kill -STOP $$; exit 7');
    const { pid } = await job.started;
    await job.saw('ready');
    while (stateOf(pid) !== 'T') await new Promise(setImmediate);
    job.handle.stop(GRACE_MS);
    expect(await job.ended).toMatchObject({ success: false, error: 'signal: terminated' });
    const woken = shell('echo ready; kill -STOP $$; exit 7').job;
    const { pid: asleep } = await woken.started;
    while (stateOf(asleep) !== 'T') await new Promise(setImmediate);
    process.kill(asleep, 'SIGCONT');
    expect(await woken.ended).toMatchObject({ success: false, error: 'exit status 7' });
  });

  it('processes can be stopped even before they have been created', async () => {
    const { job, id } = start({ command: 'sleep 1000' });
    job.handle.stop(GRACE_MS);
    expect(await job.ended).toMatchObject({ success: false, error: 'signal: terminated' });
    expect(carriers(id)).toEqual([]);
  });

  it('can leave a daemon behind, whose output is dropped', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'carillon-test-'));
    const until = (file: string): string => `while ! test -e ${folder}/${file}; do sleep 0.01; done`;
    const daemon = `touch ${folder}/begun; ${until('go')}; echo late && echo alive >${folder}/answer`;
    // The daemon may not have its own session yet. Until then, the job waits for its output, as for any background
    // process.
    const { job } = shell(`${setsid} sh -c '${daemon}' & ${until('begun')}; echo main`);
    await job.saw('main\n');
    while (timers.count(DRAIN_MS) === 0) await new Promise(setImmediate);
    timers.fire(DRAIN_MS);
    expect(await job.ended).toMatchObject({ success: true, output: new Uint8Array(Buffer.from('main\n')) });
    const answered = new Promise<void>((resolve) => {
      const watcher = watch(folder, () => {
        if (!existsSync(`${folder}/answer`)) return;
        watcher.close();
        resolve();
      });
    });
    writeFileSync(`${folder}/go`, '');
    await answered;
    expect(textOf((await shell('echo next').job.ended).output)).toBe('next\n');
    rmSync(folder, { recursive: true });
  });

  it('lose no output that was written while the executor was busy', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'carillon-test-'));
    const until = (file: string): string => `while ! test -e ${folder}/${file}; do sleep 0.01; done`;
    const writer = `touch ${folder}/begun; ${until('go')}; echo rest; touch ${folder}/written`;
    const { job } = shell(`${setsid} sh -c '${writer}' & ${until('begun')}; echo main`);
    await job.saw('main\n');
    // Like a real timer, this one must not fire while the event loop reads.
    do await new Promise(setImmediate);
    while (timers.count(DRAIN_MS) === 0);
    execSync(`touch ${folder}/go; ${until('written')}`);
    timers.fire(DRAIN_MS);
    expect(textOf((await job.ended).output)).toBe('main\nrest\n');
    rmSync(folder, { recursive: true });
  });

  it.each([
    [
      'a filter',
      `exec > >(while IFS= read -r line; do date "+%Y $line"; done) 2>&1; seq -f 'file %g' 1 400; echo ERROR; exit 3`,
    ],
    ['a background process', inBackground],
    // It has its own process group, so only /proc shows that it belongs to the job.
    ...(hasProc ? [['a background process with job control', `set -m; ${inBackground}`]] : []),
  ])('have their output read even after the main process has ended if it passes through %s', async (_what, command) => {
    const folder = mkdtempSync(join(tmpdir(), 'carillon-test-'));
    const { job } = shell(command, { shell: 'bash', env: `GO=${folder}/go` });
    let hasEnded = false;
    void job.ended.then(() => {
      hasEnded = true;
    });
    while (timers.count(DRAIN_MS) === 0 && !hasEnded) await new Promise(setImmediate);
    timers.fire(DRAIN_MS);
    writeFileSync(`${folder}/go`, '');
    const { error, output } = await job.ended;
    const lines = textOf(output).trimEnd().split('\n');
    expect([error, lines.length, lines.at(-2)?.endsWith('file 400'), lines.at(-1)?.endsWith('ERROR')]).toEqual([
      'exit status 3',
      401,
      true,
      true,
    ]);
    rmSync(folder, { recursive: true });
  });

  it('do not delay the end of the job indefinitely if they run in the background and write nothing', async () => {
    const { job, id } = shell('sleep 1000 & echo "pid $!"; echo started');
    await job.saw('started\n');
    while (timers.count(DRAIN_MS) === 0) await new Promise(setImmediate);
    timers.fire(DRAIN_MS);
    for (let look = 0; look < 20; look += 1) {
      await untilSet(OUTPUT_POLL_MS);
      timers.fire(OUTPUT_POLL_MS);
    }
    const { success, output } = await job.ended;
    expect(success).toBe(true);
    expect(textOf(output)).toMatch(/^pid \d+\nstarted\n$/);
    expect(carriers(id)).toHaveLength(1);
    process.kill(Number(/\d+/.exec(textOf(output))?.[0]), 'SIGKILL');
  });

  it('all processes of a job are killed if together they exceed the memory limit', async () => {
    const command = '(head -c 60000000 /dev/zero; echo ready >&2; exec sleep 1000) | tail -c 60000000';
    const { job, id } = shell(command, { mem_limit: '40MB' });
    await job.saw('ready');
    await untilSet(MEMORY_POLL_MS);
    timers.fire(MEMORY_POLL_MS);
    const { error, output } = await job.ended;
    expect(error).toBe('signal: killed');
    expect(textOf(output)).toMatch(
      /memory usage \([0-9]{8} bytes\) exceeding defined limit \(41943040 bytes\)\. Job was killed$/,
    );
    expect(carriers(id)).toEqual([]);
    expect(timers.count(MEMORY_POLL_MS)).toBe(0);
  });

  it('continue to run below the memory limit', async () => {
    const { job } = shell('echo ready; sleep 1000', { mem_limit: '1GB' });
    await job.saw('ready');
    await untilSet(MEMORY_POLL_MS);
    timers.fire(MEMORY_POLL_MS);
    await untilSet(MEMORY_POLL_MS);
    job.handle.stop(GRACE_MS);
    expect(await job.ended).toMatchObject({ error: 'signal: terminated' });
    expect(timers.count(MEMORY_POLL_MS)).toBe(0);
  });

  it('leave no descriptors or zombies behind after hundreds of runs', needsProc, async () => {
    const descriptors = (): number => readdirSync('/proc/self/fd').length;
    await Promise.all(Array.from({ length: 20 }, () => start({ command: 'true' }).job.ended));
    const before = descriptors();
    for (let round = 0; round < 30; round += 1) {
      const results = await Promise.all(Array.from({ length: 8 }, () => start({ command: 'echo x' }).job.ended));
      expect(results.every(({ output }) => textOf(output) === 'x\n')).toBe(true);
    }
    expect(descriptors()).toBeLessThanOrEqual(before + 8);
    expect(zombies()).toEqual([]);
  });
});

/** Returns the PIDs of zombies among the children and grandchildren of this process. */
function zombies(): readonly string[] {
  const stats = readdirSync('/proc').flatMap((name) => {
    try {
      const stat = readFileSync(`/proc/${name}/stat`, 'latin1');
      const [state = '', parent = ''] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
      return /^[0-9]+$/.test(name) ? [{ pid: name, state, parent }] : [];
    } catch {
      return [];
    }
  });
  const children = new Set([String(process.pid)]);
  for (const { pid, parent } of stats) if (parent === String(process.pid)) children.add(pid);
  return stats.filter(({ state, parent }) => state === 'Z' && children.has(parent)).map(({ pid }) => pid);
}
