export const problemLimits = {
  /** Maximum number of jobs that are listed for each kind of problem. */
  listedProblems: 100,
  /** Missed and late runs stop being a problem after this time, even if their jobs have not run again. */
  missedRunsMs: 24 * 3_600_000,
  /** Maximum number of job names in an acknowledgement, so that its log entry stays small. */
  acknowledgedJobs: 1_000,
} as const;
