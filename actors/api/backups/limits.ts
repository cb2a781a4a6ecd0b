export const restoreLimits = {
  /**
   * Maximum number of backup records in one log command. Validating their jobs takes the API's thread a few
   * milliseconds.
   */
  maxImportItemsPerCommand: 128,
} as const;
