import { describe, expect, it, vi } from 'vitest';
import { FileWork, limits, UnresponsivePathError } from '../../../../src/platform/file-work.ts';
import { HeldTimers } from '../../../support/fakes/held-timers.ts';
import { needsProc } from '../../../support/processes/programs.ts';
import { declaredLimits, limitNamed } from '../../../support/repository/limits.ts';

/** Tasks that end when the test calls `end`. */
class Tasks {
  readonly timers = new HeldTimers([limits.fileTaskTimeoutMs]);
  readonly work = new FileWork(this.timers);
  readonly begun: string[] = [];
  readonly #ends: (() => void)[] = [];

  /** Starts a task. Resolves with its result or its error. */
  run(place: string): Promise<unknown> {
    const work = (): Promise<string> => {
      this.begun.push(place);
      return new Promise((resolve) => this.#ends.push(() => resolve('done')));
    };
    return this.work.run(place, work).catch((error: unknown) => error);
  }

  end(): void {
    for (const end of this.#ends.splice(0)) end();
  }
}

const times = <Value>(count: number, make: (at: number) => Value): Value[] =>
  Array.from({ length: count }, (_, at) => make(at));

describe('file operations', () => {
  it('too many file operations in one folder wait for each other, without delaying those in other folders', async () => {
    const tasks = new Tasks();
    const all = times(2 * limits.maxFileTasksPerMount, () => tasks.run('busy'));
    const other = tasks.run('other');
    expect(tasks.begun).toEqual([...times(limits.maxFileTasksPerMount, () => 'busy'), 'other']);
    tasks.end();
    expect(await other).toBe('done');
    await Promise.all(all.slice(0, limits.maxFileTasksPerMount));
    tasks.end();
    expect(new Set(await Promise.all(all))).toEqual(new Set(['done']));
    expect(tasks.timers.count(limits.fileTaskTimeoutMs)).toBe(0);
  });

  it('share a limit for all folders of one mount', needsProc, () => {
    const tasks = new Tasks();
    times(2 * limits.maxFileTasksPerMount, (at) => void tasks.run(`/proc/${at}`));
    expect(tasks.begun).toHaveLength(limits.maxFileTasksPerMount);
    tasks.end();
  });

  it('file operations in a folder that does not respond fail immediately, until it responds again', async () => {
    const tasks = new Tasks();
    const first = times(limits.maxFileTasksPerMount + 1, () => tasks.run('silent'));
    tasks.timers.fire(limits.fileTaskTimeoutMs);
    for (const outcome of await Promise.all(first)) expect(outcome).toBeInstanceOf(UnresponsivePathError);
    expect(await tasks.run('silent')).toBeInstanceOf(UnresponsivePathError);
    expect(tasks.begun).toHaveLength(limits.maxFileTasksPerMount);
    tasks.end();
    await Promise.resolve(first);
    await new Promise(setImmediate);
    const again = tasks.run('silent');
    expect(tasks.begun).toHaveLength(limits.maxFileTasksPerMount + 1);
    tasks.end();
    expect(await again).toBe('done');
  });

  it('file operations leave threads for other work, however many folders do not respond', () => {
    const tasks = new Tasks();
    times(2 * limits.maxConcurrentFileTasks, (at) => void tasks.run(`folder ${at}`));
    expect(tasks.begun).toHaveLength(limits.maxConcurrentFileTasks);
    expect(limits.maxConcurrentFileTasks).toBeLessThanOrEqual(limitNamed(declaredLimits(), 'poolThreads').value / 4);
    tasks.end();
  });

  it("with an agent's thread pool, three folders that do not respond leave a thread for another one", () => {
    vi.stubEnv('UV_THREADPOOL_SIZE', String(limitNamed(declaredLimits(), 'agentPoolThreads').value));
    const tasks = new Tasks();
    vi.unstubAllEnvs();
    for (const folder of ['a', 'a', 'b', 'b', 'c', 'c', 'other', 'fifth']) void tasks.run(folder);
    expect(tasks.begun).toEqual(['a', 'b', 'c', 'other']);
    tasks.end();
  });
});
