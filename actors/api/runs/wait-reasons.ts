import type { WallMs } from '../../../src/common/units.ts';
import { awaitedNodeReason, awaitsNode } from '../../../src/state/runs/held-runs.ts';
import type { UnplacedWork, WaitCause } from '../../../src/state/runs/records.ts';

const waitReasons: Readonly<Record<WaitCause, string>> = {
  queue: 'earlier runs of the job are running or waiting (concurrency queue)',
  replace: 'waiting for the replaced run to end (concurrency replace)',
  job: 'the job has reached its limit of concurrent executions (max_executions)',
  pool: 'the pool has reached its limit of concurrent executions (pool)',
  node: 'the node has reached its limit of concurrent executions (--max-executions)',
};

/** For each reason to start a run: the text to show while the run has no node yet. */
const unplacedReasons: Readonly<Record<UnplacedWork['reason'], string>> = {
  retry: 'waiting for the next retry (retries)',
  rerun: 'the node failed, so the job is run again (on_lost)',
  child: 'a parent job has just succeeded',
  start: 'the job has just become due',
};

export function waitReasonOf(work: UnplacedWork, nowMs: WallMs): string {
  const { reason, waits } = work;
  if (waits !== null) return waitReasons[waits.for];
  return awaitsNode(work, nowMs) ? awaitedNodeReason : unplacedReasons[reason];
}
