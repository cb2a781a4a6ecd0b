import { assert } from '../../common/assert.ts';
import { type Stamp, wallMs, wallMsOf, wallNs } from '../../common/units.ts';
import type { Ledger } from '../machine/ledger.ts';
import { runOfAbsence } from '../runs/absences/absences.ts';
import type { OutcomeKind } from '../runs/history/history-records.ts';
import { currentGapMs, forDueTime, forPlan, forRequest, repeating } from '../runs/launch/purposes.ts';
import { leavesOutNodes } from '../runs/reasons/reasons.ts';
import { type AttemptRecord, newRun, type Run } from '../runs/records.ts';
import { endStateOf, lastAttempts, withResult, withStop } from '../runs/results/run-results.ts';
import { isRepetition, isTrialRun } from '../runs/runs.ts';
import type { RunLedger } from '../runs/storage/run-ledger.ts';
import { guessRepetitions, recountNodes } from './previous-attempts.ts';
import { reasonOfText } from './previous-reasons.ts';
import type { PreviousAttempt, PreviousNote, PreviousOpenRun, PreviousRun } from './previous-records.ts';

/**
 * If a manual run of a release before 0.5 began later than this after its due time, it repeated a past due time. These
 * releases don't store what has started a run.
 */
const MAX_MANUAL_DELAY_MS = 1_000;

/**
 * Stores a run of which an earlier release only has the attempts and, if it hasn't ended, a record. `known`: its result,
 * if that release has stored one. It may tell of nodes whose attempts were deleted.
 */
export function storeConvertedRun(
  runs: RunLedger,
  previous: readonly PreviousAttempt[],
  open?: PreviousOpenRun,
  known?: OutcomeKind,
): Run {
  const begun = open ?? previous[0];
  assert(begun !== undefined, 'a run must have an attempt or a record');
  const { job, runStamp, scheduledAtMs, cause, input } = begun;
  const isRepeating = cause === 'manual' && wallMsOf(wallNs(runStamp)) - scheduledAtMs > MAX_MANUAL_DELAY_MS;
  const startedBy = begun.startedBy ?? (isRepeating ? ({ how: 'backfill', who: '' } as const) : undefined);
  const details = { ...(input && { input }), ...(startedBy && { startedBy }) };
  const attempts = guessRepetitions(
    previous.map(({ nodeCounts: _, ...attempt }) => ({ ...attempt, ...details })),
    true,
  );
  const { plan: _, ...stored } = open ?? { plan: undefined };
  const counts = open ?? previous.find(({ nodeCounts }) => nodeCounts !== undefined)?.nodeCounts;
  const plain = {
    ...newRun(job, runStamp, scheduledAtMs, cause, 0),
    ...details,
    ...stored,
    succeeded: counts?.succeeded ?? 0,
    failed: counts?.failed ?? 0,
  };
  const run = open === undefined ? endedRun(plain, attempts, known) : unfinishedRun(plain, attempts);
  runs.put({ ...run, result: null });
  for (const attempt of attempts) runs.storeAttempt(runs.get(run) ?? run, attempt);
  runs.change(run, (complete) => ({ ...complete, result: run.result }));
  return run;
}

/** Adds an attempt from a backup to a run that has ended, and derives its result again. */
export function addConvertedAttempt(runs: RunLedger, run: Run, { nodeCounts, ...attempt }: PreviousAttempt): void {
  const earlier = attempt.attempt === 1 || attempt.repeats !== undefined ? [] : runs.attemptsOfRun(run);
  const linked = earlier.length === 0 ? attempt : (guessRepetitions([...earlier, attempt]).at(-1) ?? attempt);
  runs.storeAttempt(run, linked);
  const attempts = runs.attemptsOfRun(run);
  runs.change(run, (stored) => endedRun({ ...stored, ...nodeCounts }, attempts, undefined));
}

function endedRun(run: Run, attempts: readonly AttemptRecord[], known: OutcomeKind | undefined): Run {
  const counted = recountNodes(run, attempts);
  const { succeeded, failed } = counted;
  const isMixed = known === 'partially_failed' && run.cause === 'schedule';
  const endedAtMs = attempts.reduce((latest, { finishedAtNs }) => Math.max(latest, wallMsOf(finishedAtNs)), 0);
  return withResult(
    isMixed ? { ...counted, succeeded: succeeded || 1, failed: failed || 1 } : counted,
    wallMs(endedAtMs),
  );
}

function unfinishedRun(run: Run, attempts: readonly AttemptRecord[]): Run {
  const ended = lastAttempts(attempts).filter(({ state }) => state.result !== 'running');
  const lost = Math.min(run.failed, ended.filter((one) => endStateOf(one) === 'lost').length);
  return ended.reduce<Run>((stopped, { stop }) => (stop === null ? stopped : withStop(stopped, stop)), {
    ...run,
    lost,
  });
}

/**
 * Returns the record of runs that didn't start. `isCounted`: whether the history already has their due times. If the note
 * is about a run that has left out nodes, that run gets the reason.
 */
export function convertNote(runs: RunLedger, note: PreviousNote, at: Stamp, isCounted: boolean): Run {
  const { job, kind, fromMs, toMs, count, startedBy } = note;
  const reason = reasonOfText(note.reason, kind);
  const cause =
    startedBy?.how === 'parents'
      ? 'parent'
      : startedBy === undefined && reason.request === undefined
        ? 'schedule'
        : 'manual';
  const addReason = (run: Run): boolean => {
    if (note.runStamp === undefined ? run.scheduledAtMs !== fromMs : run.runStamp !== note.runStamp) return true;
    const explained = { ...run, reason };
    runs.put(run.result === null ? explained : withResult({ ...explained, failed: run.failed || 1 }, run.endedAtMs));
    return false;
  };
  if (leavesOutNodes(reason)) runs.visit(job, addReason);
  const isDue = cause === 'schedule' && !leavesOutNodes(reason) && !isCounted;
  return runOfAbsence({ job, kind, fromMs, toMs, count, reason, cause, startedBy, isDue }, at);
}

/** Adds its purpose to a run of a release before 0.8. */
export function withPurpose(ledger: Pick<Ledger, 'job'>, { chain, ...run }: PreviousRun): Run {
  const { job, cause, scheduledAtMs, runStamp, startedBy, plan } = run;
  const root = ledger.job(chain?.job ?? job);
  const isPlain = cause === 'schedule' && root?.dependentJobs == null;
  if (run.purpose !== undefined || isTrialRun(run) || isPlain || run.absence !== undefined) return run;
  const dueMs = chain?.dueMs ?? scheduledAtMs;
  const due = { ...forDueTime(dueMs, dueMs + (root ? currentGapMs(root) : 0)), ...(chain && { origin: chain.job }) };
  if (plan !== undefined) return { ...run, purpose: forPlan(scheduledAtMs, plan) };
  if (startedBy?.repeats !== undefined)
    return { ...run, purpose: repeating(forRequest(scheduledAtMs, startedBy.repeats)) };
  if (cause !== 'manual' || (isRepetition(run) && startedBy?.how !== 'failed_nodes'))
    return { ...run, purpose: isRepetition(run) ? repeating(due) : due };
  return { ...run, purpose: forRequest(scheduledAtMs, runStamp) };
}
