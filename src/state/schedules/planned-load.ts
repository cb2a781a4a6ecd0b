import type { JobName } from '../../common/units.ts';

/** How often a job starts in a minute. Minutes are counted from the beginning of the period. */
export type Start = readonly [minute: number, times: number];

/** What a job needs while it is running. */
export interface JobDemand {
  readonly job: JobName;
  /** 0 if the duration is unknown. */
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

/**
 * Counts for how many ms attempts are active in each minute, summed over the attempts. Adding a run takes the same
 * time, however long it is.
 */
class ActiveTimes {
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

/** In each minute from `from` to before `to`, attempts are active for a total of `ms`. */
interface Activity {
  readonly from: number;
  readonly to: number;
  readonly ms: number;
}

/**
 * Returns the activity of a job that starts in a minute: in its first minute, the whole ones, and its last one. If the
 * duration is unknown, the job counts as active for that one minute, however often it starts.
 */
function activity({ durationMs, nodes }: JobDemand, afterMs: number, [minute, times]: Start): readonly Activity[] {
  const startMs = minute * MINUTE_MS + afterMs;
  const first = Math.floor(startMs / MINUTE_MS);
  if (durationMs === 0) return [{ from: first, to: first + 1, ms: MINUTE_MS * nodes }];
  const endMs = startMs + durationMs;
  const last = Math.floor(endMs / MINUTE_MS);
  const count = times * nodes;
  if (last === first) return [{ from: first, to: first + 1, ms: durationMs * count }];
  return [
    { from: first, to: first + 1, ms: ((first + 1) * MINUTE_MS - startMs) * count },
    { from: first + 1, to: last, ms: MINUTE_MS * count },
    { from: last, to: last + 1, ms: (endMs - last * MINUTE_MS) * count },
  ].filter(({ ms }) => ms > 0);
}

/** The average number of attempts in each minute. */
export interface ExpectedLoad {
  readonly attempts: Float64Array;
  /** The active attempts by the place of their jobs. */
  readonly places: ReadonlyMap<string, Float64Array>;
  /** `waiting`: the attempts that are due, but exceed the size of the pool. */
  readonly pools: ReadonlyMap<string, { readonly active: Float64Array; readonly waiting: Float64Array }>;
}

function entryOf<Value>(all: Map<string, Value>, key: string, create: () => Value): Value {
  const known = all.get(key) ?? create();
  all.set(key, known);
  return known;
}

/** The load in each minute of a period, weighted by the durations of the jobs. */
export class PlannedLoad {
  readonly #minutes: number;
  /** By pool, and then by place. */
  readonly #demand = new Map<string, Map<string, ActiveTimes>>();

  constructor(minutes: number) {
    this.#minutes = minutes;
  }

  /** Adds the runs of a chain. `sign` is -1 to remove them again. `laterBy`: by how many minutes the chain is moved. */
  add({ starts, jobs }: PlannedChain, sign: 1 | -1 = 1, laterBy = 0): void {
    for (const job of jobs) {
      const places = entryOf(this.#demand, job.pool, () => new Map<string, ActiveTimes>());
      const times = entryOf(places, job.place, () => new ActiveTimes(this.#minutes));
      for (const start of starts)
        for (const { from, to, ms } of activity(job, job.afterMs, start))
          times.add(from + laterBy, to + laterBy, sign * ms);
    }
  }

  /** Work that exceeds the size of its pool is done in the following minutes. Pools without a size have no limit. */
  expected(sizes: ReadonlyMap<string, number | null> = new Map()): ExpectedLoad {
    const series = (): Float64Array => new Float64Array(this.#minutes);
    const [attempts, places] = [series(), new Map<string, Float64Array>()];
    const pools = new Map<string, { readonly active: Float64Array; readonly waiting: Float64Array }>();
    for (const [pool, demand] of this.#demand) {
      const size = sizes.get(pool) ?? Number.POSITIVE_INFINITY;
      const [active, waiting] = [series(), series()];
      const queues = [...demand].map(([place, times]) => ({
        due: times.values(),
        done: entryOf(places, place, series),
        left: 0,
      }));
      for (let minute = 0; minute < this.#minutes; minute += 1) {
        let [due, wanted] = [0, 0];
        for (const queue of queues) {
          const added = (queue.due[minute] ?? 0) / MINUTE_MS;
          queue.left += added;
          due += added;
          wanted += queue.left;
        }
        const share = wanted > size ? size / wanted : 1;
        for (const queue of queues) {
          queue.done[minute] = (queue.done[minute] ?? 0) + queue.left * share;
          queue.left -= queue.left * share;
        }
        active[minute] = wanted * share;
        waiting[minute] = Math.max(0, due - size);
        attempts[minute] = (attempts[minute] ?? 0) + wanted * share;
      }
      if (pool !== '') pools.set(pool, { active, waiting });
    }
    return { attempts, places, pools };
  }
}

/**
 * Returns the number of nodes that match any of the places, and how many of them are busy in each minute if the jobs are
 * distributed evenly. `nodesOf` returns the numbers of the nodes that match a place.
 */
export function busyNodes(
  { attempts, places }: ExpectedLoad,
  nodesOf: (place: string) => readonly number[],
): { readonly matching: number; readonly busy: Float64Array } {
  const demands = [...places].map(([place, active]) => ({ nodes: nodesOf(place), active }));
  // Jobs with few nodes get theirs first, because the other jobs can run elsewhere.
  demands.sort((a, b) => a.nodes.length - b.nodes.length);
  const busy = new Float64Array(attempts.length);
  const matching = new Set(demands.flatMap(({ nodes }) => nodes));
  const used = new Float64Array(Math.max(-1, ...matching) + 1);
  for (let minute = 0; minute < busy.length; minute += 1) {
    used.fill(0);
    for (const { nodes, active } of demands) {
      let left = active[minute] ?? 0;
      for (const node of nodes) {
        if (left <= 0) break;
        const taken = Math.min(left, 1 - (used[node] ?? 0));
        used[node] = (used[node] ?? 0) + taken;
        busy[minute] = (busy[minute] ?? 0) + taken;
        left -= taken;
      }
    }
  }
  return { matching: matching.size, busy };
}

/** Returns for each chain by how many minutes to move it, from 0 to `window`, so that as few runs as possible overlap. */
export function* spreadChains(
  chains: readonly PlannedChain[],
  others: Float64Array,
  window: number,
): Generator<void, readonly number[]> {
  // Whole numbers, so that rounding errors don't make one of two equal times look better.
  const active = others.map((attempts) => Math.round(attempts * MINUTE_MS));
  const weightOf = ({ jobs }: PlannedChain): number =>
    jobs.reduce((sum, { durationMs, nodes }) => sum + durationMs * nodes, 0);
  // Long runs are placed first, because short ones fit into the gaps between them.
  const order = chains.map((chain, at) => ({ chain, at })).sort((a, b) => weightOf(b.chain) - weightOf(a.chain));
  const moves = chains.map(() => 0);
  for (const { chain, at } of order) {
    const runs = chain.jobs.flatMap((job) => chain.starts.flatMap((start) => activity(job, job.afterMs, start)));
    const peakAt = (laterBy: number): number => {
      let peak = 0;
      for (const { from, to, ms } of runs)
        for (let minute = Math.max(0, from + laterBy); minute < Math.min(active.length, to + laterBy); minute += 1)
          peak = Math.max(peak, (active[minute] ?? 0) + ms);
      return peak;
    };
    let [best, bestPeak] = [0, peakAt(0)];
    for (let laterBy = 1; laterBy <= window; laterBy += 1) {
      const peak = peakAt(laterBy);
      if (peak < bestPeak) [best, bestPeak] = [laterBy, peak];
    }
    moves[at] = best;
    for (const { from, to, ms } of runs)
      for (let minute = Math.max(0, from + best); minute < Math.min(active.length, to + best); minute += 1)
        active[minute] = (active[minute] ?? 0) + ms;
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
