export const configLimits = {
  /** Maximum size of a configuration file, in bytes. */
  configFileBytes: 1 << 20,
} as const;
