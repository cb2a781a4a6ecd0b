import type { JobName } from '../../../../src/common/units.ts';
import { kindOf } from '../../../../src/state/problems/causes.ts';
import { openSince } from '../../../../src/state/problems/problem-reads.ts';
import type { Services } from '../../server/services.ts';
import { readCurrentOutage } from '../current-outage.ts';
import type { OwnedJob } from '../open-problems.ts';
import { selectProblems } from '../problems-json.ts';
import { type AttentionGroup, attentionGroups } from './groups.ts';
import type { UndoneByJob, UndoneJob } from './undone-job.ts';

/** More jobs with the same error share a row. */
const MAX_SEPARATE_JOBS = 3;

type ShownProblem = ReturnType<typeof selectProblems>['shown'][number];

/** One job, or several with the same problem. Each run that is not done counts in exactly one row. */
export interface AttentionRow {
  readonly group: AttentionGroup;
  readonly sinceMs: number;
  /** Undefined if the job only has runs that are not done. */
  readonly problem: ShownProblem | undefined;
  /** The jobs of the problem for which this row stands. */
  readonly affected: readonly OwnedJob[];
  /** The work of the row's own jobs, and of those that only wait for them. */
  readonly own: UndoneJob[];
  readonly blocked: UndoneJob[];
}

export interface Attention {
  readonly rows: readonly AttentionRow[];
  /** The most urgent row of each job that has one. */
  readonly rowOfJob: ReadonlyMap<JobName, AttentionRow>;
  readonly undone: UndoneByJob;
}

export type AttentionServices = Pick<
  Services,
  'state' | 'problems' | 'undoneJobs' | 'cluster' | 'activeWork' | 'nowMs'
>;

interface View {
  /** Only jobs whose names begin with this text. */
  readonly prefix: string;
  /** Only jobs of this team. Empty for all jobs. */
  readonly owner: string;
}

/** Combines the open problems with the runs that are not done, so that all pages count both in the same way. */
export function readAttention(services: AttentionServices, view: View, done: (attention: Attention) => void): void {
  const { state, nowMs, problems, undoneJobs } = services;
  problems.read((open) =>
    readCurrentOutage(services, (outage) =>
      undoneJobs.read((undone) => {
        const selection = { ...view, cause: '', job: '', isFolded: true };
        const { shown } = selectProblems([...outage, ...open], selection, { state, nowMs: nowMs() });
        done(combine(shown, selectJobs(undone, view)));
      }),
    ),
  );
}

function selectJobs(undone: UndoneByJob, { prefix, owner }: View): UndoneByJob {
  if (prefix === '' && owner === '') return undone;
  const isSelected = (one: UndoneJob): boolean => one.job.startsWith(prefix) && (owner === '' || one.owner === owner);
  return new Map([...undone].filter(([, one]) => isSelected(one)));
}

function rowsOfProblem(shown: ShownProblem): readonly AttentionRow[] {
  const { problem, jobs, acknowledged } = shown;
  const group = acknowledged === undefined ? 'open' : 'acknowledged';
  const rowOf = (affected: readonly OwnedJob[], sinceMs: number): AttentionRow => ({
    group,
    sinceMs,
    problem: shown,
    affected,
    own: [],
    blocked: [],
  });
  const isSplit = kindOf(problem.cause) === 'failure' && jobs.length <= MAX_SEPARATE_JOBS;
  return isSplit ? jobs.map((job) => rowOf([job], job.sinceMs)) : [rowOf(jobs, openSince(problem))];
}

const rowOfWork = ({ runs, earlier, oldest }: UndoneJob): AttentionRow => ({
  group: runs === earlier ? 'earlier' : 'open',
  sinceMs: oldest.atMs,
  problem: undefined,
  affected: [],
  own: [],
  blocked: [],
});

const urgencyOf = ({ group }: AttentionRow): number => attentionGroups.indexOf(group);

function combine(problems: readonly ShownProblem[], undone: UndoneByJob): Attention {
  const rows = problems.flatMap(rowsOfProblem).sort((a, b) => urgencyOf(a) - urgencyOf(b));
  const rowOfJob = new Map<JobName, AttentionRow>();
  for (const row of rows) for (const { job } of row.affected) if (!rowOfJob.has(job)) rowOfJob.set(job, row);
  for (const work of undone.values()) {
    const cause = findCause(work, undone, rowOfJob);
    let row = rowOfJob.get(cause.job);
    if (row === undefined) {
      row = rowOfWork(cause);
      rows.push(row);
      rowOfJob.set(cause.job, row);
    }
    if (cause === work) row.own.push(work);
    else row.blocked.push(work);
  }
  return { rows, rowOfJob, undone };
}

/** Follows a blocked job up its chain, to the job in whose row its runs count. */
function findCause(work: UndoneJob, undone: UndoneByJob, rowOfJob: Attention['rowOfJob']): UndoneJob {
  // Parents may have been swapped since a run was blocked, so the way can lead back to its start.
  const passed = new Set<UndoneJob>();
  let cause = work;
  while (!passed.has(cause) && !rowOfJob.has(cause.job)) {
    passed.add(cause);
    const parents = (cause.awaited ?? []).map((parent) => undone.get(parent));
    const [parent] = parents;
    if (parent === undefined || parents.includes(undefined)) break;
    cause = parent;
  }
  return cause;
}
