import { runInSlices, runToCompletion } from '../../../src/common/time-slices.ts';
import { type JobName, wallMs, wallMsOfInstant } from '../../../src/common/units.ts';
import type { JobRules } from '../../../src/state/jobs/definition/job-rules.ts';
import { jobOfInstance } from '../../../src/state/jobs/instances/names.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import type { AttemptRecord, UnplacedWork } from '../../../src/state/runs/records.ts';
import {
  inOrder,
  latestFirst,
  type Running,
  readBusyJobs,
  readRunning,
  readWaiting,
  withNextRetries,
} from '../../../src/state/runs/storage/active-runs.ts';
import { hasExpired } from '../../../src/state/runs/timing/period.ts';
import { type HeldRun, readHeldRuns, unstartedRuns } from '../../../src/state/runs/waiting/held-runs.ts';
import { lateLaunches } from '../../../src/state/schedules/catchup.ts';
import type { ClusterView } from '../nodes/cluster-view.ts';
import type { Clock } from '../server/clock.ts';
import { CoalescedRead } from '../server/shared-reads.ts';
import { runListLimits } from './limits.ts';

/**
 * Maximum time for which a list of running or waiting attempts is cached, in ms. On a busy machine, reading it takes
 * long, but users still expect to see the runs that they have just started or stopped.
 */
const MAX_CACHE_MS = 1_000;

interface Sources extends Clock {
  readonly state: StateReads;
  readonly rules: JobRules;
  readonly cluster: ClusterView;
}

/** Reads running attempts and waiting work. There may be thousands, so they are read in slices. */
export class ActiveWork {
  readonly #running: CoalescedRead<Running>;
  readonly #waiting: CoalescedRead<readonly UnplacedWork[]>;
  readonly #held: CoalescedRead<readonly HeldRun[]>;
  readonly #busyJobs: CoalescedRead<ReadonlySet<JobName>>;
  readonly #sources: Sources;

  constructor(sources: Sources) {
    const { state } = sources;
    this.#sources = sources;
    this.#running = new CoalescedRead(() => readRunning(state), sources, MAX_CACHE_MS);
    this.#waiting = new CoalescedRead(() => readWaiting(state), sources, MAX_CACHE_MS);
    this.#busyJobs = new CoalescedRead(() => readBusyJobs(state), sources, MAX_CACHE_MS);
    this.#held = new CoalescedRead(() => readHeldRuns(sources, null), sources);
  }

  /**
   * Passes the running attempts of all jobs to `done`, immediately or later. The other methods do the same with their
   * results.
   */
  running(done: (running: Running) => void): void {
    this.#running.get(done);
  }

  /** The jobs that have an open run, or will be started by a rerun. */
  busyJobs(done: (jobs: ReadonlySet<JobName>) => void): void {
    this.#busyJobs.get(done);
  }

  /** The running attempts of one job, or of all jobs. */
  attempts(job: JobName | null, done: (attempts: readonly AttemptRecord[]) => void): void {
    if (job === null) this.#running.get(({ attempts }) => done(attempts));
    else if (this.#isPerNode(job)) this.#running.get(({ attempts }) => done(ofInstances(attempts, job)));
    else done(latestFirst(this.#sources.state.openAttempts(job)));
  }

  /**
   * The attempts that wait for a node or for capacity, ordered by due time. If `job` is null, includes those of all
   * jobs.
   */
  waiting(job: JobName | null, done: (work: readonly UnplacedWork[]) => void): void {
    if (job === null) this.#waiting.get(done);
    else if (this.#isPerNode(job)) this.#waiting.get((work) => done(ofInstances(work, job)));
    else done(inOrder(this.#sources.state.openWork(job)));
  }

  /** The same for all jobs, followed by the first sleeping retries of each job's planned runs. */
  waitingAndNextRetries(perJob: number, done: (work: readonly UnplacedWork[]) => void): void {
    const { state, after } = this.#sources;
    this.#waiting.get((work) => runInSlices(withNextRetries(state, work, perJob), after, done));
  }

  /** Launches that are due but have not begun, and those that wait for a node that is offline. */
  unstarted(job: JobName | null, done: (launches: readonly HeldRun[]) => void): void {
    this.held(job, (held) => {
      this.waiting(job, (work) => {
        done(unstartedRuns(held, work, this.#sources.nowMs()));
      });
    });
  }

  /**
   * Runs that are due, but were neither started nor recorded as missed or skipped. If `job` is null, includes all jobs.
   */
  held(job: JobName | null, done: (launches: readonly HeldRun[]) => void): void {
    if (job === null) this.#held.get(done);
    else if (this.#isPerNode(job)) this.#held.get((runs) => done(ofInstances(runs, job)));
    else done(runToCompletion(readHeldRuns(this.#sources, job)));
  }

  #isPerNode(job: JobName): boolean {
    return this.#sources.state.get('perNodeJobs', job) !== undefined;
  }
}

const ofInstances = <One extends { readonly job: JobName }>(all: readonly One[], job: JobName): readonly One[] =>
  all.filter((one) => jobOfInstance(one.job) === job);

/**
 * `due`: how often a delayed job has been due. `launches`: how many of these runs would still be started if the job
 * could run now.
 */
export interface HeldTimes {
  readonly due: number;
  readonly launches: number;
}

/** Counts the due times of a delayed job. Both numbers are at most `runListLimits.maxCountedHeldDueTimes`. */
export function heldTimes(
  { state, rules, nowMs }: Omit<Sources, 'cluster'>,
  { job: name, dueAtMs }: HeldRun,
): HeldTimes {
  const job = state.job(name);
  if (job === undefined) return { due: 1, launches: 0 };
  const untilMs = nowMs();
  const { windowMs, cap } = lateLaunches(job.catchup);
  const dueAfter = (afterMs: number): number => {
    let count = 0;
    for (let atMs = wallMs(afterMs); count < runListLimits.maxCountedHeldDueTimes; count += 1) {
      const due = rules.next({ ...job, startsAt: null }, job.anchorMs, atMs);
      if (due === null || wallMsOfInstant(due) > untilMs) break;
      if (hasExpired(job, wallMsOfInstant(due))) break;
      atMs = wallMsOfInstant(due);
    }
    return count;
  };
  const launches = dueAfter(Math.max(dueAtMs, untilMs - windowMs) - 1);
  return { due: dueAfter(dueAtMs - 1), launches: Math.min(launches, cap) };
}
