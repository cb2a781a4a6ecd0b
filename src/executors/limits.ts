export const attemptLimits = {
  /** How long to read output after a job's main process has ended, if only a daemon still holds the pipe open. */
  outputDrainMs: 250,
  /** Time limit for a call to the container engine. */
  engineCallTimeoutMs: 60_000,
} as const;
