import type { AttemptId, JobName, NodeName } from '../../src/common/units.ts';
import type { Ref, Replies } from '../../src/runtime/types.ts';
import type { Origin } from '../../src/state/machine/command-results.ts';
import type { BusyAttempt, ManualRun, OutputPart, RefusingNode } from '../../src/state/runs/attempts/node-messages.ts';
import type { MissedItem } from '../../src/state/runs/command-fields.ts';
import type { JobsWithDuePlans } from '../../src/state/runs/planned/due-plans.ts';
import type { DueLaunch } from '../../src/state/schedules/schedule-changes.ts';
import type { ExecutorEvent } from '../executor/protocol.ts';
import type { LeadershipEvent, LogRefusal } from '../log/protocol.ts';
import type { MembersEvent } from '../membership/protocol.ts';
import type { ProcessorEvent } from '../processor/protocol.ts';
import type { ProposalApplied, StateEvent } from '../state/protocol.ts';
import type { LinkEvent } from '../transport/protocol.ts';
import type { TakeOverReport } from './take-over.ts';

/** Messages that `dispatcher` accepts. */
export type DispatcherCommand =
  /** From `scheduler`: launches that are due, and due times that were missed. */
  | { readonly type: 'due'; readonly launches: readonly DueLaunch[]; readonly missed: readonly MissedItem[] }
  | ({ readonly type: 'plansDue' } & JobsWithDuePlans)
  /**
   * From the server that received the request to run a job. The dispatcher proposes the command with that server's
   * `origin`, so that the server recognises the result in its own copy of the state. Only refusals are sent back as
   * messages.
   */
  | ({ readonly type: 'runByHand'; readonly origin: Origin } & ManualRun)
  /** This cluster was restored from a backup of the cluster `clusterId`, and takes over its agents. */
  | ({ readonly type: 'takeOver'; readonly clusterId: string } & Replies<TakeOverReport>)
  | ({ readonly type: 'listBusy' } & Replies<readonly BusyAttempt[]>)
  | ({ readonly type: 'listRefusing' } & Replies<readonly RefusingNode[]>)
  /** The configuration was reloaded. */
  | { readonly type: 'useResultsUrl'; readonly url: string }
  | OutputSubscription
  | LeadershipEvent
  | StateEvent
  | MembersEvent
  | LinkEvent
  | ProposalApplied
  | LogRefusal
  | ExecutorEvent
  | ProcessorEvent;

/**
 * Subscriptions to the output of running attempts. They end when they are cancelled, or when the subscriber or the
 * dispatcher restarts.
 */
export type OutputSubscription =
  /** Subscribes to one attempt. The subscriber receives the output so far, and then all new output. */
  | { readonly type: 'followOutput'; readonly id: AttemptId; readonly watcher: Ref<OutputEvent> }
  | { readonly type: 'unfollowOutput'; readonly id: AttemptId; readonly watcher: Ref<OutputEvent> }
  /** Subscribes to the new output of all attempts. If `isWanted` is false, ends this subscription. */
  | { readonly type: 'followAllOutput'; readonly isWanted: boolean; readonly watcher: Ref<OutputEvent> };

export type OutputEvent = Omit<OutputPart, 'type'> & {
  readonly type: 'outputArrived';
  readonly job: JobName;
  readonly node: NodeName;
};
