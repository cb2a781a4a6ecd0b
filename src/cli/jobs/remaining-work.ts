// The work that is lost with a job when it is deleted, and what `jobs delete` and `apply --prune` say about it.
import { visible } from '../../encoding/visible-text.ts';
import { type ApiClient, objectIn } from '../client/api-client.ts';
import { jobPath } from '../runs/execution-requests.ts';
import { countPlannedRuns } from '../runs/planned-runs.ts';
import { quantity } from '../show/words.ts';

export interface RemainingWork {
  readonly job: string;
  /** Number of planned runs that are due, or wait for a retry. */
  readonly duePlans: number;
  readonly laterPlans: number;
  readonly waitingDeliveries: number;
  readonly notDone: number;
  /** Whether the job has `latest_only: false`, so that each of its runs has its own work. */
  readonly needsEachRun: boolean;
}

/** A prune of thousands of jobs shouldn't need a request for the plans of each, if the cluster plans nothing. */
const FEW_JOBS = 20;

async function hasPlannedRuns(client: ApiClient): Promise<boolean> {
  const answer = await client.send({ method: 'GET', path: 'v1/planned-runs?_end=0', about: 'planned runs' });
  return answer.status === 200 && answer.total > 0;
}

/** Leaves out jobs that don't exist. */
export async function readRemainingWork(
  client: ApiClient,
  names: readonly string[],
): Promise<readonly RemainingWork[]> {
  const mayHavePlans = names.length <= FEW_JOBS || (await hasPlannedRuns(client));
  const found: RemainingWork[] = [];
  for (const job of names) {
    const answer = await client.send({
      method: 'GET',
      path: jobPath(job, '?health=true'),
      about: `job ${visible(job)}`,
    });
    if (answer.status !== 200) continue;
    const {
      not_repeated: notDone = 0,
      waiting_deliveries: waitingDeliveries = 0,
      latest_only: latestOnly,
    } = objectIn(answer);
    const { waiting, later } = mayHavePlans ? await countPlannedRuns(client, job) : { waiting: 0, later: 0 };
    found.push({
      job,
      duePlans: waiting,
      laterPlans: later,
      waitingDeliveries,
      notDone,
      needsEachRun: latestOnly === false,
    });
  }
  return found;
}

/** Returns the lines that follow the deletion of a job. */
export function describeDeletedWork({ job, duePlans, laterPlans, waitingDeliveries, notDone }: RemainingWork): string {
  const name = visible(job);
  const undo = `carillon jobs undo ${name}`;
  const planned = duePlans + laterPlans;
  const owed = notDone + waitingDeliveries;
  const lines = [
    planned > 0 &&
      `Warning: without ${name}, its ${quantity(planned, 'planned run')} won't start. To restore the job with them: ${undo}\n`,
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
  const { duePlans, laterPlans, waitingDeliveries, notDone, needsEachRun } = work;
  const name = visible(work.job);
  const stop = `carillon stop ${name} --all --waiting`;
  const warningOf = (runs: string, command: string): string =>
    `Warning: --prune deletes ${name} with ${runs}. If this work is no longer needed, clear it first: ${command}\n`;
  const deliveries = waitingDeliveries === 1 ? '1 waiting delivery' : `${waitingDeliveries} waiting deliveries`;
  const lines = [
    waitingDeliveries > 0 && warningOf(deliveries, stop),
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
