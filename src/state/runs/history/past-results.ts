import type { JobName, WallMs } from '../../../common/units.ts';
import { release06Level } from '../../machine/command-levels.ts';
import { type CommandResult, DONE } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { isManualRunReason, leavesOutNodesOf } from '../note-reasons.ts';
import type { ExecutionRecord, NodeCounts, RunRef } from '../records.ts';
import { lastAttempts } from '../run-results.ts';
import { groupRuns, isRepetition, isTrialRun, type StoredRun } from '../runs.ts';

const limits = {
  /** After an upgrade, number of executions whose results are stored in one step, which takes about 20 ms. */
  executionsPerUpgradeStep: 1_500,
} as const;

/** Stores the result of a run whose end was recorded by an earlier release, or restored from a backup. */
export function recordPastRun(ledger: Ledger, run: StoredRun | undefined, nowMs: WallMs): void {
  if (run === undefined || run.result === null) return;
  const { job, dueMs, executions } = run;
  const isTrial = executions.some(isTrialRun);
  const result = run.result === 'succeeded' && wasStoppedEarly(ledger, run) ? 'partially_failed' : run.result;
  ledger.outcomes.ended({ job, dueMs, isRepetition: isRepetition(run), isTrial }, result, nowMs);
}

/**
 * Stores the results on all nodes in the lost executions of a run. When a node later reports a success, the result of the
 * run can then be corrected even if its other executions were deleted. If the run has fewer executions than nodes, each of
 * them contains these results.
 */
export function countNodes(ledger: Ledger, run: RunRef, { succeeded, failed }: NodeCounts): void {
  const nodeCounts = { succeeded, failed };
  const last = lastAttempts(ledger.executionsOf(run));
  const isIncomplete = last.length < succeeded + failed;
  for (const execution of last)
    if (isIncomplete || execution.outcome === 'lost') ledger.putExecution({ ...execution, nodeCounts }, execution);
  const lost = ledger.overlay.table('lostExecutions');
  const update = (id: string, execution: ExecutionRecord): boolean => {
    if (execution.runStamp === run.runStamp) lost.put(id, { ...execution, nodeCounts });
    return true;
  };
  // The keys begin with the stamp of the execution, which is at least that of its run.
  lost.visit('', update, String(run.runStamp));
}

/** Whether the job didn't start on all nodes, because its rollout was stopped or the job was disabled. */
export function wasStoppedEarly(ledger: Ledger, run: Pick<StoredRun, 'job' | 'runStamp' | 'dueMs'>): boolean {
  let wasStopped = false;
  ledger.visitNotes(run.job, (note) => {
    wasStopped = leavesOutNodesOf(note, run);
    return !wasStopped;
  });
  return wasStopped;
}

/** Number of executions per step in release 0.5. All servers must convert the same jobs in each step. */
const RELEASE_05_STEP = 5_000;

/**
 * Earlier releases only stored the results of some runs. After an upgrade, the leader sends this command until the
 * results of all runs are stored whose executions still exist. It continues after the job `after`.
 */
export function applyRecordPastResults(
  ledger: Ledger,
  { after, nowMs }: { readonly after: string; readonly nowMs: WallMs },
): CommandResult {
  if ((ledger.overlay.single('pastResults') ?? '') !== after) return DONE;
  const most = ledger.hasRules(release06Level) ? limits.executionsPerUpgradeStep : RELEASE_05_STEP;
  let read = 0;
  let last: JobName | null = null;
  ledger.visitJobsAfter(after, ({ name, executionsKept, notesKept }) => {
    if (read > 0 && read + executionsKept > most) return false;
    read += 1 + executionsKept + notesKept;
    ledger.identifyJob(name, nowMs);
    recordPastResults(ledger, name, nowMs);
    last = name;
    return true;
  });
  ledger.overlay.setSingle('pastResults', last);
  return DONE;
}

function recordPastResults(ledger: Ledger, job: JobName, nowMs: WallMs): void {
  const isKnown = ledger.outcomes.knownTimes(job);
  const executions: ExecutionRecord[] = [];
  ledger.visitExecutions(job, (record) => executions.push(record) > 0);
  ledger.visitNotes(job, (note) => {
    const isDueTime = !isManualRunReason(note.reason) && note.toMs <= nowMs;
    if (isDueTime && !isKnown(note.fromMs) && !isKnown(note.toMs)) ledger.outcomes.noted(note);
    return true;
  });
  for (const run of groupRuns(executions)) {
    const isOpen = ledger.openRun(job, run.runStamp) !== undefined;
    if (!isOpen && (!isKnown(run.dueMs) || isRepetition(run))) recordPastRun(ledger, run, nowMs);
  }
}
