export const scheduleLimits = {
  /** Due times that are released together take turns if the oldest of them is later than this, in ms. */
  apartAfterMs: 60_000,
  /**
   * Default and largest number of missed runs per job that are started late (`catchup.cap`), and how late they may be
   * by default.
   */
  catchupCap: 100,
  maxCatchupCap: 1_000,
  catchupWindowMs: 60_000,
  /**
   * A run that starts within this time after its due time counts as on time. Busy threads and elections cause such
   * delays.
   */
  punctualMs: 1_000,
  /** If a due run isn't committed within this time, the scheduler sends it to the dispatcher again. */
  dueRetryMs: 5_000,
  /**
   * If a job's last due time is this far in the future, it was recorded while the clock was ahead. The scheduler
   * corrects it after the clock has not been changed for `clockSettlesMs`.
   */
  clockAheadMs: 20_000,
  clockSettlesMs: 30_000,
} as const;

/** The value of `catchup.window` that stands for the setting of the cluster. */
export const defaultWindow = 'default';
