import { hasNotificationFor, type StartedBy, type SubmittedJob } from '../jobs/records.ts';
import { levelOfDetails } from '../runs/execution-result.ts';
import type { AssignItem, BulkChangeItem, ImportItem, Run } from './command-fields.ts';
import { oldestLevel, release05Level, release06Level } from './command-levels.ts';

/*
 * The functions in this file return the command level that servers need to read a part of a command. It depends on the
 * fields that are set.
 */

/**
 * Returns the command level that servers need to read this job. If a later release adds keys to jobs, add a condition
 * for them here.
 */
export function jobLevel({ notify, pauseAfterFailures, priority }: SubmittedJob): number {
  if ((notify?.fasterThan ?? notify?.afterFailures ?? pauseAfterFailures ?? priority ?? null) !== null)
    return release06Level;
  return hasNotificationFor(notify, 'stopped') ? release05Level : oldestLevel;
}

function starterLevel(startedBy: StartedBy | undefined): number {
  if (startedBy === undefined) return oldestLevel;
  return startedBy.how === 'failed_nodes' ? release06Level : release05Level;
}

export function importLevel(item: ImportItem): number {
  switch (item.type) {
    case 'job':
      return jobLevel(item.job);
    case 'execution': {
      const { stoppedBy, nodeCounts, startedBy } = item.record;
      if (stoppedBy !== undefined || nodeCounts !== undefined) return release06Level;
      return Math.max(levelOfDetails(item.record), starterLevel(startedBy));
    }
    case 'note':
      return item.note.group === undefined ? starterLevel(item.note.startedBy) : release06Level;
    case 'settings':
      return item.runSummaries === undefined && item.variables === undefined ? oldestLevel : release06Level;
    default:
      return oldestLevel;
  }
}

export function bulkChangeItemLevel({ definition, problem }: BulkChangeItem): number {
  if (definition !== undefined) return Math.max(release06Level, jobLevel(definition));
  return problem === undefined ? oldestLevel : release06Level;
}

export const cordonLevel = (items: readonly Pick<AssignItem | Run, 'cordonedNode'>[]): number =>
  items.some(({ cordonedNode }) => cordonedNode !== undefined) ? release06Level : oldestLevel;
