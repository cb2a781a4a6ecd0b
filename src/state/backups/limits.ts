export const backupLimits = {
  /** Maximum size of a backup that is restored, in bytes. 100,000 jobs take about 60 MB. */
  restoreBodyBytes: 256 << 20,
} as const;
