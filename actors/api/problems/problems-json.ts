import type { JobName } from '../../../src/common/units.ts';
import type { ValueOf } from '../../../src/encoding/json-schema.ts';
import { titleOfProblem } from '../../../src/notifications/problem-titles.ts';
import { jobOfCause, kindOf, nodeOfCause } from '../../../src/state/problems/causes.ts';
import {
  lastsWithoutJobs,
  openSince,
  seenBy,
  validAcknowledgement,
} from '../../../src/state/problems/problem-reads.ts';
import { timeOf } from '../server/answers.ts';
import { downTogetherJson, foldNodesDown } from './down-together.ts';
import { withoutBlocked } from './fold-blocked.ts';
import { problemListLimits } from './limits.ts';
import type { OwnedJob, ProblemWithJobs } from './open-problems.ts';
import { type ProblemState, problemStates, type problemsSchema } from './problem-schemas.ts';
import {
  acknowledgementJson,
  causeJson,
  isRunning,
  jobProblemJson,
  leadingJob,
  rankOf,
  type Situation,
  stateOf,
} from './problem-views.ts';
import { isShownWithoutJobs } from './visibility.ts';

/** The part of the problems that a client requests. */
export interface ProblemView {
  /** Only jobs whose names begin with this text. */
  readonly prefix: string;
  /** Only jobs of this team. Empty for all jobs. */
  readonly owner: string;
  /** Only the problem with this ID. Empty for all problems. */
  readonly cause: string;
  /** Only the problems of this job. Empty for all problems. */
  readonly job: string;
  /** The range of jobs to list for each kind of problem. If `end` is 0, the response only contains counters. */
  readonly start: number;
  readonly end: number;
  /** Whether a blocked job only appears with its cause. */
  readonly isFolded: boolean;
}

/** Counters for each kind of problem. */
export const noProblems = (): Record<ProblemState, number> => ({
  failed: 0,
  partially_failed: 0,
  lost: 0,
  missed: 0,
  runs_twice: 0,
  late: 0,
  slow: 0,
  never_runs: 0,
});

/** Returns the problems of a view, worst first. `shown`: those of them that are listed with jobs. */
export function selectProblems(
  all: readonly ProblemWithJobs[],
  { prefix, owner, cause: id, job, isFolded }: Omit<ProblemView, 'start' | 'end'>,
  situation: Pick<Situation, 'state' | 'nowMs'>,
) {
  const selected = all.flatMap(({ problem, jobs: every }) => {
    const visible = every.filter((one) => one.job.startsWith(prefix));
    const asked = job === '' ? undefined : visible.find((one) => one.job === job);
    if ((id !== '' && problem.id !== id) || (job !== '' && asked === undefined)) return [];
    const jobs = owner === '' ? visible : visible.filter((one) => one.owner === owner);
    // The acknowledgement must include the jobs of all teams that the caller can see.
    const names = visible.length === 0 ? ['' as JobName] : visible.map((one) => one.job);
    const lead = asked ?? leadingJob(jobs);
    const acknowledged = validAcknowledgement(problem, names, situation.nowMs);
    return { problem, jobs, acknowledged, rank: lead === undefined ? 0 : rankOf(lead) };
  });
  const wanted = [...foldNodesDown(selected)];
  const nameOf = ({ jobs }: ProblemWithJobs): string => jobs[0]?.job ?? '';
  wanted.sort((a, b) => a.rank - b.rank || b.problem.lastMs - a.problem.lastMs || (nameOf(a) < nameOf(b) ? -1 : 1));
  const withJobs = wanted.filter(({ jobs }) => jobs.length > 0);
  const shown = isFolded ? withoutBlocked(situation.state, withJobs, prefix) : withJobs;
  return { wanted, shown };
}

export function problemsJson(
  all: readonly ProblemWithJobs[],
  view: ProblemView,
  situation: Situation,
): Omit<ValueOf<typeof problemsSchema>, 'no_leader_since' | 'settings' | 'active'> {
  const { prefix, owner, cause: id, job, start, end } = view;
  const { wanted, shown } = selectProblems(all, view, situation);
  const open = shown.filter(({ acknowledged }) => acknowledged === undefined);
  const listed = [
    ...open.slice(0, problemListLimits.listedCauses),
    ...shown.filter(({ acknowledged }) => acknowledged),
  ];
  // Clients expect the worst problem of a job first, even if it is acknowledged.
  const ordered = end === 0 ? [] : job === '' ? listed : shown;
  const worst = worstOfEach(shown);
  const counts = noProblems();
  const part = worst.filter((one) => {
    const place = counts[stateOf(one)];
    counts[stateOf(one)] += 1;
    // If many jobs have the same problem, the one that the client has asked for must be among the listed ones.
    return (start <= place && place < end) || (one.job === job && end > 0);
  });
  part.sort((a, b) => problemStates.indexOf(stateOf(a)) - problemStates.indexOf(stateOf(b)));
  const nodes = wanted.filter(
    ({ problem, jobs }) =>
      lastsWithoutJobs(problem) && jobs.length === 0 && isShownWithoutJobs(situation.state, problem, prefix, owner),
  );
  return {
    counts,
    problems: part.map((one) => ({
      ...jobProblemJson(one, situation),
      running: isRunning(one, situation) || undefined,
    })),
    causes: ordered.flatMap((one) => {
      const cause = causeJson(one, one.acknowledged, situation, id !== '');
      return cause === null ? [] : { ...cause, ...downTogetherJson(one) };
    }),
    nodes: nodes.slice(0, problemListLimits.listedProblemJobs).map(({ problem, acknowledged, downWith }) => ({
      id: problem.id,
      kind: kindOf(problem.cause),
      node: nodeOfCause(problem.cause) ?? '',
      job: jobOfCause(problem.cause),
      title: titleOfProblem(seenBy(problem, prefix), null),
      since: timeOf(openSince(problem)),
      acknowledged: acknowledgementJson(acknowledged),
      ...downTogetherJson({ problem, jobs: [], downWith }),
    })),
    open: { causes: open.length, jobs: worstOfEach(open).length },
  };
}

/** Returns each job once, with its worst problem. */
function worstOfEach(problems: readonly ProblemWithJobs[]): readonly OwnedJob[] {
  const worst = new Map<JobName, OwnedJob>();
  for (const one of problems.flatMap(({ jobs }) => jobs)) {
    const known = worst.get(one.job);
    if (known === undefined || rankOf(one) < rankOf(known)) worst.set(one.job, one);
  }
  return [...worst.values()];
}
