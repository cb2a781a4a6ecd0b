import { type JobName, type WallMs, wallMs, wallMsOf } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import { type CommandResult, DONE, refused } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { settleRun } from '../entrance/enter-run.ts';
import { forPlan, isSameWork } from '../launch/purposes.ts';
import { because } from '../reasons/reasons.ts';
import type { PlannedRunRef, Run, UnplacedWork } from '../records.ts';
import { withStop } from '../results/run-results.ts';
import { settle } from '../unrepeated/settle-work.ts';
import { findUnrepeated } from '../unrepeated/unrepeated-reads.ts';
import { dropWork, markRetryCancelled, repeatedBy } from '../waiting/drop-work.ts';
import { findPlan, hasJob, type PlannedRecord, withoutStart } from './plan-ledger.ts';
import { reopenSleeper } from './plan-queue.ts';

export function applyCancelPlannedRun(ledger: Ledger, ref: PlannedRunRef, out: Change[]): CommandResult {
  const { plans } = ledger.runs;
  // The run may have been put off since the client read it.
  const run = plans.findDue(ref) ?? findPlan(plans.reads, ref.job, ref.id);
  if (run === undefined) return refused('planned_run_not_found', '');
  return cancelPlan(ledger, run, out) ? DONE : refused('planned_run_started', '');
}

/** Cancels those of the runs that can still be cancelled. */
export function applyCancelPlannedRuns(
  ledger: Ledger,
  { job, ids }: { readonly job: JobName; readonly ids: readonly string[] },
  out: Change[],
): CommandResult {
  for (const id of ids) {
    const run = findPlan(ledger.runs.reads, job, id);
    if (run !== undefined) cancelPlan(ledger, run, out);
  }
  return DONE;
}

/** Makes sure that no further attempt starts, not even through a rerun. Returns false if one is running or has succeeded. */
export function cancelPlan(ledger: Ledger, run: PlannedRecord, out: Change[]): boolean {
  if (run.reason?.code === 'cancelled') return true;
  const job = hasJob(ledger.runs.reads, run) ? ledger.job(run.job) : undefined;
  const isOnlyPlanned =
    run.result === null && (run.runStamp === 0n || (run.plan.retry !== undefined && job === undefined));
  if (isOnlyPlanned) {
    ledger.runs.plans.take(run);
    // The command has no time. The key must not expire before the run would have been due.
    const atMs = wallMs(Math.max(run.scheduledAtMs, wallMsOf(ledger.lastStampNs)));
    ledger.runs.plans.addEnded(withoutStart(run, because('cancelled', ledger.requester), atMs));
    return true;
  }
  if (job === undefined || run.result === 'succeeded') return false;
  if (run.plan.retry !== undefined) {
    ledger.runs.plans.take(run);
    reopenSleeper(ledger, job, run, out);
  }
  const open = openRunsFor(ledger, job, run);
  const waiting = waitingAttemptsOf(ledger, job.name, open);
  if (waiting.length < open.reduce((sum, { pending }) => sum + pending, 0)) return false;
  for (const work of waiting) dropAttempt(ledger, work, out);
  markCancelled(ledger, run);
  return true;
}

/** Returns the run itself while it is open, or else the runs of a rerun that repeat it. */
function openRunsFor(ledger: Ledger, job: JobRecord, run: PlannedRecord): readonly Run[] {
  const own = ledger.runs.open(run);
  if (own !== undefined) return [own];
  // The retries of a step go on after its rerun was stopped.
  if (ledger.reruns.all('rerun').every(({ endedAtMs }) => endedAtMs !== null)) return [];
  const work = forPlan(run.scheduledAtMs, run.plan);
  return ledger.runs.openRunsOf(job).filter(({ purpose }) => purpose !== undefined && isSameWork(purpose, work));
}

function waitingAttemptsOf(ledger: Ledger, job: JobName, runs: readonly Run[]): readonly UnplacedWork[] {
  const waiting: UnplacedWork[] = [];
  if (runs.length === 0) return waiting;
  ledger.visitWork(job, (work) => {
    if (runs.some(({ runStamp }) => runStamp === work.runStamp)) waiting.push(work);
    return true;
  });
  return waiting;
}

function dropAttempt(ledger: Ledger, work: UnplacedWork, out: Change[]): void {
  const { lastStampNs: nowNs, requester } = ledger;
  const failed = repeatedBy(ledger, work);
  if (failed !== undefined) markRetryCancelled(ledger, failed, 'request');
  ledger.runs.change(work, (run) => ({ ...withStop(run, 'request'), reason: because('cancelled', requester) }));
  dropWork(ledger, work, null, nowNs, out);
  out.push({ type: 'workSetAside', stamp: work.stamp });
  settleRun(ledger, work, nowNs, out);
}

/** A run that has failed is listed as not done, so a rerun would start it again. */
function markCancelled(ledger: Ledger, { job: name, scheduledAtMs, plan }: PlannedRecord): void {
  const { plans, reads } = ledger.runs;
  const job = ledger.job(name);
  const listed = job && findUnrepeated(reads, job, forPlan(scheduledAtMs, plan));
  if (listed !== undefined) settle(ledger, name, [listed], because('dismissed', ledger.requester));
  releaseFailure(ledger, name, scheduledAtMs);
  const ended = findPlan(reads, name, plan.id);
  if (ended === undefined) return;
  plans.take(ended);
  const settled = { ...ended.plan, settledMs: wallMsOf(ledger.lastStampNs) };
  plans.setApart({ ...ended, plan: settled, reason: because('cancelled', ledger.requester) });
}

/**
 * If the reminder for 10:00 has failed, a success of the one for 9:00 normally leaves the job failing. But once the
 * failed reminder is cancelled, nobody will repeat it. So the next success of any run ends the failure.
 */
function releaseFailure(ledger: Ledger, name: JobName, cancelledMs: WallMs): void {
  const job = ledger.job(name);
  if (job?.failure?.forMs === cancelledMs)
    ledger.changeProgress(job, { failure: { ...job.failure, forMs: wallMs(0) } });
}
