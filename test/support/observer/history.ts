/** A time at which a job must start, computed without the product's code. */
export interface DueTime {
  readonly job: string;
  readonly atMs: number;
  /**
   * If this is true, a start is allowed but not required, because the job was being created or disabled at this time.
   */
  readonly isOptional: boolean;
}

/**
 * The start of a process, as reported by the process itself. `atMs` is when the observer received the report, by its
 * own clock.
 */
export interface ObservedStart {
  readonly job: string;
  readonly execution: string;
  readonly atMs: number;
  /** The due time that was passed to the process. Null if the process doesn't know it. */
  readonly scheduledAtMs: number | null;
  /** Other attempts of the same job that were running at this time. */
  readonly beside: readonly string[];
}

/** The node's own record of due times without a start. If the attempt was lost, it may have started. */
export interface Recorded {
  readonly job: string;
  readonly kind: 'missed' | 'skipped' | 'lost';
  readonly fromMs: number;
  readonly toMs: number;
}

export interface History {
  readonly dueTimes: readonly DueTime[];
  /** Only first attempts, because retries have no separate due times. */
  readonly starts: readonly ObservedStart[];
  readonly records: readonly Recorded[];
  /** Times at which the node was ready again after a crash, in order. */
  readonly restartsMs: readonly number[];
}

export interface Bounds {
  /**
   * A start is late if this time has passed since its due time, and also since the last restart of the node. After a
   * restart, the node starts the work that had not begun before.
   */
  readonly lateAfterMs: number;
  /** A start that is at most this long before a due time belongs to it, and is too early. */
  readonly earlyWithinMs: number;
  /** Due times that are at most this old must still be launched, and must not be recorded as missed. */
  readonly catchupWindowMs: number;
  /** Jobs that may only have one process at a time. For this reason, they may skip due times. */
  readonly exclusive: ReadonlySet<string>;
}

export interface Findings {
  /** Due times with neither a start nor a record. */
  readonly missed: readonly DueTime[];
  /** Due times that were recorded as missed or skipped, but had to be launched. */
  readonly neglected: readonly DueTime[];
  /** Due times that were recorded as missed or skipped, and also started or recorded a second time. */
  readonly contradictory: readonly DueTime[];
  /** Starts whose due time already had another start. */
  readonly duplicate: readonly ObservedStart[];
  readonly early: readonly ObservedStart[];
  readonly late: readonly ObservedStart[];
  /** Starts of an exclusive job while another process of this job was running. */
  readonly overlapping: readonly ObservedStart[];
  /** Starts at times at which the job wasn't due. */
  readonly orphaned: readonly ObservedStart[];
}
