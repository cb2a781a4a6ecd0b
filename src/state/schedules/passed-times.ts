import { type JobName, type WallMs, wallMs, wallMsOfInstant, wallNsOf } from '../../common/units.ts';
import { parseRfc3339 } from '../../encoding/calendar.ts';
import { putAndNotify } from '../jobs/apply-job.ts';
import { matchedInstances } from '../jobs/instances/instance-reads.ts';
import { launchesFixedTimes } from '../jobs/job-schedule.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import { enterRun } from '../runs/entrance/enter-run.ts';
import { applyLaunch } from '../runs/launch/apply-launch.ts';
import { currentGapMs, forDueTime } from '../runs/launch/purposes.ts';
import { because } from '../runs/reasons/reasons.ts';
import { findPeriodReason } from '../runs/timing/period.ts';
import { lateLaunches, withDefaultWindow } from './catchup.ts';
import type { EditEffects } from './edit-effects.ts';

/* A schedule only applies from the moment at which it is saved. These are the exceptions, which would lose or repeat work. */

/** Called after the edit has been stored. */
export function applyEditEffects(
  ledger: Ledger,
  name: JobName,
  effects: EditEffects,
  nowMs: WallMs,
  out: Change[],
): void {
  const instances = ledger.job(name)?.perNode === true ? matchedInstances(ledger.reads, name) : [];
  for (const job of [name, ...instances].flatMap((one) => ledger.job(one) ?? [])) {
    if (effects.repeatedMs > 0) putAndNotify(ledger, { ...job, movedUntilMs: effects.repeatedMs }, 'updated', out);
    else if (launchesFixedTimes(job)) listPassedTime(ledger, job, effects.droppedMs, nowMs, out);
  }
}

/** Called when a job has got a new schedule. If that is a single time in the past, its run starts at once, or is listed. */
export function runForPassedTime(ledger: Ledger, name: JobName, nowMs: WallMs, out: Change[]): void {
  const job = ledger.job(name);
  const parsed = job?.schedule.startsWith('@at ') ? parseRfc3339(job.schedule.slice('@at '.length)) : null;
  if (job === undefined || parsed?.ok !== true || !launchesFixedTimes(job)) return;
  const atMs = wallMsOfInstant(parsed.instant);
  if (atMs > nowMs || atMs <= job.highWaterMs || findPeriodReason(job, atMs) !== null) return;
  const { windowMs } = lateLaunches(withDefaultWindow(job.catchup, job, ledger.timezone, Number.POSITIVE_INFINITY));
  if (nowMs - atMs > windowMs) {
    listPassedTime(ledger, job, atMs, nowMs, out);
    return;
  }
  // As with `@after`, the run is due now, because no server has delayed it.
  const scheduledAtMs = wallMs(nowMs + 1);
  const launch = {
    name,
    scheduleRevision: job.scheduleRevision,
    scheduledAtMs,
    targets: [],
    next: null,
    awaitsNode: true as const,
  };
  applyLaunch(ledger, { nowNs: wallNsOf(scheduledAtMs), items: [launch] }, out);
}

function listPassedTime(ledger: Ledger, job: JobRecord, atMs: WallMs, nowMs: WallMs, out: Change[]): void {
  if (atMs <= job.highWaterMs) return;
  const nextMs = atMs + currentGapMs(ledger.changeProgress(job, { highWaterMs: atMs }));
  const due = { fromMs: atMs, toMs: atMs, count: 1 };
  const origin = { type: 'past_due_times', due, nextMs, reason: because('time_passed'), isSkipped: false } as const;
  const purpose = forDueTime(atMs, nextMs);
  const run = { job: job.name, cause: 'schedule', purpose, scheduledAtMs: atMs, nowNs: wallNsOf(nowMs) } as const;
  enterRun(ledger, { origin, run }, out);
}
