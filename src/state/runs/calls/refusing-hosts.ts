import { keepRecent } from '../../../common/caches.ts';
import type { WallMs } from '../../../common/units.ts';
import { amount, record, type Static, text } from '../../../encoding/shapes.ts';

export const limits = {
  /** After this many refusals in a row, to more than one job, a host counts as refusing everybody. */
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

/** Counts the answers with `Retry-After` that each host has given in a row. The leader and each node count their own. */
export class RefusalCounter {
  readonly #hosts = new Map<string, { readonly firstJob: string; count: number; hasSeveralJobs: boolean }>();

  /** Returns whether the host now refuses everybody. */
  refused(host: string, job: string): boolean {
    const row = this.#hosts.get(host) ?? { firstJob: job, count: 0, hasSeveralJobs: false };
    row.count += 1;
    row.hasSeveralJobs ||= job !== row.firstJob;
    keepRecent(this.#hosts, host, row, limits.refusingHosts);
    return row.count >= limits.refusalsInRow && row.hasSeveralJobs;
  }

  /** Called for any other answer. */
  answered(host: string): void {
    this.#hosts.delete(host);
  }
}
