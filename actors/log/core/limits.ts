export const logLimits = {
  /** Maximum number and total size in bytes of log entries in one disk write, and in one message to a follower. */
  entriesPerAppend: 1_024,
  bytesPerAppend: 8 << 20,
  /** Maximum total size in bytes and number of uncommitted log entries. Beyond that, proposals are rejected. */
  uncommittedBytes: 64 << 20,
  uncommittedEntries: 65_536,
  /**
   * A server ignores a Raft term that exceeds its own by more than this. Real clusters never have this many elections.
   */
  termsAhead: 1_000_000,
  /** Maximum number of reads that wait until the leader has confirmed its leadership with a majority. */
  pendingReads: 16_384,
} as const;
