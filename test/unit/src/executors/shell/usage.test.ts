import { afterAll, describe, expect, it } from 'vitest';
import { limits, UsageWatch } from '../../../../../src/executors/shell/usage-watch.ts';
import type { ProcessRow } from '../../../../../src/platform/processes/process-table.ts';
import { HeldTimers } from '../../../../support/fakes/held-timers.ts';
import { needsProc } from '../../../../support/processes/programs.ts';
import { modes, ShellJobs } from '../../../../support/processes/shell-jobs.ts';
import { sampleOf } from '../../../../support/sample.ts';

const megabyte = 1 << 20;

/** Uses memory and CPU time, prints a word, and then waits. */
const worker = (waitMs: number, word = 'done'): string =>
  `'${process.execPath}' -e 'const kept = Buffer.alloc(${80 * megabyte}, 1);
    while (process.cpuUsage().user < 400000);
    console.log("${word}");
    setTimeout(() => kept.length, ${waitMs})'`;

describe.each(sampleOf(modes))('the resource usage of a shell job in %s mode', (mode) => {
  const timers = new HeldTimers([limits.minUsageIntervalMs]);
  const jobs = new ShellJobs({ mode, timers: { after: (delayMs, fire) => timers.after(Math.round(delayMs), fire) } });
  afterAll(() => new Promise<void>((done) => jobs.executor.close(done)));

  it('the resource usage of a job is the sum of the usage of all its processes', needsProc, async () => {
    const job = jobs.start({
      command: `(${worker(600_000, 'one')} & ${worker(600_000, 'two')} & wait) & wait`,
      shell: 'true',
    });
    await Promise.all([job.saw('one'), job.saw('two')]);
    timers.fire(limits.minUsageIntervalMs);
    job.handle.stop(10_000);
    const { measured = {} } = await job.ended;
    expect(measured.cpuMs).toBeGreaterThanOrEqual(800);
    expect(measured.cpuMs).toBeLessThan(10_000);
    expect(measured.memoryBytes).toBeGreaterThan(160 * megabyte);
    expect(measured.memoryBytes).toBeLessThan(600 * megabyte);
  });
});

it('the processor time of a short job includes only its own processes', needsProc, async () => {
  const jobs = new ShellJobs({ mode: 'pool' });
  await jobs.start({ command: worker(0), shell: 'true' }).ended;
  const { measured } = await jobs.start({ command: 'true' }).ended;
  expect(measured?.cpuMs).toBeLessThan(100);
  expect(measured?.memoryBytes).toBeUndefined();
  await new Promise<void>((done) => jobs.executor.close(done));
});

describe('the measurement of running jobs', () => {
  const row = (pid: number, parentPid: number, groupId: number, residentBytes: number): ProcessRow => ({
    pid,
    parentPid,
    groupId,
    sessionId: 1,
    startTicks: 1,
    residentBytes,
    cpuMs: 1_000,
  });
  const rows = [row(10, 1, 10, 1), row(11, 10, 11, 2), row(12, 1, 10, 4), row(20, 1, 20, 8), row(30, 1, 30, 16)];

  it('measuring assigns processes to jobs by their group and parents, and is repeated at increasing intervals', () => {
    const held = new Map<() => void, number>();
    const timers = {
      after: (delayMs: number, fire: () => void) => {
        held.set(fire, delayMs);
        return () => held.delete(fire);
      },
    };
    let [nowMs, looks] = [0, 0];
    const table = {
      whenCurrent: (use: () => void) => use(),
      rows: () => {
        looks += 1;
        return rows;
      },
    };
    const watch = new UsageWatch({ table, timers, peakBytes: () => 5, nowMs: () => nowMs });
    const [first, second] = [watch.add(10), watch.add(20)];
    const delays: number[] = [];
    for (let turn = 0; turn < 10; turn += 1) {
      for (const [fire, delayMs] of [...held]) {
        held.delete(fire);
        delays.push(delayMs);
        nowMs += delayMs;
        fire();
      }
    }
    expect(delays.slice(0, 4)).toEqual([90, 90, 180, 360]);
    expect(delays.at(-1)).toBe(limits.maxUsageIntervalMs);
    expect(looks).toBe(10);
    expect(first()).toEqual({ cpuMs: 3_000, memoryBytes: 7 });
    expect(second()).toEqual({ cpuMs: 1_000, memoryBytes: 8 });
    expect(held.size).toBe(0);
  });

  it('a measurement that was delayed by other processes is repeated within the longest interval', () => {
    const [armed, clock] = [[] as (readonly [delayMs: number, fire: () => void])[], { nowMs: 0 }];
    const after = (delayMs: number, fire: () => void) => {
      armed.push([delayMs, fire]);
      return () => undefined;
    };
    const readSlowly = (): readonly ProcessRow[] => {
      clock.nowMs += 600;
      return rows;
    };
    const table = { whenCurrent: (use: () => void) => use(), rows: readSlowly };
    new UsageWatch({ table, timers: { after }, peakBytes: () => 5, nowMs: () => clock.nowMs }).add(10);
    armed[0]?.[1]();
    expect(armed.map(([delayMs]) => delayMs)).toEqual([limits.minUsageIntervalMs, limits.maxUsageIntervalMs]);
  });
});
