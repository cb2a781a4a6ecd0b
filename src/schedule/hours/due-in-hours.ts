import type { Openings } from './opening.ts';

/** Returns the first due time of a schedule after a time, whatever the hours are. */
type NextDue = (afterMs: number) => number | null;

/**
 * Returns the next due time of a job with `hours`. Of the due times between two openings, only the latest is due, and waits.
 * Even that one is left out if an allowed due time follows the opening sooner than it would have waited.
 */
export function nextDueInHours(next: NextDue, openingAt: Openings, afterMs: number): number | null {
  const dueMs = next(afterMs);
  if (dueMs === null) return null;
  const opensMs = openingAt(dueMs).fromMs;
  if (opensMs <= dueMs) return dueMs;
  const latestMs = lastDueBefore(next, dueMs, opensMs);
  const followingMs = next(latestMs);
  const isAllowed = followingMs !== null && openingAt(followingMs).fromMs <= followingMs;
  return isAllowed && followingMs - opensMs < opensMs - latestMs ? followingMs : latestMs;
}

/** Uses a binary search, because a frequent job has thousands of due times in a weekend. */
export function lastDueBefore(next: NextDue, firstMs: number, beforeMs: number): number {
  let latestMs = firstMs;
  // No due time lies between this time and `beforeMs`.
  let emptyFromMs = beforeMs;
  for (let probeMs = firstMs; probeMs < emptyFromMs - 1; probeMs = Math.floor((latestMs + emptyFromMs - 1) / 2)) {
    const dueMs = next(probeMs);
    if (dueMs !== null && dueMs < beforeMs) latestMs = dueMs;
    else emptyFromMs = probeMs + 1;
  }
  return latestMs;
}
