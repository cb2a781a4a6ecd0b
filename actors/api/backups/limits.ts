export const restoreLimits = {
  /**
   * Maximum number of backup records in one log command. Validating their jobs takes the API's thread a few
   * milliseconds.
   */
  maxImportItemsPerCommand: 128,
  /** This many runs count as one record. They are restored quickly, but each command reads the history of their job. */
  runsPerImportItem: 4,
} as const;
