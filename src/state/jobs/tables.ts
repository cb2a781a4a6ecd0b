import type { JobName } from '../../common/units.ts';
import { largeRecord, text } from '../../encoding/shapes.ts';
import {
  derivedData,
  field,
  fields,
  inBackups,
  keyOnly,
  pastActivity,
  single,
  table,
  unfinishedWork,
  unhashed,
  withChecksum,
} from '../machine/table-row.ts';
import { appliedJobCodec } from './applied-records.ts';
import { bulkChange } from './bulk-changes.ts';
import { deletedJobRecord, deletedJobsSize, formerName, jobChangeRecord, jobDeletion } from './history-records.ts';
import { jobSettings } from './job-codec.ts';
import { progressFields } from './records.ts';

export const jobTables = {
  /** Keys: the jobs with `per_node`. */
  perNodeJobs: table(202, keyOnly, derivedData),
  jobs: table(100, withChecksum(jobSettings), inBackups),
  progress: table(101, withChecksum(fields(largeRecord(progressFields))), inBackups),
  /** The permanent ID of each job, which will not change if the job is renamed. */
  jobIds: table(56, field(text()), inBackups),
  /** Former names of renamed jobs. */
  formerNames: table(70, fields(formerName), inBackups),
  /**
   * The first name of each job that was renamed. The values for `~` and `H` in schedules are derived from it, so that
   * the job remains due at the same times.
   */
  firstNames: table(71, field(text<JobName>()), inBackups),
  /** Jobs that were disabled automatically. See `JobRecord.quarantine`. */
  quarantinedJobs: unhashed(62, keyOnly, derivedData),
  jobChanges: table(25, fields(jobChangeRecord), inBackups),
  appliedJobs: table(219, appliedJobCodec, inBackups),
  deletedJobs: table(26, fields(deletedJobRecord), pastActivity),
  jobDeletions: table(220, fields(jobDeletion), unfinishedWork),
  bulkChanges: table(48, fields(bulkChange), unfinishedWork),
} as const;

export const jobSingles = {
  deleted: single(fields(deletedJobsSize), pastActivity),
} as const;
