/* What a caller can do about a problem, or about runs that are not done. Pages offer exactly these actions. */

import type { JobName } from '../../../src/common/units.ts';
import type { ValueOf } from '../../../src/encoding/json-schema.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { noNodeReason } from '../../../src/state/nodes/live-tags.ts';
import { rerunLimits } from '../../../src/state/reruns/limits.ts';
import { actionsOfJob, offered } from '../access/actions.ts';
import { type Caller, mayUse } from '../access/authentication.ts';
import { liveTagsOf } from '../nodes/member-views.ts';
import { RerunOffers } from '../reruns/rerun-offers.ts';
import { timeOf } from '../server/answers.ts';
import { countRuns, type UndoneJob } from './attention/undone-job.ts';
import { problemListLimits } from './limits.ts';
import type { OwnedJob } from './open-problems.ts';
import type { ShownCause, ShownProblem, solutionSchema } from './problem-schemas.ts';
import { isRunning, jobProblemJson, type Situation } from './problem-views.ts';

type Solution = ValueOf<typeof solutionSchema>;
type Action = Solution['actions'][number];

interface Trouble {
  /** Undefined if no job has the problem any more. */
  readonly cause: ShownCause | undefined;
  readonly affected: readonly OwnedJob[];
  readonly work: readonly UndoneJob[];
  /** Number of runs of later jobs that the request for the work also selects. */
  readonly blockedRuns: number;
}

export function solve(situation: Situation, trouble: Trouble): Solution {
  const { cause, work } = trouble;
  if (cause === undefined) return rerunOfWork(situation, trouble) ?? { actions: [] };
  const remedy = findRemedy(situation, cause);
  if (remedy === null) return rerunOfProblem(situation, cause, trouble);
  const actions = mayTake(situation, cause.latest.job as JobName, remedy) ? [remedy] : [];
  if (!mayRerunAny(situation, work)) return { actions };
  return { actions: [...actions, 'rerun'], run_count: countIfAllStart(work) };
}

/** Returns what helps more than a rerun. Null if the runs should be repeated. */
function findRemedy(situation: Situation, cause: ShownCause): Action | null {
  const { kind, code, state, job_count: jobs, latest } = cause;
  const hasRun = latest.execution !== undefined;
  if (state === 'slow' && hasRun) return 'stop';
  // The node isn't the cause if the run had to wait for a server, a pool or an earlier run.
  if (state === 'late') return hasRun && code !== 'busy_node' && kind !== 'node' ? 'why' : 'view_node';
  if (code === 'no_next_run') return 'edit_schedule';
  // The title is only one of the job's errors, and each may need another repair.
  if (jobs === 1 && latest.spread !== undefined) return 'view_errors';
  if (kind === 'crontab') return 'view_crontabs';
  if (state === 'never_runs' || (state === 'missed' && lacksNode(situation, cause))) return 'view_nodes';
  // The job usually finishes within its time limit, so something was different this time. A comparison can show what it
  // was, while a rerun would probably time out, too.
  const hasTimedOut = latest.ending?.code === 'time_limit' && latest.ending.value !== '';
  return jobs === 1 && hasRun && hasTimedOut && latest.usual_ms != null ? 'compare' : null;
}

/** As long as there is no node for the missed runs, they can't be repeated. */
function lacksNode({ state, cluster }: Situation, cause: ShownCause): boolean {
  if (cause.is_node_down === true) return true;
  const job = cause.code === 'no_node' ? state.job(cause.latest.job as JobName) : undefined;
  return job !== undefined && noNodeReason(job, liveTagsOf(cluster.regionMembers())) !== null;
}

function mayTake(situation: Situation, job: JobName, remedy: Action): boolean {
  if (remedy === 'stop') return isOffered(situation, job, 'stop');
  if (remedy === 'edit_schedule') return isOffered(situation, job, 'edit');
  return remedy !== 'view_crontabs' || mayUse(situation.caller, 'admin');
}

/** The role is checked first, because reading the jobs of a large problem takes longer. */
function isOffered({ state, caller }: Situation, name: JobName, action: 'stop' | 'edit' | 'rerun'): boolean {
  const job = hasRole(caller, name, action) ? state.job(name) : undefined;
  return job !== undefined && actionsOfJob(caller, job).includes(action);
}

const hasRole = (caller: Caller | null, job: JobName, action: 'stop' | 'edit' | 'rerun' | 'dismiss'): boolean =>
  offered(caller, job, { stop: true, edit: true, rerun: true, dismiss: true }).includes(action);

function mayRerunAny({ state, caller }: Pick<Situation, 'state' | 'caller'>, work: readonly UndoneJob[]): boolean {
  const offers = new RerunOffers(state, caller);
  return work.some((one) => offers.mayRerun(one));
}

/** Returns what the caller can do with at least one of these runs. */
export function actionsOfWork(state: StateReads, caller: Caller | null, work: readonly UndoneJob[]) {
  const applies = {
    rerun: mayRerunAny({ state, caller }, work),
    dismiss: work.some(({ job }) => hasRole(caller, job, 'dismiss')),
  };
  return (['rerun', 'dismiss'] as const).filter((action) => applies[action]);
}

const countIfAllStart = (work: readonly UndoneJob[]): number | undefined =>
  work.every(({ runs, repeatable }) => repeatable === runs) ? countRuns(work) : undefined;

/** Null if the caller can repeat none of the runs. */
function rerunOfWork(situation: Situation, { work, blockedRuns }: Trouble): Solution | null {
  const [first] = work;
  if (first === undefined || !mayRerunAny(situation, work)) return null;
  const rerun = { actions: ['rerun'], job_count: work.length, run_count: countIfAllStart(work) } as const;
  if (countRuns(work) + blockedRuns > 1) return rerun;
  // While its job is running, a rerun leaves out a run that it names, but not one that it selects.
  if (new RerunOffers(situation.state, situation.caller).forOne(first.oldest) === undefined) return rerun;
  const { job, atMs, purpose, follows } = first.oldest;
  const key = follows === undefined ? purpose.key : undefined;
  return { ...rerun, runs: [{ job, scheduled_at: timeOf(atMs), id: purpose.id, key }] };
}

function rerunOfProblem(situation: Situation, cause: ShownCause, trouble: Trouble): Solution {
  const { work, blockedRuns } = trouble;
  if (cause.running === cause.job_count) return { actions: ['wait'] };
  if (work.length === 0 && isAboutRun(cause.latest)) return { actions: ['why'] };
  if (work.length === 0 || work.length > rerunLimits.rerunSteps) return rerunOfLatest(situation, trouble);
  const rerun = rerunOfWork(situation, trouble);
  if (rerun === null) return { actions: ['why'] };
  const isOneRun = countRuns(work) + blockedRuns === 1;
  if (isOneRun && cause.job_count === 1 && cause.state === 'partially_failed')
    return { actions: ['rerun_failed_nodes'] };
  // Jobs that have recovered may also have runs that are not done, and running jobs may be left out.
  return work.length === cause.job_count - cause.running ? rerun : { ...rerun, job_count: undefined };
}

/** If such a run isn't listed as not done, it was dismissed or never owed, and may not be stored. */
const isAboutRun = ({ scheduled_at: dueAt, execution }: ShownProblem): boolean =>
  dueAt !== undefined || execution !== undefined;

/**
 * If no run is listed, as after an import from Dkron, the jobs get new runs. If there are too many for one rerun, the first
 * jobs repeat their latest runs.
 */
function rerunOfLatest(situation: Situation, { affected, work }: Trouble): Solution {
  const runs = [];
  for (const one of affected) {
    if (runs.length === problemListLimits.listedProblemJobs) break;
    if (isRunning(one, situation) || !isOffered(situation, one.job, 'rerun')) continue;
    const latest = jobProblemJson(one, situation);
    if (work.length > 0 || !isAboutRun(latest)) runs.push({ job: one.job, scheduled_at: latest.scheduled_at });
  }
  return runs.length === 0 ? { actions: ['why'] } : { actions: ['rerun'], runs, job_count: runs.length };
}
