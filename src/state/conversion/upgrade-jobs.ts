import type { JobName } from '../../common/units.ts';
import { putAndNotify } from '../jobs/apply-job.ts';
import type { JobDefinition } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';

/** Returns the keys with which a job of a release before 0.14 keeps its behaviour. Null if it needs none. */
type JobUpgrade = (job: JobDefinition) => Partial<JobDefinition> | null;

const upgrades: readonly JobUpgrade[] = [];

/** Converts a job that was saved under the defaults of a release before 0.14. Returns the job itself if nothing changes. */
export function upgradeJob<Job extends JobDefinition>(job: Job): Job {
  let upgraded = job;
  for (const upgrade of upgrades) {
    const changes = upgrade(upgraded);
    if (changes !== null) upgraded = { ...upgraded, ...changes };
  }
  return upgraded;
}

/** All jobs change in one command, so that none of them runs with a mixture of old and new defaults. */
export function upgradeStoredJobs(ledger: Ledger, out: Change[]): void {
  const names: JobName[] = [];
  ledger.visitJobsAfter('', (job) => {
    if (upgradeJob(job) !== job) names.push(job.name);
    return true;
  });
  for (const name of names) {
    const job = ledger.job(name);
    if (job !== undefined) putAndNotify(ledger, upgradeJob(job), 'updated', out);
  }
}
