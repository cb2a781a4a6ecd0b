export const kubernetesLimits = {
  /** Time limit for a request to a Kubernetes API server. Watches and logs are not limited. */
  kubernetesCallMs: 60_000,
  /** Pause before a request to an unavailable API server is repeated. It doubles up to the maximum. */
  kubernetesRetryMs: 200,
  maxKubernetesRetryMs: 10_000,
} as const;
