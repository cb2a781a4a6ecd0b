import {
  type JobName,
  stamp,
  type WallMs,
  type WallNs,
  wallMs,
  wallMsOf,
  wallMsOfInstant,
} from '../../common/units.ts';
import { releaseDeliveries } from '../inbound/release-deliveries.ts';
import { putAndNotify } from '../jobs/apply-job.ts';
import type { Change } from '../machine/changes.ts';
import { type CommandResult, DONE, refused } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { beginRerun } from '../reruns/apply-rerun.ts';
import type { PlannedStep } from '../reruns/records.ts';
import { passOn } from '../runs/chains/apply-after.ts';
import { settleRun } from '../runs/entrance/enter-run.ts';
import { releaseAfterPause } from '../runs/entrance/release.ts';
import { forDueTime } from '../runs/launch/purposes.ts';
import { releasePlansOfPause } from '../runs/planned/plan-holds.ts';
import { because } from '../runs/reasons/reasons.ts';
import type { WorkRef } from '../runs/records.ts';
import { scheduleLimits } from '../schedules/limits.ts';
import { forgetEndedPauses, keepLaterRun } from './earlier-runs.ts';
import { NO_NOTE, type PausedJob, type SchedulePause } from './records.ts';
import { cancelRunAfterPause, workAfterPause } from './run-after-pause.ts';
import { skipWaitingRuns } from './waiting-runs.ts';

export const limits = {
  /** Maximum number of schedule pauses. All of them are checked before each run. */
  schedulePauses: 100,
} as const;

export function applyPauseSchedules(ledger: Ledger, pause: SchedulePause, out: Change[]): CommandResult {
  if (ledger.pauses.all.length >= limits.schedulePauses)
    return refused('limit_reached', `there are already ${limits.schedulePauses} pauses: end one of them first`);
  ledger.pauses.put(pause);
  out.push({ type: 'pauseChanged', how: 'began', pause });
  return DONE;
}

export function applyResumeSchedules(
  ledger: Ledger,
  { id, nowNs, jobs }: { readonly id: string; readonly nowNs: WallNs; readonly jobs: number },
  out: Change[],
): CommandResult {
  const stored = ledger.pauses.get(id);
  if (stored === undefined) return refused('pause_not_found', `there is no pause ${id}`);
  const pause: SchedulePause = { ...stored, untilMs: wallMs(Math.min(stored.untilMs, wallMsOf(nowNs))), isEnded: true };
  if (!stored.isEnded) {
    ledger.pauses.put(pause);
    out.push({ type: 'pauseChanged', how: 'ended', pause });
    releasePlansOfPause(ledger, pause);
  }
  if (jobs === 0) return DONE;
  const steps: PlannedStep[] = [];
  const resumed = ledger.pauses.pausedJobs(pause, jobs);
  for (const { job: name } of resumed) {
    const job = ledger.job(name);
    if (job !== undefined)
      for (const run of skipWaitingRuns(ledger, job, pause, nowNs, out)) settleRun(ledger, run, nowNs, out);
    // The record is read again, because skipping the waiting runs may have changed it.
    const paused = ledger.pauses.pausedJob(pause, name);
    const step = paused === undefined ? null : resumeJob(ledger, pause, name, paused, nowNs, out);
    if (step !== null) steps.push(step);
    ledger.reruns.jobChanged(name, nowNs);
  }
  if (steps.length > 0) {
    const { by: who, selector, fromMs, untilMs: toMs } = pause;
    const request = { fromMs, toMs, causes: ['skipped'], selector, skipsRecovered: false } as const;
    beginRerun(ledger, { kind: 'pause', plan: id, who, request, atOnce: steps.length }, steps, nowNs, out);
  }
  // The run that makes up for the due times comes first, because deliveries can wait for it.
  for (const { job } of resumed) releaseDeliveries(ledger, job, nowNs, out);
  for (const { job } of resumed) releaseAfterPause(ledger, job, out);
  if (ledger.pauses.pausedJobs(pause, 1).length === 0) ledger.pauses.delete(pause);
  return DONE;
}

/** Returns the run of a job after a pause, or null if there is none. */
function resumeJob(
  ledger: Ledger,
  pause: SchedulePause,
  name: JobName,
  paused: PausedJob,
  nowNs: WallNs,
  out: Change[],
): PlannedStep | null {
  const job = ledger.job(name);
  const nowMs = wallMsOf(nowNs);
  if (job !== undefined && paused.isOwed && isAboutToStart(wallMsOfInstant(job.next), pause, nowMs)) return null;
  ledger.pauses.deletePausedJob(pause, name);
  if (job === undefined || !paused.isOwed) return null;
  const [other] = ledger.pauses.covering(job, nowMs);
  if (other !== undefined) {
    const before = ledger.pauses.pausedJob(other, name);
    // The job waits until the other pause ends, too. It then runs once, for the latest due time that it has skipped
    // during one of the pauses.
    const latest = keepLaterRun(ledger, job, before, paused, out);
    ledger.pauses.putPausedJob(other, name, { ...latest, note: before?.note ?? NO_NOTE, isOwed: true });
    return null;
  }
  forgetEndedPauses(ledger, job, nowMs, workAfterPause(paused), out);
  const { dueMs: scheduledAtMs, follows, purpose = forDueTime(scheduledAtMs) } = paused;
  const step = { job: name, scheduledAtMs, cause: 'skipped', after: [], purpose } as const;
  return follows === undefined ? step : { ...step, follows };
}

/**
 * Whether a scheduled launch after the end of the pause is about to be committed. In this case, the job must not run a
 * second time because of the pause. If the launch isn't committed in time, the job resumes like all other jobs.
 */
const isAboutToStart = (nextMs: WallMs, { untilMs }: SchedulePause, nowMs: WallMs): boolean =>
  nextMs >= untilMs && nextMs <= nowMs && nextMs > nowMs - scheduleLimits.catchupWindowMs;

/** Skips the run that waits for the end of a pause, if it is for this work. */
export function skipRunAfterPause(
  ledger: Ledger,
  name: JobName,
  work: WorkRef,
  nowMs: WallMs,
  out: Change[],
): CommandResult {
  const stored = ledger.job(name);
  if (stored === undefined) return refused('job_not_found', `there is no job ${name}`);
  const skipped = cancelRunAfterPause(ledger, name, work);
  if (skipped === undefined)
    return refused('no_run_after_pause', `the pause has just ended, or ${name} was due again: check its runs`);
  // The user may have done the work in another way, so a rerun of the skipped runs must leave it out.
  const range = { firstMs: skipped.dueMs, lastMs: skipped.dueMs, count: 1 };
  ledger.runs.history.markSettled(name, range, because('skipped_by_user'));
  // As after a dismissal, the children are listed, so that the user can start them for this cycle.
  const purpose = skipped.purpose ?? forDueTime(skipped.dueMs);
  passOn(ledger, stored, { purpose, outcome: 'absent', runStamp: stamp(0n), endedAtMs: nowMs }, out);
  putAndNotify(ledger, ledger.job(name) ?? stored, 'updated', out);
  return DONE;
}
