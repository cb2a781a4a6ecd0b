import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import type { WallMs } from '../../../src/common/units.ts';
import type { Clock } from './clock.ts';

/**
 * If a computation took long enough to be interrupted for other requests, its result is cached for this multiple of the
 * computation time. So it uses at most 5 % of a processor, however many clients request it. This matters most for the
 * forecast: for 100,000 jobs with different schedules, it takes 13 s of processor time on an AMD EPYC.
 */
const CACHE_FACTOR = 20;

/**
 * A long computation whose result many requests share. It is divided into small slices, so that other requests can be
 * handled in between. Requests that arrive before it has finished, or soon after, get the same result. If a single
 * slice was sufficient, the result is not cached, so every request sees all earlier changes.
 *
 * This is for results that may be some seconds old. If clients request a result because something has changed, use
 * `PacedReads`.
 */
export class CoalescedRead<Result> {
  readonly #read: () => TimeSliced<Result>;
  readonly #clock: Clock;
  readonly #maxCacheMs: number;
  #cached: { readonly result: Result } | null = null;
  #waiting: ((result: Result) => void)[] = [];

  constructor(read: () => TimeSliced<Result>, clock: Clock, maxCacheMs = Number.POSITIVE_INFINITY) {
    this.#read = read;
    this.#clock = clock;
    this.#maxCacheMs = maxCacheMs;
  }

  /** Passes the result of the computation to `done`, immediately or later. */
  get(done: (result: Result) => void): void {
    if (this.#cached !== null) {
      done(this.#cached.result);
      return;
    }
    this.#waiting.push(done);
    if (this.#waiting.length > 1) return;
    const { nowMs, after } = this.#clock;
    const begunMs = nowMs();
    let isFirstTurn = true;
    runInSlices(this.#read(), after, (result) => {
      if (!isFirstTurn) {
        this.#cached = { result };
        after(Math.min(CACHE_FACTOR * Math.max(0, nowMs() - begunMs), this.#maxCacheMs), () => {
          this.#cached = null;
        });
      }
      for (const answer of this.#waiting.splice(0)) answer(result);
    });
    isFirstTurn = false;
  }
}

/**
 * After a computation, the next one must wait for this multiple of the time that the computation took, but at most for
 * `MAX_REST_MS`.
 */
const REST_FACTOR = 4;
const MAX_REST_MS = 1_000;
/**
 * A result is cached for at most this time. It also depends on the current time, so it becomes outdated even if no data
 * changes.
 */
const REUSE_MS = 5_000;

interface Sources extends Clock {
  /** Returns a text that is different whenever the results may have changed. */
  readonly version: () => string;
}

type Done<Result> = (result: Result) => void;
type Compute<Result> = (done: Done<Result>) => void;

interface Known<Result> {
  readonly result: Result;
  readonly version: string;
  readonly atMs: WallMs;
}

/**
 * Limits the time that is spent on reading the open problems, which many clients request after each event. Requests
 * that arrive during a computation, or soon after its end, wait for the next computation and share its result. So each
 * result includes all changes that were made before the request. If nothing has changed, the latest result is returned
 * immediately.
 */
export class PacedReads<Result> {
  readonly #sources: Sources;
  /**
   * For each key, the requests that wait for the next computation. If a key is missing, its next computation can begin
   * immediately.
   */
  readonly #waiting = new Map<string, Done<Result>[]>();
  /** The latest result. Only one is stored, because most clients request the same data. */
  #known: (Known<Result> & { readonly key: string }) | null = null;

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /**
   * Passes the result for a key to `done`, immediately or later. If the latest result is still current, `compute` is
   * not called.
   */
  get(key: string, compute: Compute<Result>, done: Done<Result>): void {
    const { nowMs, version } = this.#sources;
    const known = this.#known;
    if (known?.key === key && known.version === version() && nowMs() - known.atMs < REUSE_MS) {
      done(known.result);
      return;
    }
    const waiting = this.#waiting.get(key);
    if (waiting === undefined) this.#compute(key, compute, [done]);
    else waiting.push(done);
  }

  #compute(key: string, compute: Compute<Result>, requests: readonly Done<Result>[]): void {
    const { nowMs, after, version } = this.#sources;
    this.#waiting.set(key, []);
    const begun = { version: version(), atMs: nowMs() };
    let isFirstTurn = true;
    compute((result) => {
      if (isFirstTurn) {
        this.#continue(key, compute);
      } else {
        this.#known = { key, result, ...begun };
        const restMs = Math.min(REST_FACTOR * Math.max(0, nowMs() - begun.atMs), MAX_REST_MS);
        after(restMs, () => this.#continue(key, compute));
      }
      for (const answer of requests) answer(result);
    });
    isFirstTurn = false;
  }

  #continue(key: string, compute: Compute<Result>): void {
    const waiting = this.#waiting.get(key) ?? [];
    this.#waiting.delete(key);
    if (waiting.length > 0) this.#compute(key, compute, waiting);
  }
}
