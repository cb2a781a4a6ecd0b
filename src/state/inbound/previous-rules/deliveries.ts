import type { JobName } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { TableReader } from '../../machine/overlay.ts';
import type { PreviousDelivery } from '../records.ts';

/* How release 0.8 remembers deliveries. */

const limits = {
  /** Number of deliveries per job that are recognised if they arrive again. */
  previousDeliveriesPerJob: 500,
  /** Maximum size of the stored bodies of a job's deliveries. The oldest ones that no run needs are deleted first. */
  deliveryBytesPerJob: 16 << 20,
} as const;

/** Returns the earlier delivery that has one of these keys. */
export const findPreviousDelivery = (
  state: Pick<TableReader, 'get'>,
  job: JobName,
  keys: readonly string[],
): PreviousDelivery | undefined =>
  state.get('previousDeliveries', job)?.findLast((known) => known.keys.some((key) => keys.includes(key)));

/** Whether the bodies that unfinished runs need leave room for another one. */
export function hasRoomFor(ledger: Ledger, job: JobRecord, bodyBytes: number): boolean {
  const needed = neededDeliveries(ledger, job);
  const kept = (ledger.overlay.table('previousDeliveries').get(job.name) ?? []).filter(({ id }) => needed.has(id));
  const keptBytes = kept.reduce((sum, one) => sum + one.bodyBytes, 0);
  return kept.length < limits.previousDeliveriesPerJob && keptBytes + bodyBytes <= limits.deliveryBytesPerJob;
}

const neededDeliveries = ({ runs }: Ledger, job: JobRecord): ReadonlySet<string | undefined> =>
  new Set(runs.openRunsOf(job).map(({ input }) => input?.delivery));

/** Stores a delivery with its body. Beyond the limits, the oldest ones that no run needs are deleted. */
export function storePreviousDelivery(
  ledger: Ledger,
  job: JobRecord,
  added: Omit<PreviousDelivery, 'bodyBytes'>,
  body: Uint8Array,
): void {
  const [table, bodies] = [ledger.overlay.table('previousDeliveries'), ledger.overlay.table('deliveryBodies')];
  const needed = neededDeliveries(ledger, job);
  const earlier = table.get(job.name) ?? [];
  let surplus = earlier.length + 1 - limits.previousDeliveriesPerJob;
  let surplusBytes = earlier.reduce((sum, one) => sum + one.bodyBytes, body.length) - limits.deliveryBytesPerJob;
  const kept = earlier.flatMap((one): readonly PreviousDelivery[] => {
    if (needed.has(one.id) || (surplus <= 0 && (surplusBytes <= 0 || one.bodyBytes === 0))) return [one];
    bodies.delete(one.id);
    surplusBytes -= one.bodyBytes;
    surplus -= 1;
    return surplus >= 0 ? [] : [{ ...one, bodyBytes: 0 }];
  });
  bodies.put(added.id, body);
  table.put(job.name, [...kept, { ...added, bodyBytes: body.length }]);
}
