export const problemLimits = {
  /** Maximum number of jobs that are listed for each kind of problem. */
  listedProblems: 100,
} as const;
