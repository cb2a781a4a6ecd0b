import { executionId } from '../../../common/units.ts';
import { stopExecution } from '../../jobs/apply-job.ts';
import type { Change } from '../../machine/changes.ts';
import { type CommandResult, DONE, refused } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { recordDroppedWork } from '../absences/absences.ts';
import type { Stop, StopRun } from '../command-fields.ts';
import { settleRun } from '../entrance/enter-run.ts';
import { because } from '../reasons/reasons.ts';
import { isRunningAgain, withStop } from '../results/run-results.ts';
import {
  dropIfWaiting,
  dropWaiting,
  dropWork,
  markRetryCancelled,
  nextAttemptOf,
  waitingWorkOf,
  withMissed,
} from '../waiting/drop-work.ts';

/**
 * Stops an execution at a client's request. If it has already ended, its pending retry is dropped, which ends the run.
 * Repeating the request has no further effect.
 */
export function applyStop(ledger: Ledger, command: Stop, out: Change[]): CommandResult {
  const { job, stamp, node } = command;
  const record = ledger.runs.execution(job, stamp, node);
  if (record === undefined && ledger.job(job) === undefined) return refused('job_not_found', `there is no job ${job}`);
  const id = executionId(stamp, node);
  if (record === undefined) return refused('execution_not_found', `job ${job} has no attempt ${id}`);
  if (record.state.result === 'running') {
    stopExecution(ledger, record, 'request', out);
    return DONE;
  }
  const next = nextAttemptOf(ledger, record);
  if (isRunningAgain(record)) {
    stopExecution(ledger, record, 'request', out);
    if (next === null) return DONE;
  }
  if (next === null) return refused('execution_ended', `attempt ${id} has ended, and nothing follows it`);
  if (!isRunningAgain(record)) markRetryCancelled(ledger, record, 'request');
  ledger.runs.change(record, (run) => withStop(run, 'request'));
  // The dispatcher needs this too, because other executions of the job may have waited for the capacity of the retry.
  out.push({ type: 'executionStopping', id, job, runStamp: record.runStamp, reason: 'request' });
  dropWork(ledger, next, null, command.nowNs, out);
  settleRun(ledger, next, command.nowNs, out);
  return DONE;
}

/**
 * Stops a run on all nodes, at a client's request. On nodes where it hasn't started, it won't start. If it hasn't
 * started on any node, it is recorded as skipped.
 */
export function applyStopRun(ledger: Ledger, { job, runStamp, nowNs }: StopRun, out: Change[]): CommandResult {
  if (ledger.job(job) === undefined) return refused('job_not_found', `there is no job ${job}`);
  const run = ledger.runs.open({ job, runStamp });
  if (run === undefined) return refused('execution_ended', 'the run has already ended');
  const executions = ledger.runs.executionsOf(run);
  const waiting = waitingWorkOf(ledger, job, runStamp);
  const [first] = waiting;
  if (first !== undefined) {
    if (dropIfWaiting(ledger, run, waiting))
      recordDroppedWork(ledger, first, because('run_stopped', ledger.requester), nowNs, out);
    else dropWaiting(ledger, withMissed(withStop(run, 'request'), waiting), waiting);
    settleRun(ledger, run, nowNs, out);
  }
  // Those that have ended and are not retried are refused, which has no effect.
  for (const { stamp, node } of executions) applyStop(ledger, { job, stamp, node, nowNs }, out);
  return DONE;
}
