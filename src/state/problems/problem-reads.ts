import { mapInSlices, type TimeSliced } from '../../common/time-slices.ts';
import type { JobName, WallMs } from '../../common/units.ts';
import { isInstanceName, jobOfInstance, nodeOfInstance } from '../jobs/instances/names.ts';
import type { TableReader } from '../machine/overlay.ts';
import { mapTableInSlices, scanInSlices } from '../machine/table-slices.ts';
import { rowKey } from '../runs/node-rows/records.ts';
import { causeOf, groupOf, kindOf, withoutJobNames } from './causes.ts';
import type { Acknowledgement, AffectedJob, JobAlarm, Problem, ProblemCause, RunEvidence } from './records.ts';

export type ProblemReads = Pick<TableReader, 'get' | 'scan'>;

/** The keys of the table `problemIndex`. */
export const problemKeys = {
  open: (id = ''): string => `o\0${id}`,
  /** The latest problem with this cause. */
  cause: (cause: ProblemCause): string => `c\0${groupOf(cause)}`,
  /** Open problems of nodes that are down. */
  down: (id = ''): string => `d\0${id}`,
  allResolved: 'r\0',
  /** In the order in which they were resolved. */
  resolved: (atMs: WallMs, id: string): string => `r\0${String(Math.trunc(atMs)).padStart(16, '0')}${id}`,
} as const;

/** The key of a job or recipient of a problem. */
export const partKey = (id: string, part = ''): string => `${id}\0${part}`;

/** Returns the problems in a part of the index. `from`: the first key. */
export function listProblems(reads: ProblemReads, prefix: string, from: string | null = null): readonly Problem[] {
  const ids: string[] = [];
  reads.scan('problemIndex', prefix, (_, id) => ids.push(id) > 0, from);
  return ids.flatMap((id) => reads.get('problems', id) ?? []);
}

export const openProblems = (reads: ProblemReads): readonly Problem[] => listProblems(reads, problemKeys.open());

/** Returns the problems that were resolved at this time or later, oldest first. */
export const resolvedProblems = (reads: ProblemReads, sinceMs: WallMs): readonly Problem[] =>
  listProblems(reads, problemKeys.allResolved, problemKeys.resolved(sinceMs, '')).filter(
    ({ mergedInto }) => mergedInto === null,
  );

/** Returns a problem, or the one that has taken over its jobs. Clients may send any text as the ID. */
export function findProblem(reads: ProblemReads, id: string): Problem | undefined {
  const problem = /^[0-9a-f]{8}$/.test(id) ? reads.get('problems', id) : undefined;
  return problem?.mergedInto == null ? problem : reads.get('problems', problem.mergedInto);
}

/** Returns the jobs of a problem in the order of their names, including those that have recovered. */
export function jobsOf(reads: ProblemReads, id: string, limit = Number.POSITIVE_INFINITY): readonly AffectedJob[] {
  const jobs: AffectedJob[] = [];
  reads.scan('affectedJobs', partKey(id), (_, job) => jobs.push(job) < limit);
  return jobs;
}

/** Number of records that are read in one slice, which takes a few milliseconds. */
export const RECORDS_PER_SLICE = 200;

/** Like `openProblems`, in time slices, because each host that is down has a problem. */
export function* readOpenProblems(reads: ProblemReads): TimeSliced<readonly Problem[]> {
  const ids = yield* mapTableInSlices(reads, 'problemIndex', problemKeys.open(), (_, id) => id);
  const problems = yield* mapInSlices(ids, RECORDS_PER_SLICE, (id) => reads.get('problems', id));
  return problems.filter((problem) => problem !== undefined);
}

/** Like `jobsOf`, in time slices. */
export const jobSlices = (reads: ProblemReads, id: string): Generator<readonly AffectedJob[], void> =>
  scanInSlices(reads, 'affectedJobs', partKey(id), RECORDS_PER_SLICE);

/** Whether the problem is open even if it affects no job. */
export const lastsWithoutJobs = ({ downTags, isReported }: Problem): boolean => downTags !== null || isReported;

/** When the problem began or, after a relapse, came back. */
export const openSince = ({ openedMs, relapse }: Problem): WallMs => relapse?.atMs ?? openedMs;

/** For how long the problem was open until this time, without the periods in which it was resolved. */
export const openDurationMs = ({ openedMs, relapse }: Problem, endMs: WallMs): number =>
  Math.max(0, endMs - openedMs - (relapse?.resolvedForMs ?? 0));

/** Returns the last run of a job in a problem that failed or was lost. */
export const lastFailureOf = ({ latest, earlierFailure }: AffectedJob): RunEvidence | undefined =>
  latest === null || latest.run.state === 'missed' || latest.run.state === 'late' ? earlierFailure : latest;

/** A job together with one of its problems. */
export interface JobInProblem {
  readonly problem: Problem;
  readonly affected: AffectedJob;
}

const none: readonly JobInProblem[] = [];

/** Returns the problems that still affect a job, oldest first. */
export const problemsOfJob = (reads: Pick<ProblemReads, 'get'>, job: JobName): readonly JobInProblem[] =>
  reads.get('jobProblems', job)?.flatMap((id) => {
    const [problem, affected] = [reads.get('problems', id), reads.get('affectedJobs', partKey(id, job))];
    return problem === undefined || affected === undefined ? [] : { problem, affected };
  }) ?? none;

/** Returns the alarms of a job that are not over. */
export function raisedAlarms(reads: ProblemReads, job: JobName): readonly JobAlarm[] {
  if (isInstanceName(job)) return reads.get('nodeRows', rowKey(jobOfInstance(job), nodeOfInstance(job)))?.alarms ?? [];
  return problemsOfJob(reads, job).flatMap(({ affected }) =>
    affected.alarms.flatMap(({ alarm, isOver }) => (isOver ? [] : alarm)),
  );
}

/**
 * Returns the problem as the readers of these jobs may see it. Its stored error is a line from the output of any of its
 * jobs, which may belong to another team.
 */
export function seenWith(problem: Problem, jobs: readonly AffectedJob[]): Problem {
  if (problem.jobs === 1 || !['error', 'time_limit', 'memory_limit'].includes(problem.cause.code)) return problem;
  const failures = jobs.flatMap((one) => lastFailureOf(one) ?? []);
  const latest = failures.reduce<RunEvidence | undefined>((a, b) => (a && a.run.atMs > b.run.atMs ? a : b), undefined);
  const text = latest?.line || latest?.error;
  const cause = latest?.cause ?? (text ? { ...problem.cause, values: [text] } : causeOf('unknown_error'));
  return kindOf(cause) === 'failure' ? { ...problem, cause } : { ...problem, cause: causeOf('unknown_error') };
}

/** Returns the problem for a reader who may only see the jobs whose names begin with `prefix`. */
export const seenBy = (problem: Problem, prefix: string): Problem =>
  prefix === '' ? problem : { ...problem, cause: withoutJobNames(problem.cause) };

export const hasPlanTrouble = (plans: AffectedJob['plans']): boolean =>
  plans !== undefined && (plans.notDone > 0 || plans.flow !== 'moving');

export const isAffected = ({ awaits, condition, alarms, plans }: AffectedJob): boolean =>
  hasPlanTrouble(plans) || awaits !== null || condition !== null || alarms.some(({ isOver }) => !isOver);

/**
 * Returns the latest acknowledgement that includes all these jobs, even if its time is over. Undefined if there is none,
 * or if a user has removed it for these jobs.
 */
export function latestAcknowledgement(problem: Problem, jobs: readonly JobName[]): Acknowledgement | undefined {
  const latest = problem.acknowledgements.findLast(({ prefix }) => jobs.every((job) => job.startsWith(prefix)));
  return latest?.jobs === 0 ? undefined : latest;
}

export function validAcknowledgement(
  problem: Problem,
  jobs: readonly JobName[],
  nowMs: WallMs,
): Acknowledgement | undefined {
  const latest = latestAcknowledgement(problem, jobs);
  return latest !== undefined && nowMs < (latest.untilMs ?? Number.POSITIVE_INFINITY) ? latest : undefined;
}

export const planProblemOf = (reads: Pick<ProblemReads, 'get'>, job: JobName): JobInProblem | undefined =>
  problemsOfJob(reads, job).find(({ problem }) => kindOf(problem.cause) === 'planned');
