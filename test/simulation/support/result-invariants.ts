import { expect } from 'vitest';
import type { WallMs } from '../../../src/common/units.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import { firstResultOf } from '../../../src/state/runs/attempts/attempt-state.ts';
import { findRange, isDueOutcome } from '../../../src/state/runs/history/outcome-ranges.ts';
import { readOutcomes } from '../../../src/state/runs/history/stored-outcomes.ts';
import { leavesOutNodes } from '../../../src/state/runs/reasons/reasons.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import type { Tally } from './tally.ts';

/** Whether a stop takes away the success of an attempt, so that it starts no child. */
export const isSuccessStopped = ({ state, stop }: AttemptRecord): boolean =>
  firstResultOf({ state }) === 'success' && stop !== null;

/**
 * Whether a run has succeeded: each attempt that went wrong was followed by another attempt. The job's `retention` may
 * have deleted the first attempts. This doesn't use the code of the product.
 */
function hasSucceeded(run: readonly AttemptRecord[]): boolean {
  const bad = run.filter(({ state }) => state.result !== 'success');
  return bad.every(({ attempt }) => {
    const wentWrong = bad.filter((other) => other.attempt === attempt).length;
    return wentWrong <= run.filter((other) => other.attempt === attempt + 1).length;
  });
}

/**
 * Checks that the stored result of each due time agrees with the attempts of its runs. Reruns, problems and all views of
 * past runs use these results.
 */
export function checkResults(reader: StateReader, { name, openRuns }: JobRecord, tally: Tally): void {
  if (openRuns > 0) return;
  const ranges = readOutcomes(reader, name).ranges.toReversed();
  const runs = new Map<WallMs, Map<bigint, AttemptRecord[]>>();
  for (const attempt of reader.attemptsOfJob(name).filter(({ wiped }) => !wiped)) {
    const { scheduledAtMs, runStamp } = attempt;
    const ofTime = runs.get(scheduledAtMs) ?? new Map<bigint, AttemptRecord[]>();
    runs.set(scheduledAtMs, ofTime.set(runStamp, [...(ofTime.get(runStamp) ?? []), attempt]));
  }
  const incomplete = reader.notes(name).filter(({ reason }) => leavesOutNodes(reason));
  for (const [dueMs, ofTime] of runs) {
    const own = [...ofTime.values()];
    // The run has no attempts on the nodes on which it wasn't started.
    if (incomplete.some(({ fromMs }) => fromMs === dueMs)) continue;
    // Whether a run was stopped before it ended depends on the order of two messages.
    if (own.some((run) => run.some(({ stop }) => stop !== null))) continue;
    const stored = findRange(ranges, dueMs, isDueOutcome)?.kind;
    const isRepeated = findRange(ranges, dueMs, (kind) => kind === 'repeated') !== null;
    const expected = own.some(hasSucceeded);
    if ((stored === 'succeeded' || isRepeated) !== expected)
      expect.fail(
        `${name}: the stored result of ${dueMs} is ${stored}, but its run has ${expected ? '' : 'not '}succeeded`,
      );
    tally.count('result of a run compared with its executions');
  }
}
