import type { AttemptId } from '../../common/units.ts';
import { type JobName, nodeName, type Stamp, type WallMs, wallMs } from '../../common/units.ts';
import type { Static } from '../../encoding/shapes.ts';
import {
  amount,
  bytes,
  count,
  flag,
  later,
  listOf,
  long,
  oneOf,
  record,
  sortedStringMap,
  text,
} from '../../encoding/shapes.ts';
import { ending } from '../runs/attempts/endings.ts';
import { runParent, runPurpose, workRef } from '../runs/records.ts';

/** The node of a heartbeat's attempts, which run elsewhere. */
export const noNode = nodeName('');

/** Returns the words that say where an attempt has run, with a leading space. Those of heartbeats have no node. */
export const onNodeOf = ({ node }: { readonly node: string }): string => (node === noNode ? '' : ` on ${node}`);

/** What an application or a ping says about an attempt. */
export const report = record({ outcome: oneOf('success', 'failed'), output: bytes, ending: later(ending) });
export type Report = Static<typeof report>;

/** A due time of a heartbeat for which no ping has arrived yet. `gapMs`: see `RunPurpose`. */
const waitingDueTime = record({ dueMs: amount<WallMs>(), gapMs: count(), untilMs: amount<WallMs>() });
export type WaitingDueTime = Static<typeof waitingDueTime>;

/** A run of a heartbeat, with the time and the checksum of its latest ping. `rid` is empty if its client sends none. */
const pingedRun = record({ rid: text(), runStamp: long<Stamp>(), atMs: amount<WallMs>(), checksum: count() });
export type PingedRun = Static<typeof pingedRun>;

/** What a heartbeat needs to match its pings with due times and runs. */
export const pings = record({
  /** Oldest first. There are only several if the grace time is longer than the time between two due times. */
  waiting: listOf(waitingDueTime),
  /** The latest due time whose ping has arrived before the scheduler launched it. 0 if there is none. */
  earlyDueMs: amount<WallMs>(),
  /** The runs that are open, and the last few others. */
  recent: listOf(pingedRun),
  lastPingMs: amount<WallMs>(),
  /** How long after its nearest due time the last run began, if that was outside the grace time. Negative if it was early. */
  offsetMs: amount(),
  /** Text that has arrived at `/log` while no run was open. The next run begins with it. */
  earlyOutput: later(bytes),
});
export type Pings = Static<typeof pings>;

export const noPings: Pings = { waiting: [], earlyDueMs: wallMs(0), recent: [], lastPingMs: wallMs(0), offsetMs: 0 };

/** A period in which no server could receive pings. */
export const outage = record({ fromMs: amount<WallMs>(), toMs: amount<WallMs>() });

/** What has to end at a deadline. By default, it is the due time of a heartbeat. */
export const awaited = record({
  job: text<JobName>(),
  dueMs: amount<WallMs>(),
  /** The attempt with this ID. */
  attemptId: later(text<AttemptId>()),
  /** The wait of a job for its other parents. */
  isJoin: later(flag),
});
export type AwaitedEnd = Static<typeof awaited>;

/**
 * `held`: it has no run yet, because its job is paused. `open`: its run waits or runs. `not_done`: its work is listed.
 * `settled`: it has succeeded, or nobody needs it any more.
 */
export const deliveryStates = ['held', 'open', 'not_done', 'settled'] as const;

/** A webhook delivery that was accepted. */
export const delivery = record({
  /** The key of its body in `deliveryBodies`. Later deliveries have greater IDs. */
  id: text(),
  /** Hashes by which it is recognised if it arrives again. */
  keys: listOf(text()),
  work: workRef,
  state: oneOf(...deliveryStates),
  /** Its latest run. 0 if it has had none. */
  runStamp: long<Stamp>(),
  /** The size of its stored body. 0 if that was deleted. */
  bodyBytes: count(),
  /** Only while it is held: the values of its parameters, and whether its work was listed as not done before. */
  held: later(record({ params: sortedStringMap, isRepair: flag })),
  /** Set if the delivery was for an earlier job of the chain. The record then only exists while it is held. */
  cycle: later(record({ purpose: runPurpose, follows: listOf(runParent) })),
});
export type Delivery = Static<typeof delivery>;

/** The stored deliveries of a job. */
export const deliveryTotals = record({
  settled: count(),
  settledBytes: count(),
  unsettled: count(),
  unsettledBytes: count(),
  /** The run of the last held delivery. The next one waits for it. */
  releasedRun: long<Stamp>(),
});
export type DeliveryTotals = Static<typeof deliveryTotals>;
