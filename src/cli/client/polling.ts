import type { CliClock } from '../program/types.ts';

const MIN_PAUSE_MS = 50;
const MAX_PAUSE_MS = 1_000;

/**
 * Returns a function that pauses between two requests for the same thing. Short work is noticed at once, and waiting for long
 * work costs the server little, because each pause is a hundredth of the time so far.
 */
export function pausesOfPolling(clock: CliClock, signal = new AbortController().signal): () => Promise<void> {
  let waitedMs = 0;
  return () => {
    const pauseMs = Math.min(MAX_PAUSE_MS, Math.max(MIN_PAUSE_MS, Math.round(waitedMs / 100)));
    waitedMs += pauseMs;
    return clock.pause(pauseMs, signal);
  };
}
