import type { StringMap } from '../../common/string-map.ts';
import type { Instant, JobName, NodeName, Stamp, WallMs } from '../../common/units.ts';
import { stamp, wallMs } from '../../common/units.ts';
import {
  amount,
  count,
  flag,
  instant,
  later,
  listOf,
  long,
  nullable,
  record,
  retired,
  type StaticFields,
  text,
} from '../../encoding/shapes.ts';
import type { CalendarRule } from '../../schedule/calendars.ts';
import type { ClockChangeRule } from '../../schedule/zone-table.ts';
import type { NotifyPolicy } from '../notifications/notify-policy.ts';
import { notDoneSummary } from '../runs/not-done/records.ts';
import type { endedStatuses } from '../runs/records.ts';
import { decision } from '../runs/verdict/records.ts';
import { recordedRange } from '../schedules/time-range.ts';
import { formerZones } from '../settings/former-zones.ts';

/**
 * What to do with due times that were missed, for example during an outage (guarantee P1). `window`: how long after its
 * due time a missed run may still start. This is a Go duration, as written by the user.
 */
export interface CatchupPolicy {
  readonly policy: 'skip' | 'once' | 'all';
  readonly window: string;
  readonly cap: number;
}

/** When to retry a failed attempt. Both durations are Go durations of at least 1 ms, as written by the user. */
export interface RetryPolicy {
  /** Delay before the first retry. */
  readonly interval: string;
  /** Factor by which the delay increases after each retry. With 1, all delays are the same. */
  readonly backoff: number;
  readonly maxInterval: string;
  /** Whether to prefer a different node than for the previous attempt. */
  readonly elsewhere?: boolean;
}

/** How to choose nodes if more match the job's tags than are needed. */
export const placementRules = ['least_loaded', 'round_robin', 'sticky', 'parent'] as const;
export type PlacementRule = (typeof placementRules)[number];

/** Which runs start first if nodes or pools are full. */
export const priorities = ['high', 'normal', 'low'] as const;
export type Priority = (typeof priorities)[number];

/** How much of a job's history is stored. Running attempts are never deleted. */
export interface RetentionPolicy {
  readonly count: number;
  /** A Go duration, as written by the user. Null if attempts are retained regardless of age. */
  readonly age: string | null;
}

/** A parameter that can have a different value in each run. */
export interface JobParameter {
  readonly name: string;
  /** The default value. Null for an empty string. */
  readonly default: string | null;
  /** The allowed values. Null if any value is allowed. */
  readonly choices: readonly string[] | null;
  readonly help: string | null;
  /** Whether an empty value is rejected. */
  readonly required?: boolean;
}

/** Which results of a parent trigger the job. */
export const awaitedEnds = ['success', 'failure', 'end'] as const;
export const afterRules = ['all', 'any'] as const;

/** Triggers a job when other jobs finish. */
export interface AfterRule {
  /** Names of the parents, without duplicates. The first one is also stored as `parentJob`. */
  readonly jobs: readonly string[];
  readonly when: (typeof afterRules)[number];
  readonly on: (typeof awaitedEnds)[number];
  /**
   * How long the result of a finished parent is valid while the job waits for the others. A Go duration, as written by
   * the user.
   */
  readonly within: string;
  /** By parent: a Go duration that is added to the due time of the leader, before the closest one of that parent is chosen. */
  readonly offsets?: StringMap | null;
}

/** How a job is started if it runs on several nodes. */
export interface RolloutPolicy {
  /** Maximum number of nodes that run the job at the same time. */
  readonly atOnce: number;
  /** After this number of failed nodes, the job doesn't start on any other node. Null to run it on all of them. */
  readonly stopAfter: number | null;
  /** The same as shares of the nodes of a run. The larger number applies for `atOnce`, and the smaller for `stopAfter`. */
  readonly atOncePercent?: number | null;
  readonly stopAfterPercent?: number | null;
}

/** A job that runs elsewhere, and reports with pings. Both durations are Go durations, as written by the user. */
export interface Heartbeat {
  /** How far from its due time a run may begin. */
  readonly grace: string;
  /** How long a run may take after its start ping. */
  readonly timeout: string;
  readonly postOnly?: boolean;
  readonly successCodes?: readonly string[] | null;
}

/** How senders of webhooks prove who they are. With `url`, the secret in the URL is enough. */
export const triggerSenders = ['github', 'gitlab', 'stripe', 'standard', 'token', 'url'] as const;

/** Starts a job when a webhook arrives. */
export interface Trigger {
  readonly from: (typeof triggerSenders)[number];
  /** The name of a secret. */
  readonly secret: string | null;
  /** The values that a delivery must have, by their paths. */
  readonly when: StringMap | null;
  /** The paths of the values that become parameters, by the names of these. */
  readonly params: StringMap | null;
}

/** The part of a job that users define. Empty maps are stored as null, because Dkron's API returns null for them. */
export interface JobDefinition {
  readonly name: JobName;
  readonly displayname: string;
  readonly timezone: string;
  readonly schedule: string;
  readonly owner: string;
  readonly ownerEmail: string;
  readonly disabled: boolean;
  readonly tags: StringMap | null;
  readonly metadata: StringMap | null;
  readonly retries: number;
  readonly parentJob: string;
  readonly processors: Readonly<Record<string, StringMap>> | null;
  /** `allow`, `forbid`, `replace` or `queue`. Restored jobs may have an empty value, which means `allow`. */
  readonly concurrency: string;
  readonly executor: string;
  readonly executorConfig: StringMap | null;
  readonly ephemeral: boolean;
  readonly startsAt: Instant | null;
  readonly expiresAt: Instant | null;
  /**
   * What to do with missed due times. By default (null), all that were missed in the last 60 s are launched, but at
   * most 100.
   */
  readonly catchup: CatchupPolicy | null;
  /** What to do if an attempt's node fails. Null for the default, `record`. */
  readonly onLost: 'record' | 'rerun' | null;
  /** With `queue`, the number of runs that may wait. Defaults to 1 if it is null. */
  readonly queueLimit: number | null;
  /** Maximum number of concurrent attempts of the job. Null for no limit. */
  readonly maxExecutions: number | null;
  /** When failed attempts are retried. Null for the same delays as in Dkron. */
  readonly retry: RetryPolicy | null;
  /** How many attempts are stored. By default (null), the latest `runLimits.attemptsPerJob`. */
  readonly retention: RetentionPolicy | null;
  /** Notifications about this job. Null if only `ownerEmail` or the settings of the cluster apply. */
  readonly notify: NotifyPolicy | null;
  /** How nodes are chosen. Null if they are chosen at random. */
  readonly placement: PlacementRule | null;
  /** Jobs in a pool share a limit on concurrent attempts. Null if the job has no pool. */
  readonly pool: string | null;
  /** Null for the default rule of the cluster. */
  readonly clockChange: ClockChangeRule | null;
  /** Calendars that restrict the job's due times. Null if there are none. */
  readonly calendars: CalendarRule | null;
  /** Parameters of the job's runs. Null if there are none. */
  readonly params: readonly JobParameter[] | null;
  /** Maps environment variables to the names of the secrets that they contain. */
  readonly envSecrets: StringMap | null;
  /** The jobs that trigger this one, and when. Null if it is triggered by its `parentJob` or not at all. */
  readonly after: AfterRule | null;
  /** How a run proceeds on several nodes. Null if it starts on all of them at the same time. */
  readonly rollout: RolloutPolicy | null;
  /** After this number of failed runs in a row, the schedule is paused. Null for never. */
  readonly pauseAfterFailures: number | null;
  /** Null for `normal`. */
  readonly priority: Priority | null;
  /** A Go duration that limits all attempts of a run on a node together. */
  readonly runTimeout: string | null;
  readonly heartbeat: Heartbeat | null;
  readonly trigger: Trigger | null;
  /** Whether a later run makes earlier ones unnecessary. Null if the owner of the job hasn't decided this. */
  readonly latestOnly: boolean | null;
  /** Whether each matching node has its own job. See `src/state/jobs/instances`. */
  readonly perNode: boolean | null;
  readonly hours: string | null;
  /** Null if an admin has saved the job. See `allow-lists.ts`. */
  readonly savedByOperator: boolean | null;
}

/** Whether the schedule is paused because of failed runs. It continues after a success. */
export const isPausedByFailures = ({
  pauseAfterFailures,
  failuresInRow,
}: Pick<JobRecord, 'pauseAfterFailures' | 'failuresInRow'>): boolean =>
  pauseAfterFailures !== null && failuresInRow >= pauseAfterFailures;

/**
 * A job as submitted by a client. As in Dkron, it may include computed fields, which are merged with the stored ones.
 */
export interface SubmittedJob extends JobDefinition {
  /** The same as `name`. It is only returned in the response to the create request, and never stored. */
  readonly id: string;
  readonly successCount: number;
  readonly errorCount: number;
  readonly lastSuccess: Instant | null;
  readonly lastError: Instant | null;
  readonly status: string;
  readonly next: Instant;
  readonly dependentJobs: readonly string[] | null;
}

export type JobStatus = '' | (typeof endedStatuses)[number];

/** What the server stores with a job's definition. It only changes when somebody edits the job or its children. */
export const serverSettings = {
  /**
   * Only due times after this time and after `highWaterMs` are launched. Set when the job is created or enabled, and
   * when its schedule changes.
   */
  effectiveFromMs: amount<WallMs>(),
  /**
   * Increases when `schedule`, `timezone` or `starts_at` change. Launches that were planned for an earlier revision are
   * ignored.
   */
  scheduleRevision: amount(),
  /**
   * After the job was moved to a later time, due times up to this one are skipped, because the job has already run at
   * their former times. 0 if the schedule was last changed in another way.
   */
  movedUntilMs: amount<WallMs>(),
  dependentJobs: nullable(listOf(text())),
  /**
   * Describes the inconsistency in this record because of which the job was disabled automatically (guarantee P6). Null
   * if there is none.
   */
  quarantine: nullable(text()),
};
export type ServerSettings = StaticFields<typeof serverSettings>;

export interface JobSettings extends JobDefinition, ServerSettings {}

/**
 * The definition as the API has encoded it for the log. The state stores these bytes instead of encoding the job again.
 * Undefined for jobs that were changed in another way.
 */
export interface EncodedDefinition {
  readonly encodedDefinition?: Uint8Array | undefined;
}

const noStamp = stamp(0n);

/** The progress that earlier releases and backups don't contain. It is derived from the stored runs. */
export const derivedProgress = {
  latestRun: noStamp,
  lastDone: null,
  failure: null,
  notDone: null,
  blocked: null,
  waitsFor: null,
  latestOtherRun: noStamp,
  oldestOpenRun: noStamp,
  heldDeliveries: 0,
  replacedInRow: 0,
  lastDisabled: null,
  lastDecision: null,
  excusedUntilMs: wallMs(0),
  returnedMs: wallMs(0),
  formerZones: null,
} as const;

/** What changes when a job runs. */
export const progressFields = {
  /**
   * The next planned run, as returned by the API; `ZERO_INSTANT` for never. Only for display: the scheduler computes
   * due times from the schedule.
   */
  next: instant,
  /** The latest due time that was launched, skipped or recorded as missed. 0 if there is none. */
  highWaterMs: amount<WallMs>(),
  /** Normally a `JobStatus`. While it is empty, clients can set it to any text. */
  status: text(),
  successCount: amount(),
  errorCount: amount(),
  lastSuccess: nullable(instant),
  lastError: nullable(instant),
  /** Number of unfinished runs. With `concurrency: forbid`, a due job is skipped if there are any. */
  openRuns: amount(),
  /** Number of stored attempts. Counted here so that retention doesn't have to scan them. */
  attemptsKept: amount(),
  /** Number of running attempts. Retention never deletes these. */
  attemptsRunning: amount(),
  notesKept: amount(),
  /** Number of failed runs since the job last worked, or since a user resumed it. */
  failuresInRow: amount(),
  /** Number of unfinished runs that wait for other runs to finish (`queue` and `replace`). */
  runsWaiting: amount(),
  /**
   * Number of attempts that wait for the job's `maxExecutions`, for capacity of their node, and for capacity of their
   * pool.
   */
  attemptsWaiting: amount(),
  attemptsWaitingForNode: amount(),
  attemptsWaitingForPool: amount(),
  /**
   * Ranges of due times after `highWaterMs` that were already launched or skipped while the clock was ahead. They are
   * in chronological order. There are almost always none.
   */
  recordedAhead: listOf(recordedRange),
  parentEnds: retired([]),
  /** Whether a user has skipped the next due time, whichever time that is when the schedule changes. */
  skipsNext: flag,
  /**
   * The time from which the intervals of `@every` are counted (guarantee P8). Normally, this is when the schedule was
   * last changed. For a schedule with `after the last run`, it is when the last run ended.
   */
  anchorMs: amount<WallMs>(),
  /** The latest run that has started on a node, apart from trials and runs on some of the job's nodes. 0 if there is none. */
  latestRun: later(long<Stamp>(), noStamp),
  /**
   * The success for the latest time, and when it ended. `realForMs`: the latest time for which the job had something to
   * do, and did it. `wholeMs`: the time for `${run.last_success}`, unless it is `forMs`.
   */
  lastDone: later(
    record({
      forMs: amount<WallMs>(),
      atMs: amount<WallMs>(),
      realForMs: amount<WallMs>(),
      wholeMs: later(amount<WallMs>()),
    }),
    null,
  ),
  /**
   * Null while the job works. `forMs`: the latest time for which it has failed since. `runStamp`: the last
   * run that has failed, or 0. `node`: set if only runs that a
   * user has started on this one node have failed.
   */
  failure: later(
    record({
      forMs: amount<WallMs>(),
      sinceMs: amount<WallMs>(),
      runStamp: long<Stamp>(),
      node: later(text<NodeName>()),
      /** Only if a user has reset `failuresInRow` since: its highest value before. */
      mostInRow: later(count()),
    }),
    null,
  ),
  /** Null if all work was done. */
  notDone: later(notDoneSummary, null),
  /** Set if the job couldn't start in its latest cycle. `parents`: the positions of those that have not succeeded. */
  blocked: later(record({ forMs: amount<WallMs>(), parents: listOf(count()) }), null),
  /** Set if some parents have the required results. `parents`: the positions of the others. */
  waitsFor: later(record({ parents: listOf(count()), sinceMs: amount<WallMs>() }), null),
  /** No unfinished run has an earlier stamp, so that they can be found without reading all stored runs. */
  oldestOpenRun: later(long<Stamp>(), noStamp),
  /** The latest trial, or run on some of the job's nodes. */
  latestOtherRun: later(long<Stamp>(), noStamp),
  /** Number of deliveries that wait without a run. */
  heldDeliveries: later(amount(), 0),
  /** Number of runs for due times that were replaced since one last ended by itself. */
  replacedInRow: later(count(), 0),
  /** The latest period in which the job was disabled. `untilMs` is 0 while it lasts. */
  lastDisabled: later(record({ fromMs: amount<WallMs>(), untilMs: amount<WallMs>() }), null),
  /** The decision for the latest time, even if a later success has followed it. */
  lastDecision: later(decision, null),
  /** Work up to this time needs no evidence of its own, for example because it was skipped for an overlap. */
  excusedUntilMs: later(amount<WallMs>(), wallMs(0)),
  /** When a restore or an undo has brought the job back. 0 if none has. */
  returnedMs: later(amount<WallMs>(), wallMs(0)),
  formerZones: later(formerZones, null),
};
export type Progress = StaticFields<typeof progressFields>;

/** A job with its progress. They are stored separately, because each run changes the progress. */
export interface JobRecord extends JobSettings, Progress {}
