import type { WallMs } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { isBeforeSuccess } from '../not-done/latest-only.ts';
import type { RunPurpose } from '../records.ts';
import { awaitsAll, childrenOf, parentsOf } from './after.ts';
import { OpenCycles } from './open-cycles.ts';
import { awaitRepetition, reopenCycle } from './repeated-results.ts';
import { resultsOfStep, stepsWithInput } from './step-inputs.ts';

/** Whether a child runs again if this work of its parent is repeated, and succeeds. */
export const followsRepetition = (child: JobRecord, work: RunPurpose): boolean =>
  !child.disabled &&
  child.after?.on !== 'failure' &&
  !(child.latestOnly === true && work.isBackfill !== true && isBeforeSuccess(child, work));

/**
 * Called when a job begins to repeat some work. Each later join then waits for all branches that run again. Otherwise, the
 * end of a diamond would run twice, and once with an old result.
 */
export function reopenLaterSteps(ledger: Ledger, first: JobRecord, firstWork: RunPurpose, nowMs: WallMs): void {
  // The map grows while it is iterated.
  const repeated = new Map([['', { parent: first, work: firstWork }]]);
  for (const { parent, work } of repeated.values())
    for (const child of childrenOf(ledger, parent).filter((one) => followsRepetition(one, work))) {
      const isLine = parentsOf(child).length === 1;
      const works = awaitsAll(child) ? reopenJoin(ledger, child, parent, work, nowMs) : isLine ? [work] : [];
      for (const own of works) repeated.set(`${child.name} ${own.forMs} ${own.id}`, { parent: child, work: own });
    }
}

/** Returns the work of the join that waits now. */
function reopenJoin(
  ledger: Ledger,
  join: JobRecord,
  parent: JobRecord,
  work: RunPurpose,
  nowMs: WallMs,
): readonly RunPurpose[] {
  const steps = stepsWithInput(ledger.runs.reads, join, ledger.idOf(parent.name), work);
  const cycles = new OpenCycles(ledger, join);
  for (const step of steps) reopenCycle(cycles, step.purpose, resultsOfStep(ledger.runs.reads, join, step));
  const position = parentsOf(join).indexOf(parent.name);
  const waiting: RunPurpose[] = [];
  for (const cycle of cycles.filter(() => true)) {
    const waits = awaitRepetition(cycles, cycle, position, work);
    if (waits && cycle.repeats !== undefined) waiting.push(cycle.repeats);
  }
  cycles.save(nowMs);
  return waiting;
}
