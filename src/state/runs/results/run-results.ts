import { attemptIdOf, type NodeName, type WallMs } from '../../../common/units.ts';
import { firstResultOf } from '../attempts/attempt-state.ts';
import { hadNoResult } from '../attempts/ending-rows.ts';
import { isNotDone } from '../reasons/reason-rows.ts';
import { because, type Reason, reasonOfAbsence } from '../reasons/reasons.ts';
import type { AttemptRecord, DueOutcome, EndedRun, endedStatuses, Run, RunResult, StopReason } from '../records.ts';

export const hasSucceeded = ({ state }: Pick<AttemptRecord, 'state'>): boolean => state.result === 'success';

/** The results of single attempts by which lists can be filtered. */
export const endStates = ['succeeded', 'failed', 'lost'] as const;
export type EndState = (typeof endStates)[number];

/** Returns the result of an attempt. Null if it hasn't ended, or is hidden. */
export function endStateOf(attempt: Pick<AttemptRecord, 'state' | 'wiped' | 'ending'>): EndState | null {
  const { state, wiped, ending } = attempt;
  if (state.result === 'running' || wiped) return null;
  // Earlier releases have stored a late failure without its ending, and the timeline lists it as lost.
  const isOnlyLoss =
    firstResultOf(attempt) === 'lost' && (ending === undefined || ending.code === 'lost' || hadNoResult(attempt));
  return isOnlyLoss && !hasSucceeded(attempt) ? 'lost' : knownResultOf(attempt);
}

export function knownResultOf({ state }: Pick<AttemptRecord, 'state'>): EndState {
  if (state.result === 'success') return 'succeeded';
  return state.result === 'lost' ? 'lost' : 'failed';
}

/** Whether the node has returned with an attempt that is recorded as lost, and hasn't reported its end. */
export const isRunningAgain = ({ state }: Pick<AttemptRecord, 'state'>): boolean =>
  state.type === 'lost' && state.runningAtMs !== undefined;

export const isStoppable = (attempt: Pick<AttemptRecord, 'state'>): boolean =>
  attempt.state.result === 'running' || isRunningAgain(attempt);

/**
 * Sets the result of a run that has nothing left to do. No other code decides how a run has ended: the status of the
 * job, its children, notifications and all views read the result from the record.
 *
 * Only the last attempt on each node counts, while Dkron also counts failures that were retried. If a user has stopped
 * the run, or a newer run has replaced it, it neither succeeded nor failed, whatever the exit code of the job was. But an
 * attempt that had already failed by itself remains a failure.
 */
export function withResult(run: Run, endedAtMs: WallMs): EndedRun {
  const result = decide(run);
  if (result !== 'succeeded' || run.idle !== run.succeeded) return { ...run, result, endedAtMs };
  return { ...run, result, endedAtMs, reason: because('nothing_to_do') };
}

function decide({ succeeded, failed, lost, stop, reason, plan, ownFailures = 0 }: Run): DueOutcome {
  if (succeeded + failed === 0)
    return reason !== undefined && isNotDone(plan ? { ...reason, request: 'plan' } : reason) ? 'missed' : 'skipped';
  if (stop !== undefined && ownFailures === 0) return stop === 'replaced' ? 'replaced' : 'stopped';
  if (failed === 0) return 'succeeded';
  if (succeeded > 0) return 'partially_failed';
  return lost === failed ? 'lost' : 'failed';
}

/** Returns the new counters of a run after its last attempt on a node has ended. */
export function countNode(run: Run, last: Pick<AttemptRecord, 'state' | 'stop' | 'attempt' | 'hadNothingToDo'>): Run {
  const pending = run.pending - 1;
  // A retry only takes place after a failure.
  const own = last.stop === null || last.attempt > 1 ? { ownFailures: (run.ownFailures ?? 0) + 1 } : {};
  const counted = hasSucceeded(last)
    ? { ...run, pending, succeeded: run.succeeded + 1, ...(last.hadNothingToDo && { idle: (run.idle ?? 0) + 1 }) }
    : { ...run, pending, failed: run.failed + 1, lost: run.lost + Number(last.state.result === 'lost'), ...own };
  return last.stop === null ? counted : withStop(counted, last.stop);
}

/** Reverses `countNode`, so that the node can be counted again with another result. */
export function uncountNode(run: Run, last: Parameters<typeof countNode>[1]): Run {
  const pending = run.pending + 1;
  const less = (count = 0): number => Math.max(0, count - 1);
  if (hasSucceeded(last))
    return { ...run, pending, succeeded: less(run.succeeded), ...(last.hadNothingToDo && { idle: less(run.idle) }) };
  const lost = knownResultOf(last) === 'lost' ? less(run.lost) : run.lost;
  const own = last.stop === null || last.attempt > 1 ? { ownFailures: less(run.ownFailures) } : {};
  return { ...run, pending, failed: less(run.failed), lost, ...own };
}

/** Returns the new counters of a run after a node that counted as lost has reported a success. */
export const countLateSuccess = (run: Run, { stop, attempt, hadNothingToDo }: AttemptRecord): Run => ({
  ...run,
  ...(hadNothingToDo && { idle: (run.idle ?? 0) + 1 }),
  ...(run.ownFailures && (stop === null || attempt > 1) && { ownFailures: run.ownFailures - 1 }),
  succeeded: run.succeeded + 1,
  failed: Math.max(0, run.failed - 1),
  lost: Math.max(0, run.lost - 1),
});

/** If a run is stopped for both reasons, it counts as replaced. */
export const withStop = (run: Run, stop: StopReason): Run => (run.stop === 'replaced' ? run : { ...run, stop });

/** Returns the absent nodes that are news. People were told of the dead ones when they went away. */
export function newlyAbsentNodes({ absentNodes = [], deadNodes }: Run): readonly NodeName[] {
  if (deadNodes === undefined) return absentNodes;
  const dead = new Set(deadNodes);
  return absentNodes.filter((node) => !dead.has(node));
}

/** Returns why these of the run's nodes lack their parts. */
export const reasonOfParts = (run: Run, nodes: readonly NodeName[], absence?: string): Reason =>
  newlyAbsentNodes(run).length === 0 && run.deadNodes !== undefined
    ? because('nodes_long_away', nodes.length, nodes[0] ?? '')
    : reasonOfAbsence(nodes, absence);

export const hadNothingToDo = ({ reason }: Pick<Run, 'reason'>): boolean => reason?.code === 'nothing_to_do';

/** Whether the run has started on a node. */
export const isRunResult = (result: DueOutcome | null): result is RunResult =>
  result !== null && result !== 'skipped' && result !== 'missed';

/** Whether a user has stopped the run, or a newer run has replaced it. */
export const isStoppedResult = (result: DueOutcome | null): boolean => result === 'stopped' || result === 'replaced';

/** Whether the run counts as a failure of its job. */
export const isFailedResult = (result: DueOutcome | null): result is 'failed' | 'partially_failed' | 'lost' =>
  result === 'failed' || result === 'partially_failed' || result === 'lost';

/** Returns the status that a job has after a run with this result. Dkron has no status for runs that were stopped. */
export function statusOfResult(result: RunResult): (typeof endedStatuses)[number] {
  if (result === 'succeeded') return 'success';
  return result === 'partially_failed' ? result : 'failed';
}

/** Returns the attempt that counts for each part of a run: the last one, unless an earlier one has reported a success. */
export function lastAttempts<One extends Pick<AttemptRecord, 'stamp' | 'node' | 'repeats' | 'isSurplus'>>(
  attempts: readonly One[],
): readonly One[] {
  if (attempts.length < 2) return attempts;
  const counting = attempts.filter(({ isSurplus }) => isSurplus !== true);
  if (counting.every(({ repeats }) => repeats === undefined)) return counting;
  const repeated = new Set(counting.map(({ repeats }) => repeats));
  return counting.filter(({ stamp, node }) => !repeated.has(attemptIdOf(stamp, node)));
}
