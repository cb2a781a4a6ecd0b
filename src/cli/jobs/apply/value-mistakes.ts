import type { JsonObject } from '../../../encoding/json-object.ts';
import { cronExtensions } from '../../../schedule/cron-extensions.ts';
import { IntlZones } from '../../../schedule/time-zones.ts';
import { decodeJob, explain } from '../../../state/jobs/definition/job-json.ts';
import { findJobError, type JobRules } from '../../../state/jobs/definition/job-rules.ts';
import { ScheduleRules } from '../../../state/jobs/definition/schedule-rules.ts';
import { withShortSchedules } from '../../../state/jobs/spelling/short-keys.ts';

export const plainRules = (): ScheduleRules => new ScheduleRules(new IntlZones('UTC'), cronExtensions);

const decode = (job: JsonObject) => decodeJob(new TextEncoder().encode(JSON.stringify(job)));

/** Valid values that can replace wrong ones without causing errors in other keys. */
const substitutes: JsonObject = {
  schedule: '@daily',
  timezone: 'UTC',
  concurrency: 'forbid',
  retry: null,
  retention: null,
};

/**
 * Returns the wrong values of a job, of which the API only reports the first. Missing keys are left out, because they may
 * be misspelled.
 */
export function findValueMistakes(job: JsonObject, rules: JobRules): readonly string[] {
  const mistakes: string[] = [];
  const rest: Record<string, unknown> = {};
  for (const [key, value] of Object.entries(job)) {
    const alone = decode({ [key]: value });
    if (alone.ok) rest[key] = value;
    else mistakes.push(explain(alone));
  }
  const unreported = new Set(Object.keys(rest));
  for (let read = decode(rest); read.ok; read = decode(rest)) {
    const error = findJobError(read.value, rules, 'plain');
    const [key = ''] = error?.field.split('.') ?? [];
    if (error !== null && unreported.delete(key)) mistakes.push(error.message);
    if (!Object.hasOwn(substitutes, key) || rest[key] === substitutes[key]) break;
    rest[key] = substitutes[key];
  }
  return mistakes.map(withShortSchedules);
}
