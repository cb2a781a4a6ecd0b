import { goDurationMs } from '../../encoding/go-text.ts';
import { crontabKey } from '../crontabs/crontab-key.ts';
import type { CatchupPolicy, JobRecord } from '../jobs/records.ts';
import { because, type Reason } from '../runs/reasons/reasons.ts';
import type { Run } from '../runs/records.ts';
import type { CatchupWindow, DefaultTimezone } from '../settings/records.ts';
import { defaultWindow, scheduleLimits } from './limits.ts';

/** Which missed due times of a job may still be launched: the latest `cap` of those in the last `windowMs`. */
export interface LateLaunches {
  readonly windowMs: number;
  readonly cap: number;
}

export function lateLaunches(catchup: CatchupPolicy | null): LateLaunches {
  if (catchup === null) return { windowMs: scheduleLimits.catchupWindowMs, cap: scheduleLimits.catchupCap };
  const cap = Math.min(Math.max(1, catchup.cap), scheduleLimits.maxCatchupCap);
  if (catchup.policy === 'skip') return { windowMs: scheduleLimits.punctualMs, cap };
  const windowMs = Math.max(goDurationMs(catchup.window) ?? scheduleLimits.catchupWindowMs, scheduleLimits.punctualMs);
  return catchup.policy === 'once' ? { windowMs, cap: 1 } : { windowMs, cap };
}

/** Returns why due times were missed that this policy doesn't launch any more. */
export function missedReason(catchup: CatchupPolicy | null): Reason {
  const { policy, window, cap } = catchup ?? { policy: 'all', window: '60s', cap: scheduleLimits.catchupCap };
  return because('not_in_time', ...[policy, window, cap].slice(0, { skip: 1, once: 2, all: 3 }[policy]));
}

/** Whether the cluster's setting decides how late a run may start. */
export const hasDefaultWindow = (catchup: CatchupPolicy | null): boolean =>
  catchup === null || (catchup.policy !== 'skip' && catchup.window === defaultWindow);

const LONGEST_DEFAULT_WINDOW_MS = 3_600_000;

export const catchupWindowOf = (defaults: DefaultTimezone | null): CatchupWindow =>
  defaults?.catchupWindow?.rule ?? 'minute';

/** The window of the rule `half_interval`. `gapMs`: the time until the next due time, or 0 if there is none. */
export const defaultWindowMs = (gapMs: number): number =>
  Math.min(Math.max(Math.floor(gapMs / 2), scheduleLimits.catchupWindowMs), LONGEST_DEFAULT_WINDOW_MS);

/** The same for the last due time of a schedule. No later run takes its place, so late is better than never. */
export const lastWindowMs = (graceMs = 0): number => Math.max(LONGEST_DEFAULT_WINDOW_MS, graceMs);

/** After a slow shutdown, such a job only starts for its latest due time, because cron never repeats a line. */
export const isFromCrontab = ({ metadata }: Pick<JobRecord, 'metadata'>): boolean =>
  metadata?.[crontabKey] !== undefined;

const hasMinuteWindow = (job: JobRecord, defaults: DefaultTimezone | null): boolean =>
  catchupWindowOf(defaults) === 'minute' ||
  (defaults?.hasEarlierRules === true && (job.parentJob !== '' || isFromCrontab(job)));

/** Returns `windowMs` for the record of a run that becomes due. `gapMs` is infinite for the last due time. */
export function windowOfRun(job: JobRecord, defaults: DefaultTimezone | null, gapMs: number): number | undefined {
  if (!hasDefaultWindow(job.catchup) || hasMinuteWindow(job, defaults)) return undefined;
  const windowMs = defaultWindowMs(gapMs);
  return windowMs > scheduleLimits.catchupWindowMs ? windowMs : undefined;
}

/** Returns how late the attempts of a run may start. Runs that weren't scheduled have the window of their work. */
export function lateLaunchesOfRun(
  job: JobRecord | undefined,
  run: Run | undefined,
  defaults: DefaultTimezone | null,
): LateLaunches {
  if (job === undefined) return lateLaunches(null);
  const late = lateLaunches(withDefaultWindow(job.catchup, job, defaults, run?.purpose?.gapMs ?? 0));
  return run?.windowMs !== undefined && hasDefaultWindow(job.catchup) ? { ...late, windowMs: run.windowMs } : late;
}

/** Returns a job's policy for one due time, with the window of the cluster's setting if it has none. Null for the usual minute. */
export function withDefaultWindow(
  own: CatchupPolicy | null,
  job: JobRecord,
  defaults: DefaultTimezone | null,
  gapMs: number,
): CatchupPolicy | null {
  if (!hasDefaultWindow(own)) return own;
  const isMinute = hasMinuteWindow(job, defaults);
  if (isMinute && own === null) return null;
  const windowMs = isMinute ? scheduleLimits.catchupWindowMs : defaultWindowMs(gapMs);
  return { policy: 'all', cap: scheduleLimits.catchupCap, ...own, window: `${windowMs / 1_000}s` };
}
