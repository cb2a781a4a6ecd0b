import type { JobName } from '../../../common/units.ts';
import type { Requester } from '../../access/records.ts';
import type { Change } from '../../machine/changes.ts';
import { type CommandResult, refused } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { keepRowsOfDeleted } from '../../runs/not-done/deleted-work.ts';
import { applyDeleteJob, refuseDeletion } from '../apply-job.ts';
import type { DeleteJob } from '../command-fields.ts';
import type { JobDeletion } from '../history-records.ts';
import { jobLimits } from '../limits.ts';
import { instanceNames } from './instance-reads.ts';
import { nodeOfInstance } from './names.ts';

/*
 * Deleting 10,000 instances with one command would hold up all other jobs for seconds. So each `deleteJob` deletes some of
 * them, and is repeated until it can delete the job itself. Meanwhile, the job can't change, and gets no new instances.
 */

/** Whether a job has more instances than one command deletes. */
export const needsDeletionSteps = (reads: Pick<TableReader, 'get' | 'scan'>, job: JobName): boolean =>
  reads.get('perNodeJobs', job) !== undefined &&
  instanceNames(reads, job, jobLimits.instancesPerStep + 1).length > jobLimits.instancesPerStep;

/** Deletes a job or, if it has many instances, the next of these. */
export function applyDeletion(
  ledger: Ledger,
  { name, running, isPruned, isContinued, by }: DeleteJob & { readonly by?: Requester },
  out: Change[],
): CommandResult {
  // A late repetition must not delete a job that has been created since.
  if (isContinued === true && !ledger.isBeingDeleted(name)) return refused('job_not_found', `there is no job ${name}`);
  if (!needsDeletionSteps(ledger.reads, name)) return applyDeleteJob(ledger, name, running ?? 'forgotten', out);
  const deletion = { name, ...(running && { running }), ...(isPruned && { isPruned }), ...(by && { by }) };
  return deleteNextInstances(ledger, deletion, out);
}

/** The first step stores `deletion`, so that the leader can finish it if the client's server fails. */
export function deleteNextInstances(ledger: Ledger, deletion: JobDeletion, out: Change[]): CommandResult {
  const { name, running = 'forgotten' } = deletion;
  const job = ledger.job(name);
  if (job === undefined) return refused('job_not_found', `there is no job ${name}`);
  const refusal = refuseDeletion(ledger, job);
  if (refusal !== null) return refusal;
  if (!ledger.isBeingDeleted(name)) ledger.overlay.table('jobDeletions').put(name, deletion);
  const instances = instanceNames(ledger.reads, name, jobLimits.instancesPerStep);
  for (const instance of instances) applyDeleteJob(ledger, instance, running, out);
  keepRowsOfDeleted(ledger, name, instances.map(nodeOfInstance));
  return { type: 'job', job };
}
