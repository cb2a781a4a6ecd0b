import { oncePerKey } from '../../common/caches.ts';
import type { JobName } from '../../common/units.ts';
import { jobName } from '../../common/units.ts';
import { currentName } from '../jobs/former-names.ts';
import { selectsJob } from '../jobs/job-selector.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { StateReads } from '../machine/state-reader.ts';
import { pausesInForce } from '../pauses/pauses-in-force.ts';
import { awaitsAll, childrenOf, parentsOf, startsChild } from '../runs/chains/after.ts';
import { readCycles } from '../runs/chains/cycle-reads.ts';
import { isSameWork } from '../runs/launch/purposes.ts';
import { findNotDone, notDoneRuns, shortLists } from '../runs/not-done/not-done-reads.ts';
import type { NotDoneRun } from '../runs/not-done/records.ts';
import { isPlannedWork } from '../runs/not-done/undone-plans.ts';
import type { RunParent, WorkRef } from '../runs/records.ts';
import { keyOfRun } from '../runs/records.ts';

/* What a rerun means for the jobs that run after the repeated ones. */

type Reads = Pick<StateReads, 'job' | 'get' | 'scan'>;

/** A job that starts when a piece of its parent's work is done. */
export interface Follower {
  readonly job: JobRecord;
  /** The run that is listed as blocked by this work, if there is one. */
  readonly blocked: NotDoneRun | undefined;
}

export const followsSuccess = ({ disabled, after }: JobRecord): boolean => !disabled && after?.on !== 'failure';

/** Returns a function that finds the followers of some work. It reads the records of each job only once. */
export function followersIn(state: Reads): (parent: JobRecord, work: WorkRef) => readonly Follower[] {
  const textOf = (job: string, { forMs, id }: WorkRef): string => `${job} ${forMs} ${id}`;
  const blockedRuns = oncePerKey((child: JobName) => {
    // The result of a daily parent can block several cycles of a join.
    const byBlocker = new Map<string, readonly NotDoneRun[]>();
    for (const run of notDoneRuns(state, child, shortLists(state, child)))
      for (const key of (run.blockedBy ?? []).map(({ job, work }) => textOf(job, work)))
        byBlocker.set(key, [...(byBlocker.get(key) ?? []), run]);
    return byBlocker;
  });
  const childrenToStart = oncePerKey((parent: JobRecord) => childrenOf(state, parent).filter(followsSuccess));
  return (parent, work) =>
    childrenToStart(parent).flatMap((job) => {
      const runs = blockedRuns(job.name).get(textOf(parent.name, work)) ?? [findBlockedPlan(state, job, parent, work)];
      return runs.map((blocked) => ({ job, blocked }));
    });
}

function findBlockedPlan(state: Reads, child: JobRecord, parent: JobRecord, work: WorkRef): NotDoneRun | undefined {
  const listed = isPlannedWork(work) ? findNotDone(state, child, work) : undefined;
  return listed?.blockedBy?.some(({ job }) => job === parent.name) ? listed : undefined;
}

/** Returns a warning if a job with several parents can't start for a blocked cycle, even if the rerun succeeds. */
export function findLostCycles(state: Reads, job: JobRecord, blocked: readonly NotDoneRun[]): string | null {
  const cycles = readCycles(state, job.name);
  const lost = blocked.filter(
    ({ purpose }) => !cycles.some((cycle) => cycle.blocked !== undefined && isSameWork(cycle.blocked, purpose)),
  );
  if (!awaitsAll(job) || lost.length === 0) return null;
  const cyclesText = lost.length === 1 ? '1 cycle' : `${lost.length} cycles`;
  return `the job won't start for ${cyclesText}, because the results of its other parents are no longer stored; backfill all of its parents for these times`;
}

/**
 * Returns a warning if a parent hasn't triggered one of these runs. This is the case for a blocked run that a user has
 * chosen, and for the repetition of a manual run.
 */
export function findMissingParents(
  state: Reads,
  job: JobRecord,
  runs: readonly { readonly follows?: readonly RunParent[] | undefined }[],
): string | null {
  const missing = runs.flatMap(({ follows = [] }) => {
    const given = follows.filter(({ status }) => startsChild(job, status)).map((run) => currentName(state, run.job));
    const others = parentsOf(job).filter((parent) => !given.includes(jobName(parent)));
    return awaitsAll(job) || others.length === parentsOf(job).length ? others : [];
  });
  if (missing.length === 0) return null;
  return `the job runs without the results of ${[...new Set(missing)].join(' and ')}, so values that it needs may be empty`;
}

/** Returns a warning if retention has deleted the output and the values of a parent. */
export function findLostResults(
  state: Reads,
  runs: readonly { readonly follows?: readonly RunParent[] | undefined }[],
): string | null {
  const isGone = ({ job, runStamp }: RunParent): boolean =>
    state.get('runs', keyOfRun(currentName(state, job), runStamp)) === undefined;
  const parents = new Set(runs.flatMap(({ follows = [] }) => follows.filter(isGone).map(({ job }) => job)));
  if (parents.size === 0) return null;
  return `some results of ${[...parents].join(' and ')} are no longer stored, so the job runs without their output and values`;
}

/** Returns the jobs that start, directly or through others, if each of these jobs is run now and succeeds. */
export function followersOfNewRuns(state: Pick<Reads, 'job'>, jobs: readonly JobName[]): ReadonlySet<JobName> {
  const [succeeded, followers] = [new Set<string>(jobs), new Set<JobName>()];
  const isComplete = (child: JobRecord): boolean =>
    parentsOf(child).every((parent, at) => succeeded.has(parent) || child.waitsFor?.parents.includes(at) === false);
  // The set grows while it is iterated.
  for (const name of succeeded) {
    const parent = state.job(jobName(name));
    for (const child of parent === undefined ? [] : childrenOf(state, parent).filter(followsSuccess))
      if (!awaitsAll(child) || isComplete(child)) {
        succeeded.add(child.name);
        followers.add(child.name);
      }
  }
  return followers;
}

/** Returns the paused jobs that may start after a run of this one. A run that a person has requested ignores their pauses. */
export function findPausedSteps(
  state: Pick<StateReads, 'job' | 'list'>,
  name: JobName,
  nowMs: number,
): readonly JobName[] {
  const pauses = pausesInForce(state, nowMs);
  const isPaused = (job: JobRecord): boolean => pauses.some(({ selector }) => selectsJob(selector, job));
  return (pauses.length === 0 ? [] : findLaterSteps(state, name)).filter(isPaused).map((job) => job.name);
}

/** Returns the jobs that may start after a success of this one, directly or through others. */
export function findLaterSteps(state: Pick<StateReads, 'job'>, name: JobName): readonly JobRecord[] {
  const first = state.job(name);
  // The map grows while it is iterated.
  const steps = new Map(first === undefined ? [] : [[name, first]]);
  for (const step of steps.values())
    for (const child of childrenOf(state, step).filter(followsSuccess)) steps.set(child.name, child);
  return [...steps.values()].slice(1);
}
