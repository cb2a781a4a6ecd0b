export const etcdLimits = {
  /** Maximum size of a value in etcd, in bytes. By default, etcd accepts requests of up to 1.5 MiB. */
  etcdValueBytes: 1 << 20,
  /** If etcd rejects a value as too large, smaller sizes are tried, down to this one. */
  minEtcdValueBytes: 64 << 10,
  /** Delay before a failed request is retried. */
  etcdRetryMs: 250,
  /** Time limit for each request with which the leader reads its state. */
  stateAskMs: 10_000,
} as const;
