import { type JobName, jobName } from '../../../common/units.ts';
import { jobLimits } from '../../jobs/limits.ts';
import type { JobRecord } from '../../jobs/records.ts';
import { awaitsAll, lineOf, parentsOf } from '../chains/after.ts';

/* Which jobs share the cycles of a job, so that their runs take turns with its own. */

type Jobs = Parameters<typeof lineOf>[0];

export interface Relative {
  readonly job: JobRecord;
  /** `beside`: the job leads to the same join. */
  readonly relation: 'same' | 'later' | 'beside';
  /** Only for `beside`. */
  readonly join?: JobRecord;
}

/** Yields the job, the steps after it, and the other ancestors of the joins among these. Each job is only read when it is needed. */
export function* relativesOf(jobs: Jobs, first: JobRecord): Generator<Relative> {
  yield { job: first, relation: 'same' };
  // The map grows while it is iterated.
  const steps = new Map([[first.name, first]]);
  for (const step of steps.values())
    for (const child of lastChildrenFirst(jobs, step)) {
      if (steps.has(child.name)) continue;
      steps.set(child.name, child);
      yield { job: child, relation: 'later' };
    }
  const joins = [...steps.values()].slice(1).filter(awaitsAll);
  if (joins.length === 0) return;
  const known = new Set([...steps.keys(), ...lineOf(jobs, first.name).map(({ name }) => name)]);
  for (const join of joins)
    for (const job of lineOf(jobs, join.name)) {
      if (known.has(job.name)) continue;
      known.add(job.name);
      yield { job, relation: 'beside', join };
    }
}

/** Children start in the order of their list. So among thousands, the last one is most likely to be still at work. */
function* lastChildrenFirst(jobs: Jobs, { name, dependentJobs }: JobRecord): Generator<JobRecord> {
  for (const given of dependentJobs?.toReversed() ?? []) {
    // Clients can send any names in `dependent_jobs`.
    const isName = given !== '' && Buffer.byteLength(given) <= jobLimits.jobNameBytes;
    const child = isName ? jobs.job(jobName(given)) : undefined;
    if (child !== undefined && parentsOf(child).includes(name)) yield child;
  }
}

/** Collects the jobs whose turn may have come during the current command. */
export class NextTurns {
  readonly #jobs: Jobs;
  readonly #changed = new Set<JobName>();
  readonly #next = new Set<JobName>();

  constructor(jobs: Jobs) {
    this.#jobs = jobs;
  }

  /** Called when runs of this job may no longer hold up others: one of them has got on, or the job leaves its chain. */
  changed(job: JobRecord): void {
    if (this.#changed.has(job.name)) return;
    this.#changed.add(job.name);
    for (const parent of parentsOf(job)) for (const { name } of lineOf(this.#jobs, parent)) this.add(name);
    for (const { job: other, relation } of relativesOf(this.#jobs, job))
      if (relation !== 'later' || other.dependentJobs !== null) this.add(other.name);
  }

  add(job: JobName): void {
    this.#next.add(job);
  }

  take(): readonly JobName[] {
    if (this.#next.size === 0) return [];
    const names = [...this.#next];
    this.#changed.clear();
    this.#next.clear();
    return names;
  }
}
