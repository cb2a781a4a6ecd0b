import { type WallMs, wallMs, wallMsOf } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { DueTimes } from '../runs/history/outcome-ranges.ts';
import { forDueTime, isPart, isSameWork, withoutRepair } from '../runs/launch/purposes.ts';
import { recordOfDueTimes } from '../runs/not-done/due-times.ts';
import { eachCounts } from '../runs/not-done/latest-only.ts';
import { because } from '../runs/reasons/reasons.ts';
import type { WorkRef } from '../runs/records.ts';
import { concludeAbsence } from '../runs/results/conclude-run.ts';
import type { PausedJob } from './records.ts';
import { workAfterPause } from './run-after-pause.ts';

/*
 * A job only runs once after a pause. If each of its runs counts, that run can't take the place of the earlier ones, so
 * they are listed as not done, and their children are blocked. The pause was intended, so no problem is opened.
 */

type PausedRun = Omit<PausedJob, 'note'>;

const leftByPause = ({ lastStampNs }: Ledger, { name }: JobRecord, dueMs: WallMs) =>
  ({
    job: name,
    reason: because('left_by_pause'),
    recordedMs: wallMs(Math.max(dueMs, wallMsOf(lastStampNs))),
  }) as const;

/** Called when other work takes the place of the run that has waited for the end of a pause. */
function listEarlierRun(
  ledger: Ledger,
  job: JobRecord,
  earlier: PausedRun | undefined,
  successor: WorkRef,
  out: Change[],
): void {
  if (earlier?.isOwed !== true) return;
  const { dueMs, purpose = forDueTime(dueMs) } = earlier;
  if (!eachCounts(job, purpose) || isPart(purpose) || isSameWork(purpose, successor)) return;
  const follows = earlier.follows?.map(({ job, runStamp, status }) => ({ job, runStamp, status }));
  const run = {
    ...leftByPause(ledger, job, dueMs),
    purpose: withoutRepair(purpose),
    atMs: dueMs,
    ...(follows && { follows }),
  };
  concludeAbsence(ledger, run, out);
}

/** Returns the later of two paused runs. If each run of the job counts, the earlier one is listed as not done. */
export function keepLaterRun(
  ledger: Ledger,
  job: JobRecord,
  stored: PausedRun | undefined,
  added: PausedRun,
  out: Change[],
): PausedRun {
  // A run that was already waiting when the pause began may be recorded after later due times.
  const [earlier, later] = stored !== undefined && stored.dueMs > added.dueMs ? [added, stored] : [stored, added];
  listEarlierRun(ledger, job, earlier, workAfterPause(later), out);
  return later;
}

/** Lists all but the last of several due times that are recorded together. `nextMs`: the due time after them. */
export function listEarlierDueTimes(
  ledger: Ledger,
  job: JobRecord,
  due: DueTimes,
  nextMs: number,
  out: Change[],
): void {
  if (due.count === 1 || !eachCounts(job, {})) return;
  const { laterMs = [], ...first } = recordOfDueTimes(ledger, leftByPause(ledger, job, due.toMs), due, nextMs);
  // If only the last time is known, the others have just been counted.
  if (laterMs.length === 0) return;
  concludeAbsence(ledger, laterMs.length === 1 ? first : { ...first, laterMs: laterMs.slice(0, -1) }, out);
}

/** Called when a job starts. Cancels its waiting runs from pauses that ended at or before `untilMs`. */
export function forgetEndedPauses(
  ledger: Ledger,
  job: JobRecord,
  untilMs: WallMs,
  started: WorkRef,
  out: Change[],
): void {
  for (const pause of ledger.pauses.endedFor(job.name, untilMs))
    listEarlierRun(ledger, job, ledger.pauses.pausedJob(pause, job.name), started, out);
  ledger.pauses.forget(job.name, untilMs);
}
