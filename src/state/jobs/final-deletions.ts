import { oncePerKey } from '../../common/caches.ts';
import type { JobName } from '../../common/units.ts';
import { forgetDeliveries } from '../inbound/deliveries.ts';
import { type CommandResult, DONE } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { forgetRunsOfJob } from '../runs/history/runs-for-undo.ts';
import { jobIdIn, takePieces } from '../runs/not-done/deleted-work.ts';
import { erasePlans } from '../runs/planned/plans-of-job.ts';
import { jobLimits } from './limits.ts';

/* When a deletion can no longer be undone, what was kept for the undo is deleted. A job with many instances takes several commands. */

/** A job can own further jobs, whose names and IDs continue its own after `@`. They are deleted and restored with it. */
const ownerIn = (nameOrId: string): string => nameOrId.split('@', 1)[0] ?? '';

/** Called after each command. */
export function forgetFinalDeletions(ledger: Ledger): void {
  const deletions = ledger.changes.takePossiblyFinal();
  if (deletions.length === 0) return;
  const canUndo = oncePerKey((ownerId: string) => ledger.changes.canUndoDeletion(ownerId));
  const unfinished = ledger.overlay.table('finalDeletions');
  for (const [jobId, name] of deletions) {
    const canUndoThis = (): boolean => ledger.isBeingDeleted(ownerIn(name)) || canUndo(ownerIn(jobId));
    erasePlans(ledger, name, jobId, canUndoThis);
    const begun = unfinished.get(jobId);
    if (begun !== undefined) unfinished.delete(jobId);
    const { kept, next } = findKeptJobs(ledger, name, jobId, begun?.next ?? null);
    // The job may have been restored since, or even deleted again.
    if ((kept.size === 0 && next === null) || canUndoThis()) continue;
    for (const [id, job] of kept) {
      takePieces(ledger, job, id);
      forgetDeliveries(ledger, id);
      forgetRunsOfJob(ledger, job, id);
    }
    if (next !== null) unfinished.put(jobId, { jobId, name, next });
  }
}

export function applyContinueFinalDeletion(ledger: Ledger, { jobId }: { readonly jobId: string }): CommandResult {
  const deletion = ledger.overlay.table('finalDeletions').get(jobId);
  if (deletion !== undefined) ledger.changes.mayBeFinal(deletion.name, jobId);
  return DONE;
}

interface KeptJobs {
  /** The name for each permanent ID. */
  readonly kept: ReadonlyMap<string, JobName>;
  /** The key at which the search continues. Null if it is complete. */
  readonly next: string | null;
}

/** Searches the job and as many instances as one command handles. Earlier jobs with its name can have pieces too. */
function findKeptJobs(ledger: Ledger, name: JobName, jobId: string, from: string | null): KeptJobs {
  const table = ledger.overlay.table('deletedWork');
  const kept = new Map<string, JobName>();
  table.visit(`${name}\0${jobId}\0`, (_, { job }) => {
    kept.set(jobId, job);
    return false;
  });
  let left: number = jobLimits.instancesPerStep;
  let next: string | null = null;
  const visit = (key: string, { job }: { readonly job: JobName }): boolean => {
    if (left === 0) next = key;
    else if (jobIdIn(key).startsWith(`${jobId}@`)) kept.set(jobIdIn(key), job);
    left -= 1;
    return next === null;
  };
  table.visit(`${name}@`, visit, from);
  return { kept, next };
}
