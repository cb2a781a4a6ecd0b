import { attemptIdOf, type JobName, nodeOf, type Stamp, stampOf, type WallNs } from '../../../common/units.ts';
import { stopRequester } from '../../jobs/apply-job.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { recordAbsence, recordDroppedWork, skippedAt } from '../absences/absences.ts';
import { plainStates } from '../attempts/attempt-state.ts';
import { isFirstAttempt } from '../launch/launch-rules.ts';
import { noteNodeResult } from '../node-rows/node-results.ts';
import { because, type Reason } from '../reasons/reasons.ts';
import type { AttemptRecord, Run, StopReason, UnplacedWork } from '../records.ts';
import { countNode } from '../results/run-results.ts';
import { failuresToStop } from './rollout-sizes.ts';

/* Removes attempts that are waiting. This may end their run, so the caller must then pass it to `settleRun`. */

/**
 * Drops a waiting attempt. If `reason` is null, nothing is recorded. If it was a retry, the previous attempt is now the
 * last one on its node. A dropped first attempt doesn't count.
 */
export function dropWork(
  ledger: Ledger,
  work: UnplacedWork,
  reason: Reason | null,
  nowNs: WallNs,
  out: Change[],
): void {
  ledger.deleteWork(work);
  // A part that catches up was recorded and listed when its first run ended.
  if (reason !== null && work.isCatchUp !== true) recordDroppedWork(ledger, work, reason, nowNs, out);
  const run = ledger.runs.open(work);
  if (run === undefined) return;
  if (isFirstAttempt(work.reason)) {
    ledger.runs.put({ ...run, pending: run.pending - 1 });
    return;
  }
  const state = work.reason === 'rerun' ? plainStates.lost : plainStates.failed;
  const last = repeatedBy(ledger, work);
  if (last !== undefined) noteNodeResult(ledger, run, last);
  nodeEnded(ledger, run, last ?? { state, stop: null, attempt: 1 }, out);
}

/** The attempt itself has failed without a stop. */
export function markRetryCancelled(ledger: Ledger, attempt: AttemptRecord, stop: StopReason): void {
  const by = stop === 'request' ? stopRequester(ledger) : {};
  ledger.runs.putAttempt({ ...attempt, ...by });
}

/** Returns the attempt that the work repeats. Undefined for first attempts, and if retention has deleted it. */
export const repeatedBy = (
  { runs }: Ledger,
  { job, repeats }: Pick<UnplacedWork, 'job' | 'repeats'>,
): AttemptRecord | undefined =>
  repeats === undefined ? undefined : runs.attempt(job, stampOf(repeats), nodeOf(repeats));

/** Returns the waiting attempt that repeats this one. */
export function nextAttemptOf(ledger: Ledger, ended: AttemptRecord): UnplacedWork | null {
  const id = attemptIdOf(ended.stamp, ended.node);
  let next: UnplacedWork | null = null;
  ledger.visitWork(ended.job, (work) => {
    if (work.repeats === id) next = work;
    return next === null;
  });
  return next;
}

/** Updates a run after its last attempt on a node has ended. If too many nodes have failed, stops the rollout. */
export function nodeEnded(ledger: Ledger, before: Run, last: Parameters<typeof countNode>[1], out: Change[]): void {
  const run = countNode(before, last);
  const { failed } = run;
  ledger.runs.put(run);
  const rollout = failed > before.failed ? (ledger.job(run.job)?.rollout ?? null) : null;
  if (rollout !== null && failed >= failuresToStop(rollout, run))
    leaveOutNodes(ledger, run, (nodes) => because('rollout_stopped', failed, nodes), out);
}

/**
 * Cancels the start of a run on all nodes on which it hasn't started, and records the reason. These nodes count as failed,
 * because the run must not succeed without them, even if a node that was lost reports a success.
 */
export function leaveOutNodes(ledger: Ledger, run: Run, reasonOf: (nodes: number) => Reason, out: Change[]): void {
  const remaining = waitingWorkOf(ledger, run.job, run.runStamp);
  if (remaining.length === 0) return;
  for (const work of remaining) ledger.deleteWork(work);
  const reason = reasonOf(remaining.length);
  const failedNodes = remaining.flatMap(({ node }) => node ?? []);
  ledger.runs.put({
    ...run,
    pending: run.pending - remaining.length,
    failed: run.failed + remaining.length,
    reason,
    failedNodes,
  });
  recordAbsence(ledger, { ...skippedAt(run.job, run.scheduledAtMs, reason), isDue: false }, out);
}

/**
 * Removes the work of a run that hasn't started on any node. Returns false if the run has started.
 */
export function dropIfWaiting(
  ledger: Ledger,
  run: Run,
  waiting: readonly UnplacedWork[] = waitingWorkOf(ledger, run.job, run.runStamp),
): boolean {
  return !hasStarted(ledger, run, waiting) && dropWaiting(ledger, run, waiting);
}

/** Whether a run has started on at least one node. */
export const hasStarted = (
  ledger: Ledger,
  run: Run,
  waiting: readonly UnplacedWork[] = waitingWorkOf(ledger, run.job, run.runStamp),
): boolean => run.succeeded + run.failed > 0 || waiting.length < run.pending;

/**
 * Removes the work of a run for all nodes on which it hasn't started. Returns false if there are no such nodes.
 */
export function dropWaiting(
  ledger: Ledger,
  run: Run,
  waiting: readonly UnplacedWork[] = waitingWorkOf(ledger, run.job, run.runStamp),
): boolean {
  for (const each of waiting) ledger.deleteWork(each);
  ledger.runs.put({ ...run, pending: run.pending - waiting.length });
  return waiting.length > 0;
}

/** Returns the first attempts of a job that are waiting, or only those of one run. */
export function waitingWorkOf(ledger: Ledger, job: JobName, runStamp?: Stamp): readonly UnplacedWork[] {
  const waiting: UnplacedWork[] = [];
  ledger.visitWork(job, (work) => {
    if ((runStamp === undefined || work.runStamp === runStamp) && isFirstAttempt(work.reason)) waiting.push(work);
    return true;
  });
  return waiting;
}

/** The nodes that a stop leaves out still owe their parts, unlike those that have succeeded. */
export function withMissed(run: Run, waiting: readonly UnplacedWork[]): Run {
  const missedNodes = [...(run.missedNodes ?? []), ...waiting.flatMap(({ node }) => node ?? [])];
  return missedNodes.length > 0 ? { ...run, missedNodes } : run;
}
