/* What a caller can do with a job, a run, a planned run or a node. Pages offer exactly these actions. */

import type { WallMs } from '../../../src/common/units.ts';
import { flag, listOf, oneOf, optional } from '../../../src/encoding/json-schema.ts';
import { hasDueTimes } from '../../../src/schedule/kinds.ts';
import type { Role } from '../../../src/state/access/records.ts';
import { hasRoleFor } from '../../../src/state/access/sessions.ts';
import { isInstanceName } from '../../../src/state/jobs/instances/names.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { outboundTag } from '../../../src/state/nodes/targets.ts';
import { findLatestStart } from '../../../src/state/reruns/plan.ts';
import { forRequest, isEarlierWork, planKeyOf, purposeOf } from '../../../src/state/runs/launch/purposes.ts';
import { findOutdatedReason, mayBeChosen } from '../../../src/state/runs/not-done/latest-only.ts';
import { findNotDone } from '../../../src/state/runs/not-done/not-done-reads.ts';
import type { NotDoneRun } from '../../../src/state/runs/not-done/records.ts';
import { findPlan } from '../../../src/state/runs/planned/find-plan.ts';
import type { PlanState } from '../../../src/state/runs/planned/plan-state.ts';
import { workOfPlan } from '../../../src/state/runs/planned/planned-record.ts';
import { phaseOf } from '../../../src/state/runs/planned/shown-plans.ts';
import type { Run } from '../../../src/state/runs/records.ts';
import { isRunningAgain } from '../../../src/state/runs/results/run-results.ts';
import type { ClusterMember } from '../nodes/cluster-view.ts';
import { WorkUnderWay } from '../reruns/under-way.ts';
import { type Caller, mayUse } from './authentication.ts';

/** The role that each action needs for its job. */
const roles = {
  run: 'runner',
  plan: 'runner',
  rerun: 'runner',
  rerun_failed_nodes: 'runner',
  run_again: 'runner',
  backfill: 'runner',
  stop: 'runner',
  retry: 'runner',
  cancel: 'runner',
  override: 'operator',
  dismiss: 'operator',
  done: 'operator',
  edit: 'operator',
  enable: 'operator',
  disable: 'operator',
  pause: 'operator',
  skip: 'operator',
  resume: 'operator',
  duplicate: 'operator',
  rename: 'operator',
  delete: 'operator',
} as const satisfies Readonly<Record<string, Role>>;
type Action = keyof typeof roles;

/** To start an instance is to choose a node. */
const roleFor = (action: Action, job: string): Role =>
  isInstanceName(job) && ['run', 'run_again', 'plan', 'backfill'].includes(action) ? 'operator' : roles[action];

/** Returns the actions that apply, and for which the caller has the role. */
export function offered<Name extends Action>(
  caller: Caller | null,
  job: string,
  applies: Readonly<Record<Name, boolean>>,
): readonly Name[] {
  const names = Object.keys(applies).filter((name): name is Name => name in roles);
  return names.filter((name) => applies[name] && hasRoleFor(caller, roleFor(name, job), job));
}

/** The schema of the only action of a row in a list. Most rows have none, so an empty list is omitted. */
export const rowActions = <const Name extends string>(name: Name, description: string) =>
  optional({ ...listOf(oneOf([name])), description });

/** For lists whose clients usually need no actions. */
export const actionsQuery = { actions: { ...flag, description: 'Include `actions`.' } };

export const omitIfEmpty = <Name>(actions: readonly Name[]): readonly Name[] | undefined =>
  actions.length === 0 ? undefined : actions;

export const jobActions = [
  'run',
  'plan',
  'rerun',
  'backfill',
  'override',
  'stop',
  'dismiss',
  'edit',
  'enable',
  'disable',
  'pause',
  'skip',
  'resume',
  'duplicate',
  'rename',
  'delete',
] as const;

export const isStartable = ({ heartbeat, disabled }: Pick<JobRecord, 'heartbeat' | 'disabled'>): boolean =>
  heartbeat === null && !disabled;

export function actionsOfJob(caller: Caller | null, job: JobRecord): readonly (typeof jobActions)[number][] {
  const { name, disabled, parentJob, schedule, perNode } = job;
  const canStart = isStartable(job);
  const isScheduled = parentJob === '' && hasDueTimes(schedule);
  const isDefined = !isInstanceName(name);
  return offered(caller, name, {
    run: canStart,
    plan: canStart,
    rerun: canStart,
    backfill: canStart && isScheduled && perNode !== true,
    override: canStart,
    stop: true,
    dismiss: true,
    edit: true,
    enable: isDefined && disabled,
    disable: isDefined && !disabled,
    pause: isDefined && !disabled,
    skip: isScheduled && !disabled,
    resume: job.pauseAfterFailures !== null && !disabled,
    duplicate: isDefined,
    rename: isDefined,
    delete: isDefined,
  });
}

export const runActions = ['stop', 'rerun', 'rerun_failed_nodes', 'run_again', 'dismiss', 'done'] as const;
type RunAction = (typeof runActions)[number];

export const isRepeatable = (job: JobRecord, work: Parameters<typeof findOutdatedReason>[1] | null): boolean =>
  isStartable(job) && (work === null || findOutdatedReason(job, work) === null || mayBeChosen(job, work));

export const actionsOfListed = (
  caller: Caller | null,
  job: JobRecord,
  listed: NotDoneRun,
  underWay: WorkUnderWay,
): readonly RunAction[] =>
  offered(caller, job.name, {
    rerun: isRepeatable(job, listed) && underWay.canBeChosen(job, listed) && !underWay.isReplaced(job, listed),
    dismiss: true,
    done: job.dependentJobs !== null && listed.state !== 'blocked',
  });

interface RunReads {
  readonly state: StateReads;
  readonly nowMs: () => WallMs;
}

interface RunAndWork {
  readonly record: Run;
  /** The latest run that has repeated it. */
  readonly repetition: Pick<Run, 'result'> | null;
  readonly hasFailedNodes: boolean;
}

/** Work that is done or under way is never offered again. `run_again` is an additional run with the same input. */
export function actionsOfRun(
  reads: RunReads,
  caller: Caller | null,
  job: JobRecord,
  run: RunAndWork,
): readonly RunAction[] {
  const { record, repetition, hasFailedNodes } = run;
  if (record.result === null || record.attempts.some(isRunningAgain)) return offered(caller, job.name, { stop: true });
  const ofWork = repetition?.result === null ? [] : actionsOfWork(reads, caller, job, run);
  const others = offered(caller, job.name, {
    rerun_failed_nodes: hasFailedNodes && ofWork.includes('rerun'),
    run_again: isStartable(job) && !hasUnsettledKey(reads, record),
  });
  return [...ofWork, ...others];
}

function actionsOfWork(
  { state, nowMs }: RunReads,
  caller: Caller | null,
  job: JobRecord,
  { record, repetition }: RunAndWork,
): readonly RunAction[] {
  const purpose = purposeOf(record);
  const listed = purpose === null ? undefined : findNotDone(state, job, purpose);
  if (listed !== undefined) return actionsOfListed(caller, job, listed, new WorkUnderWay(state));
  // Unless its work is listed, a rerun leaves out a run that was stopped or replaced.
  if (['succeeded', 'stopped', 'replaced'].includes(record.result ?? '') || repetition?.result === 'succeeded')
    return [];
  const { scheduledAtMs: atMs, runStamp, input } = record;
  const work = { purpose: purpose ?? forRequest(atMs, runStamp), atMs };
  const needsLatest = job.latestOnly === true && work.purpose.isBackfill !== true;
  if (needsLatest && isEarlierWork(work.purpose, findLatestStart({ state, nowMs: nowMs() }, job.name))) return [];
  return offered(caller, job.name, {
    rerun: isRepeatable(job, purpose && { purpose, input }) && new WorkUnderWay(state).canBeChosen(job, work),
  });
}

/** Until a planned run is settled, an additional run would do its work twice. */
function hasUnsettledKey({ state }: RunReads, record: Run): boolean {
  const key = planKeyOf(record);
  const planned = key === undefined ? undefined : findPlan(state, record.job, key);
  // The application may have planned the key again, for another time.
  if (planned === undefined || workOfPlan(planned).forMs !== purposeOf(record)?.forMs) return false;
  return phaseOf(state, planned) !== 'settled';
}

export const planActions = ['retry', 'rerun', 'dismiss', 'cancel', 'stop'] as const;

export const isCancellable = (phase: PlanState): boolean =>
  phase === 'planned' || phase === 'queued' || phase === 'retrying';

export const nodeActions = [
  'cordon',
  'uncordon',
  'drain',
  'stop_draining',
  'revoke',
  'remove',
  'remove_server',
] as const;

/** `status`: that of the member, or `restarting`. */
export function actionsOfNode(
  caller: Caller | null,
  { tags, cordon }: ClusterMember,
  status: ClusterMember['status'] | 'restarting',
): readonly (typeof nodeActions)[number][] {
  const mayCordon = mayUse(caller, 'operator of all jobs') && status === 'alive';
  const isAdmin = mayUse(caller, 'admin');
  const isServer = tags.server === 'true';
  const isOutbound = outboundTag in tags;
  const isAway = status === 'failed' || status === 'left';
  const applies = {
    cordon: mayCordon && cordon === undefined,
    uncordon: mayCordon && cordon !== undefined,
    drain: isAdmin && status === 'alive',
    stop_draining: isAdmin && status === 'leaving' && !isServer,
    revoke: isAdmin && isOutbound && (status === 'alive' || isAway),
    remove: isAdmin && isAway && !isOutbound && !isServer,
    remove_server: isAdmin && isAway && isServer,
  };
  return nodeActions.filter((action) => applies[action]);
}
