import type { LogIndex } from '../../src/common/units.ts';
import {
  added,
  bytes,
  count,
  type Fields,
  flag,
  listOf,
  nullable,
  oneOf,
  optional,
  type Shape,
  struct,
  text,
  variants,
} from '../../src/encoding/shapes.ts';
import type { BootstrapOffer, Entry, PreVoteRequest, RaftMessage, TimeoutNow } from '../log/protocol.ts';

/**
 * Log entries can be large, because they can contain outputs. So they use the `bulk` connection. Heartbeats and votes
 * use the other connection and may overtake them, which Raft allows.
 */
export const isBulkRaftMessage = ({ message }: { readonly message: RaftMessage }): boolean =>
  message.type === 'appendRequest';

const entry = struct<Entry>({
  index: count(),
  term: count(),
  kind: oneOf('command', 'barrier', 'configuration'),
  payload: bytes,
});

export const foundingOffer = struct<BootstrapOffer>({ clusterId: text(), founder: text(), voters: listOf(text()) });

/** The fields at the beginning of every Raft message. */
const addressed: Fields<TimeoutNow> = { from: text(), to: text(), term: count() };
const vote: Fields<PreVoteRequest> = { ...addressed, lastIndex: count(), lastTerm: count() };

const urgent = optional(count<LogIndex>());

export const raftMessage: Shape<RaftMessage> = variants<RaftMessage>({
  preVoteRequest: [1, struct(vote)],
  preVoteReply: [2, struct({ ...addressed, granted: flag })],
  voteRequest: [3, struct({ ...vote, transfer: flag })],
  voteReply: [4, struct({ ...addressed, granted: flag })],
  appendRequest: [
    5,
    struct({ ...addressed, prevIndex: count(), prevTerm: count(), entries: listOf(entry), commit: count(), urgent }),
  ],
  appendAccepted: [6, struct({ ...addressed, match: count() })],
  appendRejected: [
    7,
    struct({
      ...addressed,
      rejected: count(),
      hintIndex: count(),
      hintTerm: nullable(count()),
      hasForgotten: added(flag, () => false),
    }),
  ],
  heartbeatRequest: [
    8,
    struct({ ...addressed, commit: count(), round: count(), commitTerm: added(nullable(count()), () => null), urgent }),
  ],
  heartbeatReply: [9, struct({ ...addressed, round: count() })],
  timeoutNow: [10, struct(addressed)],
  snapshotOffer: [11, struct({ ...addressed, index: count(), indexTerm: count() })],
});
