export const rerunLimits = {
  /**
   * Maximum number of planned runs that are stored after they have ended or could not start. The oldest are removed
   * first.
   */
  finishedPlannedRuns: 100,
  /** Maximum number of runs that one rerun repeats. One command stores them all, which takes about 20 ms. */
  rerunSteps: 1_000,
  /** Default number of concurrent steps of a rerun. */
  concurrentRerunSteps: 5,
} as const;
