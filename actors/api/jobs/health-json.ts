import type { JobName, WallMs } from '../../../src/common/units.ts';
import { compareInstants, wallMs } from '../../../src/common/units.ts';
import { formatInstant } from '../../../src/encoding/json-time.ts';
import type { JobRules } from '../../../src/state/jobs/definition/job-rules.ts';
import { pausedInstances } from '../../../src/state/jobs/instances/instance-reads.ts';
import { belongsToJob } from '../../../src/state/jobs/instances/names.ts';
import { countUndoneRuns } from '../../../src/state/jobs/instances/undone-counts.ts';
import { isPausedByFailures, type JobRecord } from '../../../src/state/jobs/records.ts';
import { findPausedSteps } from '../../../src/state/reruns/followers.ts';
import { blockingParents } from '../../../src/state/runs/chains/after.ts';
import { findNotDone } from '../../../src/state/runs/not-done/not-done-reads.ts';
import type { NotDoneRun } from '../../../src/state/runs/not-done/records.ts';
import { dateOfWork, localTimeOfRun } from '../../../src/state/runs/placeholders/fill-run-dates.ts';
import { openRunsInSlices } from '../../../src/state/runs/storage/active-runs.ts';
import { awaitsItsTime } from '../../../src/state/runs/timing/held-work.ts';
import { periodOf } from '../../../src/state/runs/timing/period.ts';
import { judgeJob } from '../../../src/state/runs/verdict/judge.ts';
import { describeVerdict } from '../../../src/state/runs/verdict/verdict-words.ts';
import { actionsOfJob } from '../access/actions.ts';
import type { Caller } from '../access/authentication.ts';
import { pauseTestFor } from '../reruns/passed-pauses.ts';
import { WorkUnderWay } from '../reruns/under-way.ts';
import { timeOf } from '../server/answers.ts';
import type { Services } from '../server/services.ts';
import { blockedInstances } from './nodes/read-nodes.ts';

/**
 * Returns what Dkron's fields don't say about a job. Clients have to ask for it, so that Dkron's responses stay the same.
 * `known`: the job, if the caller has just read it.
 */
export function healthJson(
  services: Pick<Services, 'state' | 'rules' | 'nowMs'>,
  caller: Caller | null,
  name: JobName,
  known?: JobRecord,
) {
  const { state, rules } = services;
  const job = known ?? state.job(name);
  if (job === undefined) return {};
  const { notDone, lastDone, parentJob } = job;
  const isBehindSuccess = notDone !== null && notDone.latestMs < (lastDone?.forMs ?? 0);
  const isUndecided = isBehindSuccess && job.heartbeat === null && job.latestOnly === null;
  const undone = findUndoneDueRun(state, name, job);
  const verdict = judgeJob(services, job);
  const blockers = blockingParents(job) ?? undefined;
  const mayBeBlocked = parentJob !== '' && verdict.state !== 'fine';
  const instances = job.perNode === true ? instancesJson(state, name, mayBeBlocked) : undefined;
  const isLost = job.status === 'failed' && (verdict.state === 'lost' || verdict.earlier?.state === 'lost');
  return {
    verdict: verdict.state,
    earlier_verdict: verdict.earlier?.state === verdict.state ? undefined : verdict.earlier?.state,
    verdict_text: describeVerdict(verdict, { parents: blockers, nodes: instances?.blocked_nodes }),
    stopped_job: verdict.state === 'stopped' ? (verdict.decidedFor ?? name) : undefined,
    is_lost: isLost || undefined,
    blocked_by: blockers,
    not_repeated: countUndoneRuns(state, job) || undefined,
    only_earlier: isUndecided || undefined,
    undone_due_time: undone && timeOf(undone.atMs),
    ...chainJson(services, caller, job),
    ...instances,
    first_due: firstDueOf(rules, job),
    held_until: heldUntilOf(services, job),
    actions: actionsOfJob(caller, job).filter((action) => hasWorkFor(state, job, action)),
  };
}

function hasWorkFor(state: Services['state'], job: JobRecord, action: string): boolean {
  if (action === 'rerun') return countUndoneRuns(state, job) > 0 && !new WorkUnderWay(state).hasAllOf(job);
  if (action === 'resume')
    return job.perNode === true ? pausedInstances(state, job).length > 0 : isPausedByFailures(job);
  if (action !== 'stop' || job.openRuns > 0) return true;
  return job.perNode === true && hasOpenInstance(state, job.name);
}

function hasOpenInstance(state: Services['state'], name: JobName): boolean {
  for (const runs of openRunsInSlices(state)) if (runs?.some(({ job }) => belongsToJob(job, name))) return true;
  return false;
}

/** With `per_node`, the status of the job only changes when a failing node counts, and only instances are blocked. */
function instancesJson(state: Services['state'], name: JobName, mayBeBlocked: boolean) {
  return {
    failing_nodes: state.get('nodeTotals', name)?.failing || undefined,
    blocked_nodes: (mayBeBlocked && blockedInstances(state, name).length) || undefined,
  };
}

/** Returns what people must know before they run a step of a chain by hand, or save it. */
function chainJson(
  { state, rules, nowMs }: Pick<Services, 'state' | 'rules' | 'nowMs'>,
  caller: Caller | null,
  job: JobRecord,
) {
  const { name, notDone } = job;
  const hasChildren = job.dependentJobs !== null;
  const isStep = notDone !== null && (hasChildren || job.parentJob !== '');
  const listed = isStep ? findNotDone(state, { name, notDone }, { forMs: notDone.latestMs, id: '' }) : undefined;
  const paused = hasChildren ? findPausedSteps(state, name, nowMs()).filter(pauseTestFor(caller)) : [];
  return {
    undone_for: listed && localTimeOfRun(rules, dateOfWork(state, listed.purpose, job)),
    paused_steps: paused.length > 0 ? paused : undefined,
  };
}

/** Returns the run for the latest due time, if its work is not done. */
export function findUndoneDueRun(
  state: Services['state'],
  name: JobName,
  { notDone, highWaterMs }: Pick<JobRecord, 'notDone' | 'highWaterMs'>,
): NotDoneRun | undefined {
  if (notDone === null || notDone.dueRecords === 0 || notDone.latestMs < highWaterMs) return undefined;
  return findNotDone(state, { name, notDone }, { forMs: highWaterMs, id: '' });
}

function heldUntilOf({ state, nowMs }: Pick<Services, 'state' | 'nowMs'>, job: JobRecord): string | undefined {
  if (job.hours === null || job.openRuns === 0) return undefined;
  let untilMs: WallMs | undefined;
  state.scan('work', `${job.name}\0`, (_, work) => {
    if (awaitsItsTime(work, nowMs())) untilMs = work.dueAtMs;
    return untilMs === undefined;
  });
  return untilMs === undefined ? undefined : timeOf(untilMs);
}

/** Returns the first due time of a job whose `starts_at` is in the future. */
function firstDueOf(rules: JobRules, job: JobRecord): string | undefined {
  const { startsAt, next, anchorMs, parentJob, schedule } = job;
  if (startsAt === null || compareInstants(startsAt, next) !== 0 || parentJob !== '' || schedule === '')
    return undefined;
  const due = rules.next({ ...job, startsAt: null }, anchorMs, wallMs(periodOf(job).firstMs - 1));
  return due === null ? undefined : formatInstant(due);
}
