import type { JobName, WallMs } from '../../common/units.ts';
import { amount, count, flag, later, oneOf, record, type Static, text } from '../../encoding/shapes.ts';
import { requester } from '../access/records.ts';

/** One change of a job: who made it, and the job's previous version. */
export const jobChangeRecord = record({
  by: requester,
  /** When the previous version took effect. If it was the first version, this is when the job was created. */
  formerFromMs: amount<WallMs>(),
  /** The previous version, serialised by `versionText`. Null if it was too long to store. */
  former: later(text(), null),
  /** ID of the bulk change that included this change. Empty if the job was changed separately. */
  bulkChange: later(text(), ''),
});
export type JobChangeRecord = Static<typeof jobChangeRecord>;

/** The last version of a deleted job, so that the deletion can be undone. */
export const deletedJobRecord = record({
  name: text<JobName>(),
  by: requester,
  former: text(),
  /** ID of the bulk change that deleted the job. Empty if it was deleted separately. */
  bulkChange: later(text(), ''),
  /** The job's permanent ID. Empty if an earlier release has deleted the job. */
  id: later(text(), ''),
  /** The secret in its URL. Undefined if it had none. */
  url: later(text()),
  /** Set if `apply --prune` has deleted the job. */
  isPruned: later(flag),
});
export type DeletedJobRecord = Static<typeof deletedJobRecord>;

/** Number and total length of the stored deleted jobs. */
export const deletedJobsSize = record({ count: count(), characters: count() });

/**
 * A name that a job had before it was renamed. No other job can be created with this name until it is released, because
 * a script or file that still contains it would otherwise create a second job that does the same work.
 */
export const formerName = record({
  name: text<JobName>(),
  /** The name that the job got. If the job was renamed again, this is a former name, too. */
  next: text<JobName>(),
  atMs: amount<WallMs>(),
  /** The name of the client's token. */
  by: text(),
  /** The permanent ID of the job. Undefined if it wasn't known when the job was renamed. */
  jobId: later(text()),
});
export type FormerName = Static<typeof formerName>;

/** The request to delete a job whose instances are being deleted in steps. */
export const jobDeletion = record({
  name: text<JobName>(),
  running: later(oneOf('kept', 'stopped')),
  isPruned: later(flag),
  by: later(requester),
  /** The ID of the bulk change that deletes the job. */
  bulkChange: later(text()),
});
export type JobDeletion = Static<typeof jobDeletion>;
