import {
  type AttemptId,
  attemptIdOf,
  type JobName,
  type Stamp,
  stampOfText,
  type WallNs,
  wallMsOf,
} from '../../../common/units.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { correctedState } from '../attempts/attempt-state.ts';
import type { FinishItem } from '../command-fields.ts';
import { runLimits } from '../limits.ts';
import { noteSuccessOfDeleted } from '../not-done/deleted-work.ts';
import { planEnded } from '../planned/plan-events.ts';
import { because } from '../reasons/reasons.ts';
import type { AttemptRecord, Run } from '../records.ts';
import {
  countLateSuccess,
  countNode,
  hasSucceeded,
  isRunResult,
  statusOfResult,
  withResult,
  withStop,
} from '../results/run-results.ts';
import { keepAttempt, keepRun } from './runs-for-undo.ts';

/** Ends a run whose job was deleted before the run had ended on all its nodes. */
export function endWithJob(ledger: Ledger, open: Run, atNs: WallNs): void {
  const hasResults = open.succeeded + open.failed > 0;
  const run = withResult(
    withStop({ ...open, reason: because(hasResults ? 'job_deleted_during_run' : 'job_deleted') }, 'request'),
    wallMsOf(atNs),
  );
  ledger.reruns.runDeleted(open, ledger.lastStampNs);
  planEnded(ledger.runs, run);
  if (hasResults) keepRun(ledger, run);
  ledger.runs.put(run);
}

/** Deletes an attempt whose job was deleted before it could start. */
export function forgetAttempt(ledger: Ledger, record: AttemptRecord, nowNs: WallNs, out: Change[]): void {
  const { job, stamp, node } = record;
  ledger.runs.deleteAttempt(record);
  const run = ledger.runs.open(record);
  if (run !== undefined && run.pending > 1) ledger.runs.put({ ...run, pending: run.pending - 1 });
  else if (run !== undefined) endWithJob(ledger, run, nowNs);
  ledger.runs.forgetDeletedAttempts(job);
  out.push({ type: 'attemptDropped', id: attemptIdOf(stamp, node), job });
}

/**
 * Records the end of an attempt whose job was deleted while it was running. The history gets the result of the run, so
 * that users can still find out how it ended.
 */
export function finishDeleted(
  ledger: Ledger,
  attempt: AttemptRecord,
  output: Uint8Array,
  nowNs: WallNs,
  out: Change[],
): void {
  const { job, stamp, node } = attempt;
  const { runs } = ledger;
  const running = runs.attempt(job, stamp, node);
  if (running !== undefined) runs.deleteAttempt(running);
  keepAttempt(ledger, attempt, output);
  const open = runs.open(attempt);
  const counted = open === undefined ? undefined : countNode(open, attempt);
  const run = counted?.pending === 0 ? withResult(counted, wallMsOf(nowNs)) : counted;
  if (run !== undefined) {
    if (run.result !== null) ledger.reruns.runDeleted({ ...run, pending: 1 }, ledger.lastStampNs);
    if (run.result !== null) planEnded(ledger.runs, run);
    if (run.result !== null) keepRun(ledger, run);
    runs.put(run);
    keepLost(ledger, run, [attempt]);
  }
  if (open !== undefined && hasSucceeded(attempt)) noteSuccessOfDeleted(ledger, open, node);
  ledger.runs.forgetDeletedAttempts(job);
  const result = run !== undefined && isRunResult(run.result) ? run.result : null;
  out.push({ type: 'attemptDropped', id: attemptIdOf(stamp, node), job, end: { attempt, output, result } });
}

const RETENTION_NS = BigInt(runLimits.outcomeDays * 86_400) * 1_000_000_000n;

/** Runs of deleted jobs that have lost attempts. Their nodes may still report a success. */
const LOST_RUNS = '\0lost\0';
const lostRunKey = (runStamp: Stamp): string => `${LOST_RUNS}${runStamp}`;

/** The record of a run can only contain attempts with its stamp, so lost ones are in the table `attempts`. */
export const lostAttemptKey = (id: AttemptId): string => `${LOST_RUNS}${id}`;

/** Called before the last attempts of a run are deleted with their job. If some were lost, the run is kept for a week. */
export function keepLost(
  ledger: Pick<Ledger, 'overlay' | 'lastStampNs'>,
  { more: _, ...run }: Run,
  last: readonly AttemptRecord[],
): void {
  const [runs, attempts] = [ledger.overlay.table('runs'), ledger.overlay.table('attempts')];
  const since = ledger.lastStampNs - RETENTION_NS;
  const lost = last.filter(({ state, stamp }) => state.type === 'lost' && stamp >= since);
  if (lost.length === 0 && runs.get(lostRunKey(run.runStamp)) === undefined) return;
  for (const table of [runs, attempts])
    table.visit(LOST_RUNS, (key, { runStamp }) => {
      if (runStamp < since) table.delete(key);
      return runStamp < since;
    });
  runs.put(lostRunKey(run.runStamp), { ...run, attempts: [] });
  for (const attempt of lost) attempts.put(lostAttemptKey(attemptIdOf(attempt.stamp, attempt.node)), attempt);
}

/** Called when another job gets this name. Late results of the deleted job must not count for it. */
export function forgetLost({ overlay }: Ledger, name: JobName): void {
  const attempts = overlay.table('attempts');
  attempts.visit(LOST_RUNS, (key, { job }) => {
    if (job === name) attempts.delete(key);
    return true;
  });
}

/**
 * Records the actual result of an attempt that was recorded as lost, and whose job was deleted. If it has succeeded,
 * this corrects the result of its run.
 */
export function correctDeletedRun(ledger: Ledger, lost: AttemptRecord, item: FinishItem, out: Change[]): void {
  const [runs, attempts] = [ledger.overlay.table('runs'), ledger.overlay.table('attempts')];
  attempts.delete(lostAttemptKey(attemptIdOf(item.stamp, item.node)));
  if (item.outcome !== 'success') return;
  // The job may have been restored, and then renamed.
  const job = ledger.currentName(lost.job);
  // A new job with the same name is independent of the deleted one. The ID of a job is the stamp of its creation.
  const createdAt = stampOfText(ledger.overlay.table('jobIds').get(job) ?? '');
  if (createdAt !== null && createdAt > lost.stamp) return;
  const { runStamp } = lost;
  const open = ledger.runs.open({ job, runStamp });
  const { shortOutput: _, compressedBytes: __, ...rest } = lost;
  const corrected = { ...rest, job, state: correctedState(lost, item), outputBytes: item.output.length };
  keepAttempt(ledger, corrected, item.output);
  if (open !== undefined) ledger.runs.put(countLateSuccess(open, lost));
  const before = open === undefined ? runs.get(lostRunKey(runStamp)) : undefined;
  if (before === undefined || before.result === null) return;
  const run = withResult({ ...countLateSuccess(before, lost), job }, before.endedAtMs);
  planEnded(ledger.runs, run);
  noteSuccessOfDeleted(ledger, run, lost.node);
  runs.put(lostRunKey(runStamp), run);
  keepRun(ledger, run);
  ledger.runs.days.takeBack({ ...before, job });
  ledger.runs.history.correct(run);
  if (!isRunResult(run.result)) return;
  const { result } = run;
  const dropped: AttemptRecord = { ...corrected, shortOutput: item.output };
  const status = statusOfResult(result);
  out.push({ type: 'launchEnded', job, runStamp, status, before: 'failed', result, isCorrection: true, dropped });
}
