import type { JobName, WallMs } from '../../common/units.ts';
import { wallMs } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import { isUpgradingFrom013 } from '../machine/command-levels.ts';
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
  /** Whether a user has started the chain of runs. If so, its runs start even if their jobs are paused. */
  readonly ignoresPauses?: boolean;
  readonly runnable?: readonly string[];
}

/** Returns whether a child that this run triggers starts even if it is paused. */
export function pauseRuleAfter(ledger: Ledger, run: Run, child: JobName): PauseRule {
  if (ledger.timezone === null && isUpgradingFrom013(ledger)) return {};
  const { runnable } = run;
  if (runnable === undefined) return { ignoresPauses: ignoresPauses(run) };
  return { ignoresPauses: isRunnable(runnable, child), runnable };
}

export const isRunnable = (prefixes: readonly string[], job: string): boolean =>
  prefixes.some((prefix) => job.startsWith(prefix));

/** Returns the field with which a record remembers what the requester of the current command may run. */
export const runnableOf = ({ runnable }: Ledger): Pick<PauseRule, 'runnable'> =>
  runnable === undefined ? {} : { runnable };

export const ignoresPauses = (run: Run): boolean => run.ignoresPauses ?? run.cause === 'manual';
