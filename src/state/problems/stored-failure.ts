import { previousEnding } from '../conversion/previous-endings.ts';
import type { StateReads } from '../machine/state-reader.ts';
import type { Ending } from '../runs/endings.ts';
import type { ExecutionRecord } from '../runs/records.ts';
import { hasSucceeded } from '../runs/run-results.ts';

/** Returns how an attempt has failed. Null if it is running, or has succeeded. */
export function readFailure(state: Pick<StateReads, 'outputPart'>, execution: ExecutionRecord): Ending | null {
  if (execution.outcome === 'running' || hasSucceeded(execution)) return null;
  const ending = execution.ending ?? previousEnding(execution, (start, end) => state.outputPart(execution, start, end));
  // The stored sentence says that the attempt may still be running.
  const value = 'its node later reported that it failed';
  return execution.late === 'failed' && ending.code === 'lost'
    ? { ...ending, value, error: ending.error.replace(ending.value, value) }
    : ending;
}
