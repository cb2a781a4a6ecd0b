import type { WallNs } from '../../common/units.ts';
import { wallMs, wallMsOf } from '../../common/units.ts';
import type { Change } from '../machine/changes.ts';
import type { CommandResult } from '../machine/command-results.ts';
import { DONE, refused } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { applyFinish } from '../runs/apply-finish.ts';
import type { FinishItem } from '../runs/command-fields.ts';
import { noRetry, retryPauses } from '../runs/launch-rules.ts';
import type { ExecutionRecord } from '../runs/records.ts';
import { retryAt, retryPauseMs } from '../runs/retry-pauses.ts';
import type { LateResult } from './command-fields.ts';
import { outputWith } from './deadlines.ts';
import { noNode } from './records.ts';

/** Records the result that an application reports for an attempt. It may arrive before the response to the call. */
export function applyLateResult(ledger: Ledger, command: LateResult, out: Change[]): CommandResult {
  const { stamp, node, report } = command;
  const record =
    ledger.runs.execution(command.job, stamp, node) ??
    ledger.runs.execution(ledger.currentName(command.job), stamp, node);
  if (record === undefined) return refused('execution_not_found', 'this attempt is no longer stored');
  const isOpen = record.isReported !== true && record.late === null;
  if (isOpen) acceptReport(ledger, record, command, out);
  else if ((record.late ?? record.outcome) !== report.outcome)
    return refused('execution_ended', 'this attempt has already ended with another result');
  return DONE;
}

/** The first report counts, also against a result that was only inferred from the response to the call. */
function acceptReport(ledger: Ledger, before: ExecutionRecord, { report, nowNs }: LateResult, out: Change[]): void {
  const record = { ...before, isReported: true };
  ledger.runs.putExecution(record);
  endElsewhere(ledger, record, report, nowNs, out);
}

/** An attempt that was lost at its deadline can still get its real result. */
export const awaitsReport = ({ outcome, late }: ExecutionRecord): boolean =>
  outcome === 'running' || (outcome === 'lost' && late === null);

/** Ends an attempt that no node reports on. From here on, it is handled like any other result. */
export function endElsewhere(
  ledger: Ledger,
  record: ExecutionRecord,
  { outcome, output: more, ending }: Pick<FinishItem, 'outcome' | 'output' | 'ending'>,
  nowNs: WallNs,
  out: Change[],
): void {
  const { job, stamp, node, startedAtNs, attempt } = record;
  const finishedAtNs = nowNs > startedAtNs ? nowNs : startedAtNs;
  const pauses = retryPauses(ledger.job(job)?.retry ?? null);
  const retryAtMs =
    pauses === null
      ? retryAt(startedAtNs, finishedAtNs, wallMsOf(nowNs), attempt + 1)
      : wallMs(wallMsOf(nowNs) + retryPauseMs(pauses, attempt));
  const hasErrorLine = outcome !== 'success' && record.outcome === 'running';
  const item: FinishItem = {
    job,
    stamp,
    node,
    startedAtNs,
    finishedAtNs,
    outcome,
    ...outputWith(ledger, record, more, hasErrorLine),
    retryAtMs: node === noNode ? noRetry : retryAtMs,
    ...(ending && { ending }),
  };
  applyFinish(ledger, { nowNs, items: [item] }, out);
}
