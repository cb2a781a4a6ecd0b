import type { WallNs } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { getFreeCapacity } from '../../pools/pools.ts';
import { isCapacityWait, isFirstAttempt, isNodeWait } from '../launch/launch-rules.ts';
import { runLimits } from '../limits.ts';
import { because, type Reason } from '../reasons/reasons.ts';
import type { Target, UnplacedWork, WorkWait } from '../records.ts';
import { nodesAtOnce } from './rollout-sizes.ts';

type Capacity = Pick<Ledger, 'pools' | 'countPendingRetries' | 'runs'>;

/**
 * Returns what an attempt has to wait for, or null if it can start. The job's own limit is checked first, then the
 * pool, then the node. `waits` is what the attempt has waited for so far. If it already has capacity of the job or
 * the pool, it keeps this capacity, because it might otherwise switch between queues forever. New attempts are queued
 * behind all waiting ones.
 */
export function waitOf(
  ledger: Capacity,
  job: JobRecord,
  target: Target,
  { reason, waits }: Pick<UnplacedWork, 'reason' | 'waits'>,
  nowNs: WallNs,
): Omit<WorkWait, 'sinceMs'> | null {
  if (target.isBehind) return { for: 'job', isTurn: true };
  const hasPlace = job.rollout !== null && !isFirstAttempt(reason);
  if (freeOfJob(ledger, job, !hasPlace && !isCapacityWait(waits?.for)) <= 0) return { for: 'job' };
  if (freeInPool(ledger, job, waits?.for !== 'pool' && !isNodeWait(waits?.for)) <= 0) return { for: 'pool' };
  if (!ledger.pools.isWithinRate(job, nowNs)) return { for: 'pool' };
  if (target.waits !== true) return null;
  return target.host !== undefined ? { for: 'connection', name: target.host } : { for: 'node' };
}

/** Returns how many more attempts the job's `maxExecutions` and `rollout` allow. */
function freeOfJob(ledger: Capacity, job: JobRecord, isNew: boolean): number {
  const most = Math.min(job.maxExecutions ?? Number.POSITIVE_INFINITY, placesOfRollout(ledger, job));
  if (most === Number.POSITIVE_INFINITY) return most;
  if (isNew && job.attemptsWaiting > 0) return 0;
  const taken = job.attemptsRunning + job.attemptsWaitingForNode + job.attemptsWaitingForPool;
  const free = Math.max(0, most - taken);
  if (free === 0 || job.rollout === null) return free;
  // During a rollout, nodes that wait for their next attempt keep their place. Otherwise, a faulty upgrade would fail on
  // all nodes before the last attempt on any of them ends and `stopAfter` applies.
  return Math.max(0, free - ledger.countPendingRetries(job.name));
}

function placesOfRollout({ runs }: Capacity, job: JobRecord): number {
  if (job.rollout === null) return Number.POSITIVE_INFINITY;
  const [oldest] =
    job.rollout.atOncePercent == null ? [] : runs.openRuns(job.name, Math.min(1, job.openRuns), job.oldestOpenRun);
  return nodesAtOnce(job.rollout, oldest);
}

function freeInPool({ pools }: Capacity, job: JobRecord, isNew: boolean): number {
  const pool = pools.of(job);
  if (pool === null) return Number.POSITIVE_INFINITY;
  return isNew && pool.size !== null && pool.waiting > 0 ? 0 : getFreeCapacity(pool);
}

/**
 * Returns a reason if too many attempts of the job are waiting. Null if there is space in the queue. A run can
 * include any number of nodes, so its own attempts only count as one.
 */
export function queueFull(ledger: Capacity, job: JobRecord, targets: readonly Target[]): Reason | null {
  const free = Math.min(freeOfJob(ledger, job, true), freeInPool(ledger, job, true));
  const waiting = targets.filter((target, index) => target.waits === true || index >= free).length;
  const most = runLimits.queuedAttemptsPerJob;
  const queued = job.attemptsWaiting + job.attemptsWaitingForNode + job.attemptsWaitingForPool;
  // During a burst, a job for thousands of nodes may have to wait briefly on each of them.
  const isAlone = queued === 0 && free >= targets.length;
  const counted = job.rollout === null ? queued + 1 : queued;
  return waiting > 0 && counted > most && !isAlone ? overloadOf(ledger, job, targets) : null;
}

/** Returns why a run is missed whose job has too many waiting runs. It names the limit for which they wait. */
export function overloadOf(ledger: Capacity, job: JobRecord, targets: readonly Target[]): Reason {
  if (freeOfJob(ledger, job, true) < targets.length) return because('too_many_executions', 'job');
  if (freeInPool(ledger, job, true) < targets.length) return because('too_many_executions', 'pool', job.pool ?? '');
  const host = targets.find((target) => target.host !== undefined)?.host;
  return host === undefined
    ? because('too_many_executions', 'node')
    : because('too_many_executions', 'connection', host);
}

/** Whether a new attempt of the job would join the queue of its pool. */
export const awaitsPool = (ledger: Capacity, job: JobRecord): boolean =>
  job.pool !== null && freeOfJob(ledger, job, true) > 0 && freeInPool(ledger, job, true) <= 0;
