import type { Replies } from '../../src/runtime/types.ts';
import type { ZoneOffer, ZoneRequest } from '../../src/schedule/zone-offer.ts';
import type { DueWanted } from '../dispatcher/core/types.ts';
import type { LeadershipEvent, LogRefusal } from '../log/protocol.ts';
import type { ProposalApplied, StateEvent } from '../state/protocol.ts';

/** Messages that `scheduler` accepts. It sends due launches to `dispatcher`, and maintenance commands to `log`. */
export type SchedulerCommand =
  | LeadershipEvent
  | StateEvent
  | ProposalApplied
  | LogRefusal
  /** From the leader's `scheduler`: requests the time zone rules of this host. */
  | ({ readonly type: 'offerZones' } & ZoneRequest & Replies<ZoneOffer>)
  /** From `dispatcher`: which launches it accepts. No launches are sent before this arrives. */
  | ({ readonly type: 'dueWanted' } & DueWanted);
