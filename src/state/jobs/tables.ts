import type { JobName } from '../../common/units.ts';
import { text } from '../../encoding/shapes.ts';
import { field, fields, keyOnly, table, unhashed } from '../machine/table-row.ts';
import { bulkChange } from './bulk-changes.ts';
import { deletedJobRecord, deletedJobsSize, formerName, jobChangeRecord } from './history-records.ts';
import { decodeJob, encodeJob } from './job-codec.ts';

export const jobTables = {
  jobs: table(2, { encode: encodeJob, decode: decodeJob }),
  /** The permanent ID of each job, which will not change if the job is renamed. */
  jobIds: table(56, field(text())),
  /** Former names of renamed jobs. */
  formerNames: table(70, fields(formerName)),
  /**
   * The first name of each job that was renamed. The values for `~` and `H` in schedules are derived from it, so that
   * the job remains due at the same times.
   */
  firstNames: table(71, field(text<JobName>())),
  /** Keys: time of the next run in seconds, and job. */
  byNext: unhashed(22, keyOnly),
  /** Jobs that were disabled automatically. See `JobRecord.quarantine`. */
  quarantinedJobs: unhashed(62, keyOnly),
  jobChanges: table(25, fields(jobChangeRecord)),
  deletedJobs: table(26, fields(deletedJobRecord)),
  bulkChanges: table(48, fields(bulkChange)),
} as const;

export const jobSingles = {
  deleted: fields(deletedJobsSize),
} as const;
