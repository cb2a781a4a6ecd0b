import { type JobName, jobName } from '../../../common/units.ts';
import { countYearly } from '../../../schedule/yearly-count.ts';
import type { JobDefinition } from '../../jobs/records.ts';
import { awaitsAll, isPoll, parentsOf } from './after.ts';

/* Which parent of a join gives it its cycles. This only depends on the definitions, so `apply` and the form can show it. */

type Definitions<Job> = { readonly job: (name: JobName) => Job | undefined };

/** Where the fixed due times of a job come from. */
export interface Rhythm<Job> {
  /** The job with the schedule. */
  readonly root: Job;
  /** Whether the due times are those of the root. A join is dated by its earliest input instead. */
  readonly isExact: boolean;
}

/** Returns a function that finds the rhythm of a job. It returns null for polls, and for jobs without fixed due times. */
export function rhythmsIn<Job extends JobDefinition>(jobs: Definitions<Job>): (name: string) => Rhythm<Job> | null {
  const known = new Map<string, Rhythm<Job> | null>();
  function find(name: string): Rhythm<Job> | null {
    const job = jobs.job(jobName(name));
    if (job === undefined || isPoll(job)) return null;
    const parents = parentsOf(job);
    if (parents.length === 0) return countYearly(job.schedule) > 0 ? { root: job, isExact: true } : null;
    const rhythms = parents.length === 1 || awaitsAll(job) ? parents.map(rhythmOf) : [];
    const leading = rhythms[leaderAmong(rhythms) ?? -1];
    const isExact = rhythms.every((one) => one === null || (one.isExact && one.root === leading?.root));
    return leading ? { root: leading.root, isExact } : null;
  }
  function rhythmOf(name: string): Rhythm<Job> | null {
    if (!known.has(name)) {
      // Files can contain jobs that run after each other in a circle.
      known.set(name, null);
      known.set(name, find(name));
    }
    return known.get(name) ?? null;
  }
  return rhythmOf;
}

/** Returns the position of the parent with the fewest due times, or of the first in a tie. Undefined if none has any. */
export function leaderAmong(rhythms: readonly (Rhythm<JobDefinition> | null)[]): number | undefined {
  const dated = rhythms.flatMap((rhythm, at) => (rhythm === null ? [] : { at, ...frequencyOf(rhythm.root) }));
  return dated.sort((a, b) => a.count - b.count || b.calendars - a.calendars)[0]?.at;
}

/** Calendars only have the days of some years. But of two equal schedules, the one with a calendar is due less often. */
const frequencyOf = ({ schedule, calendars }: JobDefinition) => ({
  count: countYearly(schedule),
  calendars: (calendars?.only?.length ?? 0) > 0 ? 2 : Math.sign(calendars?.except?.length ?? 0),
});
