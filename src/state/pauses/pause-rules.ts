import type { JobName, WallMs } from '../../common/units.ts';
import { wallMs } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { Run } from '../runs/records.ts';
import type { SchedulePause } from './records.ts';
import { NO_NOTE } from './records.ts';

/**
 * Returns the pauses because of which the job can't start now. Pauses that have ended are left out, even if the clock
 * of a new leader is behind and hasn't reached their end.
 */
export const activePauses = ({ pauses }: Ledger, job: JobRecord, nowMs: WallMs): readonly SchedulePause[] =>
  pauses.covering(job, nowMs).filter(({ isEnded }) => !isEnded);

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
