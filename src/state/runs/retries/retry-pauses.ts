import type { WallMs, WallNs } from '../../../common/units.ts';
import { wallMs } from '../../../common/units.ts';
import type { RetryPauses } from '../../machine/changes.ts';
import type { Chooser } from '../../nodes/targets.ts';

const UNIT_MS = 500;
/** Dkron's formula uses log2 of the elapsed time. This is its value for the longest time supported, 34 years. */
const LARGEST_LOGARITHM = 30;

/** The longest pause that is possible before an attempt. `pauses` is null if the job uses Dkron's formula. */
export const longestRetryPauseMs = (pauses: RetryPauses | null, attempt: number): number =>
  pauses === null ? (LARGEST_LOGARITHM + attempt) * UNIT_MS : fullPauseMs(pauses, attempt - 1);

/**
 * When the next attempt is due if the job has no `retry` settings. Dkron pauses for trunc(log2(elapsed / 500 ms) +
 * attempt) units of 500 ms. After an attempt shorter than 500 ms, Dkron doesn't pause at all and retries in a hot loop.
 * Here the logarithm is at least 0, so there is always a pause.
 */
export function retryAt(startedAtNs: WallNs, finishedAtNs: WallNs, nowMs: WallMs, nextAttempt: number): WallMs {
  const elapsedMs = Math.max(0, Number((finishedAtNs - startedAtNs) / 1_000_000n));
  const units = Math.min(Math.floor(elapsedMs / UNIT_MS), 2 ** 31 - 1);
  const logarithm = units > 0 ? 31 - Math.clz32(units) : 0;
  return wallMs(nowMs + (logarithm + nextAttempt) * UNIT_MS);
}

/**
 * Each pause is randomly shortened by up to one tenth. Otherwise, jobs that failed together would be retried together.
 */
const JITTER_DIVISOR = 10;

/** The pause before the n-th retry according to the job's `retry` settings. With `chooser`, it has jitter. */
export function retryPauseMs(pauses: RetryPauses, retry: number, chooser?: Chooser): number {
  const fullMs = fullPauseMs(pauses, retry);
  return fullMs - (chooser?.below(Math.floor(fullMs / JITTER_DIVISOR) + 1) ?? 0);
}

/** The pause before the n-th retry without jitter: min(max, interval * backoff^(retry - 1)). */
function fullPauseMs({ intervalMs, backoff, maxIntervalMs }: RetryPauses, retry: number): number {
  let pauseMs = Math.min(intervalMs, maxIntervalMs);
  if (backoff === 1) return pauseMs;
  for (let step = 1; step < retry && pauseMs < maxIntervalMs; step += 1) {
    pauseMs = Math.min(pauseMs * backoff, maxIntervalMs);
  }
  return pauseMs;
}
