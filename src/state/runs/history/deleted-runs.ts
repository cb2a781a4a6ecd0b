import { executionId, stampOfText, type WallNs, wallMsOf } from '../../../common/units.ts';
import type { Change, DroppedEnd } from '../../machine/changes.ts';
import { release06Level } from '../../machine/command-levels.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { FinishItem } from '../command-fields.ts';
import { runLimits } from '../limits.ts';
import type { ExecutionRecord, OpenLaunch } from '../records.ts';
import { lastAttempts, resultOf, statusOfResult } from '../run-results.ts';
import { groupRuns } from '../runs.ts';
import { countNodes, recordPastRun } from './past-results.ts';

/** Deletes the record of an execution whose job was deleted. `end` is undefined if the execution was never started. */
export function forgetExecution(ledger: Ledger, record: ExecutionRecord, out: Change[], end?: DroppedEnd): void {
  const { job, stamp, node, group } = record;
  ledger.deleteExecution(record);
  const launch = ledger.launch(job, group);
  if (launch !== undefined && launch.pending > 1) ledger.putLaunch({ ...launch, pending: launch.pending - 1 });
  else if (launch !== undefined) ledger.deleteLaunch(launch);
  out.push({ type: 'executionDropped', id: executionId(stamp, node), job, ...(end === undefined ? {} : { end }) });
}

/**
 * Records the end of an execution whose job was deleted while it was running. The result of the run is stored, so that
 * users can still find out how it ended.
 */
export function finishDeleted(
  ledger: Ledger,
  execution: ExecutionRecord,
  output: Uint8Array,
  nowNs: WallNs,
  out: Change[],
): void {
  const open = ledger.launch(execution.job, execution.group);
  const launch = open === undefined ? undefined : countEnd(open, execution);
  // Executions that ended earlier are no longer stored, but were counted.
  const result = launch === undefined || launch.pending > 1 ? null : resultOf([execution], launch);
  const [run] = groupRuns([execution]);
  if (run !== undefined && result !== null) recordPastRun(ledger, { ...run, result }, wallMsOf(nowNs));
  keepLost(ledger, [execution]);
  if (launch !== undefined) {
    ledger.putLaunch(launch);
    if (result !== null && launch.failed > 0) countNodes(ledger, launch, launch);
  }
  forgetExecution(ledger, execution, out, { execution, output, result });
}

const countEnd = (launch: OpenLaunch, { outcome }: ExecutionRecord): OpenLaunch =>
  outcome === 'success' ? { ...launch, succeeded: launch.succeeded + 1 } : { ...launch, failed: launch.failed + 1 };

const RETENTION_NS = BigInt(runLimits.outcomeDays * 86_400) * 1_000_000_000n;

/**
 * Called before the executions of a deleted job are deleted. Lost ones are stored separately for a week, because their
 * nodes may still report a success.
 */
export function keepLost(ledger: Ledger, executions: readonly ExecutionRecord[]): void {
  const isLost = ({ outcome, late }: ExecutionRecord): boolean => outcome === 'lost' && late === null;
  if (!executions.some(isLost) || !ledger.hasRules(release06Level)) return;
  const lost = ledger.overlay.table('lostExecutions');
  const since = ledger.lastStampNs - RETENTION_NS;
  // The keys begin with the time, so the oldest execution comes first.
  lost.visit('', (id, { stamp }) => {
    if (stamp < since) lost.delete(id);
    return stamp < since;
  });
  for (const execution of groupRuns(executions).flatMap((run) => lastAttempts(run.executions)))
    if (isLost(execution) && execution.stamp >= since)
      lost.put(executionId(execution.stamp, execution.node), execution);
}

/**
 * Records the actual result of an execution that was recorded as lost, and whose job was deleted. If it has succeeded,
 * this corrects the result of its run.
 */
export function correctDeletedRun(ledger: Ledger, item: FinishItem, nowNs: WallNs, out: Change[]): void {
  const lost = ledger.overlay.table('lostExecutions');
  const id = executionId(item.stamp, item.node);
  const stored = lost.get(id);
  if (stored === undefined || item.outcome === 'lost') return;
  lost.delete(id);
  if (item.outcome !== 'success') return;
  // The job may have been restored, and then renamed.
  const job = ledger.currentName(stored.job);
  // A new job with the same name is independent of the deleted one. The ID of a job is the stamp of its creation.
  const createdAt = stampOfText(ledger.overlay.table('jobIds').get(job) ?? '');
  if (createdAt !== null && createdAt > stored.stamp) return;
  const launch = ledger.launch(job, stored.group);
  const { succeeded, failed } = launch ?? stored.nodeCounts ?? { succeeded: 0, failed: 1 };
  const nodeCounts = { succeeded: succeeded + 1, failed: Math.max(0, failed - 1) };
  if (launch !== undefined) {
    ledger.putLaunch({ ...launch, ...nodeCounts });
    return;
  }
  countNodes(ledger, stored, nodeCounts);
  const dropped: ExecutionRecord = { ...stored, job, late: 'success', nodeCounts };
  const [run] = groupRuns([dropped]);
  if (run === undefined || run.result === null) return;
  recordPastRun(ledger, run, wallMsOf(nowNs));
  const { result } = run;
  const { group } = dropped;
  const status = statusOfResult(result);
  out.push({ type: 'launchEnded', job, group, status, before: 'failed', result, isCorrection: true, dropped });
}
