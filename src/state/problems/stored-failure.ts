import { previousEnding } from '../conversion/previous-endings.ts';
import type { StateReads } from '../machine/state-reader.ts';
import { firstResultOf } from '../runs/attempts/attempt-state.ts';
import type { Ending } from '../runs/attempts/endings.ts';
import type { ExecutionRecord } from '../runs/records.ts';
import { hasSucceeded } from '../runs/results/run-results.ts';

/** Returns how an attempt has failed. Null if it is running, or has succeeded. */
export function readFailure(state: Pick<StateReads, 'outputPart'>, execution: ExecutionRecord): Ending | null {
  if (execution.state.result === 'running' || hasSucceeded(execution)) return null;
  const ending =
    execution.ending ??
    previousEnding({ ...execution, outcome: firstResultOf(execution) }, (start, end) =>
      state.outputPart(execution, start, end),
    );
  // The stored sentence says that the attempt may still be running.
  const value = 'its node later reported that it failed';
  return execution.state.type === 'corrected' && ending.code === 'lost'
    ? { ...ending, value, error: ending.error.replace(ending.value, value) }
    : ending;
}
