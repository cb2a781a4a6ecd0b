import { type JobName, type WallMs, wallNsOf } from '../../../common/units.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { reopenHeldRun } from '../entrance/enter-run.ts';
import { isRepair, isSameWork, purposeOf } from '../launch/purposes.ts';
import { hasTurns } from '../turns/join-line.ts';
import { takeNotDone } from './not-done-ledger.ts';
import type { SavedHeldRun } from './saved-records.ts';

/* A run can't have taken place before the opening for which it waited. So after an undo or a restore, it goes on waiting. */

/** Called when the list of the job has returned, in which these runs count as interrupted. */
export function resumeHeldRuns(
  ledger: Ledger,
  name: JobName,
  held: readonly SavedHeldRun[],
  nowMs: WallMs,
  out: Change[],
): void {
  const nowNs = wallNsOf(nowMs);
  for (const { heldUntilMs, ...run } of held) {
    if (heldUntilMs <= nowMs || !hasTurns(ledger)) continue;
    if (!isRepair(run.purpose)) takeNotDone(ledger, name, run.purpose);
    const job = ledger.job(name);
    const isOpen = (other: Parameters<typeof purposeOf>[0]): boolean => {
      const work = purposeOf(other);
      return work !== null && isSameWork(work, run.purpose);
    };
    // A restore into the original cluster finds the run still waiting.
    if (job === undefined || ledger.runs.openRunsOf(job).some(isOpen)) continue;
    reopenHeldRun(ledger, job, { ...run, job: name, nowNs }, out);
  }
}
