import { keepRecent } from '../../../common/caches.ts';
import type { WallMs } from '../../../common/units.ts';
import { amount, record, type Static, text } from '../../../encoding/shapes.ts';

export const limits = {
  /**
   * After this many refusals in a row, to more than one job, a host counts as refusing everybody. After as many to the
   * planned runs of one job, with more than one key, it counts as refusing this job.
   */
  refusalsInRow: 10,
  /** Maximum number of hosts whose refusals are counted. */
  refusingHosts: 1_000,
} as const;

/** The calls for this host wait until this time. The leader decides this, and records it for views and for the next leader. */
export const hostHold = record({ host: text(), untilMs: amount<WallMs>() });
export type HostHold = Static<typeof hostHold>;

/** A host with a rate limit accepts calls between its holds, so it counts as refusing for this long after each. */
const AFTER_HOLD_MS = 60_000;

export const isRefusing = (hold: HostHold | undefined, nowMs: WallMs): hold is HostHold =>
  hold !== undefined && nowMs < hold.untilMs + AFTER_HOLD_MS;

/** Only a planned run has a `key`. */
export interface Caller {
  readonly job: string;
  readonly key?: string | undefined;
}

/** Whose calls a host refuses: those of everybody, or all those of one job. */
export type RefusalScope = 'host' | 'job';

/** No host contains a slash. */
export const callsOfJob = (host: string, job: string): string => `${host}/${job}`;

/** Counts the answers with `Retry-After` that each host has given in a row. The leader and each node count their own. */
export class RefusalCounter {
  readonly #rows = new Map<string, { readonly firstCaller: string; count: number; hasSeveralCallers: boolean }>();

  /** Returns null as long as the refusals may only concern single callers. */
  refused(host: string, { job, key }: Caller): RefusalScope | null {
    const refusesJob = key !== undefined && this.#count(callsOfJob(host, job), key);
    if (this.#count(host, job)) return 'host';
    return refusesJob ? 'job' : null;
  }

  /** Called for any other answer. */
  answered(host: string, job: string): void {
    if (this.#rows.size === 0) return;
    this.#rows.delete(host);
    this.#rows.delete(callsOfJob(host, job));
  }

  #count(calls: string, caller: string): boolean {
    const row = this.#rows.get(calls) ?? { firstCaller: caller, count: 0, hasSeveralCallers: false };
    row.count += 1;
    row.hasSeveralCallers ||= caller !== row.firstCaller;
    keepRecent(this.#rows, calls, row, limits.refusingHosts);
    return row.count >= limits.refusalsInRow && row.hasSeveralCallers;
  }
}
