export const problemLimits = {
  /** Maximum number of jobs that are listed for each kind of problem. */
  listedProblems: 100,
  /** Late starts stop being a problem after this time, and so do missed runs that have left no work. */
  missedRunsMs: 24 * 3_600_000,
  /** The weekly summary lists what has been open for this long. */
  longOpenMs: 24 * 3_600_000,
  /** Maximum number of job names in an acknowledgement, so that its log entry stays small. */
  acknowledgedJobs: 1_000,
} as const;

/** Maximum number of alarms of a job in one problem. Each slow run has its own. */
export const ALARMS_PER_JOB = 10;
