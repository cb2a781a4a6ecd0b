import type { AttemptId, JobName } from '../../../src/common/units.ts';

/** Keeps track of the clients that watch running attempts, until these have ended or their job is deleted. */
export abstract class AttemptWatchers<Watcher> {
  readonly #watched = new Map<AttemptId, { job: JobName; readonly watchers: Set<Watcher> }>();
  #size = 0;

  /** Called once for each watcher of an attempt that has ended. */
  protected abstract notify(watcher: Watcher, job: JobName, id: AttemptId): void;

  /** Called when the last watcher of an attempt was removed. */
  protected unwatched?(id: AttemptId): void;

  get size(): number {
    return this.#size;
  }

  /** The attempts that have at least one watcher. */
  get ids(): Iterable<AttemptId> {
    return this.#watched.keys();
  }

  has(id: AttemptId): boolean {
    return this.#watched.has(id);
  }

  attemptEnded(id: AttemptId): void {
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
   * Called when this actor may have missed the end of attempts. Checks for each attempt whether it is still
   * running.
   */
  recheck(runs: (job: JobName, id: AttemptId) => boolean): void {
    for (const [id, { job }] of [...this.#watched]) if (!runs(job, id)) this.attemptEnded(id);
  }

  /** Returns a function that removes the watcher again, and can be called repeatedly. */
  protected add(job: JobName, id: AttemptId, watcher: Watcher): () => void {
    const watchers = this.#watched.get(id)?.watchers ?? new Set();
    this.#watched.set(id, { job, watchers: watchers.add(watcher) });
    this.#size += 1;
    return () => this.#remove(id, watcher);
  }

  protected watchersOf(id: AttemptId): Iterable<Watcher> {
    return this.#watched.get(id)?.watchers ?? [];
  }

  #remove(id: AttemptId, watcher: Watcher): void {
    const watchers = this.#watched.get(id)?.watchers;
    if (watchers?.delete(watcher) !== true) return;
    this.#size -= 1;
    if (watchers.size > 0) return;
    this.#watched.delete(id);
    this.unwatched?.(id);
  }
}
