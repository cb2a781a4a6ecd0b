import type { TimeSliced } from '../../common/time-slices.ts';
import type { JobName, NodeName } from '../../common/units.ts';
import type { RunEntry } from '../machine/reads.ts';
import type { StateReads } from '../machine/state-reader.ts';
import { runLimits } from './limits.ts';
import type { ExecutionRecord, RunRef, UnplacedWork } from './records.ts';

/** Number of jobs whose running and waiting executions are read in one slice, which takes a few milliseconds. */
export const JOBS_PER_SLICE = 100;
/** Maximum number of job names that are listed for each node. */
const JOBS_PER_NODE = 5;

interface NodeLoad {
  readonly running: number;
  /** The names of some jobs that run on the node. */
  readonly jobs: readonly JobName[];
}

export interface Running {
  /** The running executions, most recent first. The list has at most `runLimits.listedLaunches` entries. */
  readonly executions: readonly ExecutionRecord[];
  /** The load of each node, including executions that are not in the list. */
  readonly loads: ReadonlyMap<NodeName, NodeLoad>;
}

export function* readRunning(state: StateReads): TimeSliced<Running> {
  const executions: ExecutionRecord[] = [];
  const loads = new Map<NodeName, { running: number; jobs: readonly JobName[] }>();
  for (const runs of openRunsInSlices(state)) {
    if (runs === null) {
      yield;
      continue;
    }
    for (const record of runs.flatMap((run) => state.run(run)?.executions ?? [])) {
      if (record.outcome !== 'running') continue;
      if (executions.length < runLimits.listedLaunches) executions.push(record);
      if (record.awaitsUntilMs !== undefined) continue;
      const load = loads.get(record.node) ?? { running: 0, jobs: [] };
      loads.set(record.node, load);
      load.running += 1;
      // The first names are shown, so that they don't change with each run that starts.
      if (!load.jobs.includes(record.job)) load.jobs = [...load.jobs, record.job].sort().slice(0, JOBS_PER_NODE);
    }
  }
  return { executions: latestFirst(executions), loads };
}

/** Yields the unfinished runs page by page, latest first. Between two pages, yields null, so that the caller can pause. */
export function* openRunsInSlices(state: Pick<StateReads, 'latestEntries'>): Generator<readonly RunRef[] | null, void> {
  for (let before: RunEntry | undefined; ; yield null) {
    const entries = state.latestEntries('open', { before, limit: JOBS_PER_SLICE });
    yield entries;
    if (entries.length < JOBS_PER_SLICE) return;
    before = entries.at(-1);
  }
}

export function* readWaiting(state: StateReads): TimeSliced<readonly UnplacedWork[]> {
  const work: UnplacedWork[] = [];
  for (const jobs of slicesOf((after) => state.jobsWith('work', after, JOBS_PER_SLICE))) {
    if (jobs === null) yield;
    else work.push(...jobs.flatMap((job) => state.waitingWork(job)));
    if (work.length >= runLimits.listedLaunches) break;
  }
  return inOrder(work).slice(0, runLimits.listedLaunches);
}

/** Yields the names of jobs page by page. Between two pages, yields null, so that the caller can pause there. */
function* slicesOf(next: (after: string) => readonly JobName[]): Generator<readonly JobName[] | null, void> {
  let names = next('');
  for (;;) {
    yield names;
    if (names.length < JOBS_PER_SLICE) return;
    yield null;
    names = next(names.at(-1) ?? '');
  }
}

export const latestFirst = (records: readonly ExecutionRecord[]): readonly ExecutionRecord[] =>
  records.toSorted((a, b) => (a.stamp > b.stamp ? -1 : Number(a.stamp < b.stamp)));

export const inOrder = (work: readonly UnplacedWork[]): readonly UnplacedWork[] =>
  work.toSorted((a, b) => a.scheduledAtMs - b.scheduledAtMs || (a.stamp < b.stamp ? -1 : 1));
