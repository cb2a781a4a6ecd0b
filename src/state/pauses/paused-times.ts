import { assert } from '../../common/assert.ts';
import type { Stamp } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import { recordAbsence } from '../runs/absences/absences.ts';
import { startedByParents } from '../runs/entrance/requests.ts';
import type { DueTimes } from '../runs/history/outcome-ranges.ts';
import { because } from '../runs/reasons/reasons.ts';
import type { RunParent, RunPurpose } from '../runs/records.ts';
import { recordDecision } from '../runs/verdict/decisions.ts';
import { keepLaterRun, listEarlierDueTimes } from './earlier-runs.ts';
import type { SchedulePause } from './records.ts';

interface PausedTimes extends DueTimes {
  /** The parent runs that have triggered the job. Undefined if it is due by its own schedule. */
  readonly follows?: readonly RunParent[];
  /** The purpose of the run that was skipped at the last of these due times. */
  readonly purpose: RunPurpose;
  /** The due time after them, if there are several. */
  readonly nextMs?: number;
  /** The stamp of the run, if it had already begun. */
  readonly runStamp?: Stamp;
}

/**
 * Records that the job has skipped due times because of these pauses. A single note contains all due times of a job
 * during a pause. If several pauses apply, the oldest one's note is used. Returns whether the job runs afterwards.
 */
export function recordPaused(
  ledger: Ledger,
  job: JobRecord,
  { follows, purpose, nextMs = 0, ...due }: PausedTimes,
  pauses: readonly SchedulePause[],
  out: Change[],
): boolean {
  const [pause] = pauses;
  assert(pause !== undefined, 'a paused job must have a pause');
  const before = ledger.pauses.pausedJob(pause, job.name);
  const trigger =
    follows === undefined
      ? ({ cause: 'schedule' } as const)
      : ({ cause: 'parent', startedBy: startedByParents(follows) } as const);
  const reason = because('paused', pause.reason);
  const absence = {
    ...due,
    ...trigger,
    job: job.name,
    kind: 'skipped',
    reason,
    isDue: true,
  } as const;
  const runsOnce = job.heartbeat === null && pauses.some(({ onResume }) => onResume === 'run-once');
  const isOwed = before?.isOwed === true || runsOnce;
  const ends = follows?.map((parent) => ({ endedAtMs: due.toMs, ...parent }));
  const added = { dueMs: due.toMs, isOwed, purpose, ...(ends && { follows: ends }) };
  const latest = keepLaterRun(ledger, job, before, added, out);
  if (isOwed) listEarlierDueTimes(ledger, job, due, nextMs, out);
  ledger.pauses.putPausedJob(pause, job.name, {
    note: recordAbsence(ledger, absence, out, before?.note),
    dueMs: latest.dueMs,
    isOwed,
    ...(latest.follows && { follows: latest.follows }),
    ...(latest.purpose && { purpose: latest.purpose }),
  });
  recordDecision(ledger, job.name, 'paused', purpose);
  return isOwed;
}
