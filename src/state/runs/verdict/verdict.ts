import { wallMs } from '../../../common/units.ts';
import { sourceOf } from '../launch/purposes.ts';
import { type Evidence, latestOf } from './evidence.ts';
import type { Verdict } from './verdict-states.ts';

/**
 * Is the latest work that was due done? Only this function answers that, for all views and for the leader's watch. The
 * first evidence decides, and work without any is `unaccounted`, so a case that nobody has thought of is never green.
 */
export function weighEvidence(evidence: Evidence): Verdict {
  const { due, success, failure, decision } = evidence;
  const listed = verdictOfListed(evidence);
  const trouble = latestOf(listed, failure);
  const earlier = failure ?? listed;
  const coversDue = (some: { readonly forMs: number } | null | undefined): boolean =>
    due.forMs > 0 && some != null && some.forMs >= due.forMs;
  // A dismissal is for the same time as its failure. A stopped run that is still listed remains to be done.
  const isDecided =
    decision !== undefined && latestOf(listed, decision) === decision && latestOf(decision, failure) === decision;
  const hasUndonePlans = evidence.listed.some(({ purpose }) => sourceOf(purpose) === 'plan');

  const isListed = hasUndonePlans || coversDue(listed) || (coversDue(failure) && !isDecided);
  if (trouble !== undefined && isListed) return { ...trouble, earlier: failure };

  const open = coversDue(success) && !isDecided ? undefined : evidence.findOpenWork();
  if (open !== undefined) return { ...open, earlier };
  if (due.status === 'awaited') return { state: 'open', forMs: due.forMs, earlier };

  const lacksEvidence = due.status === 'owed' && !coversDue(success) && !coversDue(decision);
  if (lacksEvidence)
    return { state: 'unaccounted', detail: 'no_record', forMs: due.forMs, sinceMs: due.forMs, earlier };

  if (isDecided) return { ...decision, earlier };
  if (trouble !== undefined) return { ...trouble, earlier: failure };
  return success === null ? { state: 'new', forMs: wallMs(0) } : { state: 'fine', forMs: success.forMs };
}

function verdictOfListed({ listed, stateOf, failure }: Evidence): Verdict | undefined {
  const run = listed.at(-1);
  if (run === undefined) return undefined;
  const state = stateOf(run);
  const isFailure = state === failure?.state;
  return { sinceMs: run.atMs, ...(isFailure && failure), state, forMs: run.purpose.forMs };
}
