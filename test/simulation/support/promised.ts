/**
 * Documented limits. They are repeated here, because a check that read them from the product would not notice if they
 * were changed there.
 */
export const promised = {
  /** By default, a job is launched at most this late (docs/reference/schedules.md). */
  catchupWindowMs: 60_000,
  /** Runs that are at most this late count as on time (docs/reference/schedules.md). */
  punctualMs: 1_000,
  /** Maximum number of stored attempts and notes of a job (docs/api/jobs.md, docs/reference/limits.md). */
  attemptsPerJob: 100,
  notesPerJob: 100,
  /**
   * Without contact to the leader, a node terminates attempts that must not overlap after `leaseMs`. After another
   * `leaseStopMs`, it kills those that ignore this.
   */
  leaseMs: 20_000,
  leaseStopMs: 2_000,
  /** If a node doesn't respond for this long, its attempts are recorded as lost (docs/operate/restarts-and-downtime.md). */
  givenUpAfterMs: 30_000,
} as const;
