import type { Run, RunRef } from '../runs/records.ts';
import { mayBeHeld } from '../runs/timing/held-work.ts';
import { rerunLimits } from './limits.ts';
import type { Rerun, RerunStep } from './records.ts';

/**
 * Usually, no two active reruns may include the same job. But one can wait for the hours of a job all day, which must not
 * keep people from repeating other work. It then only claims its own steps, if they are few enough to be compared.
 */
export function onlyClaimsItsSteps(
  { total, further }: Rerun,
  steps: Iterable<RerunStep>,
  runOf: (run: RunRef) => Run | undefined,
): boolean {
  if (total > rerunLimits.stepsPerCommand || further !== undefined) return false;
  return [...steps].some(({ state, planned: { job }, runStamp }) => {
    const run = state === 'running' && runStamp ? runOf({ job, runStamp }) : undefined;
    return run !== undefined && mayBeHeld(run);
  });
}
