import type { TimeSliced } from '../../../common/time-slices.ts';
import { mapInSlices } from '../../../common/time-slices.ts';
import type { JobName, NodeName } from '../../../common/units.ts';
import type { RunEntry } from '../../machine/reads.ts';
import type { StateReads } from '../../machine/state-reader.ts';
import { scanInSlices } from '../../machine/table-slices.ts';
import type { RerunStep } from '../../reruns/records.ts';
import { isRerunActive } from '../../reruns/reruns.ts';
import { stepsPrefix } from '../../reruns/step-keys.ts';
import { runLimits } from '../limits.ts';
import { jobsWithSleepers, nextRetries, sleepingAttempts } from '../planned/plan-lists.ts';
import type { AttemptRecord, RunRef, UnplacedWork } from '../records.ts';

/** Number of jobs whose running and waiting attempts are read in one slice, which takes a few milliseconds. */
export const JOBS_PER_SLICE = 100;
/** Maximum number of job names that are listed for each node. */
const JOBS_PER_NODE = 5;

interface NodeLoad {
  readonly running: number;
  /** The names of some jobs that run on the node. */
  readonly jobs: readonly JobName[];
}

export interface Running {
  /** The running attempts, most recent first. */
  readonly attempts: readonly AttemptRecord[];
  /** The load of each node. */
  readonly loads: ReadonlyMap<NodeName, NodeLoad>;
}

export function* readRunning(state: StateReads): TimeSliced<Running> {
  const attempts: AttemptRecord[] = [];
  const loads = new Map<NodeName, { running: number; jobs: readonly JobName[] }>();
  for (const runs of openRunsInSlices(state)) {
    if (runs === null) {
      yield;
      continue;
    }
    for (const record of runs.flatMap((run) => state.run(run)?.allAttempts ?? [])) {
      if (record.state.result !== 'running') continue;
      attempts.push(record);
      if (record.state.type === 'awaited') continue;
      const load = loads.get(record.node) ?? { running: 0, jobs: [] };
      loads.set(record.node, load);
      load.running += 1;
      // The first names are shown, so that they don't change with each run that starts.
      if (!load.jobs.includes(record.job)) load.jobs = [...load.jobs, record.job].sort().slice(0, JOBS_PER_NODE);
    }
  }
  return { attempts: latestFirst(attempts), loads };
}

/** Yields the unfinished runs page by page, latest first. Between two pages, yields null, so that the caller can pause. */
export function* openRunsInSlices(
  state: Pick<StateReads, 'latestEntries'>,
  limit = JOBS_PER_SLICE,
): Generator<readonly RunRef[] | null, void> {
  for (let before: RunEntry | undefined; ; yield null) {
    const entries = state.latestEntries('open', { before, limit });
    yield entries;
    if (entries.length < limit) return;
    before = entries.at(-1);
  }
}

/** Number of waiting attempts that are read in one slice. */
const WORK_PER_SLICE = 500;

export function* readWaiting(state: Pick<StateReads, 'scan'>): TimeSliced<readonly UnplacedWork[]> {
  const work: UnplacedWork[] = [];
  for (const slice of scanInSlices(state, 'work', '', WORK_PER_SLICE)) {
    work.push(...slice);
    if (slice.length === WORK_PER_SLICE) yield;
  }
  return inOrder(work);
}

/** Adds the retries of planned runs that aren't open to the waiting attempts of some jobs, or of all. */
export function* withSleepingRetries(
  state: Pick<StateReads, 'get' | 'scan'>,
  jobs: readonly (JobName | null)[],
  open: readonly UnplacedWork[],
): TimeSliced<readonly UnplacedWork[]> {
  const work = new Map(open.map((one) => [one.stamp, one]));
  for (const job of jobs)
    for (const retry of sleepingAttempts(state, job)) {
      if (work.size >= runLimits.listedLaunches) break;
      work.set(retry.stamp, retry);
      if (work.size % WORK_PER_SLICE === 0) yield;
    }
  return work.size === open.length ? open : inOrder([...work.values()]);
}

/** Like `withSleepingRetries` for all jobs, but only adds the first retries of each. */
export function* withNextRetries(
  state: Pick<StateReads, 'get' | 'scan'>,
  open: readonly UnplacedWork[],
  perJob: number,
): TimeSliced<readonly UnplacedWork[]> {
  const jobsPerSlice = Math.ceil(JOBS_PER_SLICE / perJob);
  const retries = yield* mapInSlices(jobsWithSleepers(state), jobsPerSlice, (job) => nextRetries(state, job, perJob));
  return [...open, ...retries.flat()];
}

/** Returns the jobs for which active reruns have steps in one of these states. */
export function* readJobsOfReruns(
  state: Pick<StateReads, 'list' | 'scan'>,
  states: readonly RerunStep['state'][],
): TimeSliced<Set<JobName>> {
  const jobs = new Set<JobName>();
  for (const rerun of state.list('reruns').filter(isRerunActive))
    for (const steps of scanInSlices(state, 'rerunSteps', stepsPrefix(rerun), WORK_PER_SLICE)) {
      for (const step of steps) if (states.includes(step.state)) jobs.add(step.planned.job);
      yield;
    }
  return jobs;
}

/** Returns the jobs that have an open run, or will be started by a rerun. */
export function* readBusyJobs(state: StateReads): TimeSliced<ReadonlySet<JobName>> {
  const jobs = yield* readJobsOfReruns(state, ['waiting']);
  for (const job of jobsWithSleepers(state)) {
    jobs.add(job);
    if (jobs.size % JOBS_PER_SLICE === 0) yield;
  }
  for (const runs of openRunsInSlices(state, WORK_PER_SLICE)) {
    if (runs === null) yield;
    else for (const { job } of runs) jobs.add(job);
  }
  return jobs;
}

export const latestFirst = (records: readonly AttemptRecord[]): readonly AttemptRecord[] =>
  records.toSorted((a, b) => (a.stamp > b.stamp ? -1 : Number(a.stamp < b.stamp)));

export const inOrder = (work: readonly UnplacedWork[]): readonly UnplacedWork[] =>
  work.toSorted((a, b) => a.scheduledAtMs - b.scheduledAtMs || (a.stamp < b.stamp ? -1 : 1));
