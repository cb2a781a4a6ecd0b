/** Events that can trigger a notification. */
export const notifiedEvents = [
  'failure',
  'recovery',
  'missed',
  'late',
  'start',
  'success',
  'output',
  'not_run',
  'stopped',
] as const;
export type NotifiedEvent = (typeof notifiedEvents)[number];

/**
 * Events that have a separate setting in `notify`, such as `notify.slow_after`. They can't be listed in `notify.on`.
 */
export const alarmEvents = ['slow', 'overdue', 'deadline', 'memory', 'cpu', 'fast'] as const;
export type ReportedEvent = NotifiedEvent | (typeof alarmEvents)[number];

export interface NotifyPolicy {
  readonly on: readonly NotifiedEvent[];
  /**
   * Recipients such as `mail:…`, `webhook:…`, `ping:…` or `slack:…`. With a prefix such as `start:`, a recipient is
   * only notified of that event. If the list is empty, the owner gets an email. See `defaultEventsOf` for
   * the default recipients.
   */
  readonly to: readonly string[];
  /**
   * How often to report failures: `each` time, `once` until the job succeeds again, or a Go duration between reminders.
   * Defaults to `each`.
   */
  readonly repeat?: string | null;
  /**
   * `slowAfter`: a run that takes longer is reported. `overdueAfter`: the job is reported if it hasn't succeeded for
   * this long. Both are Go durations. Undefined or null if the alarm is off.
   */
  readonly slowAfter?: string | null;
  readonly overdueAfter?: string | null;
  /** A time of day such as `07:00`, by which the job must have succeeded. */
  readonly doneBy?: string | null;
  /**
   * A run is reported if it uses more memory than `memoryOver` (a size such as `2GB`), or more processor time than
   * `cpuOver` (a Go duration).
   */
  readonly memoryOver?: string | null;
  readonly cpuOver?: string | null;
  /** A successful run that takes less time than this (a Go duration) is reported. */
  readonly fasterThan?: string | null;
  /** With 3, a failure is only reported if the two previous runs have failed, too. By default, each failure is reported. */
  readonly afterFailures?: number | null;
}

/** Whether the job's `notify` setting sends a notification for this event. */
export const hasNotificationFor = (notify: NotifyPolicy | null, event: NotifiedEvent): boolean =>
  notify !== null && (notify.on.includes(event) || notify.to.some((recipient) => recipient.startsWith(`${event}:`)));

/** Whether the job's `notify` setting limits the memory, processor time or duration of a run. */
export const hasRunAlarm = (notify: NotifyPolicy | null): boolean =>
  (notify?.memoryOver ?? notify?.cpuOver ?? notify?.fasterThan ?? null) !== null;
