import type { JobName, NodeName } from '../../../common/units.ts';
import { type WallMs, type WallNs, wallMs, wallMsOf, wallNs } from '../../../common/units.ts';
import { goDurationMs } from '../../../encoding/go-text.ts';
import { runsOutsideNodes } from '../../jobs/executors.ts';
import { jobLimits } from '../../jobs/limits.ts';
import { resolveParams } from '../../jobs/params.ts';
import type { JobDefinition, JobRecord, Priority, RetryPolicy } from '../../jobs/records.ts';
import type { PlacementWish, RetryPauses } from '../../machine/changes.ts';
import { selectorOf } from '../../nodes/node-selector.ts';
import { UNLIMITED } from '../../nodes/tag-conditions.ts';
import { neededTags } from '../../nodes/targets.ts';
import type { PoolRecord } from '../../pools/records.ts';
import { scheduleLimits } from '../../schedules/limits.ts';
import { hostOf } from '../calls/hosts.ts';
import { runLimits } from '../limits.ts';
import { because, type Reason } from '../reasons/reasons.ts';
import type { Run, RunInput, UnplacedWork, WaitCause } from '../records.ts';
import { awaitsState } from '../timing/held-work.ts';

/** `cordonedNode`: a suitable node that is online, but cordoned. */
export const missingNodeReason = (job: JobName, { cordonedNode }: { readonly cordonedNode?: NodeName }): Reason =>
  cordonedNode === undefined ? because('no_targets', job) : because('node_cordoned', cordonedNode);

/**
 * Returns the input of a run for which no input was given: the default parameters. Empty for jobs without `params`, so
 * that their records don't change.
 */
export function defaultInput({ params }: Pick<JobRecord, 'params'>): { readonly input?: RunInput } {
  const resolved = params === null ? null : resolveParams(params, {});
  return resolved?.ok === true ? { input: { params: resolved.values } } : {};
}

/**
 * Whether attempts of the job must not overlap. If so, their node has to stop them when it loses contact with the
 * leader (guarantee P3).
 */
export const isExclusive = (job: Pick<JobRecord, 'concurrency'>): boolean =>
  ['forbid', 'replace', 'queue'].includes(job.concurrency);

/** Whether the number of concurrent attempts is limited. `pool` is the pool of the job, if it has one. */
export const isLimited = (job: Pick<JobRecord, 'maxExecutions'>, pool: Pick<PoolRecord, 'size'> | null): boolean =>
  job.maxExecutions !== null || (pool !== null && pool.size !== null);

/**
 * Whether an attempt may continue without contact to the leader, although it occupies a slot. If the job names its node,
 * no other one could take the slot anyway. But other jobs may be waiting for a place in a pool.
 */
export function keepsSlot(job: JobRecord, pool: Pick<PoolRecord, 'size'> | null): boolean {
  const hasSlot = isExclusive(job) || job.maxExecutions !== null;
  const isInLimitedPool = pool !== null && pool.size !== null;
  return hasSlot && !isInLimitedPool && selectorOf(job.tags).pinnedNode !== undefined && !runsOutsideNodes(job);
}

export const hasTooManyRuns = (job: JobRecord): boolean => job.openRuns >= runLimits.openRunsPerJob;

/**
 * Whether a waiting attempt is dropped because its job is disabled. As in Dkron, a disabled step can still be run
 * manually, and that run keeps its retries.
 */
export function isWorkDisabled(
  job: JobRecord,
  { reason, runStamp }: Pick<UnplacedWork, 'reason' | 'runStamp'>,
): boolean {
  if (!job.disabled) return false;
  if (isFirstAttempt(reason) || job.parentJob === '') return true;
  return wallMsOf(wallNs(runStamp)) < (job.lastDisabled?.fromMs ?? 0);
}

export const isStartedLate = (dueMs: WallMs, startedAtNs: WallNs): boolean =>
  wallMsOf(startedAtNs) - dueMs > runLimits.lateStartThresholdMs;

/** Whether the attempt is the first one of its run. */
export const isFirstAttempt = (reason: UnplacedWork['reason']): boolean => reason === 'child' || reason === 'start';

/** Whether an attempt waits for capacity, and not for other runs to finish. */
export const isCapacityWait = (cause: WaitCause | null | undefined): boolean =>
  cause === 'job' || cause === 'pool' || isNodeWait(cause);

/** Whether an attempt has the capacity of its job and its pool, and only waits until its node can start it. */
export const isNodeWait = (cause: WaitCause | null | undefined): boolean => cause === 'node' || cause === 'connection';

/** Returns by how much earlier a run counts as due. It is a fixed amount, so that no run waits forever for later ones. */
export function advantageMsOf(priority: Priority | undefined): number {
  if (priority === 'high') return jobLimits.priorityMs;
  return priority === 'low' ? -jobLimits.priorityMs : 0;
}

/**
 * Returns the job's placement rule, priority and host as an object to spread into a message. It is empty if there are
 * none, to keep messages small.
 */
export function placementOf(job: JobDefinition | undefined): PlacementWish {
  if (job === undefined) return {};
  const { placement, priority } = job;
  const host = hostOf(job);
  return {
    ...(placement && { placement }),
    ...(priority && { priority }),
    ...(host !== undefined && { host }),
    ...(job.hours !== null && { hasHours: true }),
  };
}

/**
 * Returns whether only the assigned node can do the work, as an object to spread into a message. This is the case for
 * rollouts, for `placement: parent`, for runs that a user has limited to one node, and for a job that runs on all matching
 * nodes: any other node has its own attempt. Only `retry.elsewhere` lets the later attempts of such a job move.
 */
export function boundToNode(
  job: Pick<JobRecord, 'rollout' | 'placement' | 'tags' | 'executor' | 'executorConfig' | 'retry'> | undefined,
  { node, reason, isPart }: Pick<UnplacedWork, 'node' | 'reason' | 'isPart'>,
  run: Pick<Run, 'cause' | 'input' | 'pending' | 'succeeded' | 'failed' | 'absentNodes' | 'impliedNode'> | undefined,
): { readonly needsItsNode?: true } {
  if (job === undefined || node === null) return {};
  // A manual run may only repeat the job on the nodes on which it has failed, even if this is a single one.
  const isForEachNode =
    hasSeveralNodes(run) ||
    run?.absentNodes !== undefined ||
    (run?.cause === 'manual' && job.tags !== null && !selectorOf(job.tags).onlyExcludes);
  const mayMove = !isFirstAttempt(reason) && job.retry?.elsewhere === true;
  const isBound =
    isPart === true ||
    keepsItsNodes(job) ||
    run?.input?.node === node ||
    (run?.impliedNode === node && !mayMove) ||
    (!mayMove && isForEachNode && selectorOf(neededTags(job)).count === UNLIMITED);
  return isBound ? { needsItsNode: true } : {};
}

/** Whether no other node may take over an attempt, even if it was lost. */
export const keepsItsNodes = ({ rollout, placement }: Pick<JobRecord, 'rollout' | 'placement'>): boolean =>
  rollout !== null || placement === 'parent';

const hasSeveralNodes = (run: Pick<Run, 'pending' | 'succeeded' | 'failed'> | undefined): boolean =>
  run !== undefined && run.pending + run.succeeded + run.failed > 1;

/** Returns the job's pool as an object to spread into a message. It is empty if there is no pool. */
export const poolOf = (job: Pick<JobRecord, 'pool'> | undefined): { readonly pool?: string } =>
  job === undefined || job.pool === null ? {} : { pool: job.pool };

/** Value of `retryAtMs` that prevents a retry. */
export const noRetry = wallMs(0);

/** Converts a job's `retry` setting to milliseconds. */
export function retryPauses(policy: RetryPolicy | null): RetryPauses | null {
  if (policy === null) return null;
  const intervalMs = goDurationMs(policy.interval);
  const maxIntervalMs = goDurationMs(policy.maxInterval);
  if (intervalMs === null || maxIntervalMs === null) return null;
  const pauses = { intervalMs, backoff: policy.backoff, maxIntervalMs };
  return policy.elsewhere === true ? { ...pauses, elsewhere: true } : pauses;
}

/**
 * Whether the work waits for a node that is offline. If a suitable node is online, it is found within milliseconds, so
 * work that has waited for longer needs an offline node.
 */
export function awaitsNode(work: UnplacedWork, nowMs: WallMs): boolean {
  const { reason, dueAtMs, waits, isHeld } = work;
  if (waits !== null || isHeld === true || awaitsState(work)) return false;
  return reason !== 'retry' && nowMs - dueAtMs > scheduleLimits.punctualMs;
}

/** Whether the job's `catchup` setting limits how late the work may start. */
export const isDueStart = ({ cause, reason, isCatchUp }: UnplacedWork): boolean =>
  reason === 'start' && (cause === 'schedule' || isCatchUp === true);
