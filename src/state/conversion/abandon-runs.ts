import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import { continueReruns } from '../reruns/apply-rerun.ts';
import { applyFinish } from '../runs/attempts/end-attempt.ts';
import { plainEnding } from '../runs/attempts/endings.ts';
import { noRetry } from '../runs/launch/launch-rules.ts';
import { because } from '../runs/reasons/reasons.ts';
import { dropUnplaced } from '../runs/waiting/apply-assign.ts';

const loss = 'it was assigned by an earlier release, shortly before an upgrade';
const ending = plainEnding({ code: 'lost', value: loss }, `attempt lost: ${loss}`);
const output = new TextEncoder().encode(`${ending.error}\n`);

/**
 * Called for entries that a release before the previous one has left in the log. That release may have started other runs
 * for them than this one would, or the same runs with other stamps. So no run that results from them may start: its
 * attempts are recorded as lost, and its waiting attempts are dropped. `first`: the first change of the entry.
 */
export function abandonRuns(ledger: Ledger, out: Change[], first: number): void {
  // The list grows while it is iterated, because the end of a run can trigger other jobs.
  for (let at = first; at < out.length; at += 1) {
    const change = out[at];
    const nowNs = ledger.lastStampNs;
    if (change?.type === 'attemptOpened') {
      const { job, stamp, node, assignedAtNs } = change.start;
      const times = { startedAtNs: assignedAtNs, finishedAtNs: assignedAtNs, retryAtMs: noRetry };
      applyFinish(
        ledger,
        { nowNs, items: [{ job, stamp, node, ...times, outcome: 'lost', output, ending, droppedBytes: 0 }] },
        out,
      );
    } else if (change?.type === 'workOpened' && ledger.work(change.work.job, change.work.stamp) !== undefined)
      dropUnplaced(ledger, change.work, because('rolled_back'), nowNs, out);
    continueReruns(ledger, out);
  }
}
