import type { AttemptId, Epoch, MonoMs, NodeName, Stamp, Term, WallMs, WallNs } from '../../../src/common/units.ts';
import type { AttemptStart, Change, PlacementWish } from '../../../src/state/machine/changes.ts';
import type { Origin } from '../../../src/state/machine/command-results.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import type { Handover } from '../../../src/state/nodes/records.ts';
import type { FinishedWork, ManualRun, RefusedAttach } from '../../../src/state/runs/attempts/node-messages.ts';
import type { HostHold } from '../../../src/state/runs/calls/refusing-hosts.ts';
import type { Rollback, StopReason } from '../../../src/state/runs/records.ts';
import type { UntaggedRule } from '../../../src/state/settings/records.ts';
import type { RefusalReason } from '../../log/protocol.ts';

/** A command for the log. `origin` is that of the request if the command starts a manual run, otherwise null. */
export interface Proposal {
  readonly command: Command;
  readonly origin: Origin | null;
}

/**
 * An action that the actor must perform for the core. Actions are performed in the order in which they are returned.
 * The outcome of a proposal is passed to `proposalEnded`.
 */
export type Effect =
  /** `canWait`: nobody waits for the command on a follower. */
  | ({ readonly type: 'propose'; readonly proposal: number; readonly canWait?: boolean } & Proposal)
  | { readonly type: 'attach'; readonly node: NodeName; readonly term: Term }
  /** A node refuses to follow this leader, for a reason that it hasn't given before. */
  | { readonly type: 'attachRefused' | 'termNotBelieved'; readonly refusal: RefusedAttach }
  /** A node is connected but has not responded to repeated requests for its report. */
  | { readonly type: 'notReporting'; readonly node: NodeName }
  /** Nodes have followed a leader of this term, so this server must win an election with a higher one. */
  | { readonly type: 'raiseTerm'; readonly term: Term }
  | { readonly type: 'start'; readonly node: NodeName; readonly term: Term; readonly start: AttemptStart }
  | { readonly type: 'stopExecution'; readonly node: NodeName; readonly id: AttemptId; readonly reason: StopReason }
  | { readonly type: 'acknowledgeEnds'; readonly node: NodeName; readonly ids: readonly AttemptId[] }
  /**
   * Renews the node's lease. `sentAtMs` is copied from the node's request. `lastStamp` is the highest stamp used so
   * far.
   */
  | {
      readonly type: 'grantLease';
      readonly node: NodeName;
      readonly epoch: Epoch;
      readonly sentAtMs: MonoMs;
      readonly lastStamp?: Stamp;
      readonly handoverMs?: number;
      readonly isEndless?: boolean;
    }
  /** `inputRead` must be called for each of these nodes when all messages that it has delivered have been handled. */
  | { readonly type: 'readInput'; readonly nodes: readonly NodeName[]; readonly atMs: number }
  /** The node's lease has expired. The node must not begin any of these attempts that it hasn't started yet. */
  | { readonly type: 'giveUp'; readonly node: NodeName; readonly ids: readonly AttemptId[] }
  /** The node must no longer watch these runs outside of the nodes, because another node does. */
  | { readonly type: 'stopWatching'; readonly node: NodeName; readonly ids: readonly AttemptId[] }
  | { readonly type: 'process'; readonly start: AttemptStart; readonly finished: FinishedWork }
  /**
   * The request for a manual run is over. `refusal` is only set if the command can't reach the state machine. If the
   * state machine refuses it, the requester sees that in its own copy of the state. If the outcome is unknown, the
   * requester repeats its request.
   */
  | { readonly type: 'requestEnded'; readonly origin: Origin; readonly refusal: RefusalReason | null };

export interface CheckedRefusal extends RefusedAttach {
  /** True if an outbound agent has no receipt for its term. */
  readonly isUnproven?: boolean;
}

/** Which launches the dispatcher currently accepts from the scheduler. */
export interface DueWanted {
  /**
   * The term of this leader, or null if no due launches are accepted, for example while all nodes are shutting down.
   */
  readonly term: Term | null;
}

/** What the state and the log contain when a leader begins. */
export interface InitialState {
  readonly open: readonly AttemptStart[];
  readonly work: readonly WaitingWorkInput[];
  /** The nodes that may not start new attempts. */
  readonly cordoned: readonly NodeName[];
  /** The absences that earlier leaders have recorded. None by default. */
  readonly handovers?: readonly Handover[];
  readonly holds?: readonly HostHold[];
  /** The nodes that may have a lease without an end. None by default. */
  readonly endlessLeases?: readonly NodeName[];
  readonly untagged: UntaggedRule;
  readonly lastStamp: Stamp;
  readonly rollback: Rollback | null;
  /** When this server started. Null if the cluster had no jobs by then, so that it can't have lost any launches. */
  readonly gapUntilMs: WallMs | null;
  /** True if the log was restored from an old copy. */
  readonly isOldCopy: boolean;
}

/** An attempt that is open in the state, with what the dispatcher knows about it. */
export interface OpenAttempt {
  /** The data that a node needs to start the attempt. Changes only if the attempt is asked to stop. */
  start: AttemptStart;
  /** `starting`: the node hasn't acknowledged the start message. `ending`: the end is being processed or recorded. */
  phase: 'starting' | 'running' | 'ending';
  /** The host that an HTTP job calls. Undefined for other executors. */
  readonly host: string | undefined;
  /** False if this leader opened the attempt and has never sent the start message, so that it can't have run. */
  isPossiblySent: boolean;
  /**
   * If the node restarted before it had started the attempt, this is the epoch of its new process, which will start
   * the attempt. Otherwise null.
   */
  reassignedEpoch: Epoch | null;
  sentAtMs: MonoMs | null;
  /** When the start message was first sent. Null if no acknowledgement is expected. */
  firstSentAtMs: MonoMs | null;
  /** When the lease of the attempt began, in ms of the time that the leader was awake (see `Leases`). */
  leasedAtMs: number;
  /** True while the start waits for its turn in `StartWindow`. Its lease only begins afterwards. */
  isHeld: boolean;
  /** When the stop request was last sent. Null if it was never sent, or if the node is not connected. */
  stopSentAtMs: MonoMs | null;
  startedAtNs: WallNs;
  /**
   * When a run outside of the nodes (`runsOutsideNodes`) has begun, if another node or process watches it now than at
   * that time. Otherwise null.
   */
  begunAtNs: WallNs | null;
  latestOutput: Uint8Array;
  /** The result that the node reported, while the job's processors handle the output. Null before and after that. */
  ended: FinishedWork | null;
  /**
   * True if the node restarted during this attempt. The node repeats its report until the end of the attempt is
   * committed.
   */
  isInterrupted: boolean;
  /** True if the state has recorded the attempt as lost, and its node has returned with it. */
  isRecordedLost: boolean;
  /** True while the attempt keeps its slot, although the lease of its node has expired. */
  isUnheard: boolean;
}

/** The part of the state that the core reads. */
export type StoredRuns = Pick<StateReader, 'job' | 'get' | 'scan' | 'single' | 'attempt' | 'attemptsByRun'>;

/** Work that has no node yet, with the job settings that are needed to choose one. */
export type WaitingWorkInput = Omit<Extract<Change, { type: 'workOpened' }>, 'type'>;

/** A request to run a job now. It ends with the effect `requestEnded`. */
export interface RunRequest extends ManualRun, PlacementWish {
  readonly origin: Origin;
}

export type NodeRequest = Pick<RunRequest, 'name' | 'tags' | 'placement'> & { readonly host?: string | undefined };
