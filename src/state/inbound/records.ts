import type { ExecutionId } from '../../common/units.ts';
import { type JobName, nodeName, type Stamp, type WallMs, wallMs } from '../../common/units.ts';
import type { Static } from '../../encoding/shapes.ts';
import { amount, bytes, count, later, listOf, long, oneOf, record, text } from '../../encoding/shapes.ts';
import { ending } from '../runs/endings.ts';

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
});
export type Pings = Static<typeof pings>;

export const noPings: Pings = { waiting: [], earlyDueMs: wallMs(0), recent: [], lastPingMs: wallMs(0), offsetMs: 0 };

/** What has to end at a deadline: the attempt with this ID or, without one, the due time of a heartbeat. */
export const awaited = record({ job: text<JobName>(), dueMs: amount<WallMs>(), execution: later(text<ExecutionId>()) });
export type AwaitedEnd = Static<typeof awaited>;

/** A webhook delivery that has started a run, or is owed one after a pause. */
export const delivery = record({
  /** The key of its body in `deliveryBodies`. */
  id: text(),
  /** Hashes by which it is recognised. */
  keys: listOf(text()),
  runStamp: long<Stamp>(),
  /** The size of its stored body. 0 if it was deleted. */
  bodyBytes: count(),
});
export type Delivery = Static<typeof delivery>;
