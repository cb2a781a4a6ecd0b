import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { executionId, instantOfNs, type JobName, wallMsOf, wallNsOf } from '../../../src/common/units.ts';
import { readJobsWithRuns } from '../../../src/state/jobs/instances/instance-reads.ts';
import type { RunEntry, TimeRange } from '../../../src/state/machine/reads.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import type { ExecutionRecord } from '../../../src/state/runs/records.ts';
import { type EndState, endStateOf } from '../../../src/state/runs/results/run-results.ts';
import type { EndedJob, JobIndex } from '../jobs/job-index/job-index.ts';
import type { Services } from '../server/services.ts';

/** The period is that of the ends. */
interface EndQuery extends Partial<TimeRange> {
  /** Number of executions to find. */
  readonly count: number;
  /** Only executions with these results. */
  readonly results: readonly EndState[];
  /** Only executions of this job. Null for all jobs. */
  readonly job?: JobName | null;
  /** Only executions of jobs whose names start with this prefix. */
  readonly prefix?: string;
}

type State = Pick<StateReads, 'latestExecutions' | 'latestEntries' | 'executionOf'>;

/**
 * Passes the executions that ended last to `done`, immediately or later. The most recent one comes first. They are found
 * in the timeline.
 *
 * If only some jobs are wanted, most entries of this index can belong to other jobs. So their executions are read, in
 * the order in which the jobs last ended, according to the index of jobs in memory. See docs/internals/performance.md.
 */
export function findEndedLast(
  { jobIndex, state, after }: Pick<Services, 'jobIndex' | 'state' | 'after'>,
  query: EndQuery,
  done: (executions: readonly ExecutionRecord[]) => void,
): void {
  const { job = null, prefix = '' } = query;
  const read = (jobs: readonly EndedJob[]): void => runInSlices(readJobsAndInstances(state, jobs, query), after, done);
  if (job !== null) read([{ name: job, at: Number.POSITIVE_INFINITY }]);
  else if (prefix === '') runInSlices(readIndex(state, query), after, done);
  else jobIndex((index) => read(latestJobs(index, query)));
}

/** Number of entries that are read in one slice, which takes a few milliseconds. */
const ENTRIES_PER_SLICE = 1_000;

function* readIndex(
  state: State,
  { count, results, fromMs = null, toMs = null }: EndQuery,
): TimeSliced<readonly ExecutionRecord[]> {
  const period = { from: fromMs && wallNsOf(fromMs), to: toMs && wallNsOf(toMs) };
  const found: ExecutionRecord[] = [];
  for (let before: RunEntry | undefined; ; ) {
    const limit = Math.min(count - found.length, ENTRIES_PER_SLICE);
    const entries = results
      .flatMap((result) => state.latestEntries(result, { ...period, before, limit }))
      .sort((a, b) => (a.position > b.position ? -1 : 1))
      .slice(0, limit);
    found.push(...entries.flatMap((entry) => state.executionOf(entry) ?? []));
    if (entries.length < limit || found.length === count) return found;
    before = entries.at(-1);
    yield;
  }
}

/** Number of jobs whose executions are read in one slice, which takes a few milliseconds. */
const JOBS_PER_SLICE = 20;

/** Returns the jobs with the wanted results, ordered by their last end. */
function latestJobs(index: JobIndex, { results, prefix = '' }: EndQuery): readonly EndedJob[] {
  const isSuccessWanted = results.includes('succeeded');
  const by = isSuccessWanted && results.length > 1 ? 'last_run' : isSuccessWanted ? 'last_success' : 'last_error';
  return index.latestEnded(by, Number.MAX_SAFE_INTEGER, (name) => name.startsWith(prefix));
}

function* readJobsAndInstances(
  state: Services['state'],
  jobs: readonly EndedJob[],
  query: EndQuery,
): TimeSliced<readonly ExecutionRecord[]> {
  if (!state.hasInstances()) return yield* readJobs(state, jobs, query);
  const withRuns: EndedJob[] = [];
  for (const { name, at } of jobs)
    for (const one of yield* readJobsWithRuns(state, name)) withRuns.push({ name: one, at });
  return yield* readJobs(state, withRuns, query);
}

/** `jobs` must be ordered by their last end. When enough executions are found, the remaining jobs can often be skipped. */
function* readJobs(state: State, jobs: readonly EndedJob[], query: EndQuery): TimeSliced<readonly ExecutionRecord[]> {
  const { count, fromMs = null } = query;
  let found: ExecutionRecord[] = [];
  let earliest = Math.floor((fromMs ?? 0) / 1_000);
  for (const [index, { name, at }] of jobs.entries()) {
    if (at < earliest) break;
    if (index % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
    const ended = yield* readJob(state, name, query);
    found.push(...ended);
    // Only sorts when clearly more executions than needed were found, because sorting after each job would take longer
    // than reading a few extra jobs.
    if (found.length < count + count / 4 || ended.length === 0) continue;
    found = latestOf(found, count);
    const last = found.at(-1);
    if (last !== undefined) [earliest] = instantOfNs(last.finishedAtNs);
  }
  return latestOf(found, count);
}

/** Returns the latest executions of a job that match the query. There may be more than `count`. */
function* readJob(
  state: State,
  job: JobName,
  { count, results, fromMs = null, toMs = null }: EndQuery,
): TimeSliced<readonly ExecutionRecord[]> {
  const isWanted = (execution: ExecutionRecord): boolean => {
    const result = endStateOf(execution);
    const endMs = wallMsOf(execution.finishedAtNs);
    return result !== null && results.includes(result) && endMs >= (fromMs ?? 0) && (toMs === null || endMs < toMs);
  };
  const found: ExecutionRecord[] = [];
  for (let before: string | undefined; ; ) {
    const read = state.latestExecutions(job, EXECUTIONS_PER_READ, before);
    found.push(...read.filter(isWanted));
    const last = read.at(-1);
    if (last === undefined || read.length < EXECUTIONS_PER_READ || found.length >= count) return found;
    before = executionId(last.stamp, last.node);
    yield;
  }
}

/** Most jobs have no more executions than this. */
const EXECUTIONS_PER_READ = 1.2 * runLimits.executionsPerJob;

const latestOf = (executions: readonly ExecutionRecord[], count: number): ExecutionRecord[] =>
  executions
    .toSorted((a, b) => (a.finishedAtNs > b.finishedAtNs ? -1 : Number(a.finishedAtNs < b.finishedAtNs)))
    .slice(0, count);
