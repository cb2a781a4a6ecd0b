export const jobLimits = {
  /** Maximum number of jobs that `apply` reports as unchanged in one request. */
  filedJobsPerRequest: 500,
  /** Maximum number of requests in a batch that are handled at the same time. */
  requestsPerGroup: 64,
  /** Maximum size of a set of jobs that is checked in one request: about 15,000 usual jobs, which are parsed in one turn. */
  checkedSetBytes: 8 << 20,
  /** Maximum length of a job name, in bytes. Names are part of LMDB keys, which are limited to 1,978 bytes. */
  jobNameBytes: 512,
  /** Largest `retention.count` of a job. Listing the attempts of a job reads all of them. */
  maxRetentionCount: 10_000,
  /** Maximum number of entries in a job's `notify.to`. */
  recipientsPerJob: 20,
  /**
   * By how much earlier a run of high priority counts as due, and by how much later one of low priority. This limits
   * how long runs of lower priority have to wait for others.
   */
  priorityMs: 3_600_000,
  /** After a bulk change is complete, its list of job names is deleted if it contains more names than this. */
  keptBulkChangeNames: 500,
  /**
   * Maximum number of due times in a schedule preview. Even for schedules that are rarely due, this takes only
   * milliseconds.
   */
  previewedDueTimes: 100,
  /**
   * Number of jobs that the job index reads, or a list returns, without interruption. This takes a few milliseconds.
   */
  jobsPerListingTurn: 500,
  /** Number of instances that one command starts, stops or deletes. This takes up to a tenth of a second. */
  instancesPerStep: 100,
  /** Maximum number of parents per job. */
  parentsPerJob: 100,
  /** Largest `after.within` of a job: 30 days, so that jobs can follow a monthly job. */
  maxParentWaitMs: 2_592_000_000,
} as const;
