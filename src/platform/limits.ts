export const openFileLimits = {
  /** Maximum number of API connections. The actual limit is lower if the process may open only a few files. */
  connections: 16_384,
  /** Number of file descriptors that jobs must leave free, because the journal opens a new file every second. */
  filesReservedFromJobs: 64,
} as const;
