import { type JobName, type WallMs, wallMsOfInstant } from '../../../src/common/units.ts';
import { isInstanceName, jobOfInstance } from '../../../src/state/jobs/instances/names.ts';
import { firstAllowedMs, openingsOf } from '../../../src/state/runs/timing/may-start.ts';
import { hasHashedTimes, spreadStartMs } from '../../../src/state/runs/timing/spread.ts';
import { formatInZone, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import type { Services } from '../server/services.ts';

/** A job with a run that its pause has held back, and the due time of that run. */
export interface OwedJob {
  readonly name: JobName;
  readonly dueMs: WallMs;
}

type Sources = Pick<Services, 'state' | 'rules' | 'nowMs'>;

/** The instances of one job that were due first and last. */
type Ends = readonly [first: OwedJob, last: OwedJob];

/** Returns when the last instance with `H` starts if these jobs are released now. Undefined if none of them are spread. */
export function findLastSpreadStart(sources: Sources, owed: readonly OwedJob[]): string | undefined {
  const families = new Map<JobName, Ends>();
  for (const one of owed.filter(({ name }) => isInstanceName(name))) {
    const family = jobOfInstance(one.name);
    const [first, last] = families.get(family) ?? [one, one];
    families.set(family, [one.dueMs < first.dueMs ? one : first, one.dueMs > last.dueMs ? one : last]);
  }
  const lastMs = Math.max(0, ...[...families.values()].flatMap((ends) => lastStartMs(sources, ends) ?? []));
  return lastMs === 0 ? undefined : formatInZone(zoneOfJob(sources.rules), Math.round(lastMs / 1_000) * 1_000);
}

function lastStartMs({ state, rules, nowMs }: Sources, [first, last]: Ends): number | null {
  const job = state.job(last.name);
  if (job === undefined || !hasHashedTimes(job) || first.dueMs === last.dueMs) return null;
  const openings = openingsOf(rules, job);
  const releasedMs = firstAllowedMs(openings, nowMs());
  const next = rules.next(job, job.anchorMs, releasedMs);
  const nextMs = next === null ? undefined : wallMsOfInstant(next);
  return spreadStartMs({ firstMs: first.dueMs, lastMs: last.dueMs, releasedMs, nextMs, openings }, last.dueMs);
}
