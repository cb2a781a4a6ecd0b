export const stateMachineLimits = {
  /**
   * Number of command results stored per sender, so that no command is applied twice. It also limits a sender's pending
   * commands.
   */
  rememberedResultsPerOrigin: 1_024,
  /**
   * Target size of the dispatcher's commands, in bytes. In a large cluster, a command for all due jobs could be too
   * large to append.
   */
  bytesPerProposal: 2 << 20,
  /**
   * Maximum number and total size in bytes of committed log entries that were sent to the state actor and aren't
   * applied yet.
   */
  unappliedEntries: 8_192,
  unappliedBytes: 64 << 20,
  /**
   * A copy of the state is given up after this time without progress. Until it ends, the store can't reuse free space,
   * and the log retains the entries after the snapshot.
   */
  snapshotMs: 600_000,
} as const;
