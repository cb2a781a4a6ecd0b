import type { WallMs } from '../../common/units.ts';
import type { Ledger } from '../machine/ledger.ts';
import { isPlanned } from './plan-ledger.ts';
import type { EndedRun, Run } from './records.ts';
import { withResult } from './run-results.ts';

/** Stores the result of a run, or corrects it after a late success. */
export function endRun(ledger: Ledger, open: Run, atMs: WallMs): EndedRun {
  const { runs } = ledger;
  const run = withResult(open, atMs);
  if (open.result === null && isPlanned(run)) runs.plans.ended(run);
  runs.put(run);
  return run;
}
