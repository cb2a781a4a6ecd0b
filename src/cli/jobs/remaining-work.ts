// The work that is lost with a job when it is deleted, and what `jobs delete` and `apply --prune` say about it.
import { visible } from '../../encoding/visible-text.ts';
import { quantity } from '../show/words.ts';
import type { JobsCheck } from './job-checks.ts';

type RemainingWork = JobsCheck['deleted'][number];

/** Returns the lines that follow the deletion of a job. */
export function describeDeletedWork(work: RemainingWork): string {
  const name = visible(work.job);
  const undo = `carillon jobs undo ${name}`;
  const planned = work.due_plans + work.later_plans;
  const owed = work.not_done + work.waiting_deliveries;
  const lines = [
    planned > 0 &&
      `Warning: without ${name}, its ${quantity(planned, 'planned run')} won't start. To restore the job with them: ${undo}\n`,
    work.waiting_runs > 0 &&
      `Warning: without ${name}, its ${quantity(work.waiting_runs, 'waiting run')} won't start. To restore the job with them: ${undo}\n`,
    owed > 0 &&
      `Warning: ${name} still has ${quantity(owed, 'run')} not done. To restore the job with its work: ${undo}\n`,
  ];
  return lines.filter((line) => line !== false).join('');
}

/**
 * Returns the lines for a job that `--prune` would delete. Work that is needed for its own sake gets a warning, which
 * fails `--strict`. A failed night only gets a note, because it is a common reason to remove a job.
 */
export function describePrunedWork(work: RemainingWork): string {
  const { due_plans: duePlans, later_plans: laterPlans, waiting_deliveries: waitingDeliveries } = work;
  const { not_done: notDone, needs_each_run: needsEachRun } = work;
  const name = visible(work.job);
  const stop = `carillon stop ${name} --all --waiting`;
  const warningOf = (runs: string, command: string): string =>
    `Warning: --prune deletes ${name} with ${runs}. If this work is no longer needed, clear it first: ${command}\n`;
  const deliveries = waitingDeliveries === 1 ? '1 waiting delivery' : `${waitingDeliveries} waiting deliveries`;
  const lines = [
    waitingDeliveries > 0 && warningOf(deliveries, stop),
    work.waiting_runs > 0 && warningOf(quantity(work.waiting_runs, 'waiting run'), stop),
    duePlans > 0 && warningOf(`${quantity(duePlans, 'planned run')} due or waiting for a retry`, stop),
    laterPlans > 0 &&
      warningOf(`${quantity(laterPlans, 'planned run')} for later`, `carillon jobs planned ${name} --cancel-all`),
    notDone > 0 &&
      needsEachRun &&
      warningOf(`${quantity(notDone, 'run')} not done`, `carillon jobs dismiss --job ${name}`),
    notDone > 0 &&
      !needsEachRun &&
      `Note: --prune deletes ${name} with ${quantity(notDone, 'run')} not done. To restore the job with its work afterwards: carillon jobs undo ${name}\n`,
  ];
  return lines.filter((line) => line !== false).join('');
}
