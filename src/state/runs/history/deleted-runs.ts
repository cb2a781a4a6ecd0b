import { executionId, stampOfText, type WallNs, wallMsOf } from '../../../common/units.ts';
import type { Change, DroppedEnd } from '../../machine/changes.ts';
import { release06Level } from '../../machine/command-levels.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { FinishItem } from '../command-fields.ts';
import { runLimits } from '../limits.ts';
import type { ExecutionRecord, OpenRun } from '../records.ts';
import { lastAttempts, resultOf, statusOfResult } from '../run-results.ts';
import { groupRuns } from '../runs.ts';
import { countNodes, recordPastRun } from './past-results.ts';

/** Deletes the record of an execution whose job was deleted. `end` is undefined if the execution was never started. */
export function forgetExecution(ledger: Ledger, record: ExecutionRecord, out: Change[], end?: DroppedEnd): void {
  const { job, stamp, node, runStamp } = record;
  ledger.deleteExecution(record);
  const run = ledger.openRun(job, runStamp);
  if (run !== undefined && run.pending > 1) ledger.putOpenRun({ ...run, pending: run.pending - 1 });
  else if (run !== undefined) ledger.deleteOpenRun(run);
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
  const open = ledger.openRun(execution.job, execution.runStamp);
  const begun = open === undefined ? undefined : countEnd(open, execution);
  // Executions that ended earlier are no longer stored, but were counted.
  const result = begun === undefined || begun.pending > 1 ? null : resultOf([execution], begun);
  const [run] = groupRuns([execution]);
  if (run !== undefined && result !== null) recordPastRun(ledger, { ...run, result }, wallMsOf(nowNs));
  keepLost(ledger, [execution]);
  if (begun !== undefined) {
    ledger.putOpenRun(begun);
    if (result !== null && begun.failed > 0) countNodes(ledger, begun, begun);
  }
  forgetExecution(ledger, execution, out, { execution, output, result });
}

const countEnd = (run: OpenRun, { outcome }: ExecutionRecord): OpenRun =>
  outcome === 'success' ? { ...run, succeeded: run.succeeded + 1 } : { ...run, failed: run.failed + 1 };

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
  const open = ledger.openRun(job, stored.runStamp);
  const { succeeded, failed } = open ?? stored.nodeCounts ?? { succeeded: 0, failed: 1 };
  const nodeCounts = { succeeded: succeeded + 1, failed: Math.max(0, failed - 1) };
  if (open !== undefined) {
    ledger.putOpenRun({ ...open, ...nodeCounts });
    return;
  }
  countNodes(ledger, stored, nodeCounts);
  const dropped: ExecutionRecord = { ...stored, job, late: 'success', nodeCounts };
  const [run] = groupRuns([dropped]);
  if (run === undefined || run.result === null) return;
  recordPastRun(ledger, run, wallMsOf(nowNs));
  const { result } = run;
  const { runStamp } = dropped;
  const status = statusOfResult(result);
  out.push({ type: 'launchEnded', job, runStamp, status, before: 'failed', result, isCorrection: true, dropped });
}
