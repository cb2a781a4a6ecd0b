export const rerunLimits = {
  /** Maximum number of runs that one rerun repeats. One command stores them all, which takes about 20 ms. */
  rerunSteps: 1_000,
  /** Default number of concurrent steps of a rerun. */
  concurrentRerunSteps: 5,
} as const;
