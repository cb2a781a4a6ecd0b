export const outboundLimits = {
  /** Maximum size of a WebSocket message, in bytes. The receiver only sees whole ones, so they are small. */
  socketMessageBytes: 16 << 10,
  /** Maximum number of unsent bytes of a connection. If there are more, it is closed. */
  tunnelBacklogBytes: 64 << 20,
  /** How long an idle agent waits for its handshake while a busy server says that its turn will come. */
  longestQueueMs: 300_000,
} as const;
