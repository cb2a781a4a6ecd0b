import type { TimeSliced } from '../common/time-slices.ts';
import { type AttemptId, attemptIdOf, type JobName, type WallMs, wallMs, wallMsOf } from '../common/units.ts';
import type { StateReads } from '../state/machine/state-reader.ts';
import { causeOfFailure, groupOf } from '../state/problems/causes.ts';
import {
  jobSlices,
  partKey,
  RECORDS_PER_SLICE,
  readOpenProblems,
  resolvedProblems,
  seenWith,
} from '../state/problems/problem-reads.ts';
import type { AffectedJob, Problem } from '../state/problems/records.ts';
import { readFailure } from '../state/problems/stored-failure.ts';
import { unknownEnding } from '../state/runs/attempts/endings.ts';
import { explainSkip } from '../state/runs/explanations/reason-texts.ts';
import { findAttemptById } from '../state/runs/history/stored-outcomes.ts';
import type { AttemptRecord } from '../state/runs/records.ts';
import { reportLimits } from '../state/runs/report/limits.ts';
import type { TroubledJob } from '../state/runs/report/report.ts';
import { capital, titleOfCause, titleOfProblem } from './problem-titles.ts';

/** A job in a group. */
export interface GroupedJob extends TroubledJob {
  /** The last failed attempt. Null if it is no longer stored. */
  readonly attemptId: AttemptId | null;
}

/** The jobs of a report whose last failed or missed runs belong to the same problem. */
export interface JobGroup {
  readonly status: TroubledJob['status'];
  /** Null if the runs are older than the stored problems, or if their jobs were disabled. */
  readonly problem: string | null;
  /** Null if the jobs were missed because no server could launch them, or if the error is no longer stored. */
  readonly error: string | null;
  readonly jobs: GroupedJob[];
}

type Sources = Pick<StateReads, 'get' | 'scan' | 'run'>;

/** Number of jobs whose attempts are read in one slice, which takes a few milliseconds. */
const JOBS_PER_SLICE = 10;
/** Maximum length of an error in a report. Longer ones are cut off. */
const MAX_ERROR_CHARACTERS = 256;

/** Groups the jobs of a report, latest first. Returns at most `reportLimits.reportedJobs` jobs with each status. */
export function* groupByProblem(state: Sources, all: readonly TroubledJob[]): TimeSliced<readonly JobGroup[]> {
  const sorted = all.toSorted((a, b) => b.lastMs - a.lastMs || (a.job < b.job ? -1 : 1));
  const jobs = (['failed', 'missed', 'recovered'] as const).flatMap((wanted) =>
    sorted.filter(({ status }) => status === wanted).slice(0, reportLimits.reportedJobs),
  );
  const problems = yield* findProblemsOf(state, jobs);
  const groups = new Map<string, JobGroup>();
  for (const [read, job] of jobs.entries()) {
    if (read % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
    const { status, job: name, lastMs: dueMs } = job;
    const record = status === 'missed' ? undefined : findAttemptById(state, { job: name, dueMs }, true);
    const problem = problems.get(job);
    const { key, title } =
      problem === undefined ? describeRun(job, record) : { key: problem.id, title: titleIn(status, problem) };
    const error = title?.slice(0, MAX_ERROR_CHARACTERS) ?? null;
    const group = groups.get(`${status} ${key}`) ?? { status, problem: problem?.id ?? null, error, jobs: [] };
    groups.set(`${status} ${key}`, group);
    const attemptId = record === undefined ? null : attemptIdOf(record.stamp, record.node);
    group.jobs.push({ ...job, attemptId, recoveredMs: recoveryOf(state, job) });
  }
  return [...groups.values()];
}

function titleIn(status: TroubledJob['status'], problem: Problem): string | null {
  const { code } = problem.cause;
  const hasNoError = code === 'unknown_error' || (code === 'no_server' && status === 'missed');
  return hasNoError ? null : titleOfProblem(problem, null);
}

/** Returns the stored problem of the last failed or missed run of each job. */
function* findProblemsOf(state: Sources, jobs: readonly TroubledJob[]): TimeSliced<ReadonlyMap<TroubledJob, Problem>> {
  const found = new Map<TroubledJob, Problem>();
  if (jobs.length === 0) return found;
  const byName = new Map<JobName, readonly TroubledJob[]>();
  for (const one of jobs) byName.set(one.job, [...(byName.get(one.job) ?? []), one]);
  const sinceMs = wallMs(Math.min(...jobs.map(({ lastMs }) => lastMs)));
  for (const problem of yield* readProblemsWithJobs(state, sinceMs)) {
    const slices =
      problem.jobs > byName.size ? namedJobs(state, problem, [...byName.keys()]) : jobSlices(state, problem.id);
    for (const slice of slices) {
      for (const affected of slice)
        for (const job of byName.get(affected.job) ?? [])
          if (hasRun(problem, affected, job)) found.set(job, seenWith(problem, [affected]));
      yield;
    }
  }
  return found;
}

/** Returns the resolved problems since this time, and then the open ones. */
function* readProblemsWithJobs(state: Pick<Sources, 'get' | 'scan'>, sinceMs: WallMs): TimeSliced<readonly Problem[]> {
  // A problem that is resolved meanwhile is in both lists, instead of in neither.
  const open = yield* readOpenProblems(state);
  return [...resolvedProblems(state, sinceMs), ...open].filter(({ jobs }) => jobs > 0);
}

/** Like `jobSlices`, but only for these jobs. */
function* namedJobs(state: Sources, { id }: Problem, names: readonly JobName[]): Generator<readonly AffectedJob[]> {
  for (let at = 0; at < names.length; at += RECORDS_PER_SLICE)
    yield names.slice(at, at + RECORDS_PER_SLICE).flatMap((name) => state.get('affectedJobs', partKey(id, name)) ?? []);
}

type TroubledRun = Pick<TroubledJob, 'job' | 'status' | 'lastMs'>;

/** Returns the stored problem of a single failed or missed run, as the readers of its job may see it. */
export function* findProblemOfRun(
  state: Pick<Sources, 'get' | 'scan'>,
  run: TroubledRun,
): TimeSliced<Problem | undefined> {
  const problems = yield* readProblemsWithJobs(state, run.lastMs);
  for (const [at, problem] of problems.toReversed().entries()) {
    if ((at + 1) % RECORDS_PER_SLICE === 0) yield;
    const affected = state.get('affectedJobs', partKey(problem.id, run.job));
    if (affected !== undefined && hasRun(problem, affected, run)) return seenWith(problem, [affected]);
  }
  return undefined;
}

function hasRun({ openedMs }: Problem, { runs, totals }: AffectedJob, { status, lastMs }: TroubledRun): boolean {
  const isMissed = status === 'missed';
  const stored = runs.filter(({ state }) => state !== 'late' && (state === 'missed') === isMissed);
  if (stored.some(({ dueMs, atMs }) => dueMs <= lastMs && lastMs <= (isMissed ? atMs : dueMs))) return true;
  // Runs before the stored ones are only counted.
  const isCounted = stored.reduce((sum, { count }) => sum + count, 0) < totals[isMissed ? 'missed' : 'failed'];
  return isCounted && openedMs <= lastMs && lastMs < (runs[0]?.dueMs ?? 0);
}

/** Names a run that belongs to no stored problem. Runs with the same key are listed together. */
function describeRun(
  { job, status, reason }: TroubledJob,
  record: AttemptRecord | undefined,
): { readonly key: string; readonly title: string | null } {
  if (status === 'missed' && reason !== undefined && reason.code !== 'not_in_time') {
    const title = capital(explainSkip(reason).text);
    return { key: title, title };
  }
  if (record === undefined) return { key: '', title: null };
  const ending = readFailure(record) ?? unknownEnding;
  const cause = causeOfFailure(job, record.node, ending);
  return cause.key === '' ? { key: job, title: 'Failed' } : { key: groupOf(cause), title: titleOfCause(cause) };
}

/**
 * Returns when the job recovered: the end of its first successful run after the failures. If that run is no longer
 * stored, returns its due time. Null if the job has not recovered.
 */
function recoveryOf(state: Sources, { job, recoveredMs }: TroubledJob): WallMs | null {
  const record = recoveredMs === null ? undefined : findAttemptById(state, { job, dueMs: recoveredMs }, false);
  return record === undefined ? recoveredMs : wallMsOf(record.finishedAtNs);
}
