import { assert } from '../../common/assert.ts';
import { type JobName, type Stamp, stamp } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { TableReader } from '../machine/overlay.ts';
import { isBelated } from '../runs/launch/purposes.ts';
import { findRecord } from '../runs/not-done/not-done-reads.ts';
import type { EndedRun, RunInput } from '../runs/records.ts';
import type { Delivery, DeliveryTotals } from './records.ts';

/* The ID and the body of a delivery follow its work. Only this file writes the tables of deliveries. */

export const limits = {
  /** Number of deliveries per job that are recognised if they arrive again. Those that aren't settled are never forgotten. */
  deliveriesPerJob: 10_000,
  /** Maximum size of the bodies of a job's deliveries that aren't settled. */
  unsettledDeliveryBytes: 64 << 20,
  /** The same for settled deliveries. The oldest bodies are deleted first. */
  settledDeliveryBytes: 16 << 20,
} as const;

type Reads = Pick<TableReader, 'get' | 'scan'>;

/** The lists in `deliveryIndex`. `key` finds a delivery by a hash. The others are sorted by age. */
type List = 'key' | 'held' | 'settled' | 'settledBody';

export const deliveryKey = (jobId: string, id = ''): string => `${jobId}\0${id}`;
const indexKey = (jobId: string, list: List, entry = ''): string => `${jobId}\0${list}\0${entry}`;

function indexKeysOf(jobId: string, { id, keys, state, bodyBytes }: Delivery): readonly string[] {
  const found = keys.map((key) => indexKey(jobId, 'key', key));
  if (state === 'held' || state === 'settled') found.push(indexKey(jobId, state, id));
  if (state === 'settled' && bodyBytes > 0) found.push(indexKey(jobId, 'settledBody', id));
  return found;
}

const noTotals: DeliveryTotals = {
  settled: 0,
  settledBytes: 0,
  unsettled: 0,
  unsettledBytes: 0,
  releasedRun: stamp(0n),
};

export const totalsOf = (ledger: Ledger, job: JobName): DeliveryTotals =>
  ledger.overlay.table('deliveryTotals').get(ledger.idOf(job)) ?? noTotals;

export function noteReleasedRun(ledger: Ledger, job: JobName, releasedRun: Stamp): void {
  ledger.overlay.table('deliveryTotals').put(ledger.idOf(job), { ...totalsOf(ledger, job), releasedRun });
}

/** Returns the earlier delivery that has one of these keys. */
export function findDelivery(reads: Pick<Reads, 'get'>, job: JobName, keys: readonly string[]): Delivery | undefined {
  const jobId = reads.get('jobIds', job) ?? '';
  for (const key of keys) {
    const id = reads.get('deliveryIndex', indexKey(jobId, 'key', key));
    if (id !== undefined) return reads.get('deliveries', deliveryKey(jobId, id));
  }
  return undefined;
}

/** Returns the delivery whose body a run gets. */
export function deliveryOf(ledger: Ledger, job: JobName, input: RunInput | undefined): Delivery | undefined {
  if (input?.delivery === undefined) return undefined;
  return ledger.overlay.table('deliveries').get(deliveryKey(ledger.idOf(job), input.delivery));
}

/** Returns the oldest deliveries of a list. */
export function oldestDeliveries(reads: Reads, job: JobName, list: List, limit: number): readonly Delivery[] {
  const jobId = reads.get('jobIds', job) ?? '';
  const ids: string[] = [];
  reads.scan('deliveryIndex', indexKey(jobId, list), (_, id) => ids.push(id) < limit);
  return ids.flatMap((id) => reads.get('deliveries', deliveryKey(jobId, id)) ?? []);
}

function counted(totals: DeliveryTotals, delivery: Delivery | undefined, by: 1 | -1): DeliveryTotals {
  if (delivery === undefined) return totals;
  const bytes = by * delivery.bodyBytes;
  return delivery.state === 'settled'
    ? { ...totals, settled: totals.settled + by, settledBytes: totals.settledBytes + bytes }
    : { ...totals, unsettled: totals.unsettled + by, unsettledBytes: totals.unsettledBytes + bytes };
}

/** Adds, replaces or deletes the record of a delivery, with all that is derived from it. */
export function writeDelivery(
  ledger: Ledger,
  name: JobName,
  before: Delivery | undefined,
  after: Delivery | undefined,
): void {
  const { overlay } = ledger;
  const job = ledger.job(name);
  const id = (after ?? before)?.id;
  assert(job !== undefined && id !== undefined, 'a delivery must belong to a job');
  assert((after?.state === 'held') === (after?.held !== undefined), 'exactly the held deliveries store their input');
  const jobId = ledger.idOf(name);
  const index = overlay.table('deliveryIndex');
  const former = before === undefined ? [] : indexKeysOf(jobId, before);
  const current = after === undefined ? [] : indexKeysOf(jobId, after);
  for (const key of former) if (!current.includes(key)) index.delete(key);
  for (const key of current) if (!former.includes(key)) index.put(key, id);
  if (after === undefined) {
    overlay.table('deliveries').delete(deliveryKey(jobId, id));
    overlay.table('deliveryBodies').delete(id);
  } else overlay.table('deliveries').put(deliveryKey(jobId, id), after);
  const totals = counted(counted(totalsOf(ledger, name), before, -1), after, 1);
  const moreHeld = Number(after?.state === 'held') - Number(before?.state === 'held');
  if (moreHeld !== 0) ledger.changeProgress(job, { heldDeliveries: job.heldDeliveries + moreHeld });
  const isBroken = Math.min(totals.settled, totals.unsettled, totals.settledBytes, totals.unsettledBytes) < 0;
  if (isBroken) ledger.quarantine(name, 'a count of deliveries is not natural');
  else overlay.table('deliveryTotals').put(jobId, totals);
}

/** Whether the deliveries that aren't settled leave room for another one. */
export function hasRoomForDelivery(ledger: Ledger, job: JobName, bodyBytes: number): boolean {
  const { unsettled, unsettledBytes } = totalsOf(ledger, job);
  return unsettled < limits.deliveriesPerJob && unsettledBytes + bodyBytes <= limits.unsettledDeliveryBytes;
}

/** Stores a new delivery with its body. Beyond the limits, the oldest settled ones are deleted. */
export function addDelivery(ledger: Ledger, job: JobName, added: Omit<Delivery, 'bodyBytes'>, body: Uint8Array): void {
  const bodies = ledger.overlay.table('deliveryBodies');
  bodies.put(added.id, body);
  writeDelivery(ledger, job, undefined, { ...added, bodyBytes: body.length });
  const { settled, unsettled } = totalsOf(ledger, job);
  const surplus = settled + unsettled - limits.deliveriesPerJob;
  for (const oldest of surplus > 0 ? oldestDeliveries(ledger.runs.reads, job, 'settled', surplus) : [])
    writeDelivery(ledger, job, oldest, undefined);
  while (totalsOf(ledger, job).settledBytes > limits.settledDeliveryBytes) {
    const [oldest] = oldestDeliveries(ledger.runs.reads, job, 'settledBody', 1);
    if (oldest === undefined) {
      ledger.quarantine(job, 'more bodies of deliveries are counted than stored');
      return;
    }
    bodies.delete(oldest.id);
    writeDelivery(ledger, job, oldest, { ...oldest, bodyBytes: 0 });
  }
}

/** Returns the state of a delivery that isn't held, which follows from its run and from the list of work that is not done. */
export function stateOfWork(
  ledger: Ledger,
  name: JobName,
  { work, runStamp }: Pick<Delivery, 'work' | 'runStamp'>,
): Delivery['state'] {
  const job = ledger.job(name);
  if (ledger.runs.open({ job: name, runStamp }) !== undefined) return 'open';
  return job !== undefined && findRecord(ledger.runs.reads, job, work) !== undefined ? 'not_done' : 'settled';
}

/** Ends the hold of a delivery, whether or not it has got a run. */
export function endHold(ledger: Ledger, job: JobName, delivery: Delivery, runStamp = delivery.runStamp): void {
  if (delivery.cycle !== undefined) {
    writeDelivery(ledger, job, delivery, undefined);
    return;
  }
  const { held: _, ...rest } = delivery;
  const state = stateOfWork(ledger, job, { work: delivery.work, runStamp });
  writeDelivery(ledger, job, delivery, { ...rest, runStamp, state });
}

/** Called when a run has been opened. */
export function noteRunOfDelivery(ledger: Ledger, job: JobName, input: RunInput | undefined, runStamp: Stamp): void {
  const delivery = deliveryOf(ledger, job, input);
  if (delivery !== undefined) endHold(ledger, job, delivery, runStamp);
}

/** Called when work with this input was listed as not done, or has left that list. */
export function reviewDelivery(ledger: Ledger, job: JobName, input: RunInput | undefined): void {
  const delivery = deliveryOf(ledger, job, input);
  if (delivery === undefined || delivery.state === 'held') return;
  const state = stateOfWork(ledger, job, delivery);
  if (state !== delivery.state) writeDelivery(ledger, job, delivery, { ...delivery, state });
}

/** A delivery that a user has stopped before it began is forgotten, so that its sender can deliver it again. */
export function deliveryRunEnded(ledger: Ledger, { job, input, result, purpose, reason }: EndedRun): void {
  reviewDelivery(ledger, job, input);
  // If it were sent again, it would count as newer than the work that has superseded it.
  if (reason?.code === 'superseded') return;
  const delivery = result === 'skipped' && !isBelated(purpose) ? deliveryOf(ledger, job, input) : undefined;
  if (delivery?.state === 'settled') writeDelivery(ledger, job, delivery, undefined);
}

function storedDeliveries({ overlay }: Ledger, jobId: string): readonly Delivery[] {
  const all: Delivery[] = [];
  overlay.table('deliveries').visit(deliveryKey(jobId), (_, delivery) => all.push(delivery) > 0);
  return all;
}

/** Returns the deliveries and cycles that wait without a run, oldest first. */
export const heldDeliveriesOf = (reads: Reads, { name, heldDeliveries }: JobRecord): readonly Delivery[] =>
  heldDeliveries === 0 ? [] : oldestDeliveries(reads, name, 'held', heldDeliveries);

/** Counts the deliveries of a job again, when it leaves the quarantine. Returns the number of held ones. */
export function recountDeliveries(ledger: Ledger, job: JobName): number {
  const jobId = ledger.idOf(job);
  if (ledger.overlay.table('deliveryTotals').get(jobId) === undefined) return 0;
  const all = storedDeliveries(ledger, jobId);
  const empty = { ...noTotals, releasedRun: totalsOf(ledger, job).releasedRun };
  ledger.overlay.table('deliveryTotals').put(
    jobId,
    all.reduce((totals, one) => counted(totals, one, 1), empty),
  );
  return all.filter(({ state }) => state === 'held').length;
}

/** Called when a deleted job is back, because its runs may have ended meanwhile. */
export function reviewDeliveries(ledger: Ledger, job: JobName): void {
  for (const { id } of storedDeliveries(ledger, ledger.idOf(job)))
    reviewDelivery(ledger, job, { params: {}, delivery: id });
}

/** Called when a job is deleted for good. */
export function forgetDeliveries(ledger: Ledger, jobId: string): void {
  const { overlay } = ledger;
  if (overlay.table('deliveryTotals').get(jobId) === undefined) return;
  for (const delivery of storedDeliveries(ledger, jobId)) {
    for (const key of indexKeysOf(jobId, delivery)) overlay.table('deliveryIndex').delete(key);
    overlay.table('deliveries').delete(deliveryKey(jobId, delivery.id));
    overlay.table('deliveryBodies').delete(delivery.id);
  }
  overlay.table('deliveryTotals').delete(jobId);
}
