import { attemptIdOf } from '../../common/units.ts';
import { firstResultOf } from '../runs/attempts/attempt-state.ts';
import type { AttemptRecord, Run, UnplacedWork } from '../runs/records.ts';
import { countNode, lastAttempts } from '../runs/results/run-results.ts';

/**
 * Returns a run whose counters are those of its last attempts. Where late results have made the counters wrong, the
 * result follows from the attempts, unless retention has deleted some of them.
 */
export function recountNodes(run: Run, attempts: readonly AttemptRecord[]): Run {
  const last = lastAttempts(guessRepetitions(attempts));
  const { stop: _, ...unstopped } = run;
  const { ownFailures: __, ...counted } = last.reduce(countNode, {
    ...unstopped,
    pending: last.length,
    succeeded: 0,
    failed: 0,
    lost: 0,
  });
  return last.length >= run.succeeded + run.failed
    ? counted
    : { ...counted, succeeded: run.succeeded, failed: run.failed, lost: 0 };
}

/**
 * Attempts of release 0.6 don't name the one that they repeat. It is assumed to be the previous attempt on the same node
 * or, if there is none, a previous attempt on another node that didn't succeed. Unless `isOnlyEnded` is set, this can
 * even be one that is still running, as that release assumes.
 */
export function guessRepetitions(attempts: readonly AttemptRecord[], isOnlyEnded = false): readonly AttemptRecord[] {
  const retries = attempts.filter(({ attempt }) => attempt > 1);
  if (retries.length === 0) return attempts;
  const repeated = new Map<AttemptRecord, AttemptRecord>();
  const open = new Set(
    attempts.filter((one) => firstResultOf(one) !== 'success' && !(isOnlyEnded && firstResultOf(one) === 'running')),
  );
  const byNode = new Map(attempts.map((one) => [`${one.attempt} ${one.node}`, one]));
  for (const retry of retries) {
    const before = byNode.get(`${retry.attempt - 1} ${retry.node}`);
    if (before !== undefined && open.delete(before)) repeated.set(retry, before);
  }
  // A lost attempt is more likely to have been repeated on another node.
  const others = [...open].sort((a, b) => Number(firstResultOf(b) === 'lost') - Number(firstResultOf(a) === 'lost'));
  for (const retry of retries.filter((one) => !repeated.has(one))) {
    const at = others.findIndex(({ attempt }) => attempt === retry.attempt - 1);
    for (const before of at < 0 ? [] : others.splice(at, 1)) repeated.set(retry, before);
  }
  return attempts.map((one) => {
    const { repeats: _, ...attempt } = one;
    const before = repeated.get(one);
    return before === undefined ? attempt : { ...attempt, repeats: attemptIdOf(before.stamp, before.node) };
  });
}

/** Whether waiting work is assumed to repeat an attempt. A lost attempt may be repeated on any node. */
export const mayRepeat = ({ runStamp, attempt, node }: UnplacedWork, before: AttemptRecord): boolean =>
  runStamp === before.runStamp && attempt === before.attempt + 1 && (node === null || node === before.node);
