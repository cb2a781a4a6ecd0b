export const jobListLimits = {
  /** Maximum number of job owners that are offered as suggestions. */
  listedOwners: 1_000,
  /** Maximum number of latest executions per job in a list of jobs. */
  runsPerListedJob: 50,
} as const;
