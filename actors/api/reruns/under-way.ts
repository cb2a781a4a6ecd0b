/* Work stays listed as not done while its repetition runs or waits, but a rerun would leave it out. */

import { oncePerKey, oncePerObject } from '../../../src/common/caches.ts';
import type { TimeSliced } from '../../../src/common/time-slices.ts';
import type { JobName, WallMs } from '../../../src/common/units.ts';
import { wallMs } from '../../../src/common/units.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { onlyClaimsItsSteps } from '../../../src/state/reruns/held-reruns.ts';
import { openWorkIn } from '../../../src/state/reruns/past-runs.ts';
import { preventsChoice } from '../../../src/state/reruns/plan.ts';
import type { Rerun, RerunStep } from '../../../src/state/reruns/records.ts';
import { isRerunActive } from '../../../src/state/reruns/reruns.ts';
import { stepKey, stepsPrefix } from '../../../src/state/reruns/step-keys.ts';
import { workKey } from '../../../src/state/reruns/triggered-work.ts';
import { planKeyOf } from '../../../src/state/runs/launch/purposes.ts';
import { latestForEachNode } from '../../../src/state/runs/not-done/later-work.ts';
import {
  eachRunOf,
  findNotDone,
  listsWith,
  notDoneRuns,
  visitListsFrom,
} from '../../../src/state/runs/not-done/not-done-reads.ts';
import type { NotDoneRun } from '../../../src/state/runs/not-done/records.ts';
import { lastUndonePlans } from '../../../src/state/runs/not-done/undone-plans.ts';
import { keyOfRun, type RunRef, type WorkRef } from '../../../src/state/runs/records.ts';

type Work = Pick<NotDoneRun, 'purpose' | 'atMs' | 'blockedBy'>;

/** Indexing this many steps takes a few milliseconds. */
const STEPS_PER_SLICE = 1_000;

/** Finds the steps of a rerun by job and scheduled time. A rerun can have 100,000 steps, so they are read in slices. */
class StepIndex {
  readonly #positions = new Map<JobName, Map<WallMs, number[]>>();
  readonly #jobsPrefix: string;
  readonly #stepsPrefix: string;
  /** The key of the first step that has not been read. Null if all have been read. */
  #nextKey: string | null;

  constructor(state: StateReads, rerun: Rerun) {
    this.#jobsPrefix = rerun.jobsPrefix;
    this.#stepsPrefix = stepsPrefix(rerun);
    this.#nextKey = this.#stepsPrefix;
    this.readSlice(state);
  }

  get isComplete(): boolean {
    return this.#nextKey === null;
  }

  readSlice(state: StateReads): void {
    const firstKey = this.#nextKey;
    if (firstKey === null) return;
    this.#nextKey = null;
    let read = 0;
    const add = (key: string, { planned: { job, scheduledAtMs } }: RerunStep): boolean => {
      if (read === STEPS_PER_SLICE) {
        this.#nextKey = key;
        return false;
      }
      read += 1;
      const times = this.#positions.get(job) ?? new Map<WallMs, number[]>();
      const positions = times.get(scheduledAtMs) ?? [];
      positions.push(Number(key.slice(this.#stepsPrefix.length)));
      this.#positions.set(job, times.set(scheduledAtMs, positions));
      return true;
    };
    state.scan('rerunSteps', this.#stepsPrefix, add, firstKey);
  }

  /** Until the index is complete, any job with the rerun's prefix may have a step. */
  mayInclude(job: JobName): boolean {
    return this.isComplete ? this.#positions.has(job) : job.startsWith(this.#jobsPrefix);
  }

  positionsOf(job: JobName, atMs: WallMs): readonly number[] {
    return this.#positions.get(job)?.get(atMs) ?? [];
  }
}

interface ActiveRerun {
  readonly rerun: Rerun;
  readonly steps: StepIndex;
  /** True if a new rerun would leave out all runs of its jobs. False if it would only leave out its waiting steps. */
  readonly claimsJobs: boolean;
}

/** The active reruns by `identityOf`. They are cached between requests, so that their steps are only indexed once. */
const knownRerunsOf = oncePerObject((_: StateReads) => new Map<string, ActiveRerun>());

/** After a restore, an ID can belong to another rerun than before, so the start time is part of the key. */
const identityOf = ({ id, startedAtMs }: Rerun): string => `${id} ${startedAtMs}`;

/** Changes whenever a step begins, is held or ends. Only then can `claimsJobs` change. */
const progressOf = ({ running, retrying, succeeded, failed, cancelled }: Rerun): string =>
  [running, retrying, succeeded, failed, cancelled].join();

function readActiveReruns(state: StateReads): readonly ActiveRerun[] {
  const known = knownRerunsOf(state);
  // The kind `nodes` is a new run on all instances of a job, so it repeats no listed work.
  const active = state
    .list('reruns')
    .filter((rerun) => isRerunActive(rerun) && rerun.kind !== 'nodes')
    .map((rerun) => readActiveRerun(state, rerun, known.get(identityOf(rerun))));
  known.clear();
  for (const one of active) known.set(identityOf(one.rerun), one);
  return active;
}

function readActiveRerun(state: StateReads, rerun: Rerun, before: ActiveRerun | undefined): ActiveRerun {
  if (before !== undefined && progressOf(before.rerun) === progressOf(rerun)) return { ...before, rerun };
  // `onlyClaimsItsSteps` doesn't iterate over the steps of a large rerun, so a generator avoids reading them.
  function* storedSteps() {
    yield* state.list('rerunSteps', stepsPrefix(rerun));
  }
  const runOf = ({ job, runStamp }: RunRef) => state.get('runs', keyOfRun(job, runStamp));
  const claimsJobs = rerun.kind === 'rerun' && !onlyClaimsItsSteps(rerun, storedSteps(), runOf);
  return { rerun, steps: before?.steps ?? new StepIndex(state, rerun), claimsJobs };
}

/**
 * Completes the indexes of large reruns. Until then, no rerun is offered for the jobs that they may include. The lists of
 * work that is not done call this, and every open page requests one of them.
 */
export function* indexActiveReruns(state: StateReads): TimeSliced<void> {
  for (const { steps } of readActiveReruns(state))
    while (!steps.isComplete) {
      yield;
      steps.readSlice(state);
    }
}

/** Finds the work that is running, or waits for its turn. It caches what it reads, so use it for one response. */
export class WorkUnderWay {
  readonly #state: StateReads;
  readonly #openWorkOf: ReturnType<typeof openWorkIn>;
  readonly #isRunning = oncePerKey((job: JobName) => [...this.#openWorkOf(job).values()].some(preventsChoice));
  /** The work of parents that is being examined. Parents may have been swapped, so the way up can lead back to it. */
  readonly #examined = new Set<string>();
  readonly #waitsAt = oncePerKey((job: JobName) => oncePerKey((atMs: WallMs) => this.#hasWaitingStep(job, atMs)));
  readonly #latestOf = oncePerKey((job: JobName) => this.#latestRunsOf(job));
  #reruns: readonly ActiveRerun[] | undefined;

  constructor(state: StateReads) {
    this.#state = state;
    this.#openWorkOf = openWorkIn(state);
  }

  has({ name, openRuns }: JobRecord, { purpose, atMs, blockedBy = [] }: Work): boolean {
    const isOpen = openRuns > 0 && this.#openWorkOf(name).has(workKey(name, purpose));
    if (isOpen || this.#waitsAt(name)(atMs)) return true;
    // The rerun of a blocked run repeats the work of its parents.
    return blockedBy.length > 0 && blockedBy.every(({ job, work }) => this.#hasParentWork(job, work));
  }

  /** Whether a rerun that names exactly this work would include it. That is stricter than a rerun of a selection. */
  canBeChosen(job: JobRecord, work: Work): boolean {
    if (this.has(job, work)) return false;
    if (job.openRuns === 0 || planKeyOf(work) !== undefined) return true;
    return !this.#isRunning(job.name);
  }

  /** Whether a later run in the list takes the place of this one, because of `latest_only`. */
  isReplaced({ name, latestOnly }: JobRecord, { purpose }: NotDoneRun): boolean {
    if (latestOnly !== true || purpose.isBackfill === true) return false;
    return !this.#latestOf(name).some((latest) => workKey(name, latest.purpose) === workKey(name, purpose));
  }

  /** Whether all runs that a rerun would choose are under way. False if the job has no runs that are not done. */
  hasAllOf(job: JobRecord): boolean {
    if (job.notDone === null || job.notDone.listed === 0) return false;
    if (job.parentJob === '' && job.openRuns === 0 && this.#rerunsOf(job.name).length === 0) return false;
    if (this.#isClaimed(job.name)) return true;
    if (job.latestOnly === true) return this.#latestOf(job.name).every((run) => this.has(job, run));
    // The list can be much longer than the work under way, so reading ends at the first other run.
    let hasAll = true;
    visitListsFrom(this.#state, job.name, wallMs(0), (record) => {
      hasAll &&= eachRunOf(record).every((run) => this.has(job, run));
      return hasAll;
    });
    return hasAll;
  }

  #hasParentWork(name: JobName, work: WorkRef): boolean {
    const parent = this.#state.job(name);
    const listed = parent && findNotDone(this.#state, parent, work);
    const key = workKey(name, work);
    if (parent === undefined || listed === undefined || this.#examined.has(key)) return false;
    this.#examined.add(key);
    const isUnderWay = this.has(parent, listed);
    this.#examined.delete(key);
    return isUnderWay;
  }

  /** Returns the latest listed run for each node. A job can have a million planned runs, so usually only the last is read. */
  #latestRunsOf(name: JobName): readonly NotDoneRun[] {
    const lists = listsWith(this.#state, name, 'withNodes');
    const lastPlan = lists === 'all' ? [] : lastUndonePlans(this.#state, name, 1);
    return latestForEachNode([...notDoneRuns(this.#state, name, lists), ...lastPlan], ({ nodes }) => nodes);
  }

  #rerunsOf(job: JobName): readonly ActiveRerun[] {
    this.#reruns ??= readActiveReruns(this.#state);
    return this.#reruns.filter(({ steps }) => steps.mayInclude(job));
  }

  #isClaimed(job: JobName): boolean {
    return this.#rerunsOf(job).some(({ claimsJobs, steps }) => claimsJobs || !steps.isComplete);
  }

  #hasWaitingStep(job: JobName, atMs: WallMs): boolean {
    if (this.#isClaimed(job)) return true;
    return this.#rerunsOf(job).some(({ rerun, steps }) => {
      const waits = (position: number): boolean =>
        position >= rerun.next && this.#state.get('rerunSteps', stepKey(rerun, position))?.state === 'waiting';
      return steps.positionsOf(job, atMs).some(waits);
    });
  }
}
