import type { JobName, LogIndex, WallMs } from '../../common/units.ts';
import { listOf, record, type Static, text } from '../../encoding/shapes.ts';
import { applySetDisabled } from '../jobs/apply-job.ts';
import type { Change } from '../machine/changes.ts';
import { job, next, wallMs } from '../machine/command-fields.ts';
import { type CommandResult, DONE, refused } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { type CrontabSwitch, crontabSwitch } from './crontab-switches.ts';

export const beginCrontabSwitchFields = record({ begun: crontabSwitch, nowMs: wallMs });
/** `nowMs`: when the jobs begin to replace the lines. */
export const endCrontabSwitchFields = record({ node: text(), nowMs: wallMs, enabled: listOf(record({ job, next })) });
export type EndCrontabSwitch = Static<typeof endCrontabSwitchFields>;

/** Stores the request. If the lines return to cron, the jobs are disabled before the agent restores the lines. */
export function applyBeginCrontabSwitch(
  ledger: Ledger,
  { begun, nowMs }: { readonly begun: CrontabSwitch; readonly nowMs: WallMs },
  out: Change[],
  index: LogIndex,
): CommandResult {
  const table = ledger.overlay.table('crontabSwitches');
  if (table.get(begun.node)?.returnedAtMs === null)
    return refused('crontab_switch_running', `crontab lines of ${begun.node} are already being moved`);
  table.put(begun.node, begun);
  if (begun.to === 'cron')
    for (const name of begun.jobs) setDisabled(ledger, { nowMs, name, disabled: true, next: null }, out, index);
  return DONE;
}

/** Enables the jobs whose lines cron no longer runs. Ignored if another server has already completed the request. */
export function applyEndCrontabSwitch(
  ledger: Ledger,
  { node, nowMs, enabled }: EndCrontabSwitch,
  out: Change[],
  index: LogIndex,
): CommandResult {
  const table = ledger.overlay.table('crontabSwitches');
  const open = table.get(node);
  if (open?.returnedAtMs !== null) return DONE;
  if (open.to === 'cron') table.put(node, { ...open, jobs: [], returnedAtMs: nowMs });
  else table.delete(node);
  // The agent needs up to 13 s to move the lines. A job may have been renamed in the meantime.
  for (const { job, next } of enabled)
    setDisabled(ledger, { nowMs, name: ledger.currentName(job), disabled: false, next }, out, index);
  return DONE;
}

function setDisabled(
  ledger: Ledger,
  change: Parameters<typeof applySetDisabled>[1] & { readonly name: JobName },
  out: Change[],
  index: LogIndex,
): void {
  const job = ledger.job(change.name);
  if (job !== undefined && job.disabled !== change.disabled) applySetDisabled(ledger, change, out, index);
}
