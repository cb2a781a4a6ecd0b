import { attemptIdOf, type WallNs } from '../../../common/units.ts';
import { requestStop } from '../../jobs/apply-job.ts';
import type { Change } from '../../machine/changes.ts';
import { type CommandResult, DONE, refused } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { recordDroppedWork } from '../absences/absences.ts';
import type { Stop, StopRun } from '../command-fields.ts';
import { settleRun } from '../entrance/enter-run.ts';
import { isFirstAttempt } from '../launch/launch-rules.ts';
import { wakeRun } from '../planned/sleeping-retries.ts';
import { because } from '../reasons/reasons.ts';
import type { AttemptRecord, Run, UnplacedWork } from '../records.ts';
import { isStoppable, withStop } from '../results/run-results.ts';
import {
  dropIfWaiting,
  dropWaiting,
  dropWork,
  markRetryCancelled,
  nextAttemptOf,
  withMissed,
} from '../waiting/drop-work.ts';

/**
 * Stops an attempt at a client's request. If it has already ended, its pending retry is dropped, which ends the run.
 * Repeating the request has no further effect.
 */
export function applyStop(ledger: Ledger, command: Stop, out: Change[]): CommandResult {
  const { job, stamp, node } = command;
  const record = ledger.runs.attempt(job, stamp, node);
  if (record === undefined && ledger.job(job) === undefined) return refused('job_not_found', `there is no job ${job}`);
  const id = attemptIdOf(stamp, node);
  if (record === undefined) return refused('execution_not_found', `job ${job} has no attempt ${id}`);
  const next = record.state.result === 'running' ? null : nextAttemptOf(ledger, record);
  const isStopped = stopAttempt(ledger, record, next, command.nowNs, out);
  return isStopped ? DONE : refused('execution_ended', `attempt ${id} has ended, and nothing follows it`);
}

/** `next`: the retry that waits. Returns false if there is nothing to stop. */
function stopAttempt(
  ledger: Ledger,
  record: AttemptRecord,
  next: UnplacedWork | null,
  nowNs: WallNs,
  out: Change[],
): boolean {
  const { job, stamp, node, runStamp } = record;
  const isRunning = isStoppable(record);
  if (isRunning) requestStop(ledger, record, 'request', out);
  if (next === null) return isRunning;
  if (!isRunning) markRetryCancelled(ledger, record, 'request');
  // The dispatcher needs this too, because other attempts of the job may have waited for the capacity of the retry.
  out.push({ type: 'attemptStopping', id: attemptIdOf(stamp, node), job, runStamp, reason: 'request' });
  dropRetry(ledger, next, nowNs, out);
  return true;
}

function dropRetry(ledger: Ledger, retry: UnplacedWork, nowNs: WallNs, out: Change[]): void {
  ledger.runs.change(retry, (run) => withStop(run, 'request'));
  dropWork(ledger, retry, null, nowNs, out);
  settleRun(ledger, retry, nowNs, out);
}

/**
 * Stops a run on all nodes, at a client's request. On nodes where it hasn't started, it won't start. If it hasn't
 * started on any node, it is recorded as skipped.
 */
export function applyStopRun(ledger: Ledger, { job, runStamp, nowNs }: StopRun, out: Change[]): CommandResult {
  if (ledger.job(job) === undefined) return refused('job_not_found', `there is no job ${job}`);
  const run = wakeRun(ledger, { job, runStamp });
  if (run === undefined) return refused('execution_ended', 'the run has already ended');
  stopRun(
    ledger,
    run,
    ledger.workOf(job).filter((work) => work.runStamp === runStamp),
    nowNs,
    out,
  );
  return DONE;
}

/** `work`: all waiting attempts of the run. */
export function stopRun(ledger: Ledger, run: Run, work: readonly UnplacedWork[], nowNs: WallNs, out: Change[]): void {
  const attempts = ledger.runs.attemptsOfRun(run);
  const waiting = work.filter(({ reason }) => isFirstAttempt(reason));
  const [first] = waiting;
  if (first !== undefined) {
    if (dropIfWaiting(ledger, run, waiting))
      recordDroppedWork(ledger, first, because('run_stopped', ledger.requester), nowNs, out);
    else dropWaiting(ledger, withMissed(withStop(run, 'request'), waiting), waiting);
    settleRun(ledger, run, nowNs, out);
  }
  const retries = new Map(work.map((one) => [one.repeats, one]));
  for (const { job, stamp, node } of attempts) {
    const record = ledger.runs.attempt(job, stamp, node);
    if (record !== undefined) stopAttempt(ledger, record, retries.get(attemptIdOf(stamp, node)) ?? null, nowNs, out);
  }
  // The attempt that a retry repeats may no longer be stored.
  for (const retry of work) if (ledger.work(retry.job, retry.stamp) !== undefined) dropRetry(ledger, retry, nowNs, out);
}
