import { flag, optional } from '../../../src/encoding/json-schema.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { isUpgradingFrom013, type RuleSource } from '../../../src/state/machine/command-levels.ts';
import { refusalOf } from '../../../src/state/runs/launch/check-run.ts';
import { because } from '../../../src/state/runs/reasons/reasons.ts';
import type { StartPermission } from '../../../src/state/runs/records.ts';
import { describeNextOpening } from '../../../src/state/runs/timing/may-start.ts';
import { refuse, reject } from '../server/refusals.ts';
import type { Services } from '../server/services.ts';

/* What a request says about a run that can't start now: `queue` or `anyway`. */

export const anywayFlag = optional({
  ...flag,
  description:
    "Start even outside the job's `hours`. This also covers retries, but no later steps of a chain. A manual run also starts if the job is disabled and, without `queue`, beside other runs, despite `concurrency`.",
});

export const queueFlag = optional({
  ...flag,
  description: 'Wait if the run is outside the `hours`, or if its node is away.',
});

type Body = { readonly queue?: unknown; readonly anyway?: unknown } | null;

/** Returns the field for the command of a manual run, or nothing if the body asks for neither. */
export function readPermission(state: RuleSource, body: Body): { readonly permission?: StartPermission } {
  if (body?.queue !== true) return readAnyway(body);
  if (body.anyway !== true) return { permission: 'queue' };
  if (isUpgradingFrom013(state)) reject('anyway', 'until all servers are upgraded, send only one of queue and anyway');
  return { permission: 'queue_anyway' };
}

/** The same for a rerun, which always waits for other runs. */
export const readAnyway = (body: Body): { readonly permission?: 'anyway' } =>
  body?.anyway === true ? { permission: 'anyway' } : {};

/** The leader refuses a single run itself. Instances only reach it one by one, when it is too late to refuse the request. */
export function refuseOutsideHours({ rules, nowMs }: Pick<Services, 'rules' | 'nowMs'>, job: JobRecord): void {
  const opensAt = describeNextOpening(rules, job, nowMs());
  if (opensAt === null || job.disabled) return;
  refuse('outside_hours', refusalOf(job.name, because('outside_hours', job.name, job.hours ?? '', opensAt)).message);
}
