import { type Ending, unknownEnding } from '../runs/attempts/endings.ts';
import type { AttemptRecord } from '../runs/records.ts';
import { hasSucceeded } from '../runs/results/run-results.ts';

/** Returns how an attempt has failed. Null if it is running, or has succeeded. */
export function readFailure(attempt: AttemptRecord): Ending | null {
  if (attempt.state.result === 'running' || hasSucceeded(attempt)) return null;
  const { ending = unknownEnding } = attempt;
  // The stored sentence says that the attempt may still be running.
  const value = 'its node later reported that it failed';
  return attempt.state.type === 'corrected' && ending.code === 'lost'
    ? { ...ending, value, error: ending.error.replace(ending.value, value) }
    : ending;
}
