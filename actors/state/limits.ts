export const snapshotLimits = {
  /** Size of one part of a snapshot, in bytes. A receiver holds two: it requests the next one while it writes one. */
  snapshotPartBytes: 1 << 20,
} as const;
