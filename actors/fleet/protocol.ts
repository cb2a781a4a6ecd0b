import type { NodeName, WallMs } from '../../src/common/units.ts';
import type { KnownLine, MovedLines, RequestedJobs } from '../../src/importers/crontab/reported-lines.ts';
import type { Ref, Replies } from '../../src/runtime/types.ts';
import type { CrontabSwitch } from '../../src/state/crontabs/crontab-switches.ts';
import type { CrontabsReply } from '../crontabs/protocol.ts';
import type { ProposalOutcome } from '../log/client.ts';
import type { LeadershipEvent, LogRefusal } from '../log/protocol.ts';
import type { MembersEvent } from '../membership/protocol.ts';
import type { ProposalApplied } from '../state/protocol.ts';

/** Messages that `fleet` accepts. They all come from its own node. */
export type FleetCommand =
  | FleetRequest
  /** Subscribes to the lines of all hosts. There is only one subscriber. */
  | { readonly type: 'watchHosts'; readonly watcher: Ref<HostEvent> }
  | LeadershipEvent
  | MembersEvent
  | ProposalApplied
  | LogRefusal;

/** The reply is null if the host doesn't respond. */
export type FleetRequest =
  | ({
      readonly type: 'reportHost';
      readonly node: NodeName;
      readonly jobs: RequestedJobs;
    } & Replies<CrontabsReply | null>)
  /** Requests all lines of a host, even if this server already knows them. */
  | ({ readonly type: 'listHost'; readonly node: NodeName } & Replies<HostLines | null>)
  /** Lets the host move its lines, and ends the move. The state must already contain its beginning. */
  | ({ readonly type: 'completeSwitch'; readonly begun: CrontabSwitch } & Replies<SwitchEnd | null>);

export interface HostLines {
  /** Null if the crontabs can't be read. */
  readonly lines: readonly KnownLine[] | null;
}

export interface SwitchEnd {
  readonly moved: MovedLines;
  /** Whether the end of the move was stored. */
  readonly outcome: ProposalOutcome;
}

/** The lines of a host's crontabs, as they were at a certain time. */
export interface WatchedHost {
  /** When the lines were requested. */
  readonly atMs: WallMs;
  readonly version: string;
  readonly lines: readonly KnownLine[];
}

export interface HostEvent {
  readonly type: 'hostRead';
  readonly node: NodeName;
  /** Null if its lines are no longer known. */
  readonly host: WatchedHost | null;
}
