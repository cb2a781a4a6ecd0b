import type { JobName, WallMs } from '../../common/units.ts';
import { jobLimits } from '../jobs/limits.ts';
import type { JobRecord } from '../jobs/records.ts';
import { awaitsAll, getParentWaitMs, parentsOf } from '../runs/chains/after.ts';
import { runLimits } from '../runs/limits.ts';
import type { PlannedStep } from './records.ts';

type FindJob = (name: JobName) => JobRecord | undefined;

/**
 * Returns the jobs that start automatically after the repeated jobs have succeeded, each with a parent that triggers
 * it. These jobs must not be steps of the rerun, because they would then run twice.
 */
export function findTriggeredJobs(
  repeated: readonly Pick<PlannedStep, 'job' | 'scheduledAtMs'>[],
  find: FindJob,
): ReadonlyMap<JobName, JobName> {
  const triggered = new Map<JobName, JobName>();
  /** The scheduled times of the original runs, also for the jobs that these runs trigger. */
  const times = new Map<string, WallMs[]>();
  for (const { job, scheduledAtMs } of repeated) {
    const known = times.get(job);
    if (known === undefined) times.set(job, [scheduledAtMs]);
    else known.push(scheduledAtMs);
  }
  // The list grows while it is iterated. A job that waits for several parents is checked again for each of them.
  const queue = [...new Set(repeated.map(({ job }) => job))];
  for (const parent of queue) {
    const startTimes = times.get(parent) ?? [];
    for (const name of find(parent)?.dependentJobs ?? []) {
      const child = find(name as JobName);
      const follows = child !== undefined && !child.disabled && parentsOf(child).includes(parent);
      if (!follows || child.after?.on === 'failure' || triggered.has(child.name)) continue;
      if (!startTimes.some((atMs) => isComplete(child, atMs, times))) continue;
      triggered.set(child.name, parent);
      if (times.has(child.name)) continue;
      times.set(child.name, startTimes);
      queue.push(child.name);
    }
  }
  return triggered;
}

/**
 * Whether the job starts after the repeated run of a parent. If it waits for several parents, each of them must have a
 * result for the same night: either the rerun repeats its run, or its result still waits for the others.
 */
function isComplete(child: JobRecord, atMs: WallMs, times: ReadonlyMap<string, readonly WallMs[]>): boolean {
  const { after, parentEnds } = child;
  if (after === null || !awaitsAll(child)) return true;
  const isSameNight = (otherMs: WallMs): boolean => Math.abs(otherMs - atMs) <= getParentWaitMs(after);
  return after.jobs.every(
    (name) =>
      times.get(name)?.some(isSameNight) === true ||
      parentEnds.some(({ job, endedAtMs }) => job === name && isSameNight(endedAtMs)),
  );
}

/**
 * The steps on which a job with several parents depends. They are repeated in rounds, such as one for each night. Each
 * round contains at most one run of each job, and starts when the previous one has ended. Otherwise, the results of
 * different nights would arrive together.
 */
class Rounds {
  #previous: readonly number[] = [];
  #current = new Map<JobName, number>();

  /** Adds a step. Returns the positions of the steps in the previous round. */
  add(job: JobName, position: number): readonly number[] {
    if (this.#current.has(job)) {
      this.#previous = [...this.#current.values()];
      this.#current = new Map();
    }
    this.#current.set(job, position);
    return this.#previous;
  }
}

/**
 * Sorts steps by scheduled time. Each step starts after the previous step of the same job, and after the previous steps
 * of the jobs on which this job depends. If another job waits for this job and others, the step also starts after the
 * steps of their previous round.
 */
export function orderSteps(steps: readonly Omit<PlannedStep, 'after'>[], find: FindJob): readonly PlannedStep[] {
  const jobs = new Set(steps.map(({ job }) => job));
  const ancestors = new Map([...jobs].map((name) => [name, ancestorsOf(name, find)]));
  // Jobs with fewer ancestors come first, so a job always comes after its ancestors.
  const rank = ({ job }: Pick<PlannedStep, 'job'>): number => ancestors.get(job)?.size ?? 0;
  const sorted = steps.toSorted(
    (a, b) => a.scheduledAtMs - b.scheduledAtMs || rank(a) - rank(b) || (a.job < b.job ? -1 : 1),
  );
  const lastOf = new Map<JobName, number>();
  const awaiting = new Map([...jobs].map((name) => [name, awaitingJobs(name, find)]));
  const rounds = new Map([...awaiting.values()].flat().map((name) => [name, new Rounds()]));
  return sorted.map((step, at): PlannedStep => {
    const positionsOf = (names: Iterable<JobName>): readonly number[] =>
      [...names].flatMap((name) => lastOf.get(name) ?? []).sort((a, b) => a - b);
    // The number of steps to wait for is limited, so that applying a rerun doesn't take too long. The latest steps are
    // sufficient, because they usually wait for the earlier ones.
    const ofAncestors = positionsOf(ancestors.get(step.job) ?? []).slice(-jobLimits.parentsPerJob);
    const ofRounds = (awaiting.get(step.job) ?? []).flatMap((name) => rounds.get(name)?.add(step.job, at) ?? []);
    const after = new Set([...positionsOf([step.job]), ...ofAncestors, ...ofRounds.slice(-jobLimits.parentsPerJob)]);
    lastOf.set(step.job, at);
    return { ...step, after: [...after].sort((a, b) => a - b) };
  });
}

/** Returns the jobs that wait for several parents, and depend on this job directly or indirectly. */
function awaitingJobs(name: JobName, find: FindJob): readonly JobName[] {
  const awaiting: JobName[] = [];
  const found = new Set([name]);
  for (const one of found) {
    if (found.size > runLimits.ancestorsCompared) break;
    const job = find(one);
    if (job !== undefined && one !== name && awaitsAll(job)) awaiting.push(one);
    for (const child of job?.dependentJobs ?? []) found.add(child as JobName);
  }
  return awaiting;
}

function ancestorsOf(name: JobName, find: FindJob): ReadonlySet<JobName> {
  const found = new Set<JobName>();
  const queue = [name];
  for (const one of queue) {
    const job = find(one);
    for (const parent of job === undefined ? [] : parentsOf(job)) {
      if (found.has(parent as JobName) || found.size >= runLimits.ancestorsCompared) continue;
      found.add(parent as JobName);
      queue.push(parent as JobName);
    }
  }
  return found;
}
