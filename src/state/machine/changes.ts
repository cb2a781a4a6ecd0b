import type { StringMap } from '../../common/string-map.ts';
import {
  type AttemptId,
  type Epoch,
  type JobName,
  type NodeName,
  type Stamp,
  type WallMs,
  type WallNs,
  wallNsOf,
} from '../../common/units.ts';
import {
  amount,
  bytes,
  count,
  flag,
  listOf,
  long,
  mapOf,
  nullable,
  oneOf,
  optional,
  record,
  type Static,
  stringMap,
  text,
} from '../../encoding/shapes.ts';
import type { AuditRecord } from '../access/records.ts';
import { noNode } from '../inbound/records.ts';
import type { JobRecord, JobStatus, PlacementRule, Priority } from '../jobs/records.ts';
import { priorities } from '../jobs/records.ts';
import type { Cordon } from '../nodes/records.ts';
import type { NotifyPolicy } from '../notifications/notify-policy.ts';
import type { SchedulePause } from '../pauses/records.ts';
import type { FreedPool } from '../pools/pools.ts';
import type { JobEvent } from '../problems/job-events.ts';
import type { Measurements } from '../runs/attempts/attempt-result.ts';
import type { Ending } from '../runs/attempts/endings.ts';
import type { EarlierStart } from '../runs/attempts/outside-progress.ts';
import { parentRun } from '../runs/chains/records.ts';
import {
  type AttemptRecord,
  type AttemptStateName,
  type Cause,
  causes,
  type RunNote,
  type RunResult,
  type StopReason,
  stopReason,
  type UnplacedWork,
} from '../runs/records.ts';
import { isStoppedResult } from '../runs/results/run-results.ts';
import type { LateLaunches } from '../schedules/catchup.ts';
import type { UntaggedRule } from '../settings/records.ts';

export const limits = {
  /** A notification is sent if a run starts more than this after its due time. */
  lateNotificationThresholdMs: 10_000,
} as const;

export interface PlacementWish {
  /** How nodes are chosen. Undefined if they are chosen at random. */
  readonly placement?: PlacementRule;
  /** Undefined for a normal priority. */
  readonly priority?: Priority;
  /** Only for HTTP jobs. See `hostOf`. */
  readonly host?: string;
  /** Spares the dispatcher reading the job for all other runs. */
  readonly hasHours?: true;
}

/** The part of a job that the scheduler needs. */
export type JobSchedule = Pick<
  JobRecord,
  | 'name'
  | 'schedule'
  | 'timezone'
  | 'clockChange'
  | 'calendars'
  | 'hours'
  | 'latestOnly'
  | 'startsAt'
  | 'expiresAt'
  | 'catchup'
  | 'tags'
  | 'scheduleRevision'
  | 'effectiveFromMs'
  | 'anchorMs'
  | 'highWaterMs'
  | 'recordedAhead'
> &
  PlacementWish & {
    /** How long finished attempts are stored, in ms. Null if they are stored regardless of their age. */
    readonly retentionAgeMs: number | null;
    /** Whether more attempts are stored than the job's `retention` allows. */
    readonly hasSurplus: boolean;
    readonly isFromCrontab?: true;
    /** Whether only the newest of several late due times starts. */
    readonly startsOnlyNewest?: true;
    /** Whether the job is a heartbeat, and so needs no node. */
    readonly expectsPing?: true;
    /** Whether the job's `notify` has an alarm for slow or overdue runs. */
    readonly hasAlarm?: true;
    /** Whether the job has due times. False if it is disabled or quarantined, or if it is triggered by other jobs. */
    readonly active: boolean;
  };

/** A job's `retry` setting, converted to milliseconds. */
const retryPauses = record({
  intervalMs: amount(),
  backoff: amount(),
  maxIntervalMs: amount(),
  /** Whether to retry on a different node. */
  elsewhere: optional(flag),
});
export type RetryPauses = Static<typeof retryPauses>;

/** Decrypted secrets that are sent with a start message. The node keeps them in memory and never writes them to disk. */
const startSecrets = record({
  values: stringMap,
  /** Why the job can't start, if a secret or the value of another placeholder isn't available. Otherwise empty. */
  problem: text(),
});
export type StartSecrets = Static<typeof startSecrets>;

/**
 * The data with which the dispatcher starts an attempt and evaluates its result. It reflects the job's settings at
 * the time when the attempt was assigned to its node.
 */
export const startFields = record({
  id: text<AttemptId>(),
  job: text<JobName>(),
  stamp: long<Stamp>(),
  node: text<NodeName>(),
  epoch: count<Epoch>(),
  runStamp: long<Stamp>(),
  attempt: count(),
  scheduledAtMs: amount<WallMs>(),
  cause: oneOf(...causes),
  assignedAtNs: long<WallNs>(),
  executor: text(),
  executorConfig: nullable(stringMap),
  processors: nullable(mapOf(stringMap)),
  retries: count(),
  /** Delays between attempts. Null if the same delays as in Dkron apply. */
  retry: nullable(retryPauses),
  /**
   * Whether the job's attempts must not overlap. If so, the node stops the attempt when it loses contact with the
   * leader (guarantee P3).
   */
  exclusive: flag,
  /** The reason why the attempt has to be stopped, or null if it can continue. */
  stop: nullable(stopReason),
  /** Values of the job's `params`. Undefined if the job has none. */
  params: optional(stringMap),
  /** The job's `env_secrets`: environment variables with the names of their secrets. */
  envSecrets: optional(stringMap),
  /** Decrypted secrets. The dispatcher adds them when it sends the start message. They are never stored. */
  secrets: optional(startSecrets),
  /** Results of the parent runs that triggered this one. The dispatcher adds them when it sends the start message. */
  parents: optional(listOf(parentRun)),
  /**
   * True if the job's `max_executions` or the size of its pool limits the number of concurrent attempts. Without
   * contact to the leader, such an attempt is stopped too, but others of the same job may run at the same time.
   */
  limited: optional(flag),
  /** Only for attempts that run outside of the nodes. The dispatcher adds it when it sends the start message. */
  earlierStart: optional(oneOf<EarlierStart>('certain', 'possible')),
  /**
   * The variables and dates in the settings of the executor, with keys such as `var.region` and `run.date-1d`. The
   * dispatcher adds them when it sends the start message.
   */
  clusterValues: optional(stringMap),
  /** See `Signing` and `AttemptRequest`. The dispatcher adds these two when it sends the start message. */
  signing: optional(record({ keys: listOf(bytes), resultUrl: optional(text()) })),
  webhookBody: optional(bytes),
  /** Undefined for a normal priority. */
  priority: optional(oneOf(...priorities)),
  /** True if the attempt continues without contact to the leader, despite `exclusive` and `limited`. */
  keepsSlot: optional(flag),
  /** See `AttemptRequest`. The dispatcher adds it when it sends the start message. */
  mayReturn: optional(flag),
  /** See `planKeyOf`. The dispatcher adds it when it sends the start message. */
  planKey: optional(text()),
  /**
   * Upgrading from 0.13: the job's own values for the keys of `executorConfig` that were changed for agents of that
   * release. Undefined if the attempt has the defaults of 0.13.
   */
  jobSettings: optional(stringMap),
});

export interface AttemptStart extends Static<typeof startFields> {
  /** See `AttemptRecord.startedAs`. It isn't sent, because the dispatcher replaces the name of the job with it. */
  readonly startedAs?: JobName;
  /** See `RunInput.delivery`. It isn't sent either. */
  readonly delivery?: string;
  /** See `RunInput.isData`. It isn't sent either. */
  readonly isData?: true;
  /** Whether other jobs wait for the result. It isn't sent either. */
  readonly hasChildren?: true;
  /** Set if the node must accept the job from an operator: see `demandTag`. It isn't sent either. */
  readonly demand?: string;
  /** Whether an operator has also chosen the processors. It isn't sent either. */
  readonly savedByOperator?: true;
}

/** The end of an attempt whose job was deleted while it was running. */
export interface DroppedEnd {
  readonly attempt: AttemptRecord;
  readonly output: Uint8Array;
  /** How the run ended. Null if it still has other attempts. */
  readonly result: RunResult | null;
}

export type JobChange = 'created' | 'updated' | 'enabled' | 'disabled' | 'rescheduled';

/**
 * A state change caused by a command. Subscribers that missed changes have to read the state again. `isReported`: the
 * job's `notify` setting requests a notification of this change, although it isn't a problem.
 */
export type Change =
  | {
      readonly type: 'jobSet';
      readonly schedule: JobSchedule;
      readonly how: JobChange;
      /**
       * Describes the inconsistency in the job's stored record because of which the job was disabled automatically.
       * Null if there is none.
       */
      readonly quarantine: string | null;
    }
  | { readonly type: 'jobDeleted'; readonly name: JobName }
  /** Followed by `jobSet` with the new name. */
  | { readonly type: 'jobRenamed'; readonly name: JobName; readonly to: JobName }
  /** An attempt that hasn't been assigned to nodes yet. The dispatcher assigns it when it is due. */
  | (PlacementWish & {
      readonly type: 'workOpened';
      /** Set for a retry that has slept in the record of a planned run. Its event was sent when it began to sleep. */
      readonly isAnnounced?: boolean;
      readonly work: UnplacedWork;
      readonly tags: StringMap | null;
      readonly retry: RetryPauses | null;
      readonly pool?: string;
      /** Whether the attempt can only run on `work.node`. */
      readonly needsItsNode?: true;
      /** How long the attempt may wait if its node is offline. */
      readonly late?: LateLaunches;
    })
  | { readonly type: 'audited'; readonly record: AuditRecord }
  | { readonly type: 'untaggedSet'; readonly untagged: UntaggedRule }
  /** The default time zone has changed, so jobs that don't specify a time zone have different due times. */
  | { readonly type: 'timezoneSet'; readonly timezone: string }
  /** The node may not start new attempts any more, or may do so again (`value` is null). */
  | { readonly type: 'cordonSet'; readonly node: NodeName; readonly value: Cordon | null }
  | { readonly type: 'allowListSet'; readonly node: NodeName }
  /** The registration or the session of an outbound agent has changed. */
  | { readonly type: 'agentChanged'; readonly node: NodeName }
  | { readonly type: 'rolledBack'; readonly untilMs: WallMs }
  /** A client has requested to change many jobs. The leader does that in batches. */
  | { readonly type: 'bulkChangeBegan'; readonly id: string }
  /** A pause of schedules has begun or ended. */
  | { readonly type: 'pauseChanged'; readonly how: 'began' | 'ended'; readonly pause: SchedulePause }
  /** The pool has free capacity, so attempts that wait for the pool may be able to start. */
  | ({ readonly type: 'poolFreed' } & FreedPool)
  /**
   * `isMoved`: the attempt was already assigned to this node, but the node restarted before the attempt began. The
   * attempt is now assigned to the node's new epoch.
   */
  | {
      readonly type: 'attemptOpened';
      readonly start: AttemptStart;
      readonly isMoved?: true;
      readonly isReported?: true;
    }
  | {
      readonly type: 'attemptEnded';
      readonly id: AttemptId;
      readonly job: JobName;
      readonly runStamp: Stamp;
      readonly outcome: Exclude<AttemptStateName, 'running'>;
      /** Whether more attempts are stored now than the job's `retention` allows. */
      readonly hasSurplus: boolean;
      /** Whether the job's `retention` deletes attempts by age. */
      readonly hasRetentionAge: boolean;
      readonly node: NodeName;
      readonly attempt: number;
      readonly startedAtNs: WallNs;
      readonly finishedAtNs: WallNs;
      readonly outputBytes: number;
      /** Whether the attempt will be retried. */
      readonly isRetried: boolean;
      /** Only set for the success with which a job has recovered. */
      readonly problem?: string;
      /**
       * Data for notifications about an ephemeral job, because the job itself is deleted after a success. Null if the
       * job isn't ephemeral.
       */
      readonly ephemeral: {
        readonly ownerEmail: string;
        readonly notify: NotifyPolicy | null;
        readonly output: Uint8Array;
        readonly measured: Measurements | undefined;
        readonly ending: Ending | undefined;
      } | null;
      readonly isReported?: true;
    }
  /**
   * The attempt has to be stopped. The dispatcher resends the stop request to the node until the end of the attempt
   * is committed.
   */
  | {
      readonly type: 'attemptStopping';
      readonly id: AttemptId;
      readonly job: JobName;
      readonly runStamp: Stamp;
      readonly reason: StopReason;
    }
  /** A running attempt waits for something else than before. `reason` is empty if it no longer waits. */
  | {
      readonly type: 'attemptWaiting';
      readonly id: AttemptId;
      readonly job: JobName;
      readonly runStamp: Stamp;
      readonly reason: string;
    }
  /**
   * The attempt is no longer tracked, because its job was deleted. If its node reports a result later, the result is
   * acknowledged and discarded.
   */
  | {
      readonly type: 'attemptDropped';
      readonly id: AttemptId;
      readonly job: JobName;
      /** The end of the attempt, if it was still tracked until then. It is no longer stored. */
      readonly end?: DroppedEnd;
      /** Set if its node has returned the call, which now waits again. */
      readonly isReturned?: true;
    }
  | {
      readonly type: 'launchBegan';
      readonly job: JobName;
      readonly runStamp: Stamp;
      readonly cause: Cause;
      readonly scheduledAtMs: WallMs;
      /** Whether it is the run of a heartbeat, which may begin before the scheduler has launched its due time. */
      readonly isPinged?: true;
      /** See `planKeyOf`. */
      readonly planKey?: string;
    }
  /** A waiting attempt is only stored in the record of its planned run, until it is due. */
  | { readonly type: 'workSetAside'; readonly stamp: Stamp }
  /** A due time of a heartbeat is recorded, without a new run. */
  | { readonly type: 'duePassed'; readonly job: JobName }
  /** The node has done its part, but the attempt goes on until the application reports its result. */
  | { readonly type: 'attemptDetached'; readonly id: AttemptId; readonly job: JobName }
  | {
      readonly type: 'launchEnded';
      readonly job: JobName;
      /** See `planKeyOf`. */
      readonly planKey?: string;
      readonly runStamp: Stamp;
      readonly status: JobStatus;
      /** The status of the job before this run. */
      readonly before: string;
      /** How the run ended. Null if none of its attempts was started. */
      readonly result: RunResult | null;
      /**
       * Whether the run had already ended, and a node has now reported that an attempt has succeeded that was recorded
       * as lost.
       */
      readonly isCorrection?: true;
      /** Set for a correction by which a run that had succeeded has failed. */
      readonly isOverturned?: true;
      /** Set for a correction that has brought the error of a lost attempt, or of its retry. */
      readonly hasNewError?: true;
      readonly hadNothingToDo?: true;
      /** Set if the job works again because of this run: the number of failed runs before it. */
      readonly endedFailures?: number;
      /** The attempt that has succeeded after all, if its job was deleted. It is no longer stored. */
      readonly dropped?: AttemptRecord;
      readonly isReported?: true;
    }
  | {
      readonly type: 'launchNoted';
      readonly note: RunNote;
      readonly planKey?: string;
      readonly absentNodes?: readonly NodeName[];
    }
  | { readonly type: 'problemChanged'; readonly id: string }
  /** Problems only store the latest events of each job. This change contains each one. */
  | { readonly type: 'jobEvent'; readonly event: JobEvent }
  /** One of the job's parents has finished, and the job still waits for the others. */
  | {
      readonly type: 'parentEnded';
      readonly job: JobName;
      readonly parent: JobName;
      readonly runStamp: Stamp;
      readonly status: Exclude<JobStatus, ''>;
    };

/**
 * Whether the dispatcher needs this change. For example, it doesn't need to know about new jobs, because they have no
 * runs yet.
 */
export const isWorkChange = (change: Change): boolean =>
  change.type === 'jobSet' ? change.how !== 'created' : !nonWorkChanges.has(change.type);

const nonWorkChanges: ReadonlySet<Change['type']> = new Set([
  'attemptWaiting',
  'launchBegan',
  'duePassed',
  'launchNoted',
  'parentEnded',
  'problemChanged',
  'jobEvent',
  'audited',
  'rolledBack',
  'pauseChanged',
  'bulkChangeBegan',
  'agentChanged',
]);

const lateNs = BigInt(limits.lateNotificationThresholdMs) * 1_000_000n;

/** Whether the attempt is the first attempt of a scheduled run, and started so late that users can be notified. */
export const isLateStart = ({ start }: Extract<Change, { type: 'attemptOpened' }>): boolean =>
  start.cause === 'schedule' &&
  start.attempt === 1 &&
  start.node !== noNode &&
  start.assignedAtNs - wallNsOf(start.scheduledAtMs) > lateNs;

export const isFailedStatus = (status: string): boolean => status === 'failed' || status === 'partially_failed';

/** Whether the job works again because of this run. */
export const isRecovery = ({ endedFailures }: Extract<Change, { type: 'launchEnded' }>): boolean =>
  endedFailures !== undefined;

/**
 * Whether the change can cause a notification: a problem, a recovery, a run that didn't take place, or anything else
 * that the job's `notify` setting requests.
 */
export function isTroubleChange(change: Change): boolean {
  switch (change.type) {
    case 'attemptEnded':
      return change.outcome !== 'success' || change.isReported === true;
    case 'attemptOpened':
      return change.isReported === true;
    case 'launchEnded':
      return (
        isFailedStatus(change.status) ||
        isStoppedResult(change.result) ||
        isRecovery(change) ||
        change.isReported === true
      );
    case 'attemptDropped':
      return change.end !== undefined;
    case 'jobSet':
      return change.schedule.hasAlarm === true;
    default:
      return ['launchNoted', 'problemChanged', 'jobEvent', 'jobRenamed'].includes(change.type);
  }
}

/** Selects changes for subscribers that want to be notified of every start and end. */
export const isRunChange = (change: Change): boolean =>
  change.type === 'attemptEnded' || change.type === 'attemptOpened' || isTroubleChange(change);
