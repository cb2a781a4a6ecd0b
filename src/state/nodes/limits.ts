export const nodeLimits = {
  /**
   * Maximum number of attempts on one node that are running or whose end isn't committed yet. Further attempts
   * wait.
   */
  attemptsPerWorker: 16_384,
  /**
   * After `maxConcurrentStarts` is reached, further attempts wait until this many can start together and share one
   * journal write.
   */
  startBatchSize: 8,
  /**
   * How long a node that can't reach its leader may keep running a job whose concurrency is limited. Electing a new
   * leader takes much less time.
   */
  leaseMs: 20_000,
  /**
   * Interval at which a node renews its lease, with one message for all its attempts. Three renewals in a row may be
   * lost.
   */
  leaseRenewMs: 5_000,
  /** How long a node may be away after it has handed over its jobs to their keepers. */
  handoverMs: 300_000,
  /** After this time without a response from its leader, a node may accept another leader. */
  leaderSilenceMs: 3_000,
  /** Maximum number of registered outbound agents. Each server keeps all of them in memory. */
  outboundAgents: 10_000,
  /** Maximum number of absent nodes that the leader removes at a time. Each removal reads the work that is not done. */
  removalsAtOnce: 20,
} as const;
