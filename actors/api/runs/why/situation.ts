import type { NodeName, WallMs } from '../../../../src/common/units.ts';
import type { Requester } from '../../../../src/state/access/records.ts';
import type { Pings } from '../../../../src/state/inbound/records.ts';
import type { JobDefinition } from '../../../../src/state/jobs/records.ts';
import type { FullDiskOfLeader } from '../../../../src/state/nodes/full-disks.ts';
import type { SchedulePause } from '../../../../src/state/pauses/records.ts';
import type { HostHold } from '../../../../src/state/runs/calls/refusing-hosts.ts';
import type { LastRun } from '../../../../src/state/runs/explanations/delay-reason.ts';
import type { DueRange } from '../../../../src/state/runs/history/stored-outcomes.ts';
import type { NotDoneRun } from '../../../../src/state/runs/not-done/records.ts';
import type { AttemptRecord, LateStartCause, Run, UnplacedWork } from '../../../../src/state/runs/records.ts';
import type { StoredRun } from '../../../../src/state/runs/runs.ts';
import type { LocalTimes } from '../../../../src/state/schedules/local-time.ts';
import { runStates } from '../run-schemas.ts';

/** The definition of a job that was in force at the requested time. */
export interface DefinitionInForce {
  readonly job: JobDefinition;
  /** Who created or changed it, and when. Null if this isn't stored. */
  readonly by: Requester | null;
  readonly isCreated: boolean;
}

/** Whether a job is due at the requested time according to its schedule, and its nearest due times. */
export interface DueInfo {
  readonly isDue: boolean;
  /** False if the due times can't be computed, because the start of the intervals of `@every` isn't stored. */
  readonly isKnown: boolean;
  /**
   * Why the job isn't due although the time matches its schedule. Null if the job is due, or if the time doesn't match.
   * `label` is the name of the day in the calendar.
   */
  readonly leftOut:
    | { readonly type: 'calendar'; readonly calendar: string; readonly label: string }
    | { readonly type: 'clock_change' }
    | { readonly type: 'hours'; readonly hours: string }
    | null;
  /** Who last changed the job, and when, if it would have been due at this time without that change. Otherwise null. */
  readonly changedBy: Requester | null;
  /** The nearest due times, according to the definitions at those times. Null if there are none. */
  readonly previousMs: WallMs | null;
  readonly nextMs: WallMs | null;
}

/** Everything that is known about a job at the requested time. */
export interface Situation {
  readonly atMs: WallMs;
  readonly nowMs: WallMs;
  readonly times: LocalTimes;
  /** Formats times in the time zone of the job, to which its schedule and its calendars refer. */
  readonly jobTimes: LocalTimes;
  /** The definition of the job at the requested time. Null if the job didn't exist yet. */
  readonly definition: DefinitionInForce | null;
  /** Who created the job, if it was created after the requested time. Otherwise null. */
  readonly createdLater: Requester | null;
  /** Who disabled the job before the requested time. Null if it was enabled, or if this isn't stored. */
  readonly disabledBy: Requester | null;
  /** Who deleted the job. Null if it exists. */
  readonly deleted: Requester | null;
  /** Why the job was disabled automatically. Null if it wasn't. */
  readonly quarantine: string | null;
  readonly due: DueInfo;
  /** The stored outcome of the due time. Null if there is none. */
  readonly outcome: DueRange | null;
  /** What the run had to wait for. Null if it didn't have to wait. */
  readonly waitedFor: LateStartCause | null;
  /** The run itself. Null if there was none, or if retention has deleted it. */
  readonly record: Run | null;
  /** The attempts of the run, in the order of their attempts. */
  readonly runs: readonly AttemptRecord[];
  /** See `describeLateResult`. */
  readonly lateResult: string;
  /** The latest run that has repeated this one, in a rerun or backfill. Null if there is none. */
  readonly repetition: StoredRun | null;
  /** Set if the work of that time is still missing. */
  readonly notDone: NotDoneRun | null;
  /** Set if the run was missed during a known outage, such as `no server from 03:10 to 03:25`. */
  readonly outage?: string | undefined;
  /** The attempts of the run that haven't started. */
  readonly waiting: readonly UnplacedWork[];
  /** Attempts of other runs of the job that were active at the requested time. */
  readonly others: readonly AttemptRecord[];
  /** The median duration of successful runs. Null if none are stored. */
  readonly usualMs: number | null;
  /** Pauses that apply to the job at the requested time. Pauses that have ended are not stored. */
  readonly pauses: readonly SchedulePause[];
  /** Whether the job runs once when these pauses end. */
  readonly runsAfterPause: boolean;
  /** Number of failures because of which the schedule is paused now (`pause_after_failures`). Null if it isn't. */
  readonly pausedAfterFailures: number | null;
  /** Whether a user has skipped the run for this time: the next due time, or the run after a pause. */
  readonly isSkipped: boolean;
  /** When the current hours of the job would let a run start that is due at `atMs`. */
  readonly startsMs: WallMs;
  /** Whether a user has removed the work of this time from the list of what is not done. */
  readonly isDismissed: boolean;
  /** The latest run of each parent job before the requested time. */
  readonly parents: readonly ParentSituation[];
  /**
   * Why the parents haven't triggered the job since it last ran, such as `import failed at 02:14`. This can be a job further
   * up the chain. Empty if no reason is known.
   */
  readonly parentDelay: string;
  /** If the job was blocked at that time: what has happened to the job at which the chain stopped. Otherwise empty. */
  readonly blockage: string;
  /** Whether a delivery that had arrived by the requested time still waits at this job. */
  readonly holdsDelivery: boolean;
  /** Parents for which the job still waits. */
  readonly awaitedParents: readonly string[];
  /** Why no node can run the job now. Null if one can. */
  readonly nodeProblem: string | null;
  /** Compares the job's tags with all nodes. This is slow in a large fleet, so a brief explanation doesn't call it. */
  readonly matchNodes: () => NodeMatches;
  readonly isRemoved: (node: NodeName) => boolean;
  /** The nodes that are offline now, but are expected to return. */
  readonly offline: ReadonlySet<NodeName>;
  /** Maximum number of concurrent attempts in the pool of the job. Null if there is no limit. */
  readonly poolSize: number | null;
  /** Set if runs of the job wait for a host that refuses calls. */
  readonly hold?: HostHold | undefined;
  readonly poolRate?: string | undefined;
  readonly leaderlessSinceMs: WallMs | null;
  readonly fullDisk: FullDiskOfLeader | null;
  /** Only for an instance, which can be younger than its job. */
  readonly onNodeSinceMs?: WallMs | undefined;
  /** Undefined if the job was deleted. */
  readonly pings: Pings | undefined;
}

/** Everything that is known about one stored run. */
export type RunSituation = Situation & { readonly record: Run };

export const factKinds = [
  'deleted',
  'definition',
  'disabled',
  'period',
  'calendar',
  'clock_change',
  'pause',
  'overlap',
  'limit',
  'nodes',
  'leader',
  'parent',
  'request',
  'run',
  'previous',
  'next',
] as const;
export type FactKind = (typeof factKinds)[number];

export interface Fact {
  readonly kind: FactKind;
  readonly text: string;
  /** When this happened or took effect. Null if that isn't known. */
  readonly atMs: WallMs | null;
  /** The attempt that the fact is about. */
  readonly run?: AttemptRecord | null;
  /** How a run ended, if the fact is about its end. */
  readonly outcome?: WhyOutcome | null;
  /** The definition that the fact is about. */
  readonly definition?: DefinitionInForce;
}

/** What happened to the job at the requested time. */
export const whyOutcomes = [...runStates, 'upcoming', 'not_due', 'not_stored'] as const;
export type WhyOutcome = (typeof whyOutcomes)[number];

/** The answer in one sentence, and the kind of the fact that explains it. */
export interface Verdict {
  readonly outcome: WhyOutcome;
  readonly answer: string;
  readonly decidedBy: FactKind;
}

/** Another time at which the job was due or ran. */
export interface Neighbour extends Verdict {
  readonly atMs: WallMs;
  /**
   * An attempt that is still running or, if there is none, the last one. Null if the run had no attempt, or if its
   * attempts are no longer stored.
   */
  readonly run: AttemptRecord | null;
}

export interface Explanation extends Verdict {
  /** The reason for the answer in more detail. Empty if the answer says everything. */
  readonly detail: string;
  /** In chronological order. */
  readonly facts: readonly Fact[];
}

export interface ParentSituation extends LastRun {
  /** Set if the parent didn't run in the cycle that was blocked: the time of this cycle. */
  readonly absentMs?: WallMs;
}

export interface NodeMatches {
  /**
   * The number of nodes with the tags of the job, and how many of them were live at the requested time. Null if this is
   * no longer known.
   */
  readonly nodes: {
    readonly live: number;
    readonly all: number;
    readonly tags: readonly string[];
    readonly offline: readonly NodeName[];
  } | null;
  /** Describes a node that doesn't run the job only because a tag differs in upper and lower case. Null if there is none. */
  readonly caseMismatch: string | null;
  /** A sentence for each exclusion in the job's tags that leaves out nodes. */
  readonly exclusions: readonly string[];
}
