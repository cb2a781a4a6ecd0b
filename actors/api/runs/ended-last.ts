import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { attemptIdOf, instantOfNs, type JobName, wallMsOf, wallNsOf } from '../../../src/common/units.ts';
import { readJobsWithRuns } from '../../../src/state/jobs/instances/instance-reads.ts';
import type { RunEntry, TimeRange } from '../../../src/state/machine/reads.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import { type EndState, endStateOf } from '../../../src/state/runs/results/run-results.ts';
import type { EndedJob, JobIndex } from '../jobs/job-index/job-index.ts';
import type { Services } from '../server/services.ts';

/** The period is that of the ends. */
interface EndQuery extends Partial<TimeRange> {
  /** Number of attempts to find. */
  readonly count: number;
  /** Only attempts with these results. */
  readonly results: readonly EndState[];
  /** Only attempts of this job. Null for all jobs. */
  readonly job?: JobName | null;
  /** Only attempts of jobs whose names start with this prefix. */
  readonly prefix?: string;
}

type State = Pick<StateReads, 'lastAttemptsOfJob' | 'latestEntries' | 'attemptOf'>;

/**
 * Passes the attempts that ended last to `done`, immediately or later. The most recent one comes first. They are found
 * in the timeline.
 *
 * If only some jobs are wanted, most entries of this index can belong to other jobs. So their attempts are read, in
 * the order in which the jobs last ended, according to the index of jobs in memory. See docs/internals/performance.md.
 */
export function findEndedLast(
  { jobIndex, state, after }: Pick<Services, 'jobIndex' | 'state' | 'after'>,
  query: EndQuery,
  done: (attempts: readonly AttemptRecord[]) => void,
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
): TimeSliced<readonly AttemptRecord[]> {
  const period = { from: fromMs && wallNsOf(fromMs), to: toMs && wallNsOf(toMs) };
  const found: AttemptRecord[] = [];
  for (let before: RunEntry | undefined; ; ) {
    const limit = Math.min(count - found.length, ENTRIES_PER_SLICE);
    const entries = results
      .flatMap((result) => state.latestEntries(result, { ...period, before, limit }))
      .sort((a, b) => (a.position > b.position ? -1 : 1))
      .slice(0, limit);
    found.push(...entries.flatMap((entry) => state.attemptOf(entry) ?? []));
    if (entries.length < limit || found.length === count) return found;
    before = entries.at(-1);
    yield;
  }
}

/** Number of jobs whose attempts are read in one slice, which takes a few milliseconds. */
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
): TimeSliced<readonly AttemptRecord[]> {
  if (!state.hasInstances()) return yield* readJobs(state, jobs, query);
  const withRuns: EndedJob[] = [];
  for (const { name, at } of jobs)
    for (const one of yield* readJobsWithRuns(state, name)) withRuns.push({ name: one, at });
  return yield* readJobs(state, withRuns, query);
}

/** `jobs` must be ordered by their last end. When enough attempts are found, the remaining jobs can often be skipped. */
function* readJobs(state: State, jobs: readonly EndedJob[], query: EndQuery): TimeSliced<readonly AttemptRecord[]> {
  const { count, fromMs = null } = query;
  let found: AttemptRecord[] = [];
  let earliest = Math.floor((fromMs ?? 0) / 1_000);
  for (const [index, { name, at }] of jobs.entries()) {
    if (at < earliest) break;
    if (index % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
    const ended = yield* readJob(state, name, query);
    found.push(...ended);
    // Only sorts when clearly more attempts than needed were found, because sorting after each job would take longer
    // than reading a few extra jobs.
    if (found.length < count + count / 4 || ended.length === 0) continue;
    found = latestOf(found, count);
    const last = found.at(-1);
    if (last !== undefined) [earliest] = instantOfNs(last.finishedAtNs);
  }
  return latestOf(found, count);
}

/** Returns the latest attempts of a job that match the query. There may be more than `count`. */
function* readJob(
  state: State,
  job: JobName,
  { count, results, fromMs = null, toMs = null }: EndQuery,
): TimeSliced<readonly AttemptRecord[]> {
  const isWanted = (attempt: AttemptRecord): boolean => {
    const result = endStateOf(attempt);
    const endMs = wallMsOf(attempt.finishedAtNs);
    return result !== null && results.includes(result) && endMs >= (fromMs ?? 0) && (toMs === null || endMs < toMs);
  };
  const found: AttemptRecord[] = [];
  for (let before: string | undefined; ; ) {
    const read = state.lastAttemptsOfJob(job, ATTEMPTS_PER_READ, before);
    found.push(...read.filter(isWanted));
    const last = read.at(-1);
    if (last === undefined || read.length < ATTEMPTS_PER_READ || found.length >= count) return found;
    before = attemptIdOf(last.stamp, last.node);
    yield;
  }
}

/** Most jobs have no more attempts than this. */
const ATTEMPTS_PER_READ = 1.2 * runLimits.attemptsPerJob;

const latestOf = (attempts: readonly AttemptRecord[], count: number): AttemptRecord[] =>
  attempts
    .toSorted((a, b) => (a.finishedAtNs > b.finishedAtNs ? -1 : Number(a.finishedAtNs < b.finishedAtNs)))
    .slice(0, count);
