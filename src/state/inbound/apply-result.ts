import type { WallNs } from '../../common/units.ts';
import { instanceName } from '../jobs/instances/names.ts';
import type { Change } from '../machine/changes.ts';
import type { CommandResult } from '../machine/command-results.ts';
import { DONE, refused } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { applyFinish, transitions } from '../runs/attempts/end-attempt.ts';
import type { AttemptReport } from '../runs/command-fields.ts';
import { noRetry } from '../runs/launch/launch-rules.ts';
import type { AttemptRecord } from '../runs/records.ts';
import { retryTimeOf } from '../runs/retries/retries.ts';
import type { LateResult } from './command-fields.ts';
import { outputWith } from './deadlines.ts';
import { noNode } from './records.ts';

/** Records the result that an application reports for an attempt. It may arrive before the response to the call. */
export function applyLateResult(ledger: Ledger, command: LateResult, out: Change[]): CommandResult {
  const { stamp, node, report } = command;
  const record =
    ledger.runs.attempt(command.job, stamp, node) ??
    ledger.runs.attempt(ledger.currentName(command.job), stamp, node) ??
    ledger.runs.attempt(instanceName(command.job, node), stamp, node);
  if (record === undefined) return refused('execution_not_found', 'this attempt is no longer stored');
  const isOpen = transitions[record.state.type].report !== 'ignore';
  if (isOpen) endElsewhere(ledger, record, { ...report, isByApplication: true }, command.nowNs, out);
  else if (record.state.result !== report.outcome)
    return refused('execution_ended', 'this attempt has already ended with another result');
  return DONE;
}

/** Ends an attempt that no node reports on. From here on, it is handled like any other result. */
export function endElsewhere(
  ledger: Ledger,
  record: AttemptRecord,
  {
    outcome,
    output: more,
    ending,
    isByApplication,
  }: Pick<AttemptReport, 'outcome' | 'output' | 'ending' | 'isByApplication'>,
  nowNs: WallNs,
  out: Change[],
): void {
  const { job, stamp, node, startedAtNs, attempt } = record;
  const finishedAtNs = nowNs > startedAtNs ? nowNs : startedAtNs;
  const retryAtMs = retryTimeOf(ledger.job(job), { attempt, startedAtNs, finishedAtNs }, nowNs);
  const hasErrorLine = outcome !== 'success' && record.state.result === 'running';
  const item: AttemptReport = {
    job,
    stamp,
    node,
    startedAtNs,
    finishedAtNs,
    outcome,
    ...outputWith(ledger, record, more, hasErrorLine),
    retryAtMs: node === noNode ? noRetry : retryAtMs,
    ...(ending && { ending }),
    ...(isByApplication && { isByApplication }),
  };
  applyFinish(ledger, { nowNs, items: [item] }, out);
}
