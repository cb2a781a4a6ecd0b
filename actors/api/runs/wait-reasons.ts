import type { WallMs } from '../../../src/common/units.ts';
import { awaitedNodeReason } from '../../../src/state/runs/held-runs.ts';
import { awaitsNode } from '../../../src/state/runs/launch-rules.ts';
import type { UnplacedWork } from '../../../src/state/runs/records.ts';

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
};

/** While a run has no node yet, the code is its reason to start. */
export const waitCodeOf = (work: UnplacedWork, nowMs: WallMs) =>
  work.waits?.for ?? (awaitsNode(work, nowMs) ? 'offline_node' : work.reason);

export const waitReasonOf = (work: UnplacedWork, nowMs: WallMs): string => waitReasons[waitCodeOf(work, nowMs)];
