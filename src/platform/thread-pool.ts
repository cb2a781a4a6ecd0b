export const limits = {
  /** Size of libuv's thread pool on a server and on an agent, unless `UV_THREADPOOL_SIZE` is set. */
  poolThreads: 64,
  agentPoolThreads: 6,
} as const;

/** Must be called before the first use of the pool, after which its size can't be changed. */
export function sizeThreadPool(isServer: boolean): void {
  process.env.UV_THREADPOOL_SIZE ??= String(isServer ? limits.poolThreads : limits.agentPoolThreads);
}

/**
 * How many threads of the pool may be blocked by DNS lookups, and how many by accesses to the files of jobs. At least
 * one more is left to flush the node's own data.
 */
export function poolShares(): { readonly lookups: number; readonly files: number } {
  const size = Number(process.env.UV_THREADPOOL_SIZE) || limits.poolThreads;
  const lookups = Math.max(1, Math.floor(size / 4));
  return { lookups, files: Math.max(1, size - lookups - 1) };
}
