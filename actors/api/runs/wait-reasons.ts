import type { WallMs } from '../../../src/common/units.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { type HostHold, isRefusing } from '../../../src/state/runs/calls/refusing-hosts.ts';
import { awaitsNode } from '../../../src/state/runs/launch/launch-rules.ts';
import type { UnplacedWork } from '../../../src/state/runs/records.ts';
import { findPlannedWait } from '../../../src/state/runs/timing/held-work.ts';
import { awaitedNodeReason } from '../../../src/state/runs/waiting/held-runs.ts';

/** `leader` and `launch` are for runs that are due, but haven't been launched. */
export const waitCodes = [
  'queue',
  'replace',
  'job',
  'pool',
  'node',
  'connection',
  'retry',
  'rerun',
  'child',
  'start',
  'offline_node',
  'leader',
  'launch',
  'hours',
  'spread',
  'turn',
  'pause',
] as const;

const waitReasons: Readonly<Record<ReturnType<typeof waitCodeOf>, string>> = {
  queue: 'earlier runs of the job are running or waiting (concurrency queue)',
  replace: 'waiting for the replaced run to end (concurrency replace)',
  job: 'the job has reached its limit of concurrent attempts (max_executions)',
  pool: 'the pool has reached its limit of concurrent attempts (pool)',
  node: 'the node has reached its limit of concurrent attempts (--max-executions), or is busy starting others',
  connection: 'all connections from the node to the host are in use (--http-connections-per-host)',
  retry: 'waiting for the next retry (retries)',
  rerun: 'the node failed, so the job is run again (on_lost)',
  child: 'a parent job has just succeeded',
  start: 'the job has just become due',
  offline_node: awaitedNodeReason,
  hours: 'waiting for the hours of the job (hours)',
  spread: 'the nodes were held back together, and now start one after another (H)',
  turn: 'an earlier cycle of the job, or of the steps after it, has not ended',
  pause: 'a pause has begun since the run was requested',
};

/** While a run has no node yet, the code is its reason to start. */
export const waitCodeOf = (work: UnplacedWork, nowMs: WallMs) =>
  findPlannedWait(work, nowMs) ?? work.waits?.for ?? (awaitsNode(work, nowMs) ? 'offline_node' : work.reason);

/** Returns the hold of the host for which the work waits. Undefined if that host doesn't refuse calls. */
export function holdOf(state: Pick<StateReads, 'get'>, { waits }: UnplacedWork, nowMs: WallMs): HostHold | undefined {
  const hold = waits?.name === undefined ? undefined : state.get('hostHolds', waits.name);
  return isRefusing(hold, nowMs) ? hold : undefined;
}

export const describeHold = ({ host }: HostHold): string => `${host}, which has asked for a pause (Retry-After)`;

export const heldPlanReason = 'a pause holds the planned runs of the job';

export function waitReasonOf(state: Pick<StateReads, 'get' | 'job'>, work: UnplacedWork, nowMs: WallMs): string {
  if (work.isHeld) return heldPlanReason;
  if (work.awaits === 'node' && awaitsNode(work, nowMs)) return 'the run is queued until its node is available';
  const hold = holdOf(state, work, nowMs);
  if (hold !== undefined) return `waiting for ${describeHold(hold)}`;
  const rate = work.waits?.for === 'pool' ? state.get('pools', state.job(work.job)?.pool ?? '')?.rate : undefined;
  if (rate !== undefined) return `the pool has reached its size, or its rate of ${rate} (pool)`;
  return waitReasons[waitCodeOf(work, nowMs)];
}
