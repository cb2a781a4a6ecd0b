export const runListLimits = {
  /** Default page size for lists of attempts across all jobs. */
  attemptsPerPage: 100,
  /** Maximum number of runs in the response about a chain run. Reading them takes up to a second. */
  chainRuns: 1_000,
  /** Maximum number of due times that are counted for a delayed job. A page may show a hundred such jobs. */
  maxCountedHeldDueTimes: 100,
} as const;
