export const executorLimits = {
  /** How long to pause after a journal write fails because the disk is full. */
  journalRetryMs: 1_000,
  /** Time between SIGTERM and SIGKILL for an attempt whose lease expired. It must be well below `leaseGraceMs`. */
  leaseStopMs: 2_000,
} as const;
