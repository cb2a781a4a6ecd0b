export const snapshotLimits = {
  /** Size of one part of a snapshot, in bytes. Each part is written to disk before the next one is requested. */
  snapshotPartBytes: 1 << 20,
} as const;
