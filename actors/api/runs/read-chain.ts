import { oncePerKey } from '../../../src/common/caches.ts';
import type { TimeSliced } from '../../../src/common/time-slices.ts';
import {
  type JobName,
  jobName,
  type Stamp,
  stamp,
  type WallMs,
  wallMs,
  wallMsOf,
  wallNs,
  wallNsOf,
} from '../../../src/common/units.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { awaitedParents, parentsOf, startsChild } from '../../../src/state/runs/chains/after.ts';
import type { ChainTimes } from '../../../src/state/runs/chains/chain-delays.ts';
import { readCycles } from '../../../src/state/runs/chains/cycle-reads.ts';
import type { Cycle } from '../../../src/state/runs/chains/records.ts';
import { describeReason, explainSkip } from '../../../src/state/runs/explanations/reason-texts.ts';
import { endWords } from '../../../src/state/runs/explanations/repetition.ts';
import { isSameWork, purposeOf } from '../../../src/state/runs/launch/purposes.ts';
import { latestNotDone } from '../../../src/state/runs/not-done/long-lists.ts';
import { findNotDone } from '../../../src/state/runs/not-done/not-done-reads.ts';
import type { NotDoneRun } from '../../../src/state/runs/not-done/records.ts';
import { because } from '../../../src/state/runs/reasons/reasons.ts';
import type { RunNote } from '../../../src/state/runs/records.ts';
import {
  type AttemptRecord,
  keyOfRun,
  type Run,
  type RunRef,
  type StartedBy,
  startedRuns,
} from '../../../src/state/runs/records.ts';
import { hadNothingToDo, isStoppedResult, statusOfResult } from '../../../src/state/runs/results/run-results.ts';
import { isRepetition, type StoredRun } from '../../../src/state/runs/runs.ts';
import { usualDurations } from './attempt-texts.ts';
import { runListLimits } from './limits.ts';
import { runStates } from './run-schemas.ts';

const limits = {
  /** Number of runs of a job that are read to find the one that another run has triggered. */
  searchedFollowers: 100,
} as const;

export const chainStates = [...runStates, 'not_started'] as const;
type ChainState = (typeof chainStates)[number];

/** A run of a chain, or a job of the chain that hasn't run. */
export interface ChainRun extends ChainTimes {
  readonly job: JobName;
  /** Null if the job hasn't run. */
  readonly runStamp: Stamp | null;
  readonly state: ChainState;
  readonly allAttempts: readonly AttemptRecord[];
  /** The earlier run that this one has repeated. Null if it is not a rerun. */
  readonly repeats: Stamp | null;
  /** Why the job hasn't run, such as `load failed`. Empty if it has. */
  readonly reason: string;
  readonly hadNothingToDo: boolean;
  /** The entry in the list of work that wasn't done, if this run or cycle is there. */
  readonly notDone: NotDoneRun | undefined;
}

export interface Chain {
  /** The runs in the order in which they were triggered, and then the jobs that haven't run. */
  readonly runs: readonly ChainRun[];
  /** Whether there were too many runs to read all of them. */
  readonly isCut: boolean;
}

/** Number of runs to read in one slice, which takes a few milliseconds. */
const RUNS_PER_SLICE = 20;

type Reads = Pick<
  StateReads,
  'get' | 'scan' | 'lastKeys' | 'job' | 'jobOfRun' | 'notes' | 'run' | 'runs' | 'lastAttemptsOfJob'
>;

type FoundRun = StoredRun & Pick<ChainRun, 'repeats'>;

/** A job that runs after another one, and the run that may have triggered it. */
interface Follower {
  readonly child: JobName;
  readonly after: RunRef;
}

/** `later`: only the runs that a run has caused, without the runs before them and their repetitions. */
type Reach = 'all' | 'later';

/** Finds all runs that have triggered a run, that it has triggered, and that are otherwise connected to it. */
class ChainSearch {
  readonly #state: Reads;
  readonly #isVisible: (job: JobName) => boolean;
  /** Runs to read, and jobs whose runs may follow them. */
  readonly #open: (RunRef | Follower)[];
  readonly #seen: Set<Stamp>;
  readonly #reach: Reach;
  /** Returns the jobs that run after a job. */
  readonly followersOf = oncePerKey((job: JobName) => (this.#state.job(job)?.dependentJobs ?? []).map(jobName));
  readonly cyclesOf = oncePerKey((job: JobName) => readCycles(this.#state, job));
  readonly found = new Map<Stamp, FoundRun>();
  /** The jobs that one of the runs would have triggered, but that were skipped. */
  readonly skipped = new Map<JobName, { readonly by: Stamp; readonly state: ChainState; readonly reason: string }>();

  constructor(state: Reads, first: RunRef, isVisible: (job: JobName) => boolean, reach: Reach) {
    this.#reach = reach;
    this.#state = state;
    this.#isVisible = isVisible;
    this.#open = [first];
    this.#seen = new Set([first.runStamp]);
  }

  /** Returns false if there are too many runs. */
  *run(): TimeSliced<boolean> {
    for (let read = 1; this.#open.length > 0; read += 1) {
      if (this.found.size >= runListLimits.chainRuns) return false;
      const next = this.#open.shift();
      if (next !== undefined && 'child' in next) this.#addFollower(next);
      else if (next !== undefined) this.#read(next);
      if (read % RUNS_PER_SLICE === 0) yield;
    }
    return true;
  }

  #add(ref: RunRef): void {
    if (this.#seen.has(ref.runStamp) || !this.#isVisible(ref.job)) return;
    this.#seen.add(ref.runStamp);
    this.#open.push(ref);
  }

  #read({ job, runStamp }: RunRef): void {
    const run = this.#state.run({ job, runStamp });
    if (run === undefined) return;
    this.found.set(runStamp, { ...run, repeats: this.#reach === 'all' ? this.#addRelated(run) : null });
    for (const child of this.followersOf(job)) this.#open.push({ child, after: { job, runStamp } });
  }

  /** Adds the parents of a run, and the other runs for its time. Returns the run that it repeats. */
  #addRelated(run: StoredRun): Stamp | null {
    const { job, runStamp, startedBy, scheduledAtMs: dueMs, result } = run;
    for (const parent of startedBy?.parents ?? []) {
      // The job may have been renamed since then.
      const name = this.#state.jobOfRun(parent.runStamp);
      if (name !== undefined) this.#add({ job: name, runStamp: parent.runStamp });
    }
    const isRepeating = isRepetition(run);
    const repeated = isRepeating ? this.#runsFor(job, dueMs).findLast((run) => run.runStamp < runStamp) : undefined;
    const isFailed = result !== null && result !== 'succeeded';
    const repetition = isFailed
      ? this.#runsFor(job, dueMs).find((run) => run.runStamp > runStamp && isRepetition(run))
      : undefined;
    for (const other of [repeated, repetition]) if (other !== undefined) this.#add(other);
    return repeated?.runStamp ?? null;
  }

  /** Returns all runs of a job for the same due time, oldest first. This includes runs that haven't started yet. */
  #runsFor(job: JobName, dueMs: WallMs): readonly StoredRun[] {
    return this.#state.runs(job).filter((run) => run.scheduledAtMs === dueMs);
  }

  /** Finds the run of a child that this run has triggered. */
  #addFollower({ child, after }: Follower): void {
    const { runStamp } = after;
    if (!this.#isVisible(child)) return;
    const found = this.#triggeredBy(child, runStamp);
    const note = found === undefined ? this.#state.notes(child).findLast(isTriggeredBy(runStamp)) : undefined;
    if (found !== undefined) this.#add(found);
    else if (note === undefined || note.reason.code === 'blocked') this.#addOtherParents(child, after, note);
    else this.skipped.set(child, { by: runStamp, state: note.result, reason: explainSkip(note.reason).text });
  }

  #triggeredBy(child: JobName, runStamp: Stamp): RunRef | undefined {
    const isTriggered = isTriggeredBy(runStamp);
    let left: number = limits.searchedFollowers;
    let found: RunRef | undefined;
    const visit = (_: string, run: Run): boolean => {
      if (isTriggered(run)) found = run;
      left -= 1;
      return found === undefined && left > 0;
    };
    this.#state.scan('runs', startedRuns(child), visit, keyOfRun(child, runStamp));
    // A busy child may have run many times while its parent was running.
    const endedAtMs = this.found.get(runStamp)?.endedAtMs ?? 0;
    if (found !== undefined || left > 0 || endedAtMs === 0) return found;
    left = limits.searchedFollowers;
    this.#state.scan('runs', startedRuns(child), visit, keyOfRun(child, stamp(wallNsOf(wallMs(endedAtMs)))));
    return found;
  }

  /** If a job with several parents hasn't run, only its cycle connects the runs of its parents. */
  #addOtherParents(name: JobName, { runStamp }: RunRef, note: RunNote | undefined): void {
    if (this.#reach === 'later') return;
    const parents = this.#state.job(name)?.after?.jobs ?? [];
    const results = this.cycleWith(name, runStamp)?.results.map((one) => ({
      ...one,
      job: jobName(parents[one.parent] ?? ''),
    }));
    for (const other of results ?? note?.startedBy?.parents ?? []) if (other.runStamp !== 0n) this.#add(other);
  }

  cycleWith(job: JobName, runStamp: Stamp | null): Cycle | undefined {
    return this.cyclesOf(job).find(({ results }) => results.some((one) => one.runStamp === runStamp));
  }
}

const isTriggeredBy =
  (runStamp: Stamp) =>
  ({ startedBy }: { readonly startedBy?: StartedBy | undefined }): boolean =>
    startedBy?.parents?.some((parent) => parent.runStamp === runStamp) === true;

/** Reads the chain to which a run belongs. Empty if the run is no longer stored. */
export function* readChain(
  state: Reads,
  first: RunRef,
  isVisible: (job: JobName) => boolean,
  reach: Reach = 'all',
): TimeSliced<Chain> {
  const search = new ChainSearch(state, first, isVisible, reach);
  const isComplete = yield* search.run();
  const usualMs = usualDurations(state);
  const found = [...search.found.values()].sort((a, b) => (a.runStamp < b.runStamp ? -1 : 1));
  const positions = new Map(found.map(({ runStamp }, at) => [runStamp, at]));
  const runs: ChainRun[] = [];
  for (const run of found) {
    const [job, purpose] = [state.job(run.job), purposeOf(run)];
    const notDone = job && purpose && run.result !== 'succeeded' ? findNotDone(state, job, purpose) : undefined;
    runs.push({ ...withTimes(run, positions, usualMs(run.job)), hadNothingToDo: hadNothingToDo(run), notDone });
    if (runs.length % RUNS_PER_SLICE === 0) yield;
  }
  // A job that needs all its parents is blocked as soon as one of them is, even if it also waits for another one.
  const passes: readonly Pass[] = [
    (child, idle) => idle !== 'waiting' && child.after?.when !== 'any',
    (_, idle) => idle === 'waiting',
    () => true,
  ];
  for (const pass of passes) yield* addIdleJobs(state, runs, search, positions, isVisible, pass);
  return { runs, isCut: !isComplete };
}

function withTimes(
  { job, runStamp, scheduledAtMs, startedBy, allAttempts, result, repeats }: FoundRun,
  positions: ReadonlyMap<Stamp, number>,
  usualMs: number | null,
): Omit<ChainRun, 'hadNothingToDo' | 'notDone'> {
  const before = [
    ...(startedBy?.parents ?? []).map((parent) => parent.runStamp),
    ...(repeats === null ? [] : [repeats]),
  ];
  const starts = allAttempts.map((one) => wallMsOf(one.startedAtNs));
  const ends = allAttempts.map(({ finishedAtNs }) => wallMsOf(finishedAtNs));
  return {
    job,
    runStamp,
    allAttempts,
    repeats,
    usualMs,
    reason: '',
    // A run that repeats another one has the same due time.
    dueMs: repeats === null ? scheduledAtMs : wallMsOf(wallNs(runStamp)),
    parents: before.flatMap((parent) => positions.get(parent) ?? []),
    startMs: starts.length === 0 ? null : wallMs(Math.min(...starts)),
    endMs: result === null || ends.length === 0 ? null : wallMs(Math.max(...ends)),
    state: result ?? (allAttempts.some(({ state }) => state.result === 'running') ? 'running' : 'waiting'),
  };
}

/** Whether a job with this state is added now, and not in a later pass. */
type Pass = (child: JobRecord, state: ChainState) => boolean;

/** Adds the jobs that should have followed these runs, but haven't run, and the jobs that follow them. */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
function* addIdleJobs(
  state: Reads,
  runs: ChainRun[],
  search: ChainSearch,
  positions: ReadonlyMap<Stamp, number>,
  isVisible: (job: JobName) => boolean,
  isAdded: Pass,
): TimeSliced<void> {
  const present = new Set(runs.map(({ job }) => job));
  const repeated = new Set(runs.map(({ repeats }) => repeats));
  // The list grows while it is iterated, so this also visits the jobs that follow the added ones.
  for (const [at, run] of runs.entries()) {
    if (at % RUNS_PER_SLICE === RUNS_PER_SLICE - 1) yield;
    if (run.runStamp !== null && repeated.has(run.runStamp)) continue;
    for (const name of search.followersOf(run.job)) {
      const child = present.has(name) || !isVisible(name) ? undefined : state.job(name);
      if (child === undefined) continue;
      if (runs.length >= runListLimits.chainRuns) return;
      const known = search.skipped.get(child.name);
      const idle =
        known ??
        (parentsOf(child).includes(run.job) ? whyIdle(child, run, search.cycleWith(name, run.runStamp)) : null);
      if (idle === null || !isAdded(child, idle.state)) continue;
      present.add(child.name);
      const by = known === undefined ? at : (positions.get(known.by) ?? at);
      const times = { startMs: null, endMs: null, usualMs: null, dueMs: run.dueMs, parents: [by] };
      runs.push({
        job: child.name,
        runStamp: null,
        allAttempts: [],
        repeats: null,
        hadNothingToDo: false,
        notDone: findBlocked(state, child, run, search),
        ...times,
        state: idle.state,
        reason: idle.reason,
      });
    }
  }
}

/** Returns the blocked run of a job that this run of a parent, or the lack of it, belongs to. */
function findBlocked(state: Reads, child: JobRecord, parent: ChainRun, search: ChainSearch): NotDoneRun | undefined {
  const work = parent.notDone?.purpose;
  const isOwn = ({ blockedBy = [] }: NotDoneRun): boolean =>
    blockedBy.some((one) => one.job === parent.job && work !== undefined && isSameWork(one.work, work));
  const ofCycle = search.cycleWith(child.name, parent.runStamp)?.blocked;
  if (child.notDone === null) return undefined;
  if (ofCycle !== undefined) return findNotDone(state, child, ofCycle);
  const forSameWork = work && findNotDone(state, child, work);
  return forSameWork !== undefined && isOwn(forSameWork) ? forSameWork : latestNotDone(state, child.name).find(isOwn);
}

/** Returns why a job hasn't run after its parent. Null if it didn't have to, or if the reason isn't known. */
function whyIdle(
  child: JobRecord,
  { job, state, endMs, hadNothingToDo }: ChainRun,
  cycle: Cycle | undefined,
): { readonly state: ChainState; readonly reason: string } | null {
  // The job may have been added to the chain later.
  if (endMs !== null && child.effectiveFromMs > endMs) return null;
  const awaitsFailure = child.after?.on === 'failure';
  switch (state) {
    case 'running':
    case 'waiting':
      return awaitsFailure ? null : { state: 'waiting', reason: `waits for ${job}` };
    case 'skipped':
    case 'missed':
    case 'not_started':
      return awaitsFailure ? null : { state: 'not_started', reason: `${job} did not run` };
    default: {
      if (hadNothingToDo)
        return awaitedParents(child)?.jobs.includes(job)
          ? { state: 'waiting', reason: `waits for ${job}` }
          : { state: 'not_started', reason: `${job} had nothing to do` };
      if (!startsChild(child, isStoppedResult(state) ? 'stopped' : statusOfResult(state)))
        return state === 'succeeded' ? null : { state: 'not_started', reason: `${job} ${endWords[state]}` };
      return cycle === undefined ? null : whyIncomplete(child, cycle);
    }
  }
}

function whyIncomplete(child: JobRecord, { results }: Cycle): ReturnType<typeof whyIdle> {
  const resultOf = (parent: number) => results.find((one) => one.parent === parent);
  const missing = parentsOf(child).filter((_, at) => !startsChild(child, resultOf(at)?.outcome ?? 'absent'));
  const isAwaited =
    results.some(({ endedAtMs }) => endedAtMs === child.waitsFor?.sinceMs) &&
    missing.every((job) => resultOf(parentsOf(child).indexOf(job)) === undefined);
  if (missing.length === 0)
    return { state: 'not_started', reason: describeReason(because('results_expired', child.after?.within ?? '')) };
  const names = missing.join(' and ');
  return isAwaited
    ? { state: 'waiting', reason: `waits for ${names}` }
    : { state: 'not_started', reason: `${names} did not succeed in this cycle` };
}
