import type { DueOutcome } from './history/outcome-ranges.ts';
import { isObstacle } from './note-reasons.ts';
import type { ExecutionRecord, endedStatuses, NodeCounts, RunNote } from './records.ts';

/** How a run ended. */
export type RunResult = Exclude<DueOutcome, 'skipped' | 'missed'>;

/** The part of an execution that determines how its run ended. */
export type Attempt = Pick<ExecutionRecord, 'node' | 'attempt' | 'outcome' | 'late' | 'stop' | 'nodeCounts'>;

/** Whether the execution has succeeded, even if its node only reported this after the execution was recorded as lost. */
export const hasSucceeded = ({ outcome, late }: Pick<Attempt, 'outcome' | 'late'>): boolean =>
  outcome === 'success' || late === 'success';

/** The results of single executions by which lists can be filtered. */
export const endStates = ['succeeded', 'failed', 'lost'] as const;
export type EndState = (typeof endStates)[number];

/** Returns the result of an execution. Null if it hasn't ended, or is hidden. */
export function endStateOf(execution: Pick<ExecutionRecord, 'outcome' | 'late' | 'wiped'>): EndState | null {
  const { outcome, wiped } = execution;
  if (outcome === 'running' || wiped) return null;
  return hasSucceeded(execution) ? 'succeeded' : outcome === 'lost' ? 'lost' : 'failed';
}

/**
 * Returns how a run ended, given its stored executions. Returns null if one of them is still running, or if there are
 * none. All views of past runs use this function, or the result that the state has stored with it.
 *
 * `nodes` are the results on all nodes, because the executions on some of them may have been deleted.
 *
 * A lost execution remains lost if its node later reports a failure. A failed or lost execution doesn't count if another
 * attempt followed it, on whatever node. If a user has stopped a run, or a newer run has replaced it, it neither succeeded
 * nor failed, whatever the exit code of the job was.
 */
export function resultOf(
  executions: readonly Attempt[],
  nodes: NodeCounts | undefined = executions.find(({ nodeCounts }) => nodeCounts !== undefined)?.nodeCounts,
): RunResult | null {
  const last = lastAttempts(executions);
  if (last.some(({ outcome, late }) => outcome === 'running' && late === null)) return null;
  if (last.some(({ stop }) => stop === 'replaced')) return 'replaced';
  if (last.some(({ stop }) => stop === 'request')) return 'stopped';
  if (nodes !== undefined && last.length < nodes.succeeded + nodes.failed) return resultOfCounts(nodes);
  if (last.length === 0) return null;
  const bad = last.filter((one) => !hasSucceeded(one));
  if (bad.length === 0) return 'succeeded';
  if (bad.length < last.length) return 'partially_failed';
  return bad.every(({ outcome }) => outcome === 'lost') ? 'lost' : 'failed';
}

/** Returns how a single execution ended, whatever the results on other nodes were. Null if it is still running. */
export const resultOfAttempt = ({ nodeCounts: _, ...attempt }: Attempt): RunResult | null => resultOf([attempt]);

/** Returns how a run ended whose executions are not all stored. */
export function resultOfCounts({ succeeded, failed }: NodeCounts): RunResult {
  if (failed === 0) return 'succeeded';
  return succeeded === 0 ? 'failed' : 'partially_failed';
}

/** Whether a user has stopped the run, or a newer run has replaced it. */
export const isStoppedResult = (result: RunResult | null): boolean => result === 'stopped' || result === 'replaced';

/** Whether the run counts as a failure of its job. */
export const isFailedResult = (result: RunResult | null): boolean =>
  result === 'failed' || result === 'partially_failed' || result === 'lost';

/** Returns the status that a job has after a run with this result. */
export function statusOfResult(result: RunResult): (typeof endedStatuses)[number] {
  if (result === 'succeeded') return 'success';
  return result === 'partially_failed' ? result : 'failed';
}

/** Returns the executions of a run that no further attempt has followed. */
export function lastAttempts<One extends Attempt>(executions: readonly One[]): readonly One[] {
  // Most runs have a single execution.
  if (executions.length < 2) return executions;
  const retries = executions.filter(({ attempt }) => attempt > 1);
  if (retries.length === 0) return executions;
  const repeated = new Set<One>();
  const elsewhere: One[] = [];
  const keyOf = (node: string, attempt: number): string => `${attempt} ${node}`;
  const byNode = new Map(executions.map((one) => [keyOf(one.node, one.attempt), one]));
  for (const retry of retries) {
    const before = byNode.get(keyOf(retry.node, retry.attempt - 1));
    // Retries of several nodes may have run on the same node.
    if (before === undefined || before.outcome === 'success' || repeated.has(before)) elsewhere.push(retry);
    else repeated.add(before);
  }
  // These attempts ran on a different node than the previous one. If several executions could be the previous one, it
  // doesn't matter which is chosen, except that a lost execution is more likely to have been repeated elsewhere.
  const open = executions.filter((one) => one.outcome !== 'success' && !repeated.has(one));
  open.sort((a, b) => Number(b.outcome === 'lost') - Number(a.outcome === 'lost'));
  for (const { attempt } of elsewhere) {
    const at = open.findIndex((one) => one.attempt === attempt - 1);
    for (const before of at < 0 ? [] : open.splice(at, 1)) repeated.add(before);
  }
  return executions.filter((one) => !repeated.has(one));
}

/**
 * Whether runs were missed, because no node or no server could start them, or were skipped on purpose. If no node could
 * start a run, its stored kind is `skipped`, because earlier releases didn't distinguish these cases.
 */
export const resultOfNote = ({ kind, reason }: Pick<RunNote, 'kind' | 'reason'>): RunNote['kind'] =>
  kind === 'missed' || isObstacle(reason) ? 'missed' : 'skipped';
