import type { ExecutorResult } from '../../../src/state/jobs/executors.ts';
import { revokedError } from '../../../src/state/outputs/outputs.ts';
import { isStop, type StopCause } from './tracked-attempts.ts';
import type { EndedInput } from './types.ts';

/** What the process of the node knows about an attempt that has just ended. */
interface NodeFacts {
  /** Why the node has told it to end. Null if it hasn't. */
  readonly stop: StopCause;
  readonly isRevoked: boolean;
  /** Whether its lease has expired while the node was frozen. */
  readonly isLapsed: boolean;
}

interface JudgedEnd {
  readonly result: ExecutorResult;
  /** Null unless a stop has reached the attempt before its end. */
  readonly stop: StopCause;
}

/**
 * An attempt that Carillon has told to end has failed, whatever its exit code: a script with a `trap` goes on after the
 * signal, and exits with 0. The node, its keeper and its guard can each send the signal.
 */
export function judgeEnd({ result, kept, isStoppedByGuard }: EndedInput, node: NodeFacts): JudgedEnd {
  const stoppedBy = kept?.stoppedBy;
  const isReached = stoppedBy === undefined ? result.hadEndedBeforeStop !== true : stoppedBy !== 'nobody';
  // An earlier process of the node may have requested the stop.
  const stop = isReached ? (node.stop ?? (stoppedBy === 'nobody' ? null : stoppedBy) ?? null) : null;
  // A guard that can't leave a note kills the attempt instead.
  const isKilledInLapse = node.isLapsed && !result.success && result.exitCode === undefined;
  if (isStoppedByGuard === true || kept?.isRevoked === true || (isReached && node.isRevoked) || isKilledInLapse) {
    const failed = result.success ? asFailure(result) : result;
    return { result: { ...failed, error: revokedError, way: { code: 'no_contact', value: '' } }, stop };
  }
  // A requested stop has its own result, which keeps the exit code.
  return { result: stop !== null && !isStop(stop) && result.success ? asFailure(result) : result, stop };
}

/** Returns the result that the attempt would have if its program hadn't handled the signal. */
function asFailure({ exitCode: _, hadNothingToDo: __, resultWithinMs: ___, ...rest }: ExecutorResult): ExecutorResult {
  return { ...rest, success: false, error: 'signal: terminated', way: { code: 'signal', value: 'terminated' } };
}
