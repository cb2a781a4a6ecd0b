import type { JobName, Stamp } from '../../../../src/common/units.ts';
import type { StateReads } from '../../../../src/state/machine/state-reader.ts';
import { childrenOf } from '../../../../src/state/runs/chains/after.ts';
import type { AttemptRecord } from '../../../../src/state/runs/records.ts';

const NAMED_CHILDREN = 5;

/**
 * Says what the children of a job have done, if a late report has changed the result of its run. They may have acted on the
 * earlier result. Empty if there is no such report, or no child.
 */
export function describeLateResult(state: StateReads, attempts: readonly AttemptRecord[]): string {
  const corrected = attempts.find((attempt) => attempt.state.type === 'corrected');
  const job = corrected && state.job(corrected.job);
  if (corrected === undefined || job === undefined) return '';
  const children = childrenOf(state, job);
  const named = children
    .slice(0, NAMED_CHILDREN)
    .map(({ name }) => `${name} ${describeChild(state, name, corrected.runStamp)}`);
  const others = children.length > NAMED_CHILDREN ? '. Its chain shows the other jobs' : '';
  return named.length === 0 ? '' : `The result was reported late, and ${named.join(', ')}${others}`;
}

function describeChild(state: StateReads, child: JobName, parentRun: Stamp): string {
  const runs = state.runs(child);
  const own = runs.find(({ startedBy }) => startedBy?.parents?.some(({ runStamp }) => runStamp === parentRun));
  if (own === undefined) {
    const { successCount = 0, errorCount = 0 } = state.get('progress', child) ?? {};
    const hasAll = runs.flatMap(({ allAttempts }) => allAttempts).length >= successCount + errorCount;
    // Retention deletes the oldest successes first.
    const hasOlder = runs.some(({ runStamp, result }) => runStamp < parentRun && result === 'succeeded');
    return hasAll || hasOlder ? 'has not run' : 'has no stored run for it';
  }
  if (own.allAttempts.length === 0) return own.result === null ? 'is about to run' : 'has not run';
  return own.result === null ? 'is already running' : 'has already run';
}
