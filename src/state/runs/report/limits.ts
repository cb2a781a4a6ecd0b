export const reportLimits = {
  /**
   * Maximum number of jobs in each section of a report about runs (failing, missed and recovered). Each job takes up to
   * a millisecond.
   */
  reportedJobs: 1_000,
} as const;
