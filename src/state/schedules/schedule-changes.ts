import type { StringMap } from '../../common/string-map.ts';
import type { JobName, WallMs } from '../../common/units.ts';
import type { Change, JobSchedule, PlacementWish } from '../machine/changes.ts';
import type { LaunchItem, MissedItem } from '../runs/command-fields.ts';
import type { DefaultTimezone } from '../settings/records.ts';
import type { TimeRange } from './time-range.ts';

export type PlannerInput =
  /**
   * The planner is about to receive all jobs again: a `jobSet` for each job, and then `scanEnded`. Jobs for which it
   * receives no `jobSet` no longer exist.
   */
  | { readonly type: 'scanStarted' }
  | { readonly type: 'scanEnded' }
  | { readonly type: 'jobSet'; readonly job: JobSchedule }
  | { readonly type: 'jobDeleted'; readonly name: JobName }
  /** All due times of the job until `upToMs` have been launched, skipped or recorded as missed. */
  | { readonly type: 'recorded'; readonly name: JobName; readonly upToMs: WallMs }
  /**
   * The default time zone or the rules have changed. It is followed by `jobSet` for each job. Due times up to
   * `zoneSinceMs` are not launched.
   */
  | { readonly type: 'defaultZoneSet'; readonly zone: DefaultTimezone }
  /**
   * The cluster was restored from an older copy of its data. Due times up to `untilMs` may already have run, so they
   * are recorded as missed and not launched.
   */
  | { readonly type: 'rolledBack'; readonly untilMs: WallMs }
  /**
   * Pauses of schedules have begun or ended. For each time at which a pause begins or ends, `limits` contains an empty
   * range. It makes the planner record the due times before and after that time separately.
   */
  | { readonly type: 'pausesChanged'; readonly limits: readonly TimeRange[] }
  /** This server became leader, and its state includes everything that previous leaders committed. */
  | { readonly type: 'lead' }
  /** This server is not the leader. The planner continues to track due times, but launches nothing. */
  | { readonly type: 'follow' }
  | { readonly type: 'time'; readonly nowMs: WallMs };

export type DueLaunch = Omit<LaunchItem, 'targets' | 'absentNodes' | 'isOverloaded'> &
  PlacementWish & {
    readonly tags: StringMap | null;
    readonly expectsPing?: true;
  };

export type PlannerEffect =
  /**
   * Jobs that are due, in chronological order and in batches of limited size. Each job is in only one batch, either
   * with launches or with missed due times. Otherwise, if a batch was lost, a later due time of a job could be recorded
   * before an earlier one.
   */
  | { readonly type: 'due'; readonly launches: readonly DueLaunch[]; readonly missed: readonly MissedItem[] }
  /** This server can't parse the job's schedule, so the job is never due. */
  | { readonly type: 'unschedulable'; readonly name: JobName; readonly error: string };

/** Converts a state change into an input for the planner. Null if the planner isn't affected. */
export function plannerInput(
  change: Change,
): PlannerInput | { readonly type: 'readAgain'; readonly name: JobName } | null {
  switch (change.type) {
    case 'jobSet':
      return { type: 'jobSet', job: change.schedule };
    case 'jobDeleted':
    case 'jobRenamed':
      return { type: 'jobDeleted', name: change.name };
    case 'launchBegan': {
      const { cause, job, scheduledAtMs, isPinged } = change;
      return cause === 'schedule' && !isPinged ? { type: 'recorded', name: job, upToMs: scheduledAtMs } : null;
    }
    case 'launchNoted':
      // The missed or skipped run may have been a manual one. Therefore, only the job record shows which due times have
      // been recorded.
      return { type: 'readAgain', name: change.note.job };
    case 'duePassed':
      return { type: 'readAgain', name: change.job };
    case 'rolledBack':
      return { type: 'rolledBack', untilMs: change.untilMs };
    default:
      return null;
  }
}

/** Whether the scheduler needs this change, for schedules or for retention. */
export function isScheduleChange(change: Change): boolean {
  if (change.type === 'attemptEnded') return change.hasSurplus || change.hasRetentionAge;
  return (
    change.type === 'timezoneSet' ||
    change.type === 'pauseChanged' ||
    change.type === 'bulkChangeBegan' ||
    plannerInput(change) !== null
  );
}
