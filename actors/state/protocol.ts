import type { LogIndex } from '../../src/common/units.ts';
import type { Ref, Replies } from '../../src/runtime/types.ts';
import type { EncodedChanges } from '../../src/state/machine/change-messages.ts';
import type { Change } from '../../src/state/machine/changes.ts';
import type { CommandResult } from '../../src/state/machine/command-results.ts';
import type { LeadershipEvent, LogEvent, LogRefusal, SnapshotQuestion } from '../log/protocol.ts';

/** Messages that the `state` actor accepts. */
export type StateCommand = AppliedCommand | SnapshotCommand;

/** Messages for the `Applier`. */
export type AppliedCommand = LogEvent | LeadershipEvent | LogRefusal | WatchState | AwaitApplied;

/**
 * Requests a reply when the entry `index` has been applied. By then, subscribers on the thread of the requester have
 * received all changes up to that entry.
 */
type AwaitApplied = { readonly type: 'awaitApplied'; readonly index: LogIndex } & Replies<null>;

/** Requests for transferring the state from one server to another. */
type SnapshotCommand =
  /**
   * Sent by the `log` actor when it has deleted entries that this server has not applied yet. `from` is a server with a
   * later state, or null if none is known yet.
   */
  | { readonly type: 'fetchSnapshot'; readonly from: Ref<SnapshotQuestion> | null }
  /**
   * Sent by a log in etcd when it has read and stored the whole snapshot `id`. The state can close this snapshot,
   * because the log will need a newer one next time.
   */
  | { readonly type: 'closeSnapshot'; readonly id: string }
  /** Requests a `MeasuredPart` for the next records after this key. */
  | { readonly type: 'measureState'; readonly after: Uint8Array }
  | ({ readonly type: 'readOrigin' } & Replies<OriginReply>)
  | SnapshotQuestion;

export interface OriginReply {
  /** See `StateMeta`. */
  readonly origin: number | null;
}

/** Subscribes to changes of the state. The reply `following` contains the last entry that is in the store. */
export type WatchState =
  | {
      readonly type: 'watchState';
      readonly watcher: Ref<StateEvent>;
      /**
       * Which changes to send: changes of schedules and histories (`schedules`), of work on nodes (`work`), of failures
       * that users are notified about (`troubles`), of all runs (`runs`), or of outbound agents (`agents`). If this is
       * absent, all changes are sent. No message is sent for a batch without matching changes, unless a new term begins
       * in it.
       */
      readonly of?: 'schedules' | 'work' | 'troubles' | 'runs' | 'agents';
    }
  /** Sends all changes in a short form, with the names of the changed jobs. */
  | { readonly type: 'watchState'; readonly watcher: Ref<StateTextEvent>; readonly of: 'texts' };

export type StateEvent = StateFollowing | StateChanged;

/** Sent to subscribers that have requested changes in the short form (`texts`). */
export type StateTextEvent = StateFollowing | StateTextsChanged;

export interface StateFollowing {
  readonly type: 'following';
  readonly appliedIndex: LogIndex;
}

/**
 * One batch of changes, which is already visible in the store. `after` is the last entry that the subscriber was
 * notified about. If the subscriber only knows entries before `after`, it has missed changes, and must read the store
 * again.
 */
export interface StateChanged {
  readonly type: 'changed';
  readonly after: LogIndex;
  readonly appliedIndex: LogIndex;
  readonly changes: readonly Change[];
}

/** Like `StateChanged`, in the short form for subscribers of `texts`. */
export interface StateTextsChanged {
  readonly type: 'stateTold';
  readonly after: LogIndex;
  readonly appliedIndex: LogIndex;
  readonly changes: readonly EncodedChanges[];
  /** JSON array with the names of all jobs that were written or deleted. */
  readonly jobs: string;
  /** The IDs of the problems that have changed. */
  readonly problems: readonly string[];
  /** The number of attempts that these changes have started. */
  readonly startedAttempts: number;
}

/**
 * Sent to the actor of this node that proposed or requested a command. The command is committed, and its changes are
 * visible.
 */
export interface ProposalApplied {
  readonly type: 'proposalApplied';
  /** The epoch of the proposer, which changes with each restart. */
  readonly epoch: number;
  readonly sequence: number;
  readonly index: LogIndex;
  readonly result: CommandResult;
}

/** The size that some records would have in a snapshot. */
export interface MeasuredPart {
  readonly bytes: number;
  /** The key of the last of these records. Null at the end of the state. */
  readonly last: Uint8Array | null;
  /** The last entry whose changes were stored. */
  readonly index: LogIndex;
}
