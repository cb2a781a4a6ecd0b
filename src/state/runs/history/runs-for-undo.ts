import { type JobName, jobName, type WallMs, wallMsOf } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import { isUpgradingFrom013 } from '../../machine/command-levels.ts';
import { type CommandResult, DONE } from '../../machine/command-results.ts';
import { timeKey } from '../../machine/keys.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { OverlayTable } from '../../machine/overlay.ts';
import { forgetSteps } from '../chains/step-inputs.ts';
import { type AttemptRecord, absentRuns, keyOfAttempt, keyOfRun, type Run } from '../records.ts';
import { limits, retentionAgeMs } from './retention.ts';

/*
 * While the deletion of a job can be undone, its runs are kept in tables of their own, and their outputs stay where they are.
 * Its earlier definitions and the inputs of its steps, which explain these runs, are kept with them.
 * The deletion counts the runs in the history, so the history from before is kept too, and replaces that at an undo.
 */

/** Called before a job is deleted. Returns whether its runs are kept. */
export function keepRunsForUndo(ledger: Ledger, job: JobRecord): boolean {
  const { name } = job;
  const { overlay, runs } = ledger;
  forgetKeptRuns(ledger, name);
  if (job.ephemeral || isUpgradingFrom013(ledger)) return false;
  overlay.table('jobsForUndo').put(name, { jobId: ledger.idOf(name), ageMs: retentionAgeMs(job) });
  runs.visit(name, (run) => {
    if (run.result !== null) keepRun(ledger, run);
    return true;
  });
  for (const attempt of runs.attemptsOfJob(name)) if (attempt.state.result !== 'running') keepAttempt(ledger, attempt);
  copy(overlay.table('runs'), overlay.table('runsForUndo'), absentRuns(name));
  copy(overlay.table('history'), overlay.table('historyForUndo'), prefixOf(name));
  copy(overlay.table('jobDays'), overlay.table('daysForUndo'), prefixOf(name));
  ledger.changes.keepForUndo(name);
  return true;
}

/** Also called when a run ends, or gets another result, after the deletion of its job. */
export function keepRun({ overlay }: Ledger, { more: _, ...run }: Run): void {
  if (overlay.table('jobsForUndo').get(run.job) === undefined) return;
  overlay.table('runsForUndo').put(keyOfRun(run.job, run.runStamp), { ...run, attempts: [] });
}

/** The same for an attempt that has ended. `output`: its output, unless that is already stored. */
export function keepAttempt({ overlay, runs }: Ledger, attempt: AttemptRecord, output?: Uint8Array): void {
  const kept = overlay.table('jobsForUndo').get(attempt.job);
  if (kept === undefined) return;
  const key = keyOfAttempt(attempt.job, attempt.stamp, attempt.node);
  overlay.table('attemptsForUndo').put(key, output === undefined ? attempt : runs.withOutput(attempt, output));
  if (kept.ageMs !== null)
    overlay.table('expiriesForUndo').put(`${timeKey(wallMsOf(attempt.finishedAtNs) + kept.ageMs)}${key}`, key);
}

/** Called when a job is created. Returns whether it has got its runs back. Any other job with this name starts without them. */
export function restoreKeptRuns(ledger: Ledger, name: JobName): boolean {
  const { overlay, runs } = ledger;
  const kept = overlay.table('jobsForUndo').get(name);
  if (kept?.jobId !== overlay.table('jobIds').get(name) || kept === undefined) {
    forgetKeptRuns(ledger, name);
    return false;
  }
  const prefix = prefixOf(name);
  overlay.table('jobsForUndo').delete(name);
  ledger.changes.bringBack(name);
  runs.history.forget(name);
  for (const [key, record] of take(overlay.table('historyForUndo'), prefix)) overlay.table('history').put(key, record);
  for (const [key, lines] of take(overlay.table('daysForUndo'), prefix)) overlay.table('jobDays').put(key, lines);
  for (const run of take(overlay.table('runsForUndo'), absentRuns(name)).values()) runs.putAbsence(run);
  const ended = take(overlay.table('runsForUndo'), prefix);
  for (const attempt of take(overlay.table('attemptsForUndo'), prefix).values()) {
    const run = runs.get(attempt) ?? ended.get(keyOfRun(name, attempt.runStamp));
    if (run === undefined) runs.deleteOutput(attempt);
    else runs.storeAttempt(run, attempt);
  }
  // The attempts of these runs have expired in the meantime.
  for (const run of ended.values()) if (runs.get(run) === undefined) runs.history.add(run);
  return true;
}

/** Called when a deletion can no longer be undone. */
export function forgetRunsOfJob(ledger: Ledger, name: JobName, jobId: string): void {
  if (ledger.overlay.table('jobsForUndo').get(name)?.jobId === jobId) forgetKeptRuns(ledger, name);
}

/** Returns the number of deleted records. */
function forgetKeptRuns({ overlay, runs, changes }: Ledger, name: JobName): number {
  const kept = overlay.table('jobsForUndo').get(name);
  if (kept === undefined) return 0;
  const prefix = prefixOf(name);
  overlay.table('jobsForUndo').delete(name);
  changes.forgetKept(name);
  forgetSteps({ overlay }, kept.jobId);
  take(overlay.table('historyForUndo'), prefix);
  take(overlay.table('daysForUndo'), prefix);
  const attempts = take(overlay.table('attemptsForUndo'), prefix);
  for (const attempt of attempts.values()) runs.deleteOutput(attempt);
  return 1 + attempts.size + take(overlay.table('runsForUndo'), prefix).size;
}

/** Deletes kept attempts that are older than their job's `retention.age` at `nowMs`. Without a time, space is short. */
export function applyDropKeptRuns(ledger: Ledger, { nowMs }: { readonly nowMs?: WallMs }): CommandResult {
  const { overlay, runs } = ledger;
  let left: number = limits.attemptsPerPrune;
  if (nowMs === undefined) {
    overlay.table('jobsForUndo').visit('', (name) => {
      left -= forgetKeptRuns(ledger, jobName(name));
      return left > 0;
    });
    return DONE;
  }
  const [expiries, attempts] = [overlay.table('expiriesForUndo'), overlay.table('attemptsForUndo')];
  expiries.visit('', (key, attemptKey) => {
    if (key >= timeKey(nowMs)) return false;
    expiries.delete(key);
    const attempt = attempts.get(attemptKey);
    if (attempt !== undefined) {
      attempts.delete(attemptKey);
      runs.deleteOutput(attempt);
    }
    left -= 1;
    return left > 0;
  });
  return DONE;
}

const prefixOf = (name: JobName): string => `${name}\0`;

function copy<Value>(from: OverlayTable<Value>, to: OverlayTable<Value>, prefix: string): void {
  from.visit(prefix, (key, value) => {
    to.put(key, value);
    return true;
  });
}

function take<Value>(table: OverlayTable<Value>, prefix: string): ReadonlyMap<string, Value> {
  const found = new Map<string, Value>();
  table.visit(prefix, (key, value) => found.set(key, value).size > 0);
  for (const key of found.keys()) table.delete(key);
  return found;
}
