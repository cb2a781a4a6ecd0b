import {
  type LogIndex,
  type WallMs,
  type WallNs,
  wallMsOf,
  wallMsOfInstant,
  wallNsOf,
  ZERO_INSTANT,
} from '../../../common/units.ts';
import { hasFixedDueTimes, isDueAfterEnd } from '../../../schedule/kinds.ts';
import { hasEarlyPing, withoutEarlyPing } from '../../inbound/due-pings.ts';
import { catchupOf } from '../../inbound/grace.ts';
import { putAndNotify } from '../../jobs/apply-job.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import { type CommandResult, DONE } from '../../machine/command-results.ts';
import { type Ledger, raiseHighWater } from '../../machine/ledger.ts';
import { dropPassedRanges } from '../../schedules/apply-rewind.ts';
import { missedReason, windowOfRun, withDefaultWindow } from '../../schedules/catchup.ts';
import { isBeforeInterval } from '../../schedules/interval-after-end.ts';
import { scheduleLimits } from '../../schedules/limits.ts';
import { undoRewind } from '../../schedules/long-rewinds.ts';
import { currentSchedule } from '../../schedules/past-schedules.ts';
import { findRange } from '../../schedules/time-range.ts';
import { type Launch, type LaunchItem, type Missed, type MissedItem, rolledBackMark } from '../command-fields.ts';
import { enterRun } from '../entrance/enter-run.ts';
import { turnAway } from '../entrance/turn-away.ts';
import { because } from '../reasons/reasons.ts';
import type { LateStartCause, RunPurpose } from '../records.ts';
import { withdrawEarlySuccesses } from '../results/last-success.ts';
import { excuseWork } from '../verdict/decisions.ts';
import { countActiveRuns } from '../waiting/hold-work.ts';
import { isExclusive, isStartedLate } from './launch-rules.ts';
import { forDueTime } from './purposes.ts';

/* Leads each due time of a schedule to the entrance exactly once (guarantee P1). */

export function applyLaunch(ledger: Ledger, command: Launch, out: Change[]): CommandResult {
  for (const item of command.items) launchOne(ledger, item, command.nowNs, out);
  return DONE;
}

function launchOne(ledger: Ledger, item: LaunchItem, nowNs: WallNs, out: Change[]): void {
  const { name, scheduledAtMs } = item;
  const stored = plannedJob(ledger, item, scheduledAtMs);
  if (stored === null || scheduledAtMs <= (ledger.rollback?.untilMs ?? 0)) return;
  // Whether this launch can start is only known when it is due. Its leader will then propose it again.
  if (isExclusive(stored) && scheduledAtMs > wallMsOf(nowNs) && countActiveRuns(ledger, stored) > 0) return;
  const job = ledger.changeProgress(stored, {
    highWaterMs: raiseHighWater(stored, scheduledAtMs),
    next: item.next ?? ZERO_INSTANT,
    recordedAhead: dropPassedRanges(stored.recordedAhead, scheduledAtMs),
    skipsNext: stored.skipsNext && scheduledAtMs <= stored.movedUntilMs,
  });
  const ranEarly = findRange(stored.recordedAhead, scheduledAtMs) !== undefined;
  // A clock that jumps past this time again was probably behind, so the run wasn't early after all.
  const hasClockReturned =
    ranEarly && !item.isBehindOthers && wallMsOf(nowNs) - scheduledAtMs > scheduleLimits.punctualMs;
  if (hasClockReturned || hasEarlyPing(ledger, job, scheduledAtMs)) {
    passDueTime(ledger, job, scheduledAtMs, out);
    return;
  }
  const gapMs = item.next === null ? Number.POSITIVE_INFINITY : wallMsOfInstant(item.next) - scheduledAtMs;
  const waitedFor = isStartedLate(scheduledAtMs, nowNs) && !item.isOutsideHours ? lateLaunchCause(item) : undefined;
  const run = {
    job: name,
    cause: 'schedule',
    purpose: withGapBefore(stored, purposeOfLaunch(stored, item), item),
    scheduledAtMs,
    nowNs,
    waitedFor,
    windowMs: windowOfRun(job, ledger.timezone, gapMs),
    closing: item.closing,
    awaits: item.isOutsideHours && 'hours',
    isReleasedLate: item.isReleasedLate,
  } as const;
  const request = { origin: { type: 'schedule', launch: item, isSkipped: stored.skipsNext }, run } as const;
  if (ranEarly) {
    withdrawEarlySuccesses(ledger, job, scheduledAtMs);
    turnAway(ledger, request, because('ran_early'), out);
  } else enterRun(ledger, request, out);
  if (stored.skipsNext) putAndNotify(ledger, ledger.job(name) ?? job, 'updated', out);
}

/** The work of this due time was done before it. */
function passDueTime(ledger: Ledger, { name }: JobRecord, atMs: WallMs, out: Change[]): void {
  excuseWork(ledger, name, atMs);
  out.push({ type: 'duePassed', job: name });
}

/** Handles due times that no leader has launched in time. */
export function applyMissed(ledger: Ledger, command: Missed, out: Change[], index: LogIndex): CommandResult {
  for (const item of command.items) {
    const nowMs = command.nowMs ?? item.toMs;
    if (!undoRewind(ledger, item, nowMs, out, index)) missOne(ledger, item, wallNsOf(nowMs), out);
  }
  return DONE;
}

function missOne(ledger: Ledger, item: MissedItem, nowNs: WallNs, out: Change[]): void {
  // If a part of the range was launched in the meantime, the count is wrong, so the range is ignored. The scheduler
  // will send a new one.
  const stored = plannedJob(ledger, item, item.fromMs);
  if (stored === null) return;
  const { name, fromMs, toMs, count, next, gapsMs } = item;
  const schedule = currentSchedule(stored, ledger.timezone);
  const due = withoutEarlyPing(ledger, stored, { fromMs, toMs, count, gapsMs, schedule });
  const highWaterMs = raiseHighWater(stored, toMs);
  const job = ledger.changeProgress(stored, { highWaterMs, next: next ?? ZERO_INSTANT, skipsNext: false });
  if (due === null || findRange(stored.recordedAhead, fromMs) !== undefined) {
    passDueTime(ledger, job, toMs, out);
    return;
  }
  const nextMs = nextDueMsOf(job, item);
  const isLast = next === null;
  const catchup = withDefaultWindow(
    catchupOf(job),
    job,
    ledger.timezone,
    isLast ? Number.POSITIVE_INFINITY : nextMs - toMs,
  );
  const reason = item.reason === rolledBackMark ? because('rolled_back') : missedReason(catchup);
  const { gapBeforeMs } = withGapBefore(
    stored,
    forDueTime(fromMs, fromMs + (gapsMs?.[0] ?? (count > 1 ? toMs : nextMs) - fromMs)),
    item,
  );
  const origin = {
    type: 'past_due_times',
    due,
    nextMs,
    gapBeforeMs,
    reason,
    isSkipped: stored.skipsNext && count === 1,
  } as const;
  const last = forDueTime(toMs, nextMs);
  const run = {
    job: name,
    cause: 'schedule',
    purpose: count === 1 ? withGapBefore(stored, last, item) : last,
    scheduledAtMs: toMs,
    nowNs,
  } as const;
  enterRun(ledger, { origin, run }, out);
}

/**
 * Returns the job of a planned launch, or null if the plan is outdated. This is the case if the schedule has changed,
 * the job is now triggered by other jobs, or the due time is already recorded. The scheduler will then plan again.
 */
function plannedJob(ledger: Ledger, item: LaunchItem | MissedItem, atMs: WallMs): JobRecord | null {
  const job = ledger.job(item.name);
  if (job === undefined || job.scheduleRevision !== item.scheduleRevision || job.parentJob !== '') return null;
  if (isBeforeInterval(job, atMs)) return null;
  const recorded = findRange(job.recordedAhead, atMs);
  if (recorded !== undefined && recorded.isOwed !== true) return null;
  return atMs <= job.highWaterMs || atMs <= job.effectiveFromMs ? null : job;
}

/** `job`: as it was before this launch. */
function purposeOfLaunch(job: JobRecord, item: LaunchItem): RunPurpose {
  const purpose = forDueTime(item.scheduledAtMs, nextDueMsOf(job, item) || usualNextMs(job, item));
  const isAfterEnd = job.highWaterMs > 0 && isDueAfterEnd(job.schedule);
  return isAfterEnd ? { ...purpose, previousMs: job.highWaterMs } : purpose;
}

/** A join needs both neighbours of a due time to find the closest one. `job`: as it was before this due time. */
function withGapBefore(job: JobRecord, purpose: RunPurpose, item: LaunchItem | MissedItem): RunPurpose {
  if (job.dependentJobs === null || purpose.gapMs === 0) return purpose;
  const previousMs = job.highWaterMs > job.effectiveFromMs ? job.highWaterMs : item.previousMs;
  return {
    ...purpose,
    gapBeforeMs: previousMs === undefined ? purpose.gapMs : Math.max(0, purpose.forMs - previousMs),
  };
}

/** Returns the due time after those of an item. 0 if there is none, or if it depends on the end of the run. */
const nextDueMsOf = ({ schedule }: JobRecord, { next }: LaunchItem | MissedItem): number =>
  next === null || !hasFixedDueTimes(schedule) ? 0 : wallMsOfInstant(next);

/** The last due time of a schedule belongs to a cycle like the ones before it. */
const usualNextMs = ({ highWaterMs, effectiveFromMs, schedule }: JobRecord, { scheduledAtMs }: LaunchItem): number =>
  highWaterMs > effectiveFromMs && hasFixedDueTimes(schedule) ? 2 * scheduledAtMs - highWaterMs : 0;

const lateLaunchCause = ({ isBehindOthers }: LaunchItem): LateStartCause =>
  isBehindOthers === true ? 'burst' : 'launch';
