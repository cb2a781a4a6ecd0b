export const problemListLimits = {
  /** Number of latest skipped runs that are examined to find jobs that an earlier run blocks. */
  examinedSkips: 1_000,
  /** Highest position of a job that can be requested in the list of problems. */
  pagedJobs: 10_000,
  /** Maximum number of jobs in a response about a single problem. */
  listedProblemJobs: 1_000,
  /** Maximum number of unacknowledged problems in a response. */
  listedCauses: 200,
  /** Maximum number of resolved problems in a response. */
  listedResolved: 50,
} as const;
