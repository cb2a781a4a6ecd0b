import type { JobName } from '../../common/units.ts';
import { amount, count, flag, later, listOf, oneOf, record, type Static, text } from '../../encoding/shapes.ts';
import { requester } from '../access/records.ts';
import { describeSelector, jobSelector, selectsJob } from './job-selector.ts';
import type { JobRecord } from './records.ts';

/**
 * `undo`: the action that reverts this one, or null if there is none. `audit`: the name of the action in the audit log.
 */
export const bulkActions = {
  enable: { undo: 'disable', audit: 'jobs_enabled' },
  disable: { undo: 'enable', audit: 'jobs_disabled' },
  run: { undo: null, audit: 'jobs_run' },
  delete: { undo: 'restore', audit: 'jobs_deleted' },
  /** Restores deleted jobs. Only used to undo `delete`. */
  restore: { undo: null, audit: 'jobs_restored' },
  /** Changes settings of jobs, such as their retries. */
  change: { undo: 'revert', audit: 'jobs_changed' },
  /** Restores the settings that jobs had before a bulk change. Only used to undo `change` and `revert`. */
  revert: { undo: 'revert', audit: 'jobs_reverted' },
} as const;
export type BulkAction = keyof typeof bulkActions;

/** The actions that clients can request. */
export const bulkActionNames = [
  'enable',
  'disable',
  'run',
  'delete',
  'change',
] as const satisfies readonly BulkAction[];

/** The actions that only undo other ones. */
export const undoingActions = ['restore', 'revert'] as const satisfies readonly BulkAction[];

/** Which settings a bulk change changes. */
const settingsEdit = record({
  /** The keys of the settings, such as `retries`. */
  keys: listOf(text()),
  /**
   * The new settings, as JSON texts of type `JobPatch`: one text for all jobs, or one for each of `names`. They can
   * contain secrets and be long, so they are deleted when the bulk change is complete. `revert` has none.
   */
  patches: listOf(text()),
  /** Prefixes of the names of secrets that the user may use in jobs. An empty prefix stands for all secrets. */
  secrets: listOf(text()),
  /** The jobs whose new schedule is the old one, moved by these minutes. See `src/state/schedules/moves.ts`. */
  moves: later(listOf(record({ job: text<JobName>(), minutes: amount() }))),
});
export type SettingsEdit = Static<typeof settingsEdit>;

/** A change of many jobs that a client has requested. The leader applies it in batches. */
export const bulkChange = record({
  id: text(),
  action: oneOf(...bulkActionNames, ...undoingActions),
  /**
   * Selects the jobs to change. If the client has listed the jobs by name instead, the selector only contains the name
   * prefix to which the client's role is limited. The prefix determines who may undo the change. It is empty if the
   * role applies to all jobs, or if no single prefix of the client matches all listed jobs.
   */
  selector: jobSelector,
  /**
   * Names of the jobs to change, in this order. Empty if `selector` selects the jobs. A long list is deleted when the
   * bulk change is complete.
   */
  names: listOf(text<JobName>()),
  /** Number of jobs that the client has listed by name. */
  named: count(),
  /**
   * ID of the bulk change that this one undoes, or an empty string if this isn't an undo. Jobs that somebody has
   * changed after that bulk change are left out.
   */
  undoes: text(),
  by: requester,
  /** The last job that was handled: its name or, when deleted jobs are restored, its key in the table `deletedJobs`. */
  handledTo: text(),
  isComplete: flag,
  /** Number of jobs that were changed so far. */
  changed: count(),
  /** Number of jobs that could not be changed, and the reason for the first one. */
  refused: count(),
  refusal: text(),
  /** Only for `change` and `revert`. */
  edit: later(settingsEdit),
});
export type BulkChange = Static<typeof bulkChange>;

/** Describes the jobs in a few words: `report`, `3 jobs` or `jobs of billing`. */
export function describeBulkChange({
  names,
  named,
  selector,
}: Pick<BulkChange, 'names' | 'named' | 'selector'>): string {
  const [first] = names;
  if (named === 0) return describeSelector(selector);
  return named === 1 && first !== undefined ? first : `${named} jobs`;
}

/**
 * Whether the bulk change still has to change this job. `latestBulkChange` returns the ID of the bulk change that last
 * changed a job (see `JobChangeLedger`).
 */
export function needsBulkChange(
  { action, selector, undoes }: BulkChange,
  job: JobRecord,
  latestBulkChange: (job: JobName) => string,
): boolean {
  // The bulk change that is undone may have changed the settings by which it has selected the jobs.
  if (action === 'revert') return job.name.startsWith(selector.jobs) && latestBulkChange(job.name) === undoes;
  if (!selectsJob(selector, job)) return false;
  if (action === 'enable' || action === 'disable') {
    if (job.disabled === (action === 'disable')) return false;
    return undoes === '' || latestBulkChange(job.name) === undoes;
  }
  return true;
}
