import type { WallMs } from '../../../common/units.ts';
import { amount, constant, later, listOf, oneOf, record, type Static, text } from '../../../encoding/shapes.ts';

/** Why a run didn't start, or didn't start on all its nodes. The comments name the values. Codes must never change. */
export const reasonCodes = [
  'disabled',
  'not_yet_valid',
  'expired',
  'overlap',
  'replaced',
  'schedule_moved',
  /** The state was restored from an older copy, so the run may already have taken place. */
  'rolled_back',
  'passed_before_restore',
  'too_many_runs',
  /** What the job's attempts wait for (`WaitCause`), and the name of the pool or the host. */
  'too_many_executions',
  'job_deleted',
  'job_deleted_during_run',
  'rerun_stopped',
  'paused_again',
  /** The inconsistency in the job's record. */
  'quarantined',
  /** The reason that the user gave for the pause. */
  'paused',
  /** The number of failures. */
  'paused_by_failures',
  /** The job's `queue_limit`. */
  'queue_limit',
  /** The job. */
  'no_targets',
  'job_missing',
  /** The only suitable node that was online. */
  'node_cordoned',
  /** The user. */
  'run_stopped',
  'cancelled',
  /** The number of nodes on which the run failed, and the number on which it wasn't started. */
  'rollout_stopped',
  /** The number of nodes on which the run wasn't started. */
  'disabled_during_run',
  /** The number of due times that a backfill left out. */
  'rest_left_out',
  /** The name of the variable or parameter. */
  'missing_variable',
  'missing_parameter',
  /** The job's `catchup`: its policy and, if they apply, its window and its cap. */
  'not_in_time',
  /** Only in the data of releases before 0.8: the message with which a request for this run would have been refused. */
  'refused',
  'skipped_by_user',
  /** The run has succeeded, but starts no other jobs. */
  'nothing_to_do',
  /** The parents that have not succeeded in the cycle. */
  'blocked',
  /** The job's `after.within`. */
  'results_expired',
  'repeated_meanwhile',
  /** The job. These four are the reasons for which a request for this run would have been refused. */
  'job_disabled',
  'job_is_heartbeat',
  /** A `ParameterProblem`. */
  'invalid_parameter',
  /** The variable. */
  'unset_variable',
  /** A ping for a later due time has arrived within the grace time of this one. */
  'later_ping',
  'no_longer_expected',
  /** When the outage ended during which the ping may have been sent. */
  'unheard',
  'later_delivery',
  /** The node on which the parent ran. */
  'parent_node_away',
  /** The parent. */
  'parent_node_unknown',
  'later_cycle',
  /** A newer run has replaced a delivery or a cycle while it was running. */
  'cut_short',
  /** The number of runs in a row that were replaced. */
  'always_replaced',
  /** A later run has succeeded, and the job's `latest_only` is `true`. */
  'superseded',
  /** A later run has succeeded, and the job's `latest_only` isn't set. */
  'outdated',
  /** The user. */
  'dismissed',
  /** The work was unfinished when the backup was made. */
  'open_in_backup',
  /** The number of matching nodes that were away, the first of them, and its `NodeAbsence` if it wasn't simply away. */
  'nodes_away',
  /** The application has reported a failure, and then answered the retry without 202. */
  'retry_may_be_ignored',
  /** A later run has started, and the job's `latest_only` is `true`. */
  'overtaken',
  /** The node. */
  'node_removed',
  'node_unmatched',
  /** Somebody has stopped a run of a job with `latest_only: false`. */
  'stopped_unfinished',
  /** Like `nodes_away`, for nodes for which runs no longer wait. */
  'nodes_long_away',
  /** The job's `after.within`, and the parents that weren't due in this time. */
  'parents_apart',
  'host_refusing',
  /** Each run of the job counts, but only a later one ran after its pause. */
  'left_by_pause',
  /** The job. Only its instances run. */
  'job_is_per_node',
  'marked_done',
  'needs_own_plan',
  'unaccounted',
  /** The number of nodes whose parts of a parent's run were not done, and the first of them. */
  'parts_missing',
  'never_began',
  'later_part',
  /** The job, its hours, and when they open next. */
  'outside_hours',
  'hours_ended',
  /** The number of nodes on which the run wasn't started. */
  'hours_ended_during_run',
  /** The local time at which the hours end. */
  'not_retried',
  'queue_expired',
  'time_passed',
  /** The local time at which the hours have ended. */
  'stopped_by_hours',
  'ran_early',
] as const;
export type ReasonCode = (typeof reasonCodes)[number];

/** Reasons only become sentences where they are shown. `reason-rows.ts` says what each one means. */
export const reasonShape = record({
  code: oneOf(...reasonCodes),
  values: listOf(text()),
  /** Set if a user has requested the run, so that the time of its record is not a due time. */
  request: later(oneOf('manual', 'repetition', 'plan')),
  /** The due time that was to be repeated, or for which the run was planned. */
  requestedMs: later(amount<WallMs>()),
  /** Set if the work remains to be done, although the same reason would only skip a due time. */
  isOwed: later(constant(true)),
});
export type Reason = Static<typeof reasonShape>;

export const because = (code: ReasonCode, ...values: readonly (string | number)[]): Reason => ({
  code,
  values: values.map(String),
});

export const isSameReason = (a: Reason | undefined, b: Reason | undefined): boolean =>
  a === b ||
  (a !== undefined &&
    b !== undefined &&
    a.code === b.code &&
    a.request === b.request &&
    a.requestedMs === b.requestedMs &&
    a.isOwed === b.isOwed &&
    a.values.every((value, at) => value === b.values[at]));

export const isPause = (reason: Reason | undefined): boolean =>
  reason?.code === 'paused' || reason?.code === 'paused_by_failures';

/** Whether a pause has skipped a run whose work is still needed. */
export const isLeftByPause = (reason: Reason | undefined): boolean => reason?.code === 'left_by_pause';

/** Whether a run has started, but not on all of its nodes. */
export const leavesOutNodes = (reason: Reason | undefined): boolean =>
  reason?.code === 'rollout_stopped' ||
  reason?.code === 'disabled_during_run' ||
  reason?.code === 'hours_ended_during_run';

export const isCutShortByHours = (reason: Reason | undefined): reason is Reason =>
  reason?.code === 'not_retried' || reason?.code === 'hours_ended_during_run';

/** Whether the reason belongs to a run that has started, and adds something to its result. */
export const explainsResult = (reason: Reason | undefined): boolean =>
  reason?.code === 'nodes_long_away' ||
  leavesOutNodes(reason) ||
  reason?.code === 'nothing_to_do' ||
  reason?.code === 'not_retried' ||
  reason?.code === 'nodes_away' ||
  reason?.code === 'retry_may_be_ignored';

/** Whether a child didn't start because of its parents. */
export const isBlocked = (reason: Reason | undefined): boolean =>
  reason?.code === 'blocked' || reason?.code === 'results_expired' || reason?.code === 'parents_apart';

export const reasonOfAbsence = (nodes: readonly string[], absence = 'away'): Reason =>
  because('nodes_away', nodes.length, nodes[0] ?? '', ...(absence === 'away' ? [] : [absence]));

/** Whether the work is missing because a newer run has replaced its run, which had started. */
export const isReplacement = (reason: Reason | undefined): boolean =>
  reason?.code === 'cut_short' || reason?.code === 'always_replaced';

/** The same, or because a user has stopped the run. */
export const isStop = (reason: Reason | undefined): boolean =>
  isReplacement(reason) || reason?.code === 'stopped_unfinished';
