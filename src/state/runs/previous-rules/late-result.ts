import { executionId, type WallNs } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { addSuccess } from '../../reruns/run-series.ts';
import { announceResult } from '../close-run.ts';
import type { FinishItem } from '../command-fields.ts';
import { endRun } from '../end-run.ts';
import { hadNoResult } from '../ending-rows.ts';
import { enterRun } from '../entrance/enter-run.ts';
import { detailsOf } from '../execution-result.ts';
import { countResult } from '../job-counters.ts';
import type { ExecutionRecord, UnplacedWork } from '../records.ts';
import { countLateSuccess } from '../run-results.ts';

/* While a server of release 0.8 is in the cluster, all servers must handle late results as it does. */

/**
 * Records the actual result of an execution that was recorded as lost. If it has succeeded, this corrects the result of
 * its run, with all consequences.
 */
export function correctLostExecution(
  ledger: Ledger,
  job: JobRecord,
  lost: ExecutionRecord,
  item: FinishItem,
  nowNs: WallNs,
  out: Change[],
): void {
  const { outcome } = item;
  if (outcome === 'lost') return;
  const corrected: ExecutionRecord = {
    ...lost,
    late: outcome,
    ...detailsOf({ values: item.values, hadNothingToDo: item.hadNothingToDo }),
  };
  // The record of a node's lost attempt keeps the explanation as its output. A report from elsewhere adds to it.
  const { output, droppedBytes } = item;
  const { shortOutput: _, ...rest } = { ...corrected, outputBytes: output.length, droppedBytes };
  ledger.runs.putExecution(hadNoResult(lost) ? ledger.runs.withOutput(rest, output) : corrected);
  if (outcome !== 'success') return;
  addSuccess(ledger.runs, job, corrected);
  ledger.changeProgress(job, countResult(ledger, job, lost, item));
  const before = ledger.runs.get(corrected);
  if (before === undefined || isRepeated(ledger, corrected)) return;
  const counted = countLateSuccess(before, corrected);
  if (before.result === null) {
    ledger.runs.put(counted);
    return;
  }
  const ended = endRun(ledger, counted, before.endedAtMs);
  for (const child of announceResult(ledger, ended, nowNs, out, before)) enterRun(ledger, child, out);
}

/** Whether another attempt has repeated this one, or is waiting to do so. */
function isRepeated(ledger: Ledger, lost: ExecutionRecord): boolean {
  const attempts = ledger.runs.executionsOf(lost);
  const waiting: UnplacedWork[] = [];
  ledger.visitWork(lost.job, (work) => work.runStamp !== lost.runStamp || waiting.push(work) > 0);
  return [...attempts, ...waiting].some(({ repeats }) => repeats === executionId(lost.stamp, lost.node));
}
