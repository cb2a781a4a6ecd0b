export const runtimeLimits = {
  /**
   * Longest delay of messages sent with `sendSoon`. Batching them wakes the receiving thread 50 times a second instead
   * of 1,000 times.
   */
  sendSoonMs: 20,
  /** Maximum number of messages in one batch between threads. */
  messagesPerBatch: 256,
} as const;
