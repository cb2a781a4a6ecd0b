import type { JobName, WallMs } from '../../common/units.ts';
import { previousDeliveriesOf } from '../conversion/previous-deliveries.ts';
import { deliveryKey, oldestDeliveries } from '../inbound/deliveries.ts';
import type { Delivery } from '../inbound/records.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { StoredTables } from '../machine/stored-tables.ts';
import { awaitsAll } from '../runs/chains/after.ts';
import { readCycles } from '../runs/chains/waiting-cycles.ts';
import { unrepeatedOf } from '../runs/conclude-run.ts';
import { isPart, purposeOf } from '../runs/purposes.ts';
import { because } from '../runs/reasons.ts';
import { startedRuns } from '../runs/records.ts';
import type { UnrepeatedRun } from '../runs/unrepeated/records.ts';
import type { BackedUpDelivery, BackedUpWork } from './records.ts';

/** Number of listed runs in one frame. Each can have some kilobytes of parameters. */
const RUNS_PER_FRAME = 20;

/**
 * Yields the work of a job that is not done. Unfinished work is among it, because it continues in the original cluster: after
 * a restore, it may have run.
 */
export function* workOf(snapshot: StoredTables, job: JobRecord, nowMs: WallMs): Generator<BackedUpWork> {
  const { name } = job;
  const listed = job.unrepeated === null ? [] : snapshot.list('unrepeated', `${name}\0`);
  const runs = [...listed, ...openWork(snapshot, job, nowMs), ...heldWork(snapshot, job, nowMs)];
  const cycles = awaitsAll(job) ? readCycles(snapshot, name) : [];
  const mayImplyWork = job.errorCount > 0 || job.notesKept > 0;
  if (runs.length + cycles.length === 0 && !mayImplyWork) return;
  yield { job: name, isFirst: true, runs: runs.slice(0, RUNS_PER_FRAME), cycles };
  for (let at = RUNS_PER_FRAME; at < runs.length; at += RUNS_PER_FRAME)
    yield { job: name, isFirst: false, runs: runs.slice(at, at + RUNS_PER_FRAME), cycles: [] };
}

const mayHaveRun = { state: 'lost', reason: because('open_in_backup') } as const;

function openWork(snapshot: StoredTables, job: JobRecord, nowMs: WallMs): readonly UnrepeatedRun[] {
  const runs = job.openRuns === 0 ? [] : snapshot.list('runs', startedRuns(job.name));
  return runs.flatMap((run) => {
    const purpose = run.result === null ? purposeOf(run) : null;
    return purpose === null || isPart(purpose) ? [] : [{ ...unrepeatedOf(run, purpose, nowMs), ...mayHaveRun }];
  });
}

function heldWork(snapshot: StoredTables, job: JobRecord, nowMs: WallMs): readonly UnrepeatedRun[] {
  const held = job.heldDeliveries === 0 ? [] : oldestDeliveries(snapshot, job.name, 'held', job.heldDeliveries);
  return held.map(({ id, work, held: input }) => ({
    job: job.name,
    purpose: { type: 'first', ...work, gapMs: 0 },
    atMs: work.forMs,
    recordedMs: nowMs,
    input: { params: input?.params ?? {}, delivery: id },
    ...mayHaveRun,
  }));
}

/** Yields the deliveries of a job with their bodies. Their states follow from the restored work. */
export function* deliveriesOf(snapshot: StoredTables, job: JobName): Generator<BackedUpDelivery> {
  const withBody = ({ id, keys, work, runStamp, bodyBytes }: Omit<Delivery, 'state'>): BackedUpDelivery => ({
    job,
    delivery: { id, keys, work, runStamp, bodyBytes, state: 'settled' },
    body: snapshot.get('deliveryBodies', id) ?? new Uint8Array(0),
  });
  for (const previous of previousDeliveriesOf(snapshot, job)) yield withBody(previous);
  const jobId = snapshot.get('jobIds', job) ?? '';
  if (snapshot.get('deliveryTotals', jobId) === undefined) return;
  for (const stored of snapshot.list('deliveries', deliveryKey(jobId))) yield withBody(stored);
}
