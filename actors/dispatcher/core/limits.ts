export const dispatcherLimits = {
  /** How long machines may take to start after a power failure. Until then, a new leader expects that agents return. */
  bootMs: 600_000,
} as const;
