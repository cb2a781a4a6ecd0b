import { stamp, type WallMs, wallMs, wallMsOfInstant } from '../../common/units.ts';
import { isInstanceName } from '../jobs/instances/names.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { OutcomeRange } from '../runs/history/history-records.ts';
import { undoneTotalsOf } from '../runs/not-done/undone-plans.ts';
import { isBlocked } from '../runs/reasons/reasons.ts';
import { noteOf, type Run } from '../runs/records.ts';
import { isFailedResult } from '../runs/results/run-results.ts';
import { isTrialRun } from '../runs/runs.ts';
import { causeOf } from './causes.ts';
import { problemLimits } from './limits.ts';
import { causeOfPlans, countOwnUndone } from './plan-problems.ts';
import { recordPastTrouble } from './record-trouble.ts';
import { noEvidence, type Trouble, type TroubleLedgers, troubleOfFailure, troubleOfMiss } from './run-troubles.ts';

/**
 * Opens the problems that the stored runs of a job show, after a restore or a conversion. Can be called again when more
 * runs have been restored. `history`: the results of runs that are no longer stored. With null, only the last
 * failure is read, because the job is enabled again, which must be fast.
 */
export function recordPastTroubles(
  ledger: Ledger,
  job: JobRecord,
  nowMs: WallMs,
  history: readonly OutcomeRange[] | null,
): void {
  const { problems, runs, nodeRows } = ledger;
  if (isInstanceName(job.name)) return;
  const known = problems.ofJob(job.name).filter(({ affected }) => affected.awaits !== null);
  const isCurrent = known.some(({ affected }) => affected.revision > 0 || affected.condition !== null);
  if (job.disabled || isCurrent || (history === null && known.length > 0)) return;
  for (const { problem } of known) problems.discard(problem.id, job.name, nowMs);
  const successMs = job.lastSuccess === null ? 0 : wallMsOfInstant(job.lastSuccess);
  // A planned run that was cancelled or moved after a failed attempt leaves its job failing, but is no problem.
  const hasOnlySettledPlans =
    job.notDone === null && problems.reads.get('planFailures', ledger.idOf(job.name)) !== undefined;
  const failures =
    job.failure !== null && !hasOnlySettledPlans ? failuresOf({ problems, runs, nodeRows }, job, history === null) : [];
  const earlier = (history ?? []).filter(
    ({ kind, firstMs, isTrial }) =>
      firstMs > successMs && isTrial !== true && ['failed', 'partially_failed', 'lost'].includes(kind),
  );
  // The runs that a job owes its application are one problem, whatever their errors are.
  const isOfPlans =
    countOwnUndone(undoneTotalsOf(problems.reads, job.name)) > 0 && job.notDone?.planRecords === job.notDone?.listed;
  const sharedCause = isOfPlans ? causeOfPlans(job.name) : undefined;
  for (const trouble of failures) {
    const sinceMs = wallMs(Math.min(trouble.sinceMs, ...earlier.map(({ firstMs }) => firstMs)));
    // All failures in a row belong to the problem of the latest error.
    recordPastTrouble(problems, job, { ...trouble, sinceMs, cause: sharedCause ?? (failures.at(-1) ?? trouble).cause });
  }
  if (job.notesKept === 0) return;
  const missed: Run[] = [];
  runs.visitAbsences(job.name, (run) => run.result !== 'missed' || isBlocked(run.reason) || missed.push(run) > 0);
  for (const note of missed.map(noteOf)) {
    if (note.toMs > Math.max(successMs, nowMs - problemLimits.missedRunsMs))
      recordPastTrouble(problems, job, { ...troubleOfMiss(job, note), ...(sharedCause && { cause: sharedCause }) });
  }
}

/** Returns the failures since the job last worked, oldest first. */
function failuresOf({ runs, nodeRows }: TroubleLedgers, job: JobRecord, isLastOnly: boolean): readonly Trouble[] {
  const ended: Run[] = [];
  const { sinceMs = 0, runStamp = stamp(0n) } = job.failure ?? {};
  const add = (run: Run): boolean => !isFailedResult(run.result) || isTrialRun(run) || ended.push(run) > 0;
  const last = runs.get({ job: job.name, runStamp });
  if (isLastOnly) ended.push(...(last === undefined ? [] : [last]));
  else runs.visit(job.name, (run) => run.endedAtMs < sinceMs || add(run));
  if (ended.length === 0) {
    const atMs = job.lastError === null ? job.effectiveFromMs : wallMsOfInstant(job.lastError);
    const state = job.status === 'partially_failed' ? job.status : 'failed';
    const run = { state, runStamp: stamp(0n), dueMs: atMs, atMs, count: 1, attemptId: '' } as const;
    return [
      {
        cause: nodeRows.totals(job.name)?.filed?.cause ?? causeOf('unknown_error'),
        evidence: { ...noEvidence, run, startedMs: atMs },
        sinceMs: atMs,
      },
    ];
  }
  return ended.sort((a, b) => a.endedAtMs - b.endedAtMs).map((run) => troubleOfFailure(runs, run));
}
