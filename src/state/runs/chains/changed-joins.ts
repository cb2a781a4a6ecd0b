import { type WallNs, wallMsOf } from '../../../common/units.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { enterRun } from '../entrance/enter-run.ts';
import { requestOfChild } from '../results/close-run.ts';
import { decideChangedCycles } from './apply-after.ts';

/** Called after each command. Starts the jobs that only waited for a parent that they have lost. */
export function continueChangedJoins(ledger: Ledger, nowNs: WallNs, out: Change[]): void {
  for (const name of ledger.changedJoins) {
    ledger.changedJoins.delete(name);
    const job = ledger.job(name);
    for (const start of job === undefined ? [] : decideChangedCycles(ledger, job, wallMsOf(nowNs), out))
      enterRun(ledger, requestOfChild(start, nowNs), out);
  }
}
