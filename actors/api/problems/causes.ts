import { type JobName, type WallMs, wallMs } from '../../../src/common/units.ts';
import { jsonString, jsonStrings } from '../../../src/encoding/json-writer.ts';
import { type CauseIdentity, problemId } from '../../../src/notifications/problem-causes.ts';
import { problemLimits } from '../../../src/state/problems/limits.ts';
import type { Acknowledgement } from '../../../src/state/problems/records.ts';
import { timeJson } from '../server/answers.ts';
import type { ProblemState } from './problem-schemas.ts';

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
  /** The problem as a JSON object. */
  readonly json: string;
}

/** A common cause of several problems. */
export interface ProblemCause {
  readonly id: string;
  readonly state: ProblemState;
  readonly title: string;
  readonly sinceMs: WallMs | null;
  readonly untilMs: WallMs | null;
  /** The problems of the affected jobs, latest first. */
  readonly problems: readonly JobProblem[];
  /** Runs that started late because of this outage. */
  readonly startedLate: readonly JobProblem[];
}

/** Groups problems by cause. The causes have the order of their first problems. */
export function causesOf(problems: Iterable<JobProblem>): readonly ProblemCause[] {
  const groups = new Map<string, JobProblem[]>();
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
    state: all[0]?.state ?? 'failed',
    title: all[0]?.title ?? '',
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
  const problems = cause.problems.filter(isOwn);
  if (problems.length === 0) return null;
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
  { id, state, problems }: Pick<ProblemCause, 'id' | 'state' | 'problems'>,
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

export function causeJson(cause: ProblemCause, { acknowledged, isRunning, emails }: CauseDetails): string {
  const { id, state, title, sinceMs, untilMs, problems, startedLate } = cause;
  const jobs = problems.slice(0, problemLimits.listedProblems).map(({ job }) => job);
  const owners = [...new Set(problems.map(({ owner }) => owner))].filter((owner) => owner !== '');
  const running = problems.reduce((count, { job }) => count + Number(isRunning(job)), 0);
  const lateMs = Math.max(...problems.slice(0, problemLimits.listedProblems).map((problem) => problem.lateMs ?? 0));
  const nextMs = Math.min(
    ...problems.slice(0, problemLimits.listedProblems).map((problem) => problem.nextMs ?? Infinity),
  );
  const [latest] = problems;
  return (
    `{"id":"${id}","state":"${state}","title":${jsonString(title)},"since":${timeJson(sinceMs)}` +
    `,"until":${timeJson(untilMs)},"jobs":${jsonStrings(jobs)},"acknowledged":${acknowledgementJson(acknowledged)}` +
    `,"job_count":${problems.length},"running":${running},"owners":${jsonStrings(owners.sort())}` +
    `,"context":${jsonStrings(latest?.context ?? [])},"latest":${latest?.json ?? 'null'}` +
    `${emails === null ? '' : `,"emails":${jsonStrings(emails)}`}` +
    `${startedLate.length === 0 ? '' : `,"started_late":${startedLate.length}`}` +
    `${lateMs > 0 ? `,"late_ms":${lateMs}` : ''}` +
    `${nextMs === Infinity ? '' : `,"next":${timeJson(wallMs(nextMs))}`}}`
  );
}

const acknowledgementJson = (one: Acknowledgement | undefined): string =>
  one === undefined
    ? 'null'
    : `{"who":${jsonString(one.who)},"note":${jsonString(one.note)},"at":${timeJson(one.atMs)},"until":${timeJson(one.untilMs)}}`;
