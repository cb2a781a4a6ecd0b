import type { WallNs } from '../../common/units.ts';
import type { Change } from '../machine/changes.ts';
import { release06Level } from '../machine/command-levels.ts';
import { type CommandResult, DONE, refused } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { beginRerun } from '../reruns/apply-rerun.ts';
import { earlierPlanFailed, requestOfEarlierPlan, withJobId } from '../reruns/earlier-requested-runs.ts';
import {
  isPlannedFor,
  jobDeletedReason,
  plannedPrefix,
  plannedRunKey,
  rerunOfPlan,
  storeFailedPlan,
} from './planned-runs.ts';
import type { PlannedRun, PlannedRunRef } from './records.ts';
import { checkRequestedRun, startRequestedRun } from './requested-runs.ts';

export const limits = {
  /** Maximum number of runs that are planned for a later time. All of them are counted when another one is added. */
  plannedRuns: 1_000,
} as const;

/** Plans a run for a later time. The job and the parameters are checked now, and again when the run is due. */
export function applyPlanRun(ledger: Ledger, { run }: { readonly run: PlannedRun }): CommandResult {
  const checked = checkRequestedRun(ledger, run.job, run.input ?? undefined);
  if (!checked.ok) return checked.refusal;
  const runs = ledger.overlay.table('plannedRuns');
  const stored: PlannedRun[] = [];
  runs.visit(plannedPrefix, (_, other) => stored.push(other) > 0);
  if (stored.length >= limits.plannedRuns) {
    const cancelled = stored.find((other) => !isCurrent(ledger, other));
    if (cancelled === undefined)
      return refused('limit_reached', `there are already ${limits.plannedRuns} planned runs: cancel one of them first`);
    runs.delete(plannedRunKey(cancelled));
    storeCancelled(ledger, cancelled, ledger.lastStampNs);
  }
  runs.put(plannedRunKey(run), withJobId(ledger, run));
  return DONE;
}

/** A planned run whose job was deleted remains listed, with this reason. */
const storeCancelled = ({ reruns }: Ledger, run: PlannedRun, nowNs: WallNs): void =>
  storeFailedPlan(reruns, { ...run, failure: jobDeletedReason }, nowNs);

const isCurrent = (ledger: Ledger, run: PlannedRun): boolean =>
  isPlannedFor(run, ledger.overlay.table('jobIds').get(run.job));

export function applyCancelPlannedRun(ledger: Ledger, ref: PlannedRunRef): CommandResult {
  const runs = ledger.overlay.table('plannedRuns');
  const key = plannedRunKey(ref);
  if (runs.get(key) === undefined) return refused('planned_run_not_found', '');
  runs.delete(key);
  return DONE;
}

/**
 * Starts planned runs that are due, each as a rerun with one step. The plan is deleted in the same command, so that each
 * run starts exactly once, even if a new leader sends the command again.
 */
export function applyStartPlannedRuns(
  ledger: Ledger,
  { nowNs, runs: due }: { readonly nowNs: WallNs; readonly runs: readonly PlannedRunRef[] },
  out: Change[],
): CommandResult {
  const runs = ledger.overlay.table('plannedRuns');
  for (const ref of due) {
    const run = runs.get(plannedRunKey(ref));
    if (run === undefined) continue;
    runs.delete(plannedRunKey(ref));
    if (!isCurrent(ledger, run)) {
      storeCancelled(ledger, run, nowNs);
      continue;
    }
    if (ledger.hasRules(release06Level)) {
      beginRerun(ledger, ...rerunOfPlan(run), nowNs, out);
      continue;
    }
    const begun = startRequestedRun(ledger, requestOfEarlierPlan(run), nowNs, out);
    if (begun.type === 'refused') earlierPlanFailed(ledger, run, begun.reason, nowNs, out);
  }
  return DONE;
}
