/* Pages pause for seconds between requests, to spare a busy server. But users wait for the effects of their own actions. */

const limits = {
  /** For this long after an action, events are taken for its effects. That covers the start and end of a short run. */
  followMs: 5_000,
  /** The longest pause between two requests in that time. */
  restMs: 250,
} as const;

let latestMs = Number.NEGATIVE_INFINITY;
const listeners = new Set<() => void>();

/** Call this when the server has accepted a request that may change something. */
export function noteOwnChange(): void {
  latestMs = Date.now();
  for (const listener of listeners) listener();
}

/** Returns a function that removes the listener. */
export function watchOwnChanges(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

export const restAfterOwnChange = (usualMs: number): number =>
  Date.now() - latestMs < limits.followMs ? Math.min(usualMs, limits.restMs) : usualMs;
