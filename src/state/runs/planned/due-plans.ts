import type { MonoMs, WallMs } from '../../../common/units.ts';
import { nextMultiple } from '../../../common/units.ts';
import { timeKey } from '../../machine/keys.ts';
import type { TableReader } from '../../machine/overlay.ts';
import type { StateReader } from '../../machine/state-reader.ts';
import { parseListKey, planLists } from './plan-keys.ts';
import { jobsWithDuePlans, keysOf } from './plan-lists.ts';
import type { PlanRef } from './planned-record.ts';

/* A planned run that is due stays in its own record. The scheduler only finds its job, and the dispatcher takes the run when a node has room. */

type Reads = Pick<TableReader, 'get' | 'scan'>;

/** All due runs are looked for this often, so that those for a past time are found, and a lost message does no harm. */
const SEARCH_INTERVAL_MS = 1_000;
/** Runs that are due a millisecond apart share a write to the log. */
const BATCH_INTERVAL_MS = 20;

/** The permanent IDs of jobs whose planned runs may start, up to this time. */
export interface JobsWithDuePlans {
  readonly jobIds: readonly string[];
  readonly untilMs: WallMs;
}

export class DuePlanSearch {
  readonly #reader: Reads & Pick<StateReader, 'refresh'>;
  #readAtMs = 0;
  #searchAllAtMs = 0;
  #searchedUntilMs = 0;

  constructor(reader: Reads & Pick<StateReader, 'refresh'>) {
    this.#reader = reader;
  }

  /** `reachedMs` is earlier than `nowMs` while the clock may be wrong. */
  takeDue(nowMs: WallMs, atMs: MonoMs, reachedMs: WallMs): JobsWithDuePlans | null {
    if (atMs < this.#readAtMs) return null;
    this.#reader.refresh();
    const searchesAll = atMs >= this.#searchAllAtMs;
    if (searchesAll) this.#searchAllAtMs = nextMultiple(atMs, SEARCH_INTERVAL_MS);
    const jobIds = [...jobsWithDuePlans(this.#reader, searchesAll ? 0 : this.#searchedUntilMs + 1, reachedMs)];
    this.#searchedUntilMs = reachedMs;
    const nextInMs = Math.max(nextPlanMs(this.#reader, nowMs) - nowMs, jobIds.length > 0 ? BATCH_INTERVAL_MS : 0);
    this.#readAtMs = Math.min(this.#searchAllAtMs, atMs + nextInMs);
    return jobIds.length === 0 ? null : { jobIds, untilMs: reachedMs };
  }

  /** When `takeDue` must be called next, in ms from now. */
  nextInMs(atMs: MonoMs): number {
    return this.#readAtMs - atMs;
  }
}

function nextPlanMs(reads: Reads, afterMs: WallMs): number {
  let nextMs = Number.POSITIVE_INFINITY;
  const takeFirst = (key: string): boolean => {
    nextMs = Math.min(nextMs, parseListKey(key).atMs);
    return false;
  };
  for (const list of [planLists.due, planLists.retries])
    reads.scan('planIndex', list, takeFirst, list + timeKey(afterMs + 1));
  return nextMs;
}

export interface DuePlan extends PlanRef {
  readonly atMs: WallMs;
}

function* dueIn(reads: Reads, list: string, untilMs: WallMs): Generator<DuePlan, undefined> {
  for (const key of keysOf(reads, list, list)) {
    const ref = parseListKey(key);
    if (ref.atMs > untilMs) return;
    yield ref;
  }
}

/** Yields the runs and retries of a job that are due, and aren't open. They alternate, so that new runs don't wait behind a million retries. */
export function* duePlansOf(reads: Reads, jobId: string, untilMs: WallMs): Generator<DuePlan, undefined> {
  const retries = dueIn(reads, planLists.asleepOf(jobId), untilMs);
  for (const run of dueIn(reads, planLists.dueOf(jobId), untilMs)) {
    yield run;
    const retry = retries.next().value;
    if (retry !== undefined) yield retry;
  }
  yield* retries;
}
