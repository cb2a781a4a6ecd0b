import { wallNsOf } from '../../common/units.ts';
import { putAndNotify } from '../jobs/apply-job.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import { isUpgradingFrom013 } from '../machine/command-levels.ts';
import type { Ledger } from '../machine/ledger.ts';
import { because } from '../runs/reasons/reasons.ts';
import { findHeldDueTime } from '../runs/timing/held-work.ts';
import { dropUnplaced } from '../runs/waiting/apply-assign.ts';

/** The next run of a job is the one that already waits for its hours, if there is one. */
export function skipNextRun(ledger: Ledger, job: JobRecord, out: Change[]): void {
  const held = job.openRuns === 0 ? undefined : findHeldDueTime(ledger.workOf(job.name));
  if (held === undefined || isUpgradingFrom013(ledger))
    putAndNotify(ledger, { ...job, skipsNext: true }, 'updated', out);
  else dropUnplaced(ledger, held, because('skipped_by_user'), wallNsOf(ledger.nowMs), out);
}
