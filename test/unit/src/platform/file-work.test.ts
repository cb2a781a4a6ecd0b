import { describe, expect, it } from 'vitest';
import { limits as mainLimits } from '../../../../actors/main.ts';
import { FileWork, limits as fileWorkLimits, UnresponsivePathError } from '../../../../src/platform/file-work.ts';
import { HeldTimers } from '../../../support/fakes/held-timers.ts';

/** Tasks that end when the test calls `end`. */
class Tasks {
  readonly timers = new HeldTimers([fileWorkLimits.fileTaskTimeoutMs]);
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
    const all = times(2 * fileWorkLimits.maxFileTasksPerMount, () => tasks.run('busy'));
    const other = tasks.run('other');
    expect(tasks.begun).toEqual([...times(fileWorkLimits.maxFileTasksPerMount, () => 'busy'), 'other']);
    tasks.end();
    expect(await other).toBe('done');
    await Promise.all(all.slice(0, fileWorkLimits.maxFileTasksPerMount));
    tasks.end();
    expect(new Set(await Promise.all(all))).toEqual(new Set(['done']));
    expect(tasks.timers.count(fileWorkLimits.fileTaskTimeoutMs)).toBe(0);
  });

  it.runIf(process.platform === 'linux')('share a limit for all folders of one mount', () => {
    const tasks = new Tasks();
    times(2 * fileWorkLimits.maxFileTasksPerMount, (at) => void tasks.run(`/proc/${at}`));
    expect(tasks.begun).toHaveLength(fileWorkLimits.maxFileTasksPerMount);
    tasks.end();
  });

  it('file operations in a folder that does not respond fail immediately, until it responds again', async () => {
    const tasks = new Tasks();
    const first = times(fileWorkLimits.maxFileTasksPerMount + 1, () => tasks.run('silent'));
    tasks.timers.fire(fileWorkLimits.fileTaskTimeoutMs);
    for (const outcome of await Promise.all(first)) expect(outcome).toBeInstanceOf(UnresponsivePathError);
    expect(await tasks.run('silent')).toBeInstanceOf(UnresponsivePathError);
    expect(tasks.begun).toHaveLength(fileWorkLimits.maxFileTasksPerMount);
    tasks.end();
    await Promise.resolve(first);
    await new Promise(setImmediate);
    const again = tasks.run('silent');
    expect(tasks.begun).toHaveLength(fileWorkLimits.maxFileTasksPerMount + 1);
    tasks.end();
    expect(await again).toBe('done');
  });

  it('file operations leave threads for other work, however many folders do not respond', () => {
    const tasks = new Tasks();
    times(2 * fileWorkLimits.maxConcurrentFileTasks, (at) => void tasks.run(`folder ${at}`));
    expect(tasks.begun).toHaveLength(fileWorkLimits.maxConcurrentFileTasks);
    expect(fileWorkLimits.maxConcurrentFileTasks).toBeLessThanOrEqual(mainLimits.poolThreads / 4);
    tasks.end();
  });
});
