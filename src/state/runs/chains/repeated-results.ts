import { isSameWork } from '../launch/purposes.ts';
import type { RunPurpose } from '../records.ts';
import type { Cycle, ParentResult } from './records.ts';
import { resultOf } from './records.ts';
import type { ChainStep } from './step-records.ts';
import type { StoredCycles } from './stored-cycles.ts';

/* While a parent repeats some work, its former result stays in its cycles with a mark, and they wait for the new one. */

/** Opens the cycle of a run that has already started, unless it is open. */
export function reopenCycle(cycles: StoredCycles, purpose: RunPurpose, results: readonly ParentResult[]): Cycle {
  const isSame = ({ blocked, repeats = blocked }: Cycle): boolean =>
    repeats !== undefined && isSameWork(repeats, purpose);
  const [open] = cycles.filter(isSame);
  return open ?? cycles.put({ ...cycles.begin(), repeats: purpose, results });
}

/** Returns whether the cycle waits for the repetition of this work. */
export function awaitRepetition(cycles: StoredCycles, cycle: Cycle, parent: number, work: RunPurpose): boolean {
  const own = resultOf(cycle, parent);
  if (own === undefined || !isSameWork(own.purpose, work)) return false;
  if (cycles.join.isWanted(own)) cycles.enter(cycle, { ...own, isRepeated: true });
  return true;
}

/**
 * Called if a repetition had nothing to do, or didn't take place. A former success then remains, and a failure with nothing
 * left to do blocks no more. Returns the cycle if it has to be decided again. `step`: the inputs of its earlier run.
 */
export function endWithoutResult(
  cycles: StoredCycles,
  cycle: Cycle,
  { parent, outcome }: ParentResult,
  step: ChainStep | undefined,
): readonly Cycle[] {
  const own = resultOf(cycle, parent);
  if (!cycles.join.isWanted(own) && outcome === 'idle') cycles.remove(cycle, parent);
  if (own?.isRepeated !== true) return [];
  const { isRepeated: _, ...former } = own;
  const restored = cycles.enter(cycle, former);
  const isUnchanged = (one: ParentResult): boolean =>
    !one.isRepeated && step?.inputs.some(({ result }) => result.runStamp === one.runStamp) === true;
  if (!restored.results.every(isUnchanged)) return [restored];
  cycles.drop((one) => one === restored);
  return [];
}
