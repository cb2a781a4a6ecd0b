import { keepRecent } from '../../common/caches.ts';
import type { ExecutorResult } from '../../state/jobs/executors.ts';
import { type Caller, callsOfJob, limits, RefusalCounter } from '../../state/runs/calls/refusing-hosts.ts';

/** By then, the leader knows of the refusals, and only hands over calls that it wants to be sent. */
const RETURN_MS = 1_000;

/**
 * A node can have over a hundred calls in reserve, and a host refuses them all before the leader reacts. So the node briefly
 * returns its calls to the leader, where they wait like the rest of the burst.
 */
export class RefusingHosts {
  readonly #refusals = new RefusalCounter();
  readonly #latest = new Map<string, { readonly atMs: number; readonly retryDelayMs: number }>();

  answered(host: string, caller: Caller, retryDelayMs: number | undefined, nowMs: number): void {
    if (retryDelayMs === undefined) {
      this.#refusals.answered(host, caller.job);
      return;
    }
    const scope = this.#refusals.refused(host, caller);
    if (scope === null) return;
    const calls = scope === 'host' ? host : callsOfJob(host, caller.job);
    keepRecent(this.#latest, calls, { atMs: nowMs, retryDelayMs }, limits.refusingHosts);
  }

  /** Returns the result with which a call is returned. Null if it is to be sent. */
  returnOf(host: string, { job, key }: Caller, nowMs: number): ExecutorResult | null {
    // The leader takes a returned call without a key as a sign that the host refuses everybody.
    return this.#returnOf(host, nowMs) ?? (key === undefined ? null : this.#returnOf(callsOfJob(host, job), nowMs));
  }

  #returnOf(calls: string, nowMs: number): ExecutorResult | null {
    const refusal = this.#latest.get(calls);
    if (refusal === undefined || nowMs - refusal.atMs >= Math.min(RETURN_MS, refusal.retryDelayMs)) return null;
    return {
      success: false,
      error: 'the call was not sent, because its host refuses all calls (Retry-After)',
      output: new Uint8Array(0),
      droppedBytes: 0,
      retryDelayMs: Math.ceil(refusal.atMs + refusal.retryDelayMs - nowMs),
      isReturned: true,
    };
  }
}
