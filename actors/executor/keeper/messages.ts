import type { AttemptId, Stamp, WallNs } from '../../../src/common/units.ts';
import {
  amount,
  bytes,
  count,
  flag,
  later,
  listOf,
  long,
  nullable,
  oneOf,
  record,
  type Static,
  struct,
  tagged,
  text,
} from '../../../src/encoding/shapes.ts';
import type { ExecutorResult } from '../../../src/state/jobs/executors.ts';
import { resultDetails } from '../../../src/state/runs/attempts/attempt-result.ts';
import { wayOfEnding } from '../../../src/state/runs/attempts/endings.ts';
import { causes } from '../../../src/state/runs/records.ts';

/*
 * What a node and its keepers tell each other. A keeper can be several releases older than the node, so codes never
 * change, and fields are only added at the end. Only `start` may change, because older keepers get no new work.
 */

/** Must be increased if a node of the previous release would misunderstand a keeper. Such a node kills the keeper. */
export const keeperProtocol = 1;

const id = text<AttemptId>();

/** What a node must know about an attempt to take it over, besides the entry in its journal. */
const attemptFacts = record({
  id,
  stamp: long<Stamp>(),
  cause: oneOf(...causes),
  outputLimitBytes: count(),
  needsLease: flag,
});
export type AttemptFacts = Static<typeof attemptFacts>;

/** A time of the machine's monotonic clock, which all its processes share. Null if no lease is needed. */
const leaseEndMs = nullable(amount());

export const keeperOrder = tagged({
  /** `work` is a `Work` as JSON, without the body of the webhook. */
  start: [1, record({ facts: attemptFacts, work: text(), webhookBody: later(bytes) })],
  stop: [2, record({ id, graceMs: amount() })],
  /** Requests the events of an attempt that an earlier process of the node has started. */
  follow: [3, record({ id })],
  /** The results of these attempts are in the journal. */
  forget: [4, record({ ids: listOf(id) })],
  lease: [5, record({ leaseEndMs })],
  /** Requests `pong`. Only for keepers that have announced `answersPings`. */
  ping: [6, record({})],
});
export type KeeperOrder = Static<typeof keeperOrder>;

/** The keeper turns `hadEndedBeforeStop` into `stoppedBy`. */
const result = struct<Omit<ExecutorResult, 'hadEndedBeforeStop' | 'cluster'>>({
  success: flag,
  error: text(),
  output: bytes,
  droppedBytes: count(),
  isFinal: later(flag),
  exitCode: later(amount()),
  way: later(wayOfEnding),
  shellCode: later(amount()),
  remark: later(text()),
  ...resultDetails,
});

export const keeperEvent = tagged({
  /** The first message on each connection. */
  hello: [
    1,
    record({
      protocol: count(),
      leaseEndMs,
      attempts: listOf(record({ facts: attemptFacts, hasEnded: flag })),
      answersPings: later(flag),
    }),
  ],
  started: [2, record({ id, process: nullable(record({ pid: count(), startTicks: amount(), bootId: text() })) })],
  output: [3, record({ id, chunk: bytes })],
  /** Replaces the output that the node has missed, because it was away or too slow. `tail` is the stored part. */
  skipped: [4, record({ id, tail: bytes, writtenBytes: count(), writtenLines: count(), times: bytes })],
  ended: [
    5,
    record({
      id,
      result,
      finishedAtNs: long<WallNs>(),
      /** Whether the keeper has stopped the attempt, because its lease had expired. */
      isRevoked: flag,
      /** Who has told the attempt to end while it was still running. */
      stoppedBy: later(oneOf('nobody', 'node', 'keeper')),
    }),
  ],
  pong: [6, record({})],
});
export type KeeperEvent = Static<typeof keeperEvent>;
export type KeeperHello = Extract<KeeperEvent, { type: 'hello' }>;
export type KeptEnd = Extract<KeeperEvent, { type: 'ended' }>;

/** The content of a file with a result: the events with which the keeper would respond to `follow`. */
export const storedResult = record({ facts: attemptFacts, events: listOf(keeperEvent) });
export type StoredResult = Static<typeof storedResult>;

export interface LinkListener<Received> {
  received(message: Received): void;
  /** The link is no longer congested. */
  drained?(): void;
  closed(): void;
}

/** One end of the connection between a node and a keeper. */
export interface Link<Sent, Received> {
  /** Replaces the previous listener. */
  listen(listener: LinkListener<Received>): void;
  /** The messages of one turn of the event loop are written together, unless `flush` is called. */
  send(message: Sent): void;
  flush(): void;
  /** Whether the other side reads so slowly that only necessary messages should be sent. */
  readonly isCongested: boolean;
  /** Delivers what was sent, and closes the connection. */
  close(): void;
}

export type LinkToKeeper = Link<KeeperOrder, KeeperEvent>;
export type LinkToNode = Link<KeeperEvent, KeeperOrder>;
