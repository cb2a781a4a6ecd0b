import { type JobName, type WallMs, wallMs } from '../../../src/common/units.ts';
import type { ValueOf } from '../../../src/encoding/json-schema.ts';
import { type CauseIdentity, problemId } from '../../../src/notifications/problem-causes.ts';
import { problemLimits } from '../../../src/state/problems/limits.ts';
import type { Acknowledgement } from '../../../src/state/problems/records.ts';
import { timeOf, timeOrNull } from '../server/answers.ts';
import type { causeSchema, ProblemState, ShownProblem } from './problem-schemas.ts';

/** The problem of one job. */
export interface JobProblem extends CauseIdentity {
  readonly job: JobName;
  readonly owner: string;
  readonly state: ProblemState;
  /** When the problem began, and when it last occurred. Null if that is unknown. */
  readonly sinceMs: WallMs | null;
  readonly untilMs: WallMs | null;
  /** Lines of the output that follow the error. */
  readonly context: readonly string[];
  readonly lateMs?: number;
  /** The `key` of the outage because of which the run started late. It is then not a separate cause. */
  readonly outage?: string;
  /** The next due time of a job that can't run. */
  readonly nextMs?: WallMs;
  /** The properties that responses contain after the name of the job and the state. */
  readonly details: Omit<ShownProblem, 'job' | 'state'>;
}

/** A common cause of several problems. */
export interface ProblemCause {
  readonly id: string;
  readonly state: ProblemState;
  readonly title: string;
  readonly sinceMs: WallMs | null;
  readonly untilMs: WallMs | null;
  /** The problems of the affected jobs, latest first. */
  readonly problems: readonly [JobProblem, ...JobProblem[]];
  /** Runs that started late because of this outage. */
  readonly startedLate: readonly JobProblem[];
}

/** Groups problems by cause. The causes have the order of their first problems. */
export function causesOf(problems: Iterable<JobProblem>): readonly ProblemCause[] {
  const groups = new Map<string, [JobProblem, ...JobProblem[]]>();
  const late: JobProblem[] = [];
  for (const problem of problems) {
    if (problem.outage !== undefined) {
      late.push(problem);
      continue;
    }
    const name = `${problem.state} ${problem.key}`;
    const group = groups.get(name);
    if (group === undefined) groups.set(name, [problem]);
    else group.push(problem);
  }
  return [...groups].map(([name, all]) => ({
    id: problemId(name),
    state: all[0].state,
    title: all[0].title,
    ...timesOf(all),
    problems: all,
    startedLate: late.filter(({ outage }) => name === `missed ${outage}`),
  }));
}

function timesOf(problems: readonly JobProblem[]): Pick<ProblemCause, 'sinceMs' | 'untilMs'> {
  let [sinceMs, untilMs]: (WallMs | null)[] = [null, null];
  for (const problem of problems) {
    if (problem.sinceMs !== null) sinceMs = wallMs(Math.min(sinceMs ?? problem.sinceMs, problem.sinceMs));
    if (problem.untilMs !== null) untilMs = wallMs(Math.max(untilMs ?? problem.untilMs, problem.untilMs));
  }
  return { sinceMs: sinceMs ?? null, untilMs: untilMs ?? null };
}

/** Limits a cause to the jobs of one team. Null if none of these jobs is affected. */
export function causeOfTeam(cause: ProblemCause, owner: string): ProblemCause | null {
  if (owner === '') return cause;
  const isOwn = (problem: JobProblem): boolean => problem.owner === owner;
  const [latest, ...others] = cause.problems.filter(isOwn);
  if (latest === undefined) return null;
  const problems = [latest, ...others] as const;
  return { ...cause, ...timesOf(problems), problems, startedLate: cause.startedLate.filter(isOwn) };
}

const isFailure = (state: string | undefined): boolean =>
  state === 'failed' || state === 'partially_failed' || state === 'lost';

/**
 * Returns the latest acknowledgement that includes all affected jobs, even if it no longer applies. Undefined if there
 * is none, or if a user has removed it for these jobs.
 */
export function findAcknowledgement(
  acknowledgements: readonly Acknowledgement[],
  { id, state, problems }: Pick<ProblemCause, 'id' | 'state'> & { readonly problems: readonly JobProblem[] },
): Acknowledgement | undefined {
  // If all jobs still have a problem, it remains the same, even if they now fail for another reason.
  const isSame = (one: Acknowledgement): boolean => {
    if (one.cause === id) return true;
    if (problems.length === 0 || !isFailure(one.state) || !isFailure(state)) return false;
    const names = new Set(one.names);
    return problems.every(({ job, sinceMs }) => names.has(job) && sinceMs !== null && sinceMs <= one.atMs);
  };
  const latest = acknowledgements.findLast(
    (one) => problems.every(({ job }) => job.startsWith(one.prefix)) && isSame(one),
  );
  return latest?.jobs === 0 ? undefined : latest;
}

/**
 * Whether an acknowledgement still applies. It ends when more jobs have the problem than at the time of the
 * acknowledgement, or when its time limit is reached. Without a time limit, it ends when the problem begins again in
 * any of the jobs. Late launches are an exception: each one counts as a new beginning, so it doesn't end the
 * acknowledgement.
 */
export const isAcknowledgementValid = (
  one: Acknowledgement,
  { state, problems }: ProblemCause,
  nowMs: WallMs,
): boolean =>
  problems.length <= one.jobs &&
  (one.untilMs === null
    ? state === 'late' || problems.every(({ sinceMs }) => sinceMs === null || sinceMs <= one.atMs)
    : nowMs < one.untilMs);

interface CauseDetails {
  readonly acknowledged: Acknowledgement | undefined;
  /** Whether a job is running, or will be started by a rerun. */
  readonly isRunning: (job: JobName) => boolean;
  /** The email addresses of the owners. Null if they were not read. */
  readonly emails: readonly string[] | null;
}

export function causeJson(
  cause: ProblemCause,
  { acknowledged, isRunning, emails }: CauseDetails,
): ValueOf<typeof causeSchema> {
  const { id, state, title, sinceMs, untilMs, problems, startedLate } = cause;
  const jobs = problems.slice(0, problemLimits.listedProblems).map(({ job }) => job);
  const owners = [...new Set(problems.map(({ owner }) => owner))].filter((owner) => owner !== '');
  const running = problems.reduce((count, { job }) => count + Number(isRunning(job)), 0);
  const lateMs = Math.max(...problems.slice(0, problemLimits.listedProblems).map((problem) => problem.lateMs ?? 0));
  const nextMs = Math.min(
    ...problems.slice(0, problemLimits.listedProblems).map((problem) => problem.nextMs ?? Infinity),
  );
  const [latest] = problems;
  return {
    id,
    state,
    title,
    since: timeOrNull(sinceMs),
    until: timeOrNull(untilMs),
    jobs,
    acknowledged: acknowledged === undefined ? null : acknowledgementJson(acknowledged),
    job_count: problems.length,
    running,
    owners: owners.sort(),
    context: latest.context,
    latest: problemJson(latest),
    emails: emails ?? undefined,
    started_late: startedLate.length || undefined,
    late_ms: lateMs > 0 ? lateMs : undefined,
    next: nextMs === Infinity ? undefined : timeOf(wallMs(nextMs)),
  };
}

export const problemJson = ({ job, state, details }: JobProblem): ShownProblem => ({ job, state, ...details });

const acknowledgementJson = ({ who, note, atMs, untilMs }: Acknowledgement) => ({
  who,
  note,
  at: timeOf(atMs),
  until: timeOrNull(untilMs),
});
