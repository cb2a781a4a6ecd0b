import type { ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';

type Close = () => void | Promise<void>;

/** The resources of a suite: processes, files and connections. They are released in reverse order, whatever happens. */
export class Scope {
  /** Folder for the directories of this scope. It determines which disk is measured. */
  readonly parentDirectory: string;
  readonly #closes: Close[] = [];

  constructor(parentDirectory: string) {
    this.parentDirectory = parentDirectory;
  }

  defer(close: Close): void {
    this.#closes.push(close);
  }

  /** Runs `work` in a scope of its own, which is closed afterwards, or with this one if the benchmark is interrupted. */
  async within<Result>(work: (scope: Scope) => Promise<Result>): Promise<Result> {
    const scope = new Scope(this.parentDirectory);
    this.defer(() => scope.close());
    try {
      return await work(scope);
    } finally {
      await scope.close();
    }
  }

  makeDirectory(): string {
    const directory = mkdtempSync(join(this.parentDirectory, 'carillon-bench-'));
    this.defer(() => rmSync(directory, { recursive: true, force: true }));
    return directory;
  }

  /** Ends the process by its PID when the scope is closed, or when this process exits without closing the scope. */
  ownProcess(child: ChildProcess, signal: NodeJS.Signals = 'SIGTERM', graceMs = 15_000): void {
    const killNow = (): void => void child.kill('SIGKILL');
    const ended = new Promise<void>((resolve) => {
      child.once('exit', () => resolve());
      child.once('error', () => resolve());
    });
    process.once('exit', killNow);
    void ended.then(() => process.off('exit', killNow));
    this.defer(async () => {
      const killer = setTimeout(killNow, graceMs);
      child.kill(signal);
      if (child.pid !== undefined && child.exitCode === null && child.signalCode === null) await ended;
      clearTimeout(killer);
    });
  }

  /** Releases everything, even if there are errors, and then throws the first error. */
  async close(): Promise<void> {
    const failures: unknown[] = [];
    for (let close = this.#closes.pop(); close !== undefined; close = this.#closes.pop()) {
      try {
        await close();
      } catch (error) {
        failures.push(error);
      }
    }
    if (failures.length > 0) throw failures[0];
  }
}
