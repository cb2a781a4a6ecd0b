import type { ExecutionId, JobName } from '../../../src/common/units.ts';

/** Keeps track of the clients that watch running executions, until these have ended or their job is deleted. */
export abstract class ExecutionWatchers<Watcher> {
  readonly #watched = new Map<ExecutionId, { job: JobName; readonly watchers: Set<Watcher> }>();
  #size = 0;

  /** Called once for each watcher of an execution that has ended. */
  protected abstract notify(watcher: Watcher, job: JobName, id: ExecutionId): void;

  /** Called when the last watcher of an execution was removed. */
  protected unwatched?(id: ExecutionId): void;

  get size(): number {
    return this.#size;
  }

  /** The executions that have at least one watcher. */
  get ids(): Iterable<ExecutionId> {
    return this.#watched.keys();
  }

  has(id: ExecutionId): boolean {
    return this.#watched.has(id);
  }

  executionEnded(id: ExecutionId): void {
    const watched = this.#watched.get(id);
    if (watched === undefined) return;
    for (const watcher of [...watched.watchers]) {
      this.#remove(id, watcher);
      this.notify(watcher, watched.job, id);
    }
  }

  jobDeleted(name: JobName): void {
    this.recheck((job) => job !== name);
  }

  jobRenamed(from: JobName, to: JobName): void {
    for (const watched of this.#watched.values()) if (watched.job === from) watched.job = to;
  }

  /**
   * Called when this actor may have missed the end of executions. Checks for each execution whether it is still
   * running.
   */
  recheck(runs: (job: JobName, id: ExecutionId) => boolean): void {
    for (const [id, { job }] of [...this.#watched]) if (!runs(job, id)) this.executionEnded(id);
  }

  /** Returns a function that removes the watcher again, and can be called repeatedly. */
  protected add(job: JobName, id: ExecutionId, watcher: Watcher): () => void {
    const watchers = this.#watched.get(id)?.watchers ?? new Set();
    this.#watched.set(id, { job, watchers: watchers.add(watcher) });
    this.#size += 1;
    return () => this.#remove(id, watcher);
  }

  protected watchersOf(id: ExecutionId): Iterable<Watcher> {
    return this.#watched.get(id)?.watchers ?? [];
  }

  #remove(id: ExecutionId, watcher: Watcher): void {
    const watchers = this.#watched.get(id)?.watchers;
    if (watchers?.delete(watcher) !== true) return;
    this.#size -= 1;
    if (watchers.size > 0) return;
    this.#watched.delete(id);
    this.unwatched?.(id);
  }
}
