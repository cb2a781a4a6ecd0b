import { isJsonObject, type JsonObject } from '../../../encoding/json-object.ts';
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
  name: 'unnamed-job',
  schedule: '@daily',
  timezone: 'UTC',
  concurrency: 'forbid',
  retry: null,
  retention: null,
  catchup: null,
  notify: null,
  retries: 1,
};

/** Returns the job without the wrong value at this path. Null if other keys may depend on that value. */
function withoutMistake(job: JsonObject, field: string): JsonObject | null {
  const [key = '', setting = ''] = field.split('.');
  const value = job[key];
  if (key === 'executor_config' && isJsonObject(value) && Object.hasOwn(value, setting)) {
    const { [setting]: _, ...others } = value;
    return { ...job, [key]: others };
  }
  return Object.hasOwn(substitutes, key) && value !== substitutes[key] ? { ...job, [key]: substitutes[key] } : null;
}

/**
 * Returns the wrong values of a job, of which the API only reports the first. Missing keys are left out, because they may
 * be misspelled.
 */
export function findValueMistakes(job: JsonObject, rules: JobRules): readonly string[] {
  const mistakes: string[] = [];
  const readable: Record<string, unknown> = {};
  for (const [key, value] of Object.entries(job)) {
    const alone = decode({ [key]: value });
    if (alone.ok) readable[key] = value;
    else mistakes.push(explain(alone));
  }
  const reported = new Set<string>();
  for (let rest: JsonObject | null = readable; rest !== null; ) {
    const read = decode(rest);
    const error = read.ok ? findJobError(read.value, rules, 'plain') : null;
    if (error === null || reported.has(error.field)) break;
    reported.add(error.field);
    const [key = ''] = error.field.split('.');
    if (Object.hasOwn(readable, key)) mistakes.push(error.message);
    rest = withoutMistake(rest, error.field);
  }
  return mistakes.map(withShortSchedules);
}
