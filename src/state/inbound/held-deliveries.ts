import { assert } from '../../common/assert.ts';
import { type JobName, stamp, wallMs } from '../../common/units.ts';
import { adoptDeliveries } from '../conversion/previous-deliveries.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import { NO_NOTE, type SchedulePause } from '../pauses/records.ts';
import { recordSkippedRun } from '../runs/absences.ts';
import { startedByWebhook } from '../runs/entrance/requests.ts';
import { isRepair } from '../runs/purposes.ts';
import { because } from '../runs/reasons.ts';
import type { RunInput, RunPurpose } from '../runs/records.ts';
import { deliveryOf, endHold, oldestDeliveries, writeDelivery } from './deliveries.ts';

/** Lets a delivery wait without a run. `pauses`: those that hold it back, if there are any. */
export function holdDelivery(
  ledger: Ledger,
  job: JobName,
  { purpose, input }: { readonly purpose: RunPurpose; readonly input: RunInput | undefined },
  pauses: readonly SchedulePause[],
  out: Change[],
): void {
  assert(input?.delivery !== undefined, 'only a delivery can be held');
  adoptDeliveries(ledger, job);
  const stored = deliveryOf(ledger, job, input);
  if (stored?.state !== 'held') {
    // Release 0.8 may have forgotten a delivery whose run is still waiting.
    const known = stored ?? { id: input.delivery, keys: [], runStamp: stamp(0n), bodyBytes: 0 };
    const work = { forMs: purpose.forMs, id: purpose.id };
    const held = { params: input.params, isRepair: isRepair(purpose) };
    writeDelivery(ledger, job, stored, { ...known, work, state: 'held', held });
  }
  dropSupersededDeliveries(ledger, job, out);
  // The end of a pause only looks at the jobs that it has a record for.
  const [pause] = pauses;
  if (pause !== undefined && ledger.pauses.pausedJob(pause, job) === undefined)
    ledger.pauses.putPausedJob(pause, job, { note: NO_NOTE, dueMs: wallMs(0), isOwed: false });
}

/** With `latest_only: true`, only the last of the held deliveries runs. */
export function dropSupersededDeliveries(ledger: Ledger, name: JobName, out: Change[]): void {
  const job = ledger.job(name);
  if (job?.latestOnly !== true || job.heldDeliveries < 2) return;
  for (const delivery of oldestDeliveries(ledger.runs.reads, name, 'held', job.heldDeliveries - 1)) {
    endHold(ledger, name, delivery);
    recordSkippedRun(ledger, name, delivery.work.forMs, because('later_delivery'), out, 'manual', startedByWebhook);
  }
}
