export const runLimits = {
  /** Default number of stored attempts per job, as in Dkron. */
  attemptsPerJob: 100,
  /** Maximum number of missed and skipped runs stored per job. The oldest are deleted first. */
  notesPerJob: 100,
  /** Number of days for which the outcome of each due time is stored. */
  outcomeDays: 7,
  /** Number of days for which a job has a line with its results: a year, and the time until somebody asks about it. */
  lineDays: 400,
  /**
   * Maximum number of older outcome records per job, each with about 24 ranges of due times. The oldest are overwritten
   * first.
   */
  outcomeRecordsPerJob: 100,
  /** How long the `Idempotency-Key` of a run is stored. */
  runKeyMs: 24 * 3_600_000,
  /** A planned run still starts if it is at most this late when it is accepted, or when the deletion of its job is undone. */
  latePlanMs: 3_600_000,
  /** Number of days for which the successes and failures of all jobs are counted, as in Dkron. */
  statDays: 365,
  /** Maximum number of unfinished runs of one job, the same as `attemptsPerWorker`. */
  openRunsPerJob: 16_384,
  /**
   * Default limit for attempts of a job that wait for capacity. It is reached after 17 minutes if the job is due
   * every second.
   */
  queuedAttemptsPerJob: 1_000,
  /** Maximum number of attempts per run, including reruns of lost attempts. */
  attemptsPerRun: 1_000,
  /**
   * Maximum size of the values that an attempt passes to the jobs that follow it, in bytes. They are stored in its
   * record.
   */
  valuesBytes: 4_096,
  /** Maximum number of missed, skipped, lost or late runs in a list, newest first. Reading more would block the API. */
  listedLaunches: 10_000,
  /** An attempt is listed as late if it started more than this after its due time. */
  lateStartThresholdMs: 1_000,
  /** A manual run with `queue` is not done if it hasn't started after this time, in ms. */
  queuedRunMs: 7 * 86_400_000,
} as const;
