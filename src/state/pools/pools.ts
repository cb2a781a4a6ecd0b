import { type WallNs, wallMsOf } from '../../common/units.ts';
import { jobLimits } from '../jobs/limits.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Overlay, OverlayTable } from '../machine/overlay.ts';
import { isClockSetBack, nextStartInMs, withStart } from './rates.ts';
import type { PoolRecord } from './records.ts';

/** A pool with free capacity. `free` is the number of waiting attempts that can start now. */
export interface FreedPool {
  readonly pool: string;
  readonly free: number;
}

type Member = Pick<JobRecord, 'pool' | 'attemptsRunning' | 'attemptsWaitingForNode' | 'attemptsWaitingForPool'>;

/** Returns how many more attempts the pool admits. */
export const getFreeCapacity = ({ size, running, waitingForNode }: PoolRecord): number =>
  size === null ? Number.POSITIVE_INFINITY : Math.max(0, size - running - waitingForNode);

/** Stores the pools. Their counters are the sums of their jobs' counters. */
export class PoolLedger {
  readonly #table: OverlayTable<PoolRecord>;
  readonly #touched = new Set<string>();

  constructor(overlay: Overlay) {
    this.#table = overlay.table('pools');
  }

  /** Returns the pool of a job, or null if it has none. */
  of({ pool }: Pick<JobRecord, 'pool'>): PoolRecord | null {
    return pool === null ? null : this.#get(pool);
  }

  /** An empty `rate` removes it, and none leaves it as it is. */
  setLimits(name: string, size: number | null, rate?: string): void {
    const stored = this.#get(name);
    const { rate: _, lastStartUs: __, ...withoutRate } = stored;
    if (size === null || rate === '') this.#put({ ...withoutRate, size });
    else this.#put({ ...stored, size, ...(rate && { rate }) });
  }

  /** Whether the rate of its pool allows the job to start now. */
  isWithinRate(job: Pick<JobRecord, 'pool'>, nowNs: WallNs): boolean {
    const pool = this.of(job);
    if (pool?.rate === undefined) return true;
    const nowMs = wallMsOf(nowNs);
    if (isClockSetBack(pool, nowMs)) this.#put({ ...pool, lastStartUs: nowMs * 1_000 });
    return nextStartInMs(pool, nowMs) === 0;
  }

  countStart(job: Pick<JobRecord, 'pool'>, nowNs: WallNs): void {
    const pool = this.of(job);
    if (pool?.rate !== undefined) this.#put(withStart(pool, wallMsOf(nowNs), pool.waiting > 0));
  }

  /**
   * Updates the counters of the job's pool after the job was created, changed or deleted. `before` is undefined for a
   * new job, `after` for a deleted one.
   */
  jobChanged(before: Member | undefined, after: Member | undefined): void {
    if (before !== undefined && after !== undefined && isCountedAlike(before, after)) return;
    if (before !== undefined) this.#count(before, -1);
    if (after !== undefined) this.#count(after, 1);
  }

  /** Returns the pools that changed since the last call and have free capacity for waiting attempts. */
  takeFreed(): readonly FreedPool[] {
    if (this.#touched.size === 0) return [];
    const pools = [...this.#touched].map((name) => this.#get(name));
    this.#touched.clear();
    return pools
      .map((pool) => ({ pool: pool.name, free: Math.min(getFreeCapacity(pool), pool.waiting) }))
      .filter(({ free }) => free > 0);
  }

  #get(name: string): PoolRecord {
    // A name that is too long for a storage key isn't looked up, because no pool can have it.
    const stored = name.length > jobLimits.jobNameBytes ? undefined : this.#table.get(name);
    return stored ?? { name, size: null, jobs: 0, running: 0, waitingForNode: 0, waiting: 0 };
  }

  #count(job: Member, by: 1 | -1): void {
    if (job.pool === null) return;
    const pool = this.#get(job.pool);
    this.#put({
      ...pool,
      jobs: pool.jobs + by,
      running: pool.running + by * job.attemptsRunning,
      waitingForNode: pool.waitingForNode + by * job.attemptsWaitingForNode,
      waiting: pool.waiting + by * job.attemptsWaitingForPool,
    });
  }

  #put(pool: PoolRecord): void {
    this.#touched.add(pool.name);
    if (pool.size === null && pool.jobs === 0) this.#table.delete(pool.name);
    else this.#table.put(pool.name, pool);
  }
}

const isCountedAlike = (one: Member, other: Member): boolean =>
  one.pool === other.pool &&
  (one.pool === null ||
    (one.attemptsRunning === other.attemptsRunning &&
      one.attemptsWaitingForNode === other.attemptsWaitingForNode &&
      one.attemptsWaitingForPool === other.attemptsWaitingForPool));
