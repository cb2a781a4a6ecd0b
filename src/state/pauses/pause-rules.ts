import { assert } from '../../common/assert.ts';
import type { JobName, Stamp, WallMs } from '../../common/units.ts';
import { wallMs } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import { recordAbsence } from '../runs/absences.ts';
import { startedByParents, startedByWebhook } from '../runs/entrance/requests.ts';
import type { DueTimes } from '../runs/history/outcome-ranges.ts';
import { because } from '../runs/reasons.ts';
import type { Run, RunInput, RunParent, RunPurpose } from '../runs/records.ts';
import { listEarlierDueTimes, listEarlierRun } from './earlier-runs.ts';
import type { SchedulePause } from './records.ts';
import { NO_NOTE } from './records.ts';
import { workAfterPause } from './run-after-pause.ts';

interface PausedTimes extends DueTimes {
  /** The parent runs that have triggered the job. Undefined if it is due by its own schedule. */
  readonly follows?: readonly RunParent[];
  /** What the run for the last of these times would have been for. */
  readonly purpose: RunPurpose;
  /** The due time after them, if there are several. */
  readonly nextMs?: number;
  /** The stamp of the run, if it had already begun. */
  readonly runStamp?: Stamp;
  /** Only if a webhook would have started the job. */
  readonly input?: RunInput;
}

/**
 * Returns the pauses because of which the job can't start now. Pauses that have ended are left out, even if the clock
 * of a new leader is behind and hasn't reached their end.
 */
export const activePauses = ({ pauses }: Ledger, job: JobRecord, nowMs: WallMs): readonly SchedulePause[] =>
  pauses.covering(job, nowMs).filter(({ isEnded }) => !isEnded);

/**
 * Records that the job has skipped due times because of these pauses. A single note contains all due times of a job
 * during a pause. If several pauses apply, the oldest one's note is used. Returns whether the job runs afterwards.
 */
export function recordPaused(
  ledger: Ledger,
  job: JobRecord,
  { follows, purpose, input, nextMs = 0, ...due }: PausedTimes,
  pauses: readonly SchedulePause[],
  out: Change[],
): boolean {
  const [pause] = pauses;
  assert(pause !== undefined, 'a paused job must have a pause');
  const before = ledger.pauses.pausedJob(pause, job.name);
  const trigger =
    input !== undefined
      ? ({ cause: 'manual', startedBy: startedByWebhook } as const)
      : follows === undefined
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
  const ends = follows?.map((parent) => ({ endedAtMs: due.toMs, origins: [], ...parent }));
  const added = { dueMs: due.toMs, isOwed, purpose, ...(input && { input }), ...(ends && { follows: ends }) };
  // A run that was already waiting when the pause began may be recorded after later due times.
  const [earlier, latest] = before !== undefined && before.dueMs > due.toMs ? [added, before] : [before, added];
  listEarlierRun(ledger, job, earlier, workAfterPause(latest), out);
  if (isOwed) listEarlierDueTimes(ledger, job, due, nextMs, out);
  ledger.pauses.putPausedJob(pause, job.name, {
    note: recordAbsence(ledger, absence, out, before?.note),
    dueMs: latest.dueMs,
    isOwed,
    ...(latest.follows && { follows: latest.follows }),
    ...(latest.purpose && { purpose: latest.purpose }),
    ...(latest.input && { input: latest.input }),
  });
  return isOwed;
}

/** The end of a pause only looks at the jobs that it has a record for. */
export function awaitEndOfPause(ledger: Ledger, job: JobName, [pause]: readonly SchedulePause[]): void {
  if (pause !== undefined && ledger.pauses.pausedJob(pause, job) === undefined)
    ledger.pauses.putPausedJob(pause, job, { note: NO_NOTE, dueMs: wallMs(0), isOwed: false });
}

export interface PauseRule {
  /**
   * Whether a user has started the chain of runs. If so, its runs start even if their jobs are paused. Undefined if a
   * server may run an older release.
   */
  readonly ignoresPauses?: boolean;
}

/**
 * Returns whether the runs that this run triggers start even if their jobs are paused. Older releases don't store this,
 * and all servers must have the same state. So it is only set once the cluster has a default time zone, which requires
 * that all servers support pauses.
 */
export const pauseRuleAfter = ({ timezone }: Ledger, run: Run): PauseRule =>
  timezone === null ? {} : { ignoresPauses: ignoresPauses(run) };

export const ignoresPauses = (run: Run): boolean => run.ignoresPauses ?? run.cause === 'manual';
