import { stamp, type WallMs, wallNsOf } from '../../common/units.ts';
import { addDelivery, deliveryOf, stateOfWork } from '../inbound/deliveries.ts';
import { resumePings } from '../inbound/due-pings.ts';
import type { Change } from '../machine/changes.ts';
import { type Ledger, raiseHighWater } from '../machine/ledger.ts';
import { recordPastTroubles } from '../problems/past-troubles.ts';
import { passOn } from '../runs/chains/apply-after.ts';
import { enterRun } from '../runs/entrance/enter-run.ts';
import { forDueTime } from '../runs/launch/purposes.ts';
import { findNotDone } from '../runs/not-done/not-done-reads.ts';
import { resumeHeldRuns } from '../runs/not-done/resume-held-runs.ts';
import type { BackedUpWork } from '../runs/not-done/saved-records.ts';
import { restoreWork } from '../runs/not-done/saved-work.ts';
import { because } from '../runs/reasons/reasons.ts';
import { recordDecision } from '../runs/verdict/decisions.ts';
import type { BackedUpDelivery, RestoreGap } from './records.ts';

/* Restores what a job still has to do. None of it starts by itself, because the original cluster may have done it. */

export function importWork(ledger: Ledger, work: BackedUpWork, nowMs: WallMs, out: Change[]): void {
  const replacedMs = work.isFirst ? ledger.job(work.job)?.notDone?.latestMs : undefined;
  restoreWork(ledger, work, nowMs, out);
  if (work.held !== undefined) resumeHeldRuns(ledger, work.job, work.held, nowMs, out);
  // The list of the backup replaces the job's own, whose work must not seem done afterwards.
  if (replacedMs !== undefined && replacedMs > (ledger.job(work.job)?.notDone?.latestMs ?? 0))
    recordDecision(ledger, work.job, 'dismissed', { forMs: replacedMs });
  const job = ledger.job(work.job);
  if (job !== undefined && work.pings !== undefined) resumePings(ledger, job, work.pings, out);
  if (job?.perNode === true && work.nodes !== undefined) {
    // The job has no runs of its own that could show its error.
    ledger.nodeRows.review(job.name, nowMs);
    if (job.failure !== null) recordPastTroubles(ledger, job, nowMs, []);
  }
  if (job === undefined || !work.isFirst || work.health === undefined) return;
  const restored = ledger.changeProgress(job, work.health);
  if (restored.status !== job.status) recordPastTroubles(ledger, restored, nowMs, []);
}

export function importDelivery(ledger: Ledger, { job, delivery, body }: BackedUpDelivery): void {
  const { id, keys, work, runStamp } = delivery;
  const isKnown = deliveryOf(ledger, job, { params: {}, delivery: id }) !== undefined;
  if (ledger.job(job) === undefined || isKnown) return;
  addDelivery(ledger, job, { id, keys, work, runStamp, state: stateOfWork(ledger, job, delivery) }, body);
}

/** Called when all jobs are restored, so that the children of work that may have run are listed too. */
export function importGap(ledger: Ledger, { job: name, open, due }: RestoreGap, nowMs: WallMs, out: Change[]): void {
  for (const work of open) {
    const job = ledger.job(name);
    const listed = job && findNotDone(ledger.runs.reads, job, work);
    if (job === undefined || listed === undefined) continue;
    passOn(ledger, job, { purpose: listed.purpose, outcome: 'absent', runStamp: stamp(0n), endedAtMs: nowMs }, out);
  }
  const job = ledger.job(name);
  if (job === undefined || due === null) return;
  const { nextMs, ...times } = due;
  ledger.changeProgress(job, { highWaterMs: raiseHighWater(job, times.toMs) });
  const origin = {
    type: 'past_due_times',
    due: times,
    nextMs,
    reason: because('rolled_back'),
    isSkipped: false,
  } as const;
  const purpose = forDueTime(times.toMs, nextMs);
  const run = { job: name, cause: 'schedule', purpose, scheduledAtMs: times.toMs, nowNs: wallNsOf(nowMs) } as const;
  enterRun(ledger, { origin, run }, out);
}
