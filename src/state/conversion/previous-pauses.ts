import { type JobName, wallMsOf } from '../../common/units.ts';
import type { Store } from '../../store/port.ts';
import { holdDelivery } from '../inbound/held-deliveries.ts';
import { tableKey } from '../machine/keys.ts';
import type { Ledger } from '../machine/ledger.ts';
import { fields } from '../machine/table-row.ts';
import type { SchedulePause } from '../pauses/records.ts';
import { pausedJobKey } from '../pauses/schedule-pauses.ts';
import { forDueTime } from '../runs/launch/purposes.ts';
import { addNotDone } from '../runs/not-done/not-done-ledger.ts';
import { because } from '../runs/reasons/reasons.ts';
import { type PreviousPausedJob, previousPausedJob } from './previous-records.ts';

/* Release 0.8 keeps a delivery that has arrived during a pause as the one run that follows the pause. */

const { decode } = fields(previousPausedJob);

/** Lets each such delivery wait among those of its job. Their records must have been converted. */
export function holdPausedDeliveries(store: Store, ledger: Ledger): void {
  for (const pause of ledger.pauses.all)
    for (const { job, paused } of ledger.pauses.pausedJobs(pause, Number.POSITIVE_INFINITY)) {
      const bytes = store.get(tableKey('pausedJobs', pausedJobKey(pause, job)));
      const input = bytes && decode(bytes).input;
      if (!paused.isOwed || input?.delivery === undefined || ledger.job(job) === undefined) continue;
      ledger.pauses.putPausedJob(pause, job, { ...paused, isOwed: false });
      holdDelivery(ledger, job, { purpose: paused.purpose ?? forDueTime(paused.dueMs), input });
    }
}

/** The old cluster may have run such a delivery after the backup, so it is listed as not done. */
export function restorePausedJob(
  ledger: Ledger,
  pause: SchedulePause,
  job: JobName,
  { input, ...paused }: PreviousPausedJob,
): void {
  const hasDelivery = paused.isOwed && input !== undefined;
  ledger.pauses.putPausedJob(pause, job, hasDelivery ? { ...paused, isOwed: false } : paused);
  if (!hasDelivery) return;
  const { dueMs: atMs, purpose = forDueTime(atMs) } = paused;
  const recordedMs = wallMsOf(ledger.lastStampNs);
  addNotDone(ledger, { job, purpose, state: 'missed', atMs, recordedMs, input, reason: because('left_by_pause') });
}
