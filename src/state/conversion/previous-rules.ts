import { type LogIndex, wallMsOf } from '../../common/units.ts';
import type { Ledger } from '../machine/ledger.ts';
import { EVENTS_PER_COMMAND } from '../problems/job-events.ts';
import { openProblems } from '../problems/problem-reads.ts';
import { convertParentEnds } from './previous-parent-ends.ts';

/** Called for the log entry with which a state leaves the rules of a release before 0.8. */
export function leaveEarlyRules(ledger: Ledger, index: LogIndex): void {
  convertParentEnds(ledger);
  // An alarm may have been raised long after the last launch.
  const atMs = openProblems(ledger.problems.reads).reduce<number>(
    (latest, { lastMs }) => Math.max(latest, lastMs),
    wallMsOf(ledger.lastStampNs),
  );
  ledger.overlay.setSingle('toldBefore', { order: index * EVENTS_PER_COMMAND, atMs });
}
