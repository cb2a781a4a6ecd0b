import type { JobName, WallMs } from '../../common/units.ts';
import { deliveryKey } from '../inbound/deliveries.ts';
import type { Delivery } from '../inbound/records.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { StoredTables } from '../machine/stored-tables.ts';
import type { BackedUpWork } from '../runs/not-done/saved-records.ts';
import { awaitedPings, saveHeldRuns, saveRows, saveSteps, saveWork } from '../runs/not-done/saved-work.ts';
import { because } from '../runs/reasons/reasons.ts';
import type { BackedUpDelivery } from './records.ts';

/** Unfinished work continues in the original cluster, so after a restore, it may have run. */
export function* workOf(snapshot: StoredTables, job: JobRecord, nowMs: WallMs): Generator<BackedUpWork> {
  const { status, failuresInRow, failure, attemptsRunning } = job;
  // Running attempts are restored as lost, which is a failure too.
  const keepsHealth = failure !== null || attemptsRunning === 0;
  for (const piece of saveWork(snapshot, job, nowMs, () => ({ state: 'lost', reason: because('open_in_backup') })))
    yield piece.isFirst && keepsHealth ? { ...piece, health: { status, failuresInRow, failure } } : piece;
  yield* saveHeldRuns(snapshot, job);
  yield* saveRows(snapshot, job.name);
  yield* saveSteps(snapshot, job);
  const pings = awaitedPings(snapshot, job);
  if (pings.length > 0) yield { job: job.name, isFirst: false, runs: [], cycles: [], pings };
}

/** Yields the deliveries of a job with their bodies. Their states follow from the restored work. */
export function* deliveriesOf(snapshot: StoredTables, job: JobName): Generator<BackedUpDelivery> {
  const withBody = ({ id, keys, work, runStamp, bodyBytes }: Omit<Delivery, 'state'>): BackedUpDelivery => ({
    job,
    delivery: { id, keys, work, runStamp, bodyBytes, state: 'settled' },
    body: snapshot.get('deliveryBodies', id) ?? new Uint8Array(0),
  });
  const jobId = snapshot.get('jobIds', job) ?? '';
  if (snapshot.get('deliveryTotals', jobId) === undefined) return;
  for (const stored of snapshot.list('deliveries', deliveryKey(jobId)))
    if (stored.cycle === undefined) yield withBody(stored);
}
