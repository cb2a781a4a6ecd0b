export const transportLimits = {
  /** Maximum size of a frame between nodes, in bytes. The largest message appends log entries (see `bytesPerAppend`). */
  frameBytes: 32 << 20,
  /** Time limit for a handshake. It is generous because giving up and reconnecting would only add load to a busy node. */
  handshakeMs: 7_000,
  /** Interval between pings on an idle connection. */
  linkPingMs: 2_000,
} as const;
