export const pluginLimits = {
  /** Largest plugin timeout that the configuration accepts, the same as for its other durations. */
  maxPluginTimeoutMs: 500 * 3_600_000,
  /**
   * Maximum number of bytes that a plugin program may write during one call. This is more than the output that is
   * stored.
   */
  pluginAnswerBytes: 32 << 20,
  /** Number of bytes reserved for the message that the shell executor appends when it terminates a plugin program. */
  pluginRemarkBytes: 1_024,
  /** How long a plugin program may keep running after it has reported its result. */
  pluginLingerMs: 5_000,
  /**
   * Idle time after which the process of these clients (`kafka`, `nats`, …) ends. Jobs that run every 15 minutes still
   * find it running.
   */
  clientHostIdleTimeoutMs: 1_200_000,
  /** How long a Dkron plugin's process may run after the node has closed its connection. Then it is killed. */
  pluginHostExitTimeoutMs: 1_000,
} as const;
