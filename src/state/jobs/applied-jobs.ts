import type { JobName } from '../../common/units.ts';
import { isUpgradingFrom013 } from '../machine/command-levels.ts';
import type { Ledger } from '../machine/ledger.ts';
import { type FiledJob, justApplied } from './applied-records.ts';

/** Records who has saved a job. `hasDisabled`: whether this save has disabled it. */
export function noteSave(ledger: Ledger, name: JobName, isApplied: boolean, hasDisabled: boolean): void {
  const table = ledger.overlay.table('appliedJobs');
  const before = table.get(name);
  if (isUpgradingFrom013(ledger)) {
    if (isApplied) table.put(name, justApplied);
    else if (before !== undefined) table.delete(name);
  } else if (isApplied) table.put(name, { isEdited: false, disables: hasDisabled || before?.disables === true });
  else if (before?.isEdited === false) table.put(name, { ...before, isEdited: true });
}

/** Whoever disables the job after this decides when it is enabled again. */
export function noteEnabled({ overlay }: Ledger, name: JobName): void {
  const table = overlay.table('appliedJobs');
  const before = table.get(name);
  if (before?.disables === true) table.put(name, { ...before, disables: false });
}

export function noteFiledJobs(ledger: Ledger, jobs: readonly FiledJob[]): void {
  const table = ledger.overlay.table('appliedJobs');
  for (const { name, disabled } of jobs) {
    const job = ledger.job(name);
    if (job === undefined) continue;
    table.put(name, { isEdited: table.get(name)?.isEdited ?? true, disables: disabled && job.disabled });
  }
}
