/* Work stays listed as not done while its repetition runs or waits, but a rerun would leave it out. */

import { oncePerKey, oncePerObject } from '../../../src/common/caches.ts';
import type { JobName, WallMs } from '../../../src/common/units.ts';
import { wallMs } from '../../../src/common/units.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { onlyClaimsItsSteps } from '../../../src/state/reruns/held-reruns.ts';
import { openWorkIn } from '../../../src/state/reruns/past-runs.ts';
import type { Rerun } from '../../../src/state/reruns/records.ts';
import { isRerunActive } from '../../../src/state/reruns/reruns.ts';
import { stepKey, stepsPrefix } from '../../../src/state/reruns/step-keys.ts';
import { workKey } from '../../../src/state/reruns/triggered-work.ts';
import { latestForEachNode } from '../../../src/state/runs/not-done/later-work.ts';
import { eachRunOf, listsWith, notDoneRuns, visitListsFrom } from '../../../src/state/runs/not-done/not-done-reads.ts';
import type { NotDoneRun } from '../../../src/state/runs/not-done/records.ts';
import { lastUndonePlans } from '../../../src/state/runs/not-done/undone-plans.ts';
import { keyOfRun, type RunRef } from '../../../src/state/runs/records.ts';

/** The positions of the steps of a rerun, by job and scheduled time. */
type StepIndex = ReadonlyMap<JobName, ReadonlyMap<WallMs, readonly number[]>>;

interface ActiveRerun {
  readonly rerun: Rerun;
  readonly steps: StepIndex;
  /** Whether no other rerun may include any of its jobs. Otherwise, that only applies to its waiting steps. */
  readonly claimsJobs: boolean;
}

/** A rerun can have 100,000 steps, so they are only indexed once, and not for each request. */
const knownRerunsOf = oncePerObject((_: StateReads) => new Map<string, ActiveRerun>());

/** Another cluster's rerun may have had the same ID before a restore. */
const identityOf = ({ id, startedAtMs }: Rerun): string => `${id} ${startedAtMs}`;

const progressOf = ({ running, retrying, succeeded, failed, cancelled }: Rerun): string =>
  [running, retrying, succeeded, failed, cancelled].join();

function readActiveReruns(state: StateReads): readonly ActiveRerun[] {
  const known = knownRerunsOf(state);
  // A run on all instances repeats nothing, and gets its steps after its start.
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
  // The steps are only read if the rerun is small enough for them to matter.
  function* storedSteps() {
    yield* state.list('rerunSteps', stepsPrefix(rerun));
  }
  const runOf = ({ job, runStamp }: RunRef) => state.get('runs', keyOfRun(job, runStamp));
  const claimsJobs = rerun.kind === 'rerun' && !onlyClaimsItsSteps(rerun, storedSteps(), runOf);
  return { rerun, steps: before?.steps ?? indexSteps(state, rerun), claimsJobs };
}

function indexSteps(state: StateReads, rerun: Rerun): StepIndex {
  const index = new Map<JobName, Map<WallMs, number[]>>();
  const prefix = stepsPrefix(rerun);
  state.scan('rerunSteps', prefix, (key, { planned: { job, scheduledAtMs } }) => {
    const times = index.get(job) ?? new Map<WallMs, number[]>();
    const positions = times.get(scheduledAtMs) ?? [];
    positions.push(Number(key.slice(prefix.length)));
    index.set(job, times.set(scheduledAtMs, positions));
    return true;
  });
  return index;
}

/** Finds the work that is running, or waits for its turn. It remembers what it has read, so use it for one response. */
export class WorkUnderWay {
  readonly #state: StateReads;
  readonly #openWorkOf: ReturnType<typeof openWorkIn>;
  readonly #waitsAt = oncePerKey((job: JobName) => oncePerKey((atMs: WallMs) => this.#hasWaitingStep(job, atMs)));
  #reruns: readonly ActiveRerun[] | undefined;

  constructor(state: StateReads) {
    this.#state = state;
    this.#openWorkOf = openWorkIn(state);
  }

  has({ name, openRuns }: JobRecord, { purpose, atMs }: NotDoneRun): boolean {
    const isOpen = openRuns > 0 && this.#openWorkOf(name).has(workKey(name, purpose));
    return isOpen || this.#waitsAt(name)(atMs);
  }

  /** Whether all runs that a rerun would choose are under way. False if the job has no runs that are not done. */
  hasAllOf(job: JobRecord): boolean {
    if (job.notDone === null || job.notDone.listed === 0) return false;
    if (job.openRuns === 0 && this.#rerunsOf(job.name).length === 0) return false;
    if (this.#isClaimed(job.name)) return true;
    if (job.latestOnly === true) return this.#latestRunsOf(job).every((run) => this.has(job, run));
    // The list can be much longer than the work under way, so reading ends at the first other run.
    let hasAll = true;
    visitListsFrom(this.#state, job.name, wallMs(0), (record) => {
      hasAll &&= eachRunOf(record).every((run) => this.has(job, run));
      return hasAll;
    });
    return hasAll;
  }

  /** Of the planned runs, of which a job can have a million, only the last one matters unless they name nodes. */
  #latestRunsOf({ name }: JobRecord): readonly NotDoneRun[] {
    const lists = listsWith(this.#state, name, 'withNodes');
    const lastPlan = lists === 'all' ? [] : lastUndonePlans(this.#state, name, 1);
    return latestForEachNode([...notDoneRuns(this.#state, name, lists), ...lastPlan], ({ nodes }) => nodes);
  }

  #rerunsOf(job: JobName): readonly ActiveRerun[] {
    this.#reruns ??= readActiveReruns(this.#state);
    return this.#reruns.filter(({ steps }) => steps.has(job));
  }

  #isClaimed(job: JobName): boolean {
    return this.#rerunsOf(job).some(({ claimsJobs }) => claimsJobs);
  }

  #hasWaitingStep(job: JobName, atMs: WallMs): boolean {
    if (this.#isClaimed(job)) return true;
    return this.#rerunsOf(job).some(({ rerun, steps }) => {
      const waits = (position: number): boolean =>
        position >= rerun.next && this.#state.get('rerunSteps', stepKey(rerun, position))?.state === 'waiting';
      return steps.get(job)?.get(atMs)?.some(waits) === true;
    });
  }
}
