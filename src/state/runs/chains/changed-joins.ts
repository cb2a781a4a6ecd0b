import { type WallNs, wallMsOf } from '../../../common/units.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { enterRun } from '../entrance/enter-run.ts';
import { requestOfChild } from '../results/close-run.ts';
import { decideChangedCycles } from './apply-after.ts';
import { OpenCycles } from './open-cycles.ts';

/** Called after each command. Starts the jobs that only waited for a parent that they have lost. */
export function continueChangedJoins(ledger: Ledger, nowNs: WallNs, out: Change[]): void {
  for (const name of ledger.changedJoins) {
    ledger.changedJoins.delete(name);
    const job = ledger.job(name);
    for (const start of job === undefined ? [] : decideChangedCycles(ledger, job, wallMsOf(nowNs), out))
      enterRun(ledger, requestOfChild(start, nowNs), out);
  }
}

/** Called when the cluster adopts the rules by which calendars decide who leads a join, and each cycle has a deadline. */
export function reviewCycles(ledger: Ledger): void {
  const names = new Set<string>();
  ledger.overlay.table('cycles').visit('', (key) => {
    names.add(key.slice(0, key.indexOf('\0')));
    return true;
  });
  for (const job of [...names].flatMap((name) => ledger.job(name) ?? [])) {
    const cycles = new OpenCycles(ledger, job);
    cycles.dropServedLeads();
    // The previous rules have already judged these.
    for (const cycle of cycles.expiredAt(ledger.nowMs)) cycles.lapse(cycle);
    cycles.save(ledger.nowMs);
  }
}
