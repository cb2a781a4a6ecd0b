import { keepRecent } from '../../../src/common/caches.ts';
import type { WallMs } from '../../../src/common/units.ts';
import type { InboundRequest } from '../../../src/state/inbound/requests.ts';

export const limits = {
  /** Number of pings that one URL may send to a server at once, and in each further second. */
  burstRequests: 100,
  requestsPerSecond: 5,
  /** The same for the bytes that these requests add to the log. */
  burstBytes: 8 << 20,
  bytesPerSecond: 64 << 10,
  /** The same four limits for webhooks. They are higher, because most senders never repeat a refused one. */
  burstDeliveries: 1_000,
  deliveriesPerSecond: 50,
  burstDeliveryBytes: 64 << 20,
  deliveryBytesPerSecond: 256 << 10,
  /** Number of latest requests that are listed for a job. */
  listedRequests: 20,
  /** Number of URLs whose use is remembered. One that is forgotten has been idle for longer than all of them. */
  meteredUrls: 10_000,
  /** Number of URLs whose latest requests are remembered. */
  listedUrls: 2_000,
  /** How often per second a refusal may wait until the state is current. Each wait costs the leader a round trip. */
  rechecksPerSecond: 20,
} as const;

/** A token bucket. */
class Allowance {
  readonly #max: number;
  readonly #perSecond: number;
  #left: number;
  #atMs = 0;

  constructor(max: number, perSecond: number) {
    this.#max = max;
    this.#perSecond = perSecond;
    this.#left = max;
  }

  tryTake(amount: number, nowMs: WallMs): boolean {
    this.#left = Math.min(this.#max, this.#left + (Math.max(0, nowMs - this.#atMs) / 1_000) * this.#perSecond);
    this.#atMs = nowMs;
    if (amount > this.#left) return false;
    this.#left -= amount;
    return true;
  }
}

interface Allowances {
  readonly requests: Allowance;
  readonly bytes: Allowance;
}

const newAllowances = {
  ping: (): Allowances => ({
    requests: new Allowance(limits.burstRequests, limits.requestsPerSecond),
    bytes: new Allowance(limits.burstBytes, limits.bytesPerSecond),
  }),
  webhook: (): Allowances => ({
    requests: new Allowance(limits.burstDeliveries, limits.deliveriesPerSecond),
    bytes: new Allowance(limits.burstDeliveryBytes, limits.deliveryBytesPerSecond),
  }),
};

/** What this server remembers about the requests to the URLs of jobs. `url` is the secret part of such a URL. */
export class InboundTraffic {
  readonly #allowances = new Map<string, Allowances>();
  readonly #latest = new Map<string, readonly InboundRequest[]>();
  readonly rechecks = new Allowance(limits.rechecksPerSecond, limits.rechecksPerSecond);

  /** Must only be called for authenticated requests. Otherwise, others could use up the allowances. */
  allowancesOf(url: string, kind: keyof typeof newAllowances): Allowances {
    const allowances = this.#allowances.get(url) ?? newAllowances[kind]();
    keepRecent(this.#allowances, url, allowances, limits.meteredUrls);
    return allowances;
  }

  /** Returns the latest requests, newest first. */
  latest(url: string): readonly InboundRequest[] {
    return this.#latest.get(url) ?? [];
  }

  record(url: string, request: Omit<InboundRequest, 'count'>): void {
    keepRecent(this.#latest, url, latestOf([{ ...request, count: 1 }, ...this.latest(url)]), limits.listedUrls);
  }
}

/** Sorts and limits requests. Refusals with the same reason become one entry, so that a flood doesn't hide the others. */
export function latestOf(requests: readonly InboundRequest[]): readonly InboundRequest[] {
  const entries = new Map<string | number, InboundRequest>();
  for (const [index, request] of requests.toSorted((a, b) => b.atMs - a.atMs).entries()) {
    const key = request.outcome === 'refused' ? request.reason : index;
    const later = entries.get(key);
    entries.set(key, later === undefined ? request : { ...later, count: later.count + request.count });
  }
  return [...entries.values()].slice(0, limits.listedRequests);
}
