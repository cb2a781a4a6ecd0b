import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import {
  type JobName,
  jobName,
  type WallMs,
  wallMs,
  wallMsOfInstant,
  ZERO_INSTANT,
} from '../../../src/common/units.ts';
import type { JobRules } from '../../../src/state/jobs/definition/job-rules.ts';
import { pausedInstances } from '../../../src/state/jobs/instances/instance-reads.ts';
import { jobOfInstance } from '../../../src/state/jobs/instances/names.ts';
import { isOnlyDueFrom, timingText } from '../../../src/state/jobs/listed-job.ts';
import { isPausedByFailures, type JobRecord } from '../../../src/state/jobs/records.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { maxNodesOf, selectorOf } from '../../../src/state/nodes/node-selector.ts';
import { neededTags } from '../../../src/state/nodes/targets.ts';
import { parentsOf } from '../../../src/state/runs/chains/after.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import {
  findSlowdown,
  type JobDemand,
  type PlannedChain,
  type Start,
  TREND_RUNS,
  type Trend,
} from '../../../src/state/schedules/planned-load.ts';
import type { UntaggedRule } from '../../../src/state/settings/records.ts';
import { durationMs, usualMs } from '../runs/attempt-texts.ts';
import type { Clock } from '../server/clock.ts';

/** What is known about a job, in order to plan its runs. */
export interface JobLoad {
  readonly job: JobName;
  readonly owner: string;
  readonly schedule: string;
  readonly timezone: string;
  readonly durationMs: number;
  readonly trend: Trend | null;
  /** The tags that the nodes must have, as JSON. */
  readonly place: string;
  /** The maximum number of nodes, even if there are fewer. */
  readonly maxNodes: number;
  readonly pool: string;
  /** Empty if the job has a schedule, or if its parents don't start it now, because it is disabled, for example. */
  readonly parents: readonly string[];
  /** The job's due times, as in `TimedJobs`. Null if the job has none, because it is disabled, for example. */
  readonly timing: { readonly timing: string; readonly name: string; readonly nextMs: WallMs } | null;
}

/** Number of attempts from which the usual duration is computed. */
const USUAL_RUNS = 5;
/** The durations of shorter jobs hardly affect the load, so fewer of their runs are read. */
const LONG_MS = 30_000;
/** Number of jobs to read in one slice, which takes a few milliseconds. */
const JOBS_PER_SLICE = 50;
/** Number of names to read at a time when all jobs are read. */
const NAMES_PER_READ = 1_000;

type Reads = Pick<StateReads, 'job' | 'allNamesAfter' | 'lastAttemptsOfJob' | 'untagged' | 'get' | 'scan'>;

/**
 * The usual duration and the requirements of all jobs. Nothing is stored until the first request. After that, only changed
 * jobs are read again.
 */
export class JobLoads {
  readonly #state: Reads;
  readonly #defaultUntagged: () => UntaggedRule;
  readonly #known = new Map<JobName, JobLoad>();
  readonly #changed = new Set<JobName>();
  readonly #after: Clock['after'];
  readonly #waiting: (() => void)[] = [];
  #isComplete = false;
  /** The setting with which the known jobs were read. */
  #untagged: UntaggedRule | null = null;

  constructor(state: Reads, defaultUntagged: () => UntaggedRule, after: Clock['after']) {
    this.#state = state;
    this.#defaultUntagged = defaultUntagged;
    this.#after = after;
  }

  /** Must be called when these jobs were changed, deleted or run. An instance is part of its job's load. */
  changed(names: readonly JobName[]): void {
    if (this.#isComplete) for (const name of names) this.#changed.add(jobOfInstance(name));
  }

  /** Must be called if changes may have been missed. */
  changesMissed(): void {
    this.#isComplete = false;
    this.#known.clear();
    this.#changed.clear();
  }

  /** Passes the jobs to `done`, immediately or later. Those that are `isUnneeded` may be missing, unless they are parents. */
  read(done: (loads: ReadonlyMap<JobName, JobLoad>) => void, isUnneeded = (_: JobName): boolean => false): void {
    const begin = (): void =>
      runInSlices(this.#readChanged(isUnneeded), this.#after, (loads) => {
        this.#waiting.shift();
        const [next] = this.#waiting;
        if (next !== undefined) this.#after(0, next);
        done(loads);
      });
    this.#waiting.push(begin);
    if (this.#waiting.length === 1) begin();
  }

  *#readChanged(isUnneeded: (name: JobName) => boolean): TimeSliced<ReadonlyMap<JobName, JobLoad>> {
    const untagged = this.#state.untagged() ?? this.#defaultUntagged();
    if (untagged !== this.#untagged) this.changesMissed();
    this.#untagged = untagged;
    if (!this.#isComplete) {
      // From now on, `changed` records the changes that are made while the jobs are read.
      this.#isComplete = true;
      let after = '';
      for (let names = this.#state.allNamesAfter(after, NAMES_PER_READ); names.length > 0; ) {
        for (const name of names) this.#changed.add(name);
        after = names.at(-1) ?? '';
        names = this.#state.allNamesAfter(after, NAMES_PER_READ);
        yield;
      }
    }
    // A job that is known is kept up to date, because another request may be using it.
    yield* this.#readEach(this.#changed, untagged, (name) => this.#known.has(name) || !isUnneeded(name));
    if (this.#changed.size === 0) return this.#known;
    const parents = [...this.#known.values()].flatMap((load) => load.parents.map(jobName));
    yield* this.#readEach(parents, untagged, (name) => this.#changed.has(name));
    return this.#known;
  }

  *#readEach(names: Iterable<JobName>, untagged: UntaggedRule, isWanted: (name: JobName) => boolean): TimeSliced<void> {
    let read = 0;
    for (const name of names) {
      if (!isWanted(name)) continue;
      this.#changed.delete(name);
      const job = this.#state.job(name);
      if (job === undefined) this.#known.delete(name);
      else this.#known.set(name, this.#loadOf(job, untagged));
      read += 1;
      if (read % JOBS_PER_SLICE === 0) yield;
    }
  }

  #isPausedEverywhere(job: JobRecord): boolean {
    if (job.perNode !== true) return isPausedByFailures(job);
    const paused = pausedInstances(this.#state, job);
    return paused.length > 0 && paused.length === this.#state.get('nodeTotals', job.name)?.nodes;
  }

  #loadOf(job: JobRecord, untagged: UntaggedRule): JobLoad {
    const { name, owner, schedule, timezone, pool } = job;
    const tags = neededTags(job);
    const latest = this.#state.lastAttemptsOfJob(name, USUAL_RUNS);
    const known = usualMs(latest);
    const usual = known === null ? 0 : Math.max(1, known);
    const durations = usual < LONG_MS ? [] : durationsOf(this.#state.lastAttemptsOfJob(name, TREND_RUNS));
    // The only due time of the job has passed.
    const isOver = /@at |@after /.test(schedule) && job.next[0] === ZERO_INSTANT[0];
    // A paused schedule continues after a success, which can't be predicted.
    const isIdle = job.disabled || job.quarantine !== null || this.#isPausedEverywhere(job);
    const timing = isIdle || isOver ? '' : timingText(job);
    return {
      job: name,
      owner,
      schedule,
      timezone,
      durationMs: usual,
      trend: findSlowdown(durations),
      place: JSON.stringify(selectorOf(tags).tags),
      maxNodes: maxNodesOf(tags, untagged),
      pool: pool ?? '',
      parents: isIdle || job.after?.on === 'failure' ? [] : parentsOf(job),
      timing:
        timing === '' ? null : { timing, name: /[~H]/.test(schedule) ? name : '', nextMs: wallMsOfInstant(job.next) },
    };
  }
}

const durationsOf = (attempts: readonly AttemptRecord[]): readonly number[] =>
  attempts.filter(({ state }) => state.result === 'success').map(durationMs);

/** When a job usually starts and ends, seen from the start of its chain. */
interface Place {
  readonly root: JobLoad;
  readonly afterMs: number;
  readonly endMs: number;
}

/** Number of jobs to process in one slice, which takes a few milliseconds. */
const PLACED_PER_SLICE = 2_000;
/** Computing the due times of a schedule takes as long as processing this number of jobs. */
const JOBS_PER_SCHEDULE = 40;

type Chain = Pick<PlannedChain, 'starts'> & { readonly jobs: (JobDemand & { readonly afterMs: number })[] };

/**
 * Groups the jobs that start in the period into chains. The key is the job that starts the chain. A job that waits for
 * several jobs belongs to the chain of the one that usually ends last.
 */
export function* chainsOf(
  loads: ReadonlyMap<JobName, JobLoad>,
  times: StartTimes,
  sizeOf: (place: string) => number,
): TimeSliced<ReadonlyMap<JobName, PlannedChain>> {
  const demandOf = ({ job, durationMs, maxNodes, place, pool }: JobLoad, afterMs: number): Chain['jobs'][number] => {
    return { job, durationMs, nodes: Math.min(maxNodes, Math.max(1, sizeOf(place))), place, pool, afterMs };
  };
  const chains = new Map<JobName, Chain>();
  const children: JobLoad[] = [];
  let [read, yieldedAt] = [0, 0];
  for (const load of loads.values()) {
    if (load.parents.length > 0) children.push(load);
    else {
      const starts = times.of(load);
      if (starts.length > 0) chains.set(load.job, { starts, jobs: [demandOf(load, 0)] });
    }
    read += 1;
    const done = read + times.computed * JOBS_PER_SCHEDULE;
    if (done - yieldedAt < PLACED_PER_SLICE) continue;
    yieldedAt = done;
    yield;
  }
  for (const [child, place] of yield* placeChildren(children, loads))
    if (place !== null) chains.get(place.root.job)?.jobs.push(demandOf(child, place.afterMs));
  return chains;
}

/** Returns the places of jobs with parents, each after those of its parents. Null if no schedule leads to the job. */
function* placeChildren(
  children: readonly JobLoad[],
  loads: ReadonlyMap<JobName, JobLoad>,
): TimeSliced<ReadonlyMap<JobLoad, Place | null>> {
  const places = new Map<JobLoad, Place | null>();
  const visited = new Set<JobLoad>();
  for (const [at, first] of children.entries()) {
    const open = [first];
    for (let load = open.at(-1); load !== undefined; load = open.at(-1)) {
      visited.add(load);
      const parents = load.parents.flatMap((name) => loads.get(jobName(name)) ?? []);
      const missing = parents.filter((parent) => parent.parents.length > 0 && !visited.has(parent));
      if (missing.length > 0) open.push(...missing);
      else {
        open.pop();
        if (!places.has(load)) places.set(load, placeAfter(parents, load, places));
      }
    }
    if ((at + 1) % PLACED_PER_SLICE === 0) yield;
  }
  return places;
}

function placeAfter(
  parents: readonly JobLoad[],
  child: JobLoad,
  places: ReadonlyMap<JobLoad, Place | null>,
): Place | null {
  const endOf = ({ root, endMs }: Place): number => (root.timing?.nextMs ?? 0) + endMs;
  let last: Place | null = null;
  for (const parent of parents) {
    const isRoot = parent.parents.length === 0 && parent.timing !== null;
    const place = isRoot ? { root: parent, afterMs: 0, endMs: parent.durationMs } : (places.get(parent) ?? null);
    if (place !== null && (last === null || endOf(place) > endOf(last))) last = place;
  }
  return last && { root: last.root, afterMs: last.endMs, endMs: last.endMs + child.durationMs };
}

/** Computes the due times of jobs in a period. Jobs with the same schedule share the result. */
export class StartTimes {
  readonly #rules: Pick<JobRules, 'addDueMinutes'>;
  readonly #fromMs: WallMs;
  readonly #counts: Float64Array;
  readonly #known = new Map<string, readonly Start[]>();
  /** Number of schedules whose due times were computed. */
  computed = 0;

  constructor(rules: Pick<JobRules, 'addDueMinutes'>, fromMs: WallMs, minutes: number) {
    this.#rules = rules;
    this.#fromMs = wallMs(fromMs);
    this.#counts = new Float64Array(minutes);
  }

  of({ timing }: Pick<JobLoad, 'timing'>): readonly Start[] {
    const untilMs = this.#fromMs + this.#counts.length * 60_000;
    if (timing === null || isOnlyDueFrom(untilMs, timing.timing, timing.nextMs)) return [];
    const known = timing.name === '' ? this.#known.get(timing.timing) : undefined;
    if (known !== undefined) return known;
    this.computed += 1;
    const starts: Start[] = [];
    this.#counts.fill(0);
    this.#rules.addDueMinutes(this.#counts, { ...timing, count: 1 }, this.#fromMs);
    for (let minute = 0; minute < this.#counts.length; minute += 1) {
      const times = this.#counts[minute] ?? 0;
      if (times > 0) starts.push([minute, times]);
    }
    if (timing.name === '') this.#known.set(timing.timing, starts);
    return starts;
  }
}
