import { earliestOf, type JobName, type MonoMs, monoMs, type Now, wallMsOf } from '../../../src/common/units.ts';
import { type FreedPool, getFreeCapacity } from '../../../src/state/pools/pools.ts';
import { allowedStarts, isClockSetBack, nextStartInMs, paceOf } from '../../../src/state/pools/rates.ts';
import type { StoredRuns } from './types.ts';

/** Proposes the waiting work of a pool with a rate when its turn has come. The state checks the rate again. */
export class PoolPace {
  readonly #stored: StoredRuns;
  /** When each pool is looked at again. Null while its last offer is pending. */
  readonly #dueMs = new Map<string, MonoMs | null>();
  readonly #notBeforeMs = new Map<string, MonoMs>();

  constructor(stored: StoredRuns) {
    this.#stored = stored;
  }

  /** Called when a pool has free places. Returns false if it has no rate, so that they can be used at once. */
  takesOver(nowMs: MonoMs, pool: string): boolean {
    if (this.#stored.get('pools', pool)?.rate === undefined) return false;
    this.#dueMs.set(pool, nowMs);
    return true;
  }

  /**
   * Called if an attempt starts long after the state has allowed it, for example because its leader has died first. The next
   * start is then delayed by one interval, because the two together would exceed the rate.
   */
  startsLate(nowMs: MonoMs, job: JobName): void {
    const name = this.#stored.job(job)?.pool ?? null;
    const rate = name === null ? undefined : this.#stored.get('pools', name)?.rate;
    if (name === null || rate === undefined) return;
    const fromMs = Math.max(nowMs, this.#notBeforeMs.get(name) ?? 0);
    this.#notBeforeMs.set(name, monoMs(fromMs + paceOf(rate).intervalUs / 1_000));
  }

  /** Returns how much work of each pool is to be tried now. */
  takeDue(now: Now, isPending: (pool: string) => boolean): readonly FreedPool[] {
    const freed: FreedPool[] = [];
    for (const [name, dueMs] of this.#dueMs) {
      if (dueMs !== null && dueMs > now.monoMs) continue;
      const notBeforeMs = this.#notBeforeMs.get(name) ?? now.monoMs;
      const isDelayed = notBeforeMs > now.monoMs;
      this.#dueMs.set(name, isDelayed ? notBeforeMs : null);
      if (isDelayed || isPending(name)) continue;
      const pool = this.#stored.get('pools', name);
      const places = pool?.rate === undefined ? 0 : Math.min(pool.waiting, getFreeCapacity(pool));
      if (pool === undefined || places === 0) {
        this.#dueMs.delete(name);
        continue;
      }
      const nowMs = wallMsOf(now.wallNs);
      // The state only notices that the clock was set back when it gets an offer.
      const allowed = isClockSetBack(pool, nowMs) ? 1 : allowedStarts(pool, nowMs);
      if (allowed > 0) freed.push({ pool: name, free: Math.min(places, allowed) });
      else this.#dueMs.set(name, monoMs(now.monoMs + nextStartInMs(pool, nowMs)));
    }
    return freed;
  }

  nextDeadline(): MonoMs | null {
    return earliestOf([...this.#dueMs.values()]);
  }

  clear(): void {
    this.#dueMs.clear();
    this.#notBeforeMs.clear();
  }
}
