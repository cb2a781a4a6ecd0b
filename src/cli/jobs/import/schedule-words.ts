import cronstrue from 'cronstrue';
import { type Instant, instantOfMs, type WallMs } from '../../../common/units.ts';
import { isJsonObject, type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { formatInstant, readTime } from '../../../encoding/json-time.ts';
import { cronExtensions } from '../../../schedule/cron-extensions.ts';
import { describeCronWith } from '../../../schedule/cron-words.ts';
import { IntlZones } from '../../../schedule/time-zones.ts';
import type { JobRules } from '../../../state/jobs/definition/job-rules.ts';
import { ScheduleRules } from '../../../state/jobs/definition/schedule-rules.ts';

const shownTimes = 3;

/** Says in words when imported jobs run, with their next times, so that a person can check the conversion. */
export function describeSchedules(jobs: readonly JsonObject[], nowMs: WallMs): string {
  const describe = scheduleDescriber(nowMs);
  return jobs.map((job) => `${textOf(job, 'name')}: ${describe(job)}\n`).join('');
}

/** Returns a function that describes when a job runs: in words, and with its next times. */
export function scheduleDescriber(nowMs: WallMs): (job: JsonObject) => string {
  const rules = new ScheduleRules(new IntlZones('UTC'), cronExtensions);
  return (job) => describeSchedule(job, rules, nowMs);
}

function describeSchedule(job: JsonObject, rules: JobRules, nowMs: WallMs): string {
  const { after } = job;
  if (isJsonObject(after)) return `After each ${textOf(after, 'on')} of ${[after.jobs].flat().join(' or ')}`;
  const [name, schedule, timezone] = [textOf(job, 'name'), textOf(job, 'schedule'), textOf(job, 'timezone')];
  if (schedule === '@manually') return 'Only when it is started manually';
  const preview = rules.preview(
    { name, schedule, timezone, clockChange: null, startsAt: instantOf(job, 'starts_at') },
    nowMs,
    {
      after: instantOfMs(nowMs),
      count: shownTimes,
      expiresAt: instantOf(job, 'expires_at'),
    },
  );
  const times = (preview.ok ? preview.dueTimes : []).map(({ instant, offsetSeconds }) =>
    formatInstant(instant, offsetSeconds),
  );
  return `${wordsOf(schedule)} (${timezone}). Next: ${times.join(', ') || 'never'}`;
}

function instantOf(job: JsonObject, key: string): Instant | null {
  const read = readTime(textOf(job, key));
  return read.ok ? read.time.instant : null;
}

function wordsOf(schedule: string): string {
  if (schedule.startsWith('@every ')) return `Every ${schedule.slice('@every '.length)}`;
  try {
    const describe = (plain: string, logicalAndDayFields: boolean): string =>
      cronstrue.toString(plain, { use24HourTimeFormat: true, verbose: true, logicalAndDayFields });
    return describeCronWith(describe, schedule) ?? schedule;
  } catch {
    return schedule;
  }
}
