import { type Stamp, type WallNs, wallMsOf, wallNsOf } from '../../common/units.ts';
import { awaitEndOfHold, holdCycle, holdDelivery, isDeliveredCycle } from '../inbound/held-deliveries.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import { isUpgradingFrom013 } from '../machine/command-levels.ts';
import type { Ledger } from '../machine/ledger.ts';
import { recordDroppedWork } from '../runs/absences/absences.ts';
import { isFirstAttempt } from '../runs/launch/launch-rules.ts';
import { forDueTime, isPart } from '../runs/launch/purposes.ts';
import { owed } from '../runs/reasons/reason-rows.ts';
import { because } from '../runs/reasons/reasons.ts';
import type { ParentEnd, Run, UnplacedWork } from '../runs/records.ts';
import { dropIfWaiting, waitingWorkOf } from '../runs/waiting/drop-work.ts';
import { activePauses, ignoresPauses } from './pause-rules.ts';
import { recordPaused } from './paused-times.ts';
import type { SchedulePause } from './records.ts';

/* What a pause means for the runs that were already waiting when it began. */

/**
 * Called when a waiting run could start. If its job is paused, removes all work of the run, records it as skipped, and
 * returns true.
 */
export function skipWaitingIfPaused(
  ledger: Ledger,
  job: JobRecord,
  run: Run,
  work: UnplacedWork,
  nowNs: WallNs,
  out: Change[],
): boolean {
  if (!isFirstAttempt(work.reason)) return false;
  const pauses = activePauses(ledger, job, wallMsOf(nowNs));
  if (pauses.length === 0) return false;
  const waiting = run.pending === 1 ? [work] : waitingWorkOf(ledger, job.name, run.runStamp);
  return skipWaiting(ledger, job, run, waiting, pauses, out);
}

/**
 * Called when a job is about to run after a pause. Skips the runs that have waited during the whole pause, for example
 * for a pool, so that the job runs only once. Returns the skipped runs. The caller must pass them to `settleRun`.
 */
export function skipWaitingRuns(
  ledger: Ledger,
  job: JobRecord,
  pause: SchedulePause,
  nowNs: WallNs,
  out: Change[],
): readonly Run[] {
  const pauses = [pause, ...activePauses(ledger, job, wallMsOf(nowNs)).filter(({ id }) => id !== pause.id)];
  const launches = new Map<Stamp, UnplacedWork[]>();
  for (const work of waitingWorkOf(ledger, job.name)) {
    const others = launches.get(work.runStamp);
    if (others === undefined) launches.set(work.runStamp, [work]);
    else others.push(work);
  }
  return [...launches].flatMap(([runStamp, waiting]) => {
    const run = ledger.runs.open({ job: job.name, runStamp });
    if (run === undefined || run.scheduledAtMs >= pause.untilMs) return [];
    return skipWaiting(ledger, job, run, waiting, pauses, out) ? [run] : [];
  });
}

/**
 * Removes the work of a run and records the run as skipped. Returns false if the run ignores pauses, or if it has
 * already started on a node: it then continues on the other nodes.
 */
function skipWaiting(
  ledger: Ledger,
  job: JobRecord,
  run: Run,
  waiting: readonly UnplacedWork[],
  pauses: readonly SchedulePause[],
  out: Change[],
): boolean {
  if (ignoresPauses(run) || isPart(run.purpose) || !dropIfWaiting(ledger, run, waiting)) return false;
  ledger.reruns.setReason(run, because('paused_again'));
  const { scheduledAtMs, runStamp, input, purpose = forDueTime(scheduledAtMs) } = run;
  const isDelivered = input?.delivery !== undefined || isDeliveredCycle(run);
  const [first] = waiting;
  if (isDelivered && first !== undefined && pauses.every(({ onResume }) => onResume === 'skip')) {
    recordDroppedWork(ledger, first, owed(because('paused', pauses[0]?.reason ?? '')), wallNsOf(ledger.nowMs), out);
    return true;
  }
  if (input?.delivery !== undefined) {
    holdDelivery(ledger, job.name, { purpose, input });
    awaitEndOfHold(ledger, job.name, pauses, out);
    return true;
  }
  if (isDeliveredCycle(run)) {
    holdCycle(ledger, job.name, { purpose, follows: run.startedBy?.parents ?? [] }, ledger.lastStampNs);
    awaitEndOfHold(ledger, job.name, pauses, out);
    return true;
  }
  const due = {
    fromMs: scheduledAtMs,
    toMs: scheduledAtMs,
    count: 1,
    runStamp,
    purpose,
  };
  recordPaused(ledger, job, run.cause === 'parent' ? { ...due, follows: parentEndsOf(ledger, run) } : due, pauses, out);
  return true;
}

/** Returns the parent runs that triggered this run, so that they can trigger it again when the pause ends. */
function parentEndsOf(ledger: Ledger, run: Run): readonly ParentEnd[] {
  if (run.ignoresPauses === undefined && isUpgradingFrom013(ledger)) return [];
  return (run.startedBy?.parents ?? []).map((parent) => ({ ...parent, endedAtMs: run.scheduledAtMs }));
}
