import { assert } from '../../common/assert.ts';
import { type JobName, stamp, type WallNs } from '../../common/units.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import { awaitEndOfPause } from '../pauses/pause-rules.ts';
import type { SchedulePause } from '../pauses/records.ts';
import { recordSkippedRun } from '../runs/absences/absences.ts';
import { type NewRun, startedByParents, startedByWebhook } from '../runs/entrance/requests.ts';
import { isPart, isRepair, sourceOf } from '../runs/launch/purposes.ts';
import { because } from '../runs/reasons/reasons.ts';
import type { RunInput, RunPurpose } from '../runs/records.ts';
import { deliveryOf, endHold, hasRoomForDelivery, oldestDeliveries, writeDelivery } from './deliveries.ts';
import type { Delivery } from './records.ts';

/** Lets a delivery wait without a run. */
export function holdDelivery(
  ledger: Ledger,
  job: JobName,
  { purpose, input }: { readonly purpose: RunPurpose; readonly input: RunInput | undefined },
): void {
  assert(input?.delivery !== undefined, 'only a delivery can be held');
  const stored = deliveryOf(ledger, job, input);
  if (stored?.state !== 'held') {
    // A settled delivery can be forgotten before somebody repeats its run.
    const known = stored ?? { id: input.delivery, keys: [], runStamp: stamp(0n), bodyBytes: 0 };
    const work = { forMs: purpose.forMs, id: purpose.id };
    const held = { params: input.params, isRepair: isRepair(purpose) };
    writeDelivery(ledger, job, stored, { ...known, work, state: 'held', held });
  }
}

type ChildRun = Pick<NewRun, 'job' | 'cause' | 'purpose' | 'ignoresPauses'>;

/** A cycle is owed like the delivery that has begun it. */
export const isDeliveredCycle = ({ cause, purpose }: ChildRun): boolean =>
  cause === 'parent' && purpose !== undefined && sourceOf(purpose) === 'delivery';

export const canHoldCycle = (ledger: Ledger, run: ChildRun): boolean =>
  isDeliveredCycle(run) && !isPart(run.purpose) && run.ignoresPauses !== true && hasRoomForDelivery(ledger, run.job, 0);

/** Lets such a cycle wait among the job's own deliveries. */
export function holdCycle(ledger: Ledger, job: JobName, cycle: NonNullable<Delivery['cycle']>, nowNs: WallNs): void {
  const work = { forMs: cycle.purpose.forMs, id: cycle.purpose.id };
  const id = String(ledger.allotStamp(nowNs));
  const held = { params: {}, isRepair: false };
  writeDelivery(ledger, job, undefined, {
    id,
    keys: [],
    work,
    state: 'held',
    runStamp: stamp(0n),
    bodyBytes: 0,
    held,
    cycle,
  });
}

/** Called when something is held. `pauses`: those that hold it back, if there are any. */
export function awaitEndOfHold(ledger: Ledger, job: JobName, pauses: readonly SchedulePause[], out: Change[]): void {
  dropSupersededDeliveries(ledger, job, out);
  awaitEndOfPause(ledger, job, pauses);
}

/** With `latest_only: true`, only the last of the held deliveries runs. */
export function dropSupersededDeliveries(ledger: Ledger, name: JobName, out: Change[]): void {
  const job = ledger.job(name);
  if (job?.latestOnly !== true || job.heldDeliveries < 2) return;
  for (const delivery of oldestDeliveries(ledger.runs.reads, name, 'held', job.heldDeliveries - 1)) {
    endHold(ledger, name, delivery);
    const { work, cycle } = delivery;
    if (cycle === undefined)
      recordSkippedRun(ledger, name, work.forMs, because('later_delivery'), out, 'manual', startedByWebhook);
    else
      recordSkippedRun(
        ledger,
        name,
        work.forMs,
        because('later_cycle'),
        out,
        'parent',
        startedByParents(cycle.follows),
      );
  }
}
