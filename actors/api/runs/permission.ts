import { flag, optional } from '../../../src/encoding/json-schema.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { refusalOf } from '../../../src/state/runs/launch/check-run.ts';
import { because } from '../../../src/state/runs/reasons/reasons.ts';
import type { StartPermission } from '../../../src/state/runs/records.ts';
import { describeNextOpening } from '../../../src/state/runs/timing/may-start.ts';
import { refuse, reject } from '../server/refusals.ts';
import type { Services } from '../server/services.ts';

/* What a request says about a run that can't start now: `queue` or `anyway`. */

export const permissionKeys = ['queue', 'anyway'] as const satisfies readonly StartPermission[];

export const anywayFlag = optional({
  ...flag,
  description: "Start even outside the job's `hours`. This also covers retries, but no later steps of a chain.",
});

export const queueFlag = optional({
  ...flag,
  description:
    'Wait if the run would overlap another one against `concurrency`, if it is outside the `hours`, or if its node is away.',
});

/** Returns the field for a command, or nothing if the body asks for neither. */
export function readPermission<Key extends StartPermission>(
  body: { readonly [key in Key]?: unknown } | null,
  keys: readonly Key[],
): { readonly permission?: Key } {
  const [permission, other] = keys.filter((key) => body?.[key] === true);
  if (permission === undefined) return {};
  if (other !== undefined) reject(other, 'queue waits for the hours, and anyway ignores them: send only one of them');
  return { permission };
}

/** The leader refuses a single run itself. Instances only reach it one by one, when it is too late to refuse the request. */
export function refuseOutsideHours({ rules, nowMs }: Pick<Services, 'rules' | 'nowMs'>, job: JobRecord): void {
  const opensAt = describeNextOpening(rules, job, nowMs());
  if (opensAt === null || job.disabled) return;
  refuse('outside_hours', refusalOf(job.name, because('outside_hours', job.name, job.hours ?? '', opensAt)).message);
}
