export const snapshotLimits = {
  /**
   * Number of state records that are verified per step after startup, and the pause between steps, which leaves time
   * for jobs.
   */
  scannedRecords: 1_000,
  scanPauseMs: 20,
  /** Size of one part of a snapshot, in bytes. Each part is written to disk before the next one is requested. */
  snapshotPartBytes: 1 << 20,
  /** Maximum number of records that are written without interruption when a snapshot replaces the state. */
  replacedRecords: 4_096,
} as const;
