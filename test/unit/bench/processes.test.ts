import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { anonymousMegabytes, memoryOf, processorSeconds, wakeUpsByThread } from '../../../bench/support/processes.ts';
import { needsProc } from '../../support/processes/programs.ts';

describe('the resource usage of processes', needsProc, () => {
  it('the processor time of a process includes its ended children', async () => {
    const before = processorSeconds([process.pid]);
    const burn =
      'const until = performance.now() + 1e9; while (process.cpuUsage().user < 3e5 && performance.now() < until);';
    await once(spawn(process.execPath, ['-e', burn], { stdio: 'ignore' }), 'close');
    expect(processorSeconds([process.pid]) - before).toBeGreaterThan(0.28);
  });

  it('the wake-ups of a process are counted for each name of a thread', () => {
    const name = readFileSync('/proc/thread-self/comm', 'utf8').trim();
    const count = (): number => wakeUpsByThread([process.pid]).get(name) ?? 0;
    const before = count();
    for (let turn = 0; turn < 20; turn += 1) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2);
    expect(count() - before).toBeGreaterThan(10);
  });

  it('the anonymous memory of a process is a part of its resident memory', () => {
    const { anonymousMegabytes, residentMegabytes } = memoryOf(process.pid);
    expect(anonymousMegabytes).toBeGreaterThan(5);
    expect(residentMegabytes).toBeGreaterThan(anonymousMegabytes);
    expect(residentMegabytes).toBeCloseTo(process.memoryUsage.rss() / 1e6, -2);
  });

  it('the memory of a process and its descendants is added up', async () => {
    const child = spawn(process.execPath, [
      '-e',
      'const kept = Buffer.alloc(1e8, 1); console.log(kept.length); setInterval(() => kept, 1e6)',
    ]);
    await once(child.stdout, 'data');
    const [all, own] = [anonymousMegabytes([process.pid]), memoryOf(process.pid).anonymousMegabytes];
    child.kill();
    await once(child, 'close');
    expect(all - own).toBeGreaterThan(100);
  });
});
