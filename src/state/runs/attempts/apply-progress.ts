import { attemptIdOf } from '../../../common/units.ts';
import type { Change } from '../../machine/changes.ts';
import { type CommandResult, DONE } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { ProgressItem } from '../command-fields.ts';
import { mergeProgress, noProgress } from './outside-progress.ts';

export function applyProgress(
  ledger: Ledger,
  { items }: { readonly items: readonly ProgressItem[] },
  out: Change[],
): CommandResult {
  for (const { job, stamp, node, progress } of items) {
    const record = ledger.runs.attempt(job, stamp, node) ?? ledger.runs.attempt(ledger.currentName(job), stamp, node);
    if (record?.state.result !== 'running') continue;
    const known = record.progress ?? noProgress;
    ledger.runs.putAttempt({ ...record, progress: mergeProgress(known, progress) });
    if (progress.waitingFor === known.waitingFor) continue;
    const id = attemptIdOf(stamp, node);
    out.push({ type: 'attemptWaiting', id, job: record.job, runStamp: record.runStamp, reason: progress.waitingFor });
  }
  return DONE;
}
