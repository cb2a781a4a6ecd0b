export const requestLimits = {
  /** Maximum size of a request body, in bytes. Larger ones get status 413. */
  requestBodyBytes: 1 << 20,
  /**
   * Number of file descriptors that API clients must leave free, because the journal opens a new file every second.
   */
  filesReservedFromClients: 32,
  /** Maximum number of unread bytes buffered for one WebSocket client. The last message may exceed this limit. */
  socketBacklogBytes: 64 << 10,
  /** A WebSocket client that hasn't responded to pings for this long is disconnected. */
  socketIdleMs: 120_000,
} as const;
