import type { WallMs } from '../../../src/common/units.ts';
import { partKey } from '../../../src/state/problems/problem-reads.ts';

/**
 * The messages about problems that are on their way, and those that wait for a retry. Each recipient has at most one for
 * each problem, so that they can't overtake each other.
 */
export class PendingMessages<Draft> {
  readonly #sending = new Map<string, Draft>();
  /** The times before which a message that couldn't be delivered isn't sent again. */
  readonly #retriesMs = new Map<string, number>();

  sending(problem: string, hash: string): Draft | undefined {
    return this.#sending.get(partKey(problem, hash));
  }

  /** Returns a function that knows which messages were on their way at the time of this call. */
  snapshot(): (problem: string, hash: string) => boolean {
    const keys = new Set(this.#sending.keys());
    return (problem, hash) => keys.has(partKey(problem, hash));
  }

  retryMs(problem: string, hash: string): number | undefined {
    return this.#retriesMs.get(partKey(problem, hash));
  }

  begin(problem: string, hash: string, draft: Draft): void {
    this.#sending.set(partKey(problem, hash), draft);
  }

  /** `retryMs`: the earliest time for the next message. */
  end(problem: string, hash: string, retryMs: number, nowMs: WallMs): void {
    const key = partKey(problem, hash);
    this.#sending.delete(key);
    if (retryMs > nowMs) this.#retriesMs.set(key, retryMs);
  }

  /** Ends the pauses before retries that last until this time at most. */
  endPauses(untilMs = Number.POSITIVE_INFINITY): void {
    for (const [key, atMs] of this.#retriesMs) if (atMs <= untilMs) this.#retriesMs.delete(key);
  }
}
