import { instantOfMs, type JobName, type WallMs, type WallNs, wallMsOf } from '../../common/units.ts';
import { formatInstant } from '../../encoding/json-time.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import { isOfEarlierBackfill, listIfPlanned } from '../reruns/earlier-requested-runs.ts';
import { recordSkippedRun } from './launch-rules.ts';
import { manualRunWords } from './note-reasons.ts';
import type { UnplacedWork } from './records.ts';

/**
 * Records why a run was dropped before its first attempt. If the run belongs to a rerun or backfill, its due time
 * already has a record (guarantee P1), so the note contains the current time instead.
 */
export function recordDroppedWork(
  ledger: Ledger,
  work: UnplacedWork,
  reason: string,
  nowNs: WallNs,
  out: Change[],
): void {
  const { job, scheduledAtMs, cause } = work;
  listIfPlanned(ledger, work, reason);
  const run = ledger.openRun(job, work.runStamp);
  const isStep = ledger.reruns.setReason(run, reason);
  if (isStep || (cause === 'manual' && isOfEarlierBackfill(ledger, work)))
    recordNotRepeated(ledger, job, scheduledAtMs, reason, nowNs, out);
  else recordSkippedRun(ledger, job, scheduledAtMs, reason, out, cause, run?.startedBy);
}

/** Records why a due time could not be repeated. */
export function recordNotRepeated(
  ledger: Ledger,
  job: JobName,
  dueMs: WallMs,
  reason: string,
  nowNs: WallNs,
  out: Change[],
): void {
  const text = `${manualRunWords} for ${formatInstant(instantOfMs(dueMs))}: ${reason}`;
  recordSkippedRun(ledger, job, wallMsOf(nowNs), text, out, 'manual');
}
