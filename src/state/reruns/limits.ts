export const rerunLimits = {
  /** Maximum number of runs that one rerun repeats. */
  rerunSteps: 100_000,
  /** Maximum number of these runs in one command, which takes about 20 ms to apply. */
  stepsPerCommand: 1_000,
  /** Default number of concurrent steps of a rerun. */
  concurrentRerunSteps: 5,
  /** Maximum number of steps in a response with `steps=notable`. No more further runs are stored after their end. */
  notableSteps: 100,
} as const;
