import type { WallMs } from '../../../common/units.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { absenceOf } from '../../nodes/absence.ts';
import { planEnded } from '../planned/plan-events.ts';
import { repetitionEnded } from '../planned/plan-repetitions.ts';
import { withTries } from '../planned/plan-tries.ts';
import type { AttemptRecord, EndedRun, Run } from '../records.ts';
import { hasSucceeded, lastAttempts, reasonOfParts, withResult } from './run-results.ts';

/** Stores the result of a run, or corrects it after the `late` report of an attempt. */
export function endRun(ledger: Ledger, open: Run, atMs: WallMs, late?: AttemptRecord): EndedRun {
  const { runs } = ledger;
  const counted = withFailedNodes(ledger, withAbsentNodes(ledger, withMissedNodes(open)), late);
  const run = withTries(ledger, withResult(counted, atMs));
  planEnded(ledger.runs, run);
  repetitionEnded(ledger, run);
  runs.put(run);
  return run;
}

/** A run must not succeed without some of its nodes. If it has started on none, it is missed instead. */
function withMissedNodes(run: Run): Run {
  if (run.missedNodes === undefined) return run;
  const { missedNodes, ...rest } = run;
  if (run.succeeded + run.failed === 0) return rest;
  const failedNodes = [...(run.failedNodes ?? []), ...missedNodes];
  return { ...rest, failed: run.failed + missedNodes.length, failedNodes };
}

/** If a run has started on no node, its reason already says why. */
function withAbsentNodes(ledger: Ledger, run: Run): Run {
  if (run.absentNodes === undefined) return run;
  const { absentNodes, ...rest } = run;
  const own = run.reason?.code === 'nodes_long_away' ? undefined : run.reason;
  if (run.succeeded + run.failed === 0) return rest;
  return { ...run, reason: own ?? reasonOfParts(run, absentNodes, absenceOf(ledger, absentNodes[0])) };
}

/** While a run is open, `failedNodes` only has the nodes that it has left out. */
function withFailedNodes(ledger: Ledger, run: Run, late: AttemptRecord | undefined): Run {
  if (run.failed === 0 && run.failedNodes === undefined) return run;
  const { failedNodes: known = [], ...rest } = run;
  if (run.failed === 0) return rest;
  const { absentNodes = [] } = run;
  if (run.succeeded + run.failed + absentNodes.length === 1 && run.series === undefined) return rest;
  // After a broken network, a thousand nodes report late. Each of them only changes its own entry.
  if (late !== undefined && known.includes(late.node))
    return hasSucceeded(late) ? { ...rest, failedNodes: known.filter((node) => node !== late.node) } : run;
  const last = lastAttempts(ledger.runs.attemptsOfRun(run));
  const nodes = new Set([...known, ...absentNodes, ...last.map(({ node }) => node)]);
  for (const attempt of last) if (hasSucceeded(attempt)) nodes.delete(attempt.node);
  return { ...rest, failedNodes: [...nodes].sort() };
}
