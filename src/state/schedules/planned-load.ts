import type { JobName } from '../../common/units.ts';

/** How often a job starts in a minute. Minutes are counted from the beginning of the period. */
export type Start = readonly [minute: number, times: number];

/** What a job needs while it is running. */
export interface JobDemand {
  readonly job: JobName;
  readonly durationMs: number;
  /** The number of nodes on which the job runs at the same time. */
  readonly nodes: number;
  /** Identifies the nodes on which the job can run. Jobs with the same text can run on the same nodes. */
  readonly place: string;
  /** The name of the job's pool. Empty if it has none. */
  readonly pool: string;
}

/** The due times of a job that starts a chain, and the demand of all jobs in this chain. */
export interface PlannedChain {
  readonly starts: readonly Start[];
  /** `afterMs`: the usual time between the start of the chain and the start of this job. 0 for the first one. */
  readonly jobs: readonly (JobDemand & { readonly afterMs: number })[];
}

const MINUTE_MS = 60_000;

/** Counts how many executions are active in each minute. Adding a run takes the same time, however long it is. */
class ActiveCounts {
  /** The changes of the number from one minute to the next. */
  readonly #changes: Float64Array;

  constructor(minutes: number) {
    this.#changes = new Float64Array(minutes + 1);
  }

  add(from: number, to: number, count: number): void {
    const last = this.#changes.length - 1;
    const [first, end] = [Math.max(0, from), Math.min(last, to)];
    if (first >= end) return;
    this.#changes[first] = (this.#changes[first] ?? 0) + count;
    this.#changes[end] = (this.#changes[end] ?? 0) - count;
  }

  values(): Float64Array {
    const values = new Float64Array(this.#changes.length - 1);
    let active = 0;
    for (let minute = 0; minute < values.length; minute += 1) {
      active += this.#changes[minute] ?? 0;
      values[minute] = active;
    }
    return values;
  }
}

/**
 * Returns in which minutes a run is active, and how many executions of a job are active at the same time. Starts of
 * one job in the same minute only overlap if the job takes longer than the time between them.
 */
function activity({ durationMs, nodes }: JobDemand, afterMs: number, [minute, times]: Start) {
  const startMs = minute * MINUTE_MS + afterMs;
  const from = Math.floor(startMs / MINUTE_MS);
  const to = Math.max(from + 1, Math.ceil((startMs + durationMs) / MINUTE_MS));
  const overlapping = durationMs >= MINUTE_MS ? times : Math.min(times, Math.ceil((times * durationMs) / MINUTE_MS));
  return { from, to, count: Math.max(1, overlapping) * nodes };
}

/** The number of busy nodes and pools in each minute of a period. */
export class PlannedLoad {
  readonly #minutes: number;
  readonly #all: ActiveCounts;
  readonly #places = new Map<string, ActiveCounts>();
  readonly #pools = new Map<string, ActiveCounts>();

  constructor(minutes: number) {
    this.#minutes = minutes;
    this.#all = new ActiveCounts(minutes);
  }

  /** Adds the runs of a chain. `sign` is -1 to remove them again. `laterBy`: by how many minutes the chain is moved. */
  add({ starts, jobs }: PlannedChain, sign: 1 | -1 = 1, laterBy = 0): void {
    for (const job of jobs) {
      const place = this.#countsOf(this.#places, job.place);
      const pool = job.pool === '' ? null : this.#countsOf(this.#pools, job.pool);
      for (const start of starts) {
        const { from, to, count } = activity(job, job.afterMs, start);
        for (const counts of [this.#all, place, pool]) counts?.add(from + laterBy, to + laterBy, sign * count);
      }
    }
  }

  #countsOf(all: Map<string, ActiveCounts>, key: string): ActiveCounts {
    const known = all.get(key) ?? new ActiveCounts(this.#minutes);
    all.set(key, known);
    return known;
  }

  /** The number of active executions in each minute. */
  executions(): Float64Array {
    return this.#all.values();
  }

  pools(): ReadonlyMap<string, Float64Array> {
    return new Map([...this.#pools].map(([name, counts]) => [name, counts.values()]));
  }

  /**
   * The number of nodes on which at least one job runs, if the jobs are distributed evenly. `sizeOf` returns the number
   * of nodes in a place, and `nodes` is the number of all nodes.
   */
  busyNodes(sizeOf: (place: string) => number, nodes: number): Float64Array {
    const busy = new Float64Array(this.#minutes);
    for (const [place, counts] of this.#places) {
      const size = sizeOf(place);
      for (const [minute, active] of counts.values().entries())
        busy[minute] = Math.min(nodes, (busy[minute] ?? 0) + Math.min(size, active));
    }
    return busy;
  }
}

/** Returns for each chain by how many minutes to move it, from 0 to `window`, so that as few runs as possible overlap. */
export function* spreadChains(
  chains: readonly PlannedChain[],
  others: Float64Array,
  window: number,
): Generator<void, readonly number[]> {
  const active = others.slice();
  const weightOf = ({ jobs }: PlannedChain): number =>
    jobs.reduce((sum, { durationMs, nodes }) => sum + durationMs * nodes, 0);
  // Long runs are placed first, because short ones fit into the gaps between them.
  const order = chains.map((chain, at) => ({ chain, at })).sort((a, b) => weightOf(b.chain) - weightOf(a.chain));
  const moves = chains.map(() => 0);
  for (const { chain, at } of order) {
    const runs = chain.jobs.flatMap((job) => chain.starts.map((start) => activity(job, job.afterMs, start)));
    const peakAt = (laterBy: number): number => {
      let peak = 0;
      for (const { from, to, count } of runs)
        for (let minute = Math.max(0, from + laterBy); minute < Math.min(active.length, to + laterBy); minute += 1)
          peak = Math.max(peak, (active[minute] ?? 0) + count);
      return peak;
    };
    let [best, bestPeak] = [0, peakAt(0)];
    for (let laterBy = 1; laterBy <= window; laterBy += 1) {
      const peak = peakAt(laterBy);
      if (peak < bestPeak) [best, bestPeak] = [laterBy, peak];
    }
    moves[at] = best;
    for (const { from, to, count } of runs)
      for (let minute = Math.max(0, from + best); minute < Math.min(active.length, to + best); minute += 1)
        active[minute] = (active[minute] ?? 0) + count;
    yield;
  }
  return moves;
}

/** How the duration of a job has changed. */
export interface Trend {
  /** The median duration of the older half of the stored runs, and of the latest ones. */
  readonly beforeMs: number;
  readonly nowMs: number;
}

/** Number of successful runs that are compared. */
export const TREND_RUNS = 20;
const MIN_TREND_RUNS = 8;
const LATEST_RUNS = 4;
/** A job counts as slower if it takes this factor longer, and at least this many ms. */
const SLOWER_FACTOR = 1.25;
const SLOWER_MS = 10_000;

const median = (durations: readonly number[]): number =>
  [...durations].sort((a, b) => a - b)[durations.length >> 1] ?? 0;

/**
 * Returns how much slower a job has become, or null if it hasn't. A single slow run isn't a trend: all of the latest runs
 * must have taken longer than usual. `durations`: of the latest successful runs, latest first.
 */
export function findSlowdown(durations: readonly number[]): Trend | null {
  const known = durations.slice(0, TREND_RUNS);
  if (known.length < MIN_TREND_RUNS) return null;
  const latest = known.slice(0, LATEST_RUNS);
  const beforeMs = median(known.slice(known.length >> 1));
  const nowMs = median(latest);
  const isSlower = nowMs >= beforeMs * SLOWER_FACTOR && nowMs - beforeMs >= SLOWER_MS;
  return isSlower && latest.every((one) => one > beforeMs) ? { beforeMs, nowMs } : null;
}
