export const schedulerLimits = {
  /** Number of jobs that the leader checks for expired attempts each second. */
  historiesPerPruneTurn: 256,
  /**
   * When the scheduler starts, it reads this many jobs at a time. Between these steps, it launches jobs that are due.
   */
  jobsPerSchedulerTurn: 500,
} as const;
