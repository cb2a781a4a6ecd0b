import { type WallMs, wallMs, wallMsOf } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import { release010Level } from '../machine/command-levels.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { DueTimes } from '../runs/history/outcome-ranges.ts';
import { forDueTime, isPart, isSameWork, withoutRepair } from '../runs/purposes.ts';
import { because } from '../runs/reasons.ts';
import type { Work, WorkRef } from '../runs/records.ts';
import { recordOfDueTimes } from '../runs/unrepeated/due-times.ts';
import { eachCounts } from '../runs/unrepeated/latest-only.ts';
import { addUnrepeated, takeUnrepeated } from '../runs/unrepeated/unrepeated-ledger.ts';
import type { PausedJob } from './records.ts';

/*
 * A job only runs once after a pause. If each of its runs counts, that run can't take the place of the earlier ones, so
 * they are listed as not done. As after a stop, nobody gets an alarm, and the children only hear of them in a rerun.
 */

const isListed = (ledger: Ledger, job: JobRecord, work: Pick<Work, 'eachCounts'>): boolean =>
  eachCounts(job, work) && ledger.hasRules(release010Level);

const leftByPause = ({ lastStampNs }: Ledger, { name }: JobRecord, dueMs: WallMs) =>
  ({
    job: name,
    state: 'missed',
    reason: because('left_by_pause'),
    recordedMs: wallMs(Math.max(dueMs, wallMsOf(lastStampNs))),
  }) as const;

/** Called when other work takes the place of the run that has waited for the end of a pause. */
export function listEarlierRun(
  ledger: Ledger,
  job: JobRecord,
  earlier: Omit<PausedJob, 'note'> | undefined,
  successor: WorkRef,
): void {
  if (earlier?.isOwed !== true) return;
  const { dueMs, input, purpose = forDueTime(dueMs) } = earlier;
  if (!isListed(ledger, job, purpose) || isPart(purpose) || isSameWork(purpose, successor)) return;
  const follows = earlier.follows?.map(({ job, runStamp, status }) => ({ job, runStamp, status }));
  addUnrepeated(ledger, {
    ...leftByPause(ledger, job, dueMs),
    purpose: withoutRepair(purpose),
    atMs: dueMs,
    ...(follows && { follows }),
    ...(input && { input }),
  });
}

/** Lists all but the last of several due times that are recorded together. `nextMs`: the due time after them. */
export function listEarlierDueTimes(ledger: Ledger, job: JobRecord, due: DueTimes, nextMs: number): void {
  if (due.count === 1 || !isListed(ledger, job, {})) return;
  addUnrepeated(ledger, recordOfDueTimes(ledger, leftByPause(ledger, job, due.toMs), due, nextMs));
  takeUnrepeated(ledger, job.name, forDueTime(due.toMs));
}

/** Called when a job starts. It then doesn't run again because of the pauses that have ended until this time. */
export function forgetEndedPauses(ledger: Ledger, job: JobRecord, untilMs: WallMs, started: WorkRef): void {
  for (const pause of ledger.pauses.endedFor(job.name, untilMs))
    listEarlierRun(ledger, job, ledger.pauses.pausedJob(pause, job.name), started);
  ledger.pauses.forget(job.name, untilMs);
}
