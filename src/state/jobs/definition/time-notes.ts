import { instantOfMs, type WallMs, wallMs } from '../../../common/units.ts';
import { goDurationMs } from '../../../encoding/go-text.ts';
import { formatInstant } from '../../../encoding/json-time.ts';
import { hasFixedDueTimes } from '../../../schedule/kinds.ts';
import type { SubmittedJob } from '../records.ts';
import type { JobRules, Timing } from './job-rules.ts';

type TimedJob = Timing & Pick<SubmittedJob, 'parentJob'>;

/** Zones that people take for the local time of a region, with the zone of that region. */
const regionalZones: ReadonlyMap<string, string> = new Map([
  ['EST', 'America/New_York'],
  ['MST', 'America/Denver'],
]);

export function zoneNote(timezone: string): string | null {
  const regional = regionalZones.get(timezone);
  if (regional !== undefined)
    return `the time zone ${timezone} has no daylight saving time. To follow the local clocks in summer, write ${regional}`;
  const [, sign, hours] = /^Etc\/GMT([+-])([1-9]\d?)$/.exec(timezone) ?? [];
  if (sign === undefined) return null;
  const opposite = sign === '+' ? '-' : '+';
  return `the time zone ${timezone} is UTC${opposite}${hours}, not UTC${sign}${hours}. A name such as Asia/Shanghai or America/Los_Angeles avoids this confusion`;
}

/** Returns the length of an interval that counts from the time when it is saved. Null for other schedules. */
export const intervalMsOf = (schedule: string): number | null => {
  const [, interval] = /^@every (\S+)$/.exec(schedule) ?? [];
  return interval === undefined ? null : goDurationMs(interval);
};

/** Whether the due times of the job follow from its definition alone. */
export const followsClock = ({ schedule, parentJob }: TimedJob): boolean =>
  parentJob === '' && schedule !== '' && hasFixedDueTimes(schedule) && intervalMsOf(schedule) === null;

const offsetSecondsAt = (job: Timing, rules: JobRules, atMs: number): number =>
  rules.offsetSeconds(job.timezone || rules.defaultTimezone(), instantOfMs(wallMs(atMs)));

/** Formats a time in the time zone of the job. */
export const localTimeOf = (job: Timing, rules: JobRules, atMs: number): string =>
  formatInstant(instantOfMs(wallMs(atMs)), offsetSecondsAt(job, rules, atMs));

/** Returns the first due time at or after `fromMs`, if the job is saved at `nowMs`. Infinity if there is none. */
export function firstDueMs(job: Timing, rules: JobRules, nowMs: WallMs, fromMs: number): number {
  const [dueMs = Number.POSITIVE_INFINITY] = rules.dueTimes(job, nowMs, wallMs(Math.max(nowMs, fromMs - 1)));
  return dueMs;
}
