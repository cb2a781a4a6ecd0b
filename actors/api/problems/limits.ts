export const problemListLimits = {
  /** Number of latest missed runs that are grouped by outage in the list of problems. */
  groupedLaunches: 1_000,
  /** Maximum number of failed jobs that are grouped by error. The error of each job takes 1 KiB of memory. */
  groupedFailures: 10_000,
  /** Maximum number of jobs in a response about a single problem. */
  listedProblemJobs: 1_000,
  /** Maximum number of unacknowledged problems in a response. */
  listedCauses: 200,
} as const;
