import { type LogIndex, type WallMs, wallMs } from '../../common/units.ts';
import { putAndNotify } from '../jobs/apply-job.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import { type Ledger, raiseHighWater } from '../machine/ledger.ts';
import type { MissedItem } from '../runs/command-fields.ts';
import { LONG_REWIND_MS } from './clock-ahead.ts';

/*
 * If a job's records are far in the future, the clock was ahead then, or it is behind now, as on a host that has booted
 * without a battery. The job must run in both cases, so it is rewound. But it remembers where it was, in case the clock
 * returns.
 */

/** `hasDroppedMisses`: whether some due times no longer have a record, and must be recorded again. */
export function rememberRewind(ledger: Ledger, job: JobRecord, hasDroppedMisses: boolean): void {
  const rewound = ledger.overlay.table('rewoundJobs');
  const id = ledger.idOf(job.name);
  const { effectiveFromMs } = job;
  const recordedUntilMs = wallMs(Math.max(effectiveFromMs, hasDroppedMisses ? 0 : job.highWaterMs));
  if (recordedUntilMs > (rewound.get(id)?.recordedUntilMs ?? 0)) rewound.put(id, { effectiveFromMs, recordedUntilMs });
}

/**
 * Reverses the rewind if these due times only seem to be missed, because the clock has returned. Returns whether it has.
 * The scheduler then plans the job again.
 */
export function undoRewind(ledger: Ledger, item: MissedItem, nowMs: WallMs, out: Change[], index: LogIndex): boolean {
  const rewound = ledger.overlay.table('rewoundJobs');
  const id = ledger.idOf(item.name);
  const before = rewound.get(id);
  const job = ledger.job(item.name);
  if (before === undefined || job === undefined || nowMs < before.recordedUntilMs) return false;
  rewound.delete(id);
  if (before.recordedUntilMs - item.fromMs <= LONG_REWIND_MS) return false;
  const restored: JobRecord = {
    ...job,
    scheduleRevision: index,
    effectiveFromMs: wallMs(Math.max(job.effectiveFromMs, before.effectiveFromMs)),
    highWaterMs: raiseHighWater(job, before.recordedUntilMs),
  };
  putAndNotify(ledger, restored, 'updated', out);
  return true;
}
