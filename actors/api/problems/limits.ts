export const problemListLimits = {
  /** Maximum number of jobs in a response about a single problem. */
  listedProblemJobs: 1_000,
  /** Maximum number of unacknowledged problems in a response. */
  listedCauses: 200,
} as const;
