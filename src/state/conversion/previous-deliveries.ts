import { type JobName, stamp, wallMsOf, wallNs } from '../../common/units.ts';
import { stateOfWork, writeDelivery } from '../inbound/deliveries.ts';
import type { Delivery } from '../inbound/records.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { TableReader } from '../machine/overlay.ts';
import { forRequest } from '../runs/launch/purposes.ts';
import { notDoneRuns } from '../runs/not-done/not-done-reads.ts';
import { keyOfRun } from '../runs/records.ts';

/** Returns the deliveries that release 0.8 has stored for a job, without their states. */
export function previousDeliveriesOf(
  reads: Pick<TableReader, 'get' | 'scan'>,
  job: JobName,
): readonly Omit<Delivery, 'state'>[] {
  const previous = reads.get('previousDeliveries', job);
  if (previous === undefined) return [];
  const listed = new Map(notDoneRuns(reads, job, 'limited').map(({ input, purpose }) => [input?.delivery, purpose]));
  return previous.map((one) => {
    const ownStamp = stamp(BigInt(one.id));
    const stored = listed.get(one.id) ?? reads.get('runs', keyOfRun(job, one.runStamp))?.purpose;
    const { forMs, id } = stored ?? forRequest(wallMsOf(wallNs(ownStamp)), ownStamp);
    return { ...one, work: { forMs, id } };
  });
}

/** Moves these deliveries to the tables of this release. Each job does this when it first needs them. */
export function adoptDeliveries(ledger: Ledger, job: JobName): void {
  const previous = previousDeliveriesOf(ledger.runs.reads, job);
  for (const one of previous) writeDelivery(ledger, job, undefined, { ...one, state: stateOfWork(ledger, job, one) });
  if (previous.length > 0) ledger.overlay.table('previousDeliveries').delete(job);
}
