import type { JobName, WallMs } from '../../../src/common/units.ts';
import type { ValueOf } from '../../../src/encoding/json-schema.ts';
import type { Acknowledgement } from '../../../src/state/problems/records.ts';
import type { Activity } from '../runs/activity.ts';
import {
  causeJson,
  causeOfTeam,
  findAcknowledgement,
  isAcknowledgementValid,
  type JobProblem,
  type ProblemCause,
  problemJson,
} from './causes.ts';
import { problemListLimits } from './limits.ts';
import { type ProblemState, problemStates, type problemsSchema } from './problem-schemas.ts';
import { noProblems, type Problems } from './problems.ts';

/** The part of the problems that a client requests. */
export interface ProblemView {
  /** Only jobs of this team. Empty for all jobs. */
  readonly owner: string;
  /** Only the problem with this ID. Empty for all problems. */
  readonly cause: string;
  /** Only the problem of this job. Empty for all problems. */
  readonly job: string;
  /** The range of jobs to list for each kind of problem. If `end` is 0, the response only contains counters. */
  readonly start: number;
  readonly end: number;
}

interface Situation {
  readonly acknowledgements: readonly Acknowledgement[];
  readonly activity: Activity;
  readonly nowMs: WallMs;
  /** Returns the email address of a job's owner. Empty if there is none. */
  readonly emailOf: (job: JobName) => string;
}

export function problemsJson(
  found: Problems,
  view: ProblemView,
  situation: Situation,
): Omit<ValueOf<typeof problemsSchema>, 'no_leader_since' | 'settings'> {
  const { owner, cause: id, job, start, end } = view;
  const { acknowledgements, activity, nowMs, emailOf } = situation;
  const isRunning = (job: JobName): boolean => activity.jobs.has(job);
  const isWanted = (cause: ProblemCause): boolean =>
    (id === '' || cause.id === id) && (job === '' || cause.problems.some((problem) => problem.job === job));
  const shown = found.causes.flatMap((cause) => {
    const own = isWanted(cause) ? causeOfTeam(cause, owner) : null;
    const one = findAcknowledgement(acknowledgements, cause);
    // An acknowledgement ends if more jobs have the problem, even if they belong to other teams. So this checks the
    // jobs of all teams.
    const acknowledged = one !== undefined && isAcknowledgementValid(one, cause, nowMs) ? one : undefined;
    return own === null ? [] : [{ cause: own, acknowledged }];
  });
  const open = shown.filter(({ acknowledged }) => acknowledged === undefined);
  const listed = [
    ...open.slice(0, problemListLimits.listedCauses),
    ...shown.filter(({ acknowledged }) => acknowledged),
  ];
  const causes = (end === 0 ? [] : listed).map(({ cause, acknowledged }) =>
    causeJson(cause, { acknowledged, isRunning, emails: id === '' ? null : emailsOf(cause.problems, emailOf) }),
  );
  const isWhole = owner === '' && id === '' && job === '';
  const problems = isWhole ? found.problems : shown.flatMap(({ cause }) => cause.problems);
  const counts = isWhole ? found.counts : countStates(problems);
  // Number of jobs with problems that are only counted, because there are too many to read them.
  const uncheckedJobs = Object.values(counts).reduce((sum, count) => sum + count, 0) - problems.length;
  const openJobs = open.reduce((sum, { cause }) => sum + cause.problems.length, uncheckedJobs);
  const part = partOfEach(problems, start, end);
  // If many jobs have the same problem, the one that the client has asked for must be among the listed ones.
  const asked = problems.find((problem) => problem.job === job);
  const listedProblems = asked === undefined || end === 0 || part.includes(asked) ? part : [...part, asked];
  return {
    counts,
    problems: listedProblems.map((one) => ({ ...problemJson(one), running: isRunning(one.job) || undefined })),
    causes,
    open: { causes: open.length, jobs: openJobs },
    active: activity.counts,
  };
}

function countStates(problems: readonly JobProblem[]): Problems['counts'] {
  const counts = noProblems();
  for (const { state } of problems) counts[state] += 1;
  return counts;
}

/** Reads the email address of each owner from one of the jobs. */
function emailsOf(problems: readonly JobProblem[], emailOf: Situation['emailOf']): readonly string[] {
  const jobs = new Map(problems.map(({ owner, job }) => [owner, job]));
  return [...new Set([...jobs.values()].map(emailOf))].filter((email) => email !== '').sort();
}

/** For each kind of problem, returns the jobs from position `start` to `end`. The worst kind comes first. */
function partOfEach(problems: readonly JobProblem[], start: number, end: number): readonly JobProblem[] {
  const counts = new Map<ProblemState, number>();
  const listed = problems.filter(({ state }) => {
    const place = counts.get(state) ?? 0;
    counts.set(state, place + 1);
    return start <= place && place < end;
  });
  return listed.sort((a, b) => problemStates.indexOf(a.state) - problemStates.indexOf(b.state));
}
