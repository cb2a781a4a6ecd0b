import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { firstAllowedMs, openingsOf, type ZoneRules } from '../../../src/state/runs/timing/may-start.ts';
import { formatInZone, zoneOfJob } from '../../../src/state/schedules/local-time.ts';

/** Returns when the hours of a job open after a time, in its time zone. Undefined if they allow that time. */
export function openingTimeOf(
  rules: ZoneRules,
  job: Pick<JobRecord, 'schedule' | 'timezone' | 'hours'>,
  atMs: number,
): string | undefined {
  const opensMs = firstAllowedMs(openingsOf(rules, job), atMs);
  return opensMs === atMs ? undefined : formatInZone(zoneOfJob(rules, job), opensMs);
}
