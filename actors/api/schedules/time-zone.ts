import type { JobRules } from '../../../src/state/jobs/definition/job-rules.ts';
import type { JobDefinition } from '../../../src/state/jobs/records.ts';
import { type Zone, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import { reject } from '../server/refusals.ts';

/** Returns the requested time zone for texts. If the request contains none, returns that of the job. */
export function zoneOfTexts(
  rules: JobRules,
  timezone: string | undefined,
  job: Pick<JobDefinition, 'schedule' | 'timezone'> | undefined,
): Zone {
  if (timezone !== undefined && rules.timezoneError(timezone) !== null)
    reject('timezone', `timezone must be a name such as Europe/Berlin, but is ${JSON.stringify(timezone)}`);
  return zoneOfJob(rules, timezone === undefined ? job : { schedule: '', timezone });
}
