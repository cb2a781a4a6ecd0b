import type { WallMs } from '../../../common/units.ts';
import { firstAllowedMs, openingsOf } from '../../runs/timing/may-start.ts';
import { hasExpired, periodOf } from '../../runs/timing/period.ts';
import type { JobRules } from '../definition/job-rules.ts';
import { type Remark, remarks } from '../definition/remarks.ts';
import { firstDueMs, intervalMsOf, localTimeOf } from '../definition/time-notes.ts';
import type { SubmittedJob } from '../records.ts';

const DAY_MS = 86_400_000;

/** Returns the local time and the zone of the first run with a new schedule. Null if there is none. */
export function describeFirstRun(job: SubmittedJob, rules: JobRules, nowMs: WallMs): string | null {
  const firstMs = firstRunMs(job, rules, nowMs);
  return firstMs === null ? null : `${localTimeOf(job, rules, firstMs)} (${job.timezone || rules.defaultTimezone()})`;
}

export function intervalNotes(job: SubmittedJob, rules: JobRules, firstRun: string): readonly Remark[] {
  const intervalMs = intervalMsOf(job.schedule);
  if (intervalMs === null || job.startsAt === null) return [];
  const example = fixedSchedule(job.schedule, intervalMs, localTimeOf(job, rules, periodOf(job).firstMs));
  const text = `@every counts from now, not from starts_at, so the first run is at ${firstRun}. For fixed times, write a schedule such as ${example}`;
  return remarks('intervalStart', 'schedule', text);
}

function firstRunMs(job: SubmittedJob, rules: JobRules, nowMs: WallMs): number | null {
  if (job.disabled || job.parentJob !== '') return null;
  // Each node gets its own value of `H` and `~`, so there is no common time.
  if (job.perNode === true && /\bH\b|~/.test(job.schedule)) return null;
  const firstMs = firstDueMs(job, rules, nowMs, periodOf(job).firstMs || nowMs);
  return Number.isFinite(firstMs) && !hasExpired(job, firstMs) ? firstAllowedMs(openingsOf(rules, job), firstMs) : null;
}

/** Returns the schedule with fixed times that comes closest to an interval from `start`, a local time. */
function fixedSchedule(schedule: string, intervalMs: number, start: string): string {
  const [date = '', hour, minute] = start.split(/[T:]/);
  if (intervalMs < DAY_MS) return `"${schedule} from ${hour}:${minute}"`;
  const time = `${Number(minute)} ${Number(hour)}`;
  const days = Math.round(intervalMs / DAY_MS);
  if (days === 1) return `"${time} * * *"`;
  if (days < 7) return `"${time} */${days} * *", which starts again on the 1st of each month`;
  const weeks = Math.round(days / 7);
  const weekly = `${time} * * ${new Date(date).getUTCDay()}`;
  return weeks === 1 ? `"${weekly}"` : `"${weekly} every ${weeks} weeks from ${date}"`;
}
