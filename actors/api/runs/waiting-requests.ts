import type { AttemptId, JobName, Stamp } from '../../../src/common/units.ts';
import type { Clock } from '../server/clock.ts';
import { AttemptWatchers } from './attempt-watchers.ts';

/** A request that waits for the end of a run. */
interface RunWaiter {
  job: JobName;
  readonly ended: (runStamp: Stamp) => void;
  /** The stamp that identifies the launch. Null until the launch is committed. */
  runStamp: Stamp | null;
}

/**
 * Requests that wait for the end of a run. Those that start it are added before the launch is committed, so that they
 * can't miss its end.
 */
export class RunWaiters {
  readonly #isOpen: (job: JobName, runStamp: Stamp) => boolean;
  readonly #waits = new Map<JobName, Set<RunWaiter>>();
  readonly #after: Clock['after'];
  #size = 0;

  /** `isOpen` returns true until the launch has ended, according to the replicated state. */
  constructor(isOpen: (job: JobName, runStamp: Stamp) => boolean, after: Clock['after']) {
    this.#isOpen = isOpen;
    this.#after = after;
  }

  get size(): number {
    return this.#size;
  }

  begin(job: JobName, ended: (runStamp: Stamp) => void): RunWaiter {
    const wait: RunWaiter = { job, ended, runStamp: null };
    const waits = this.#waits.get(job) ?? new Set();
    this.#waits.set(job, waits.add(wait));
    this.#size += 1;
    return wait;
  }

  /**
   * Must be called when the launch is committed. If the launch has already ended at that time, its end won't be
   * reported again, so the request is answered immediately.
   */
  launched(wait: RunWaiter, runStamp: Stamp): void {
    wait.runStamp = runStamp;
    if (!this.#isOpen(wait.job, runStamp)) this.#finish(wait, runStamp);
  }

  /** Calls `done` when a launched run has ended, or after `limitMs`. Returns a function that cancels this. */
  awaitEnd(job: JobName, runStamp: Stamp, limitMs: number, done: () => void): () => void {
    const cancelTimer = this.#after(limitMs, () => this.#finish(wait, runStamp));
    const wait = this.begin(job, () => {
      cancelTimer();
      done();
    });
    this.launched(wait, runStamp);
    return () => {
      cancelTimer();
      this.forget(wait);
    };
  }

  runEnded(job: JobName, runStamp: Stamp): void {
    for (const wait of [...(this.#waits.get(job) ?? [])]) {
      if (wait.runStamp === runStamp) this.#finish(wait, runStamp);
    }
  }

  /** If a job is deleted, its runs count as ended. */
  jobDeleted(job: JobName): void {
    for (const wait of [...(this.#waits.get(job) ?? [])]) {
      if (wait.runStamp !== null) this.#finish(wait, wait.runStamp);
    }
  }

  jobRenamed(from: JobName, to: JobName): void {
    const waits = this.#waits.get(from);
    if (waits === undefined) return;
    for (const wait of waits) wait.job = to;
    this.#waits.delete(from);
    this.#waits.set(to, new Set([...waits, ...(this.#waits.get(to) ?? [])]));
  }

  /**
   * Called when this actor may have missed the end of launches. Checks for each run whether it has ended, according
   * to the replicated state.
   */
  recheck(): void {
    for (const wait of [...this.#waits.values()].flatMap((waits) => [...waits])) {
      if (wait.runStamp !== null && !this.#isOpen(wait.job, wait.runStamp)) this.#finish(wait, wait.runStamp);
    }
  }

  /** Stops waiting for the launch. Can be called repeatedly. */
  forget(wait: RunWaiter): void {
    const waits = this.#waits.get(wait.job);
    if (waits?.delete(wait) !== true) return;
    this.#size -= 1;
    if (waits.size === 0) this.#waits.delete(wait.job);
  }

  #finish(wait: RunWaiter, runStamp: Stamp): void {
    this.forget(wait);
    wait.ended(runStamp);
  }
}

/** Requests that wait for the end of a running attempt. */
export class AttemptWaiters extends AttemptWatchers<{ readonly ended: () => void }> {
  /**
   * Calls `ended` once, when the attempt has ended or its job was deleted. Returns a function that cancels waiting,
   * which can be called repeatedly.
   */
  begin(job: JobName, id: AttemptId, ended: () => void): () => void {
    return this.add(job, id, { ended });
  }

  protected override notify({ ended }: { readonly ended: () => void }): void {
    ended();
  }
}
