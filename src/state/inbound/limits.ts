export const inboundLimits = {
  /** Maximum number of runs of a heartbeat that have started and not ended. */
  openRunsPerHeartbeat: 100,
  /** Maximum size of the body of a webhook delivery. It is part of one log entry. */
  deliveryBytes: 1 << 20,
  /** Number of deliveries per job that are recognised if they arrive again. */
  deliveriesPerJob: 500,
  /** Maximum size of the stored bodies of a job's deliveries. The oldest ones that no run needs are deleted first. */
  deliveryBytesPerJob: 16 << 20,
  /** Within this time, an identical ping is a repeated request. Clients repeat theirs after a few seconds. */
  repeatedPingMs: 30_000,
} as const;
