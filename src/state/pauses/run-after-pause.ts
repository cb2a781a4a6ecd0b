import type { JobName } from '../../common/units.ts';
import { instanceName } from '../jobs/instances/names.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { StateReads } from '../machine/state-reader.ts';
import { forDueTime, isSameWork } from '../runs/launch/purposes.ts';
import type { WorkRef } from '../runs/records.ts';
import type { PausedJob, SchedulePause } from './records.ts';
import { pausedJobKey } from './schedule-pauses.ts';

/* A job that was due during a pause runs once when the pause ends, unless a user skips this run or starts it earlier. */

/** Returns the run that waits for the end of one of these pauses. */
export function findRunAfterPause(
  state: Pick<StateReads, 'get'>,
  pauses: readonly SchedulePause[],
  job: JobName,
): PausedJob | undefined {
  const records = pauses.map((pause) => state.get('pausedJobs', pausedJobKey(pause, job)));
  return records.find((paused) => paused?.isOwed === true);
}

/** With `per_node`, whether any instance does. */
export function runsAfterPause(
  state: Pick<StateReads, 'get' | 'scan'>,
  pauses: readonly SchedulePause[],
  job: JobName,
): boolean {
  let isOwed = findRunAfterPause(state, pauses, job) !== undefined;
  if (pauses.length === 0 || state.get('perNodeJobs', job) === undefined) return isOwed;
  for (const pause of pauses)
    state.scan('pausedJobs', pausedJobKey(pause, instanceName(job, '')), (_, paused) => {
      isOwed ||= paused.isOwed;
      return !isOwed;
    });
  return isOwed;
}

/** Returns the due time or request for which the job runs when its pause ends. */
export const workAfterPause = ({ purpose, dueMs }: Pick<PausedJob, 'purpose' | 'dueMs'>): WorkRef =>
  purpose ?? forDueTime(dueMs);

/**
 * Cancels the run after a pause if it is for this work. If the job is due again during the pause, it gets a new run. The
 * record stays, because deliveries may also wait for the end of the pause. Returns the cancelled run.
 */
export function cancelRunAfterPause({ pauses }: Ledger, job: JobName, work: WorkRef): PausedJob | undefined {
  let cancelled: PausedJob | undefined;
  for (const pause of pauses.all) {
    const paused = pauses.pausedJob(pause, job);
    if (paused?.isOwed !== true || !isSameWork(workAfterPause(paused), work)) continue;
    pauses.putPausedJob(pause, job, { ...paused, isOwed: false });
    cancelled = paused;
  }
  return cancelled;
}
