import { recordOmission } from '../runs/verdict/decisions.ts';
import { intervalMsOf } from '../schedules/anchors.ts';

/*
 * The due times of a heartbeat. The scheduler launches them like those of other jobs, but they then wait for a ping
 * instead of a node, and only get a run when it arrives or their grace time is over.
 */

import type { JobName, WallMs } from '../../common/units.ts';
import { instantOfMs, wallMs, wallMsOfInstant } from '../../common/units.ts';
import { hasDueTimes } from '../../schedule/kinds.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import { recordSkippedRun } from '../runs/absences/absences.ts';
import type { NewRun } from '../runs/entrance/requests.ts';
import type { DueTimes } from '../runs/history/outcome-ranges.ts';
import { forDueTime, repeating } from '../runs/launch/purposes.ts';
import { findNotDone } from '../runs/not-done/not-done-reads.ts';
import type { ReasonCode } from '../runs/reasons/reasons.ts';
import { because } from '../runs/reasons/reasons.ts';
import type { RunPurpose } from '../runs/records.ts';
import { awaitPing, dropPingDeadline } from './deadlines.ts';
import { graceMsOf } from './grace.ts';
import type { Pings, WaitingDueTime } from './records.ts';
import { noPings } from './records.ts';

export const pingsOf = ({ overlay }: Ledger, job: JobName): Pings => overlay.table('pings').get(job) ?? noPings;

export function changePings(ledger: Ledger, job: JobName, changes: Partial<Pings>): void {
  ledger.overlay.table('pings').put(job, { ...pingsOf(ledger, job), ...changes });
}

/** Whether the ping for a due time has arrived before the scheduler launched it. */
export const hasEarlyPing = (ledger: Ledger, job: JobRecord, dueMs: WallMs): boolean =>
  job.heartbeat !== null &&
  (pingsOf(ledger, job.name).earlyDueMs === dueMs || dueMs <= job.anchorMs + (intervalMsOf(job) ?? 0) - 1_000);

/** Leaves out the first of the due times that no leader has launched, if its ping had arrived before. Null if none is left. */
export function withoutEarlyPing(ledger: Ledger, job: JobRecord, due: DueTimes): DueTimes | null {
  if (!hasEarlyPing(ledger, job, due.fromMs)) return due;
  if (due.count === 1) return null;
  const [gapMs = Math.round((due.toMs - due.fromMs) / (due.count - 1)), ...others] = due.gapsMs ?? [];
  return { ...due, fromMs: wallMs(due.fromMs + gapMs), count: due.count - 1, ...(due.gapsMs && { gapsMs: others }) };
}

export function expectPing(ledger: Ledger, job: JobRecord, { forMs: dueMs, gapMs }: RunPurpose, out: Change[]): void {
  const due = { dueMs, gapMs, untilMs: wallMs(dueMs + Math.ceil(graceMsOf(job))) };
  const waiting = [...pingsOf(ledger, job.name).waiting, due];
  // The oldest ones keep their deadlines, so that the alarm comes in time however often the job is due.
  if (waiting.length > WAITING_DUE_TIMES) skipDueTimes(ledger, job.name, waiting.splice(-2, 1), 'later_ping', out);
  changePings(ledger, job.name, { waiting });
  awaitPing(ledger, job.name, due);
  out.push({ type: 'duePassed', job: job.name });
}

const WAITING_DUE_TIMES = 100;

/** Called when a restore or an undo has brought a job back. A job that was there all along knows more. */
export function resumePings(ledger: Ledger, job: JobRecord, awaited: readonly RunPurpose[], out: Change[]): void {
  if (job.heartbeat === null || ledger.overlay.table('pings').get(job.name) !== undefined) return;
  for (const due of awaited) expectPing(ledger, job, due, out);
}

export function skipDueTimes(
  ledger: Ledger,
  job: JobName,
  times: readonly WaitingDueTime[],
  code: ReasonCode,
  out: Change[],
): void {
  for (const due of times) {
    dropPingDeadline(ledger, job, due);
    recordSkippedRun(ledger, job, due.dueMs, because(code), out);
    recordOmission(ledger, job, because(code), { forMs: due.dueMs });
  }
}

/** Returns the latest past due time if it is still unanswered, and within its grace time. */
export function findWaitingDueTime(ledger: Ledger, job: JobRecord, nowMs: WallMs): RunPurpose | undefined {
  const next = findNextDueTime(ledger, job, nowMs);
  // The scheduler may not have launched it yet.
  if (next !== undefined && next.forMs <= nowMs) return next;
  const last = pingsOf(ledger, job.name).waiting.at(-1);
  // After an outage, the scheduler leaves a moment to the pings that have waited for it.
  const isLatest = last !== undefined && last.dueMs >= job.highWaterMs;
  return isLatest ? forDueTime(last.dueMs, last.dueMs + last.gapMs) : undefined;
}

/** Returns the next due time, unless it has its ping already, or is further away than the grace time. */
export function findNextDueTime(ledger: Ledger, job: JobRecord, nowMs: WallMs): RunPurpose | undefined {
  const nextMs = nextDueMsOf(job);
  const isOpen = nextMs > Math.max(job.highWaterMs, pingsOf(ledger, job.name).earlyDueMs);
  if (!isOpen || Math.abs(nextMs - nowMs) > graceMsOf(job)) return undefined;
  return forDueTime(nextMs, job.highWaterMs > job.effectiveFromMs ? 2 * nextMs - job.highWaterMs : 0);
}

/** 0 if the job isn't due again, or if its next due time depends on the ping itself. */
export function nextDueMsOf(job: JobRecord): WallMs {
  const isKnown = !job.disabled && intervalMsOf(job) === null && hasDueTimes(job.schedule);
  return wallMs(isKnown ? Math.max(0, wallMsOfInstant(job.next)) : 0);
}

type Meaning = Pick<NewRun, 'cause' | 'scheduledAtMs' | 'purpose' | 'startedBy'>;

/** Returns what the run that a ping begins is for. `due`: the due time for which the ping counts. */
export function takeDueTime(
  ledger: Ledger,
  job: JobRecord,
  due: RunPurpose | undefined,
  nowMs: WallMs,
  out: Change[],
): Meaning {
  const { name } = job;
  const { waiting, earlyDueMs } = pingsOf(ledger, name);
  // The other side's phase is unknown, so an interval is counted from the last ping.
  const intervalMs = intervalMsOf(job);
  // Each due time needs its own ping.
  const unanswered = waiting.filter(({ dueMs }) => dueMs !== due?.forMs);
  for (const one of waiting) if (one.dueMs === due?.forMs) dropPingDeadline(ledger, name, one);
  const offsetMs = due === undefined && intervalMs === null ? offsetOf(job, earlyDueMs, nowMs) : 0;
  changePings(ledger, name, {
    waiting: unanswered,
    earlyDueMs: due !== undefined && due.forMs > job.highWaterMs ? due.forMs : earlyDueMs,
    offsetMs: Math.abs(offsetMs) > graceMsOf(job) ? offsetMs : 0,
  });
  const own = intervalMs === null ? undefined : restartPeriod(ledger, name, intervalMs, nowMs, out);
  const purpose = due ?? own;
  if (purpose !== undefined) return { cause: 'schedule', scheduledAtMs: purpose.forMs, purpose };
  // A job that was late, or was started again after a failure, has now done the work of its last due time.
  const lastMs = wallMs(Math.max(job.highWaterMs, earlyDueMs));
  const isForLast = nowMs - offsetMs === lastMs && !job.disabled;
  const missed = isForLast ? findNotDone(ledger.runs.reads, job, forDueTime(lastMs)) : undefined;
  const startedBy = { how: missed === undefined ? 'ping' : 'late_ping', who: '' } as const;
  const repair = missed && repeating(missed.purpose);
  return { cause: 'manual', scheduledAtMs: repair?.forMs ?? nowMs, purpose: repair, startedBy };
}

/** Returns how long after the nearest due time a ping has arrived. Negative if it was before that, 0 if there is none. */
function offsetOf(job: JobRecord, earlyDueMs: WallMs, nowMs: WallMs): number {
  const times = [Math.max(job.highWaterMs, earlyDueMs), nextDueMsOf(job)].filter((atMs) => atMs > job.effectiveFromMs);
  return times.map((atMs) => nowMs - atMs).sort((a, b) => Math.abs(a) - Math.abs(b))[0] ?? 0;
}

/** Counts the interval from this ping. Returns the due time that the ping itself stands for, unless that has a record. */
function restartPeriod(
  ledger: Ledger,
  name: JobName,
  intervalMs: number,
  nowMs: WallMs,
  out: Change[],
): RunPurpose | undefined {
  const [job, anchorMs] = [ledger.job(name), wallMs(Math.floor(nowMs / 1_000) * 1_000)];
  if (job === undefined || anchorMs < job.highWaterMs) return undefined;
  const next = instantOfMs(wallMs(anchorMs + intervalMs));
  ledger.changeProgress(job, { anchorMs, highWaterMs: anchorMs, excusedUntilMs: anchorMs, next });
  out.push({ type: 'duePassed', job: name });
  return anchorMs > job.highWaterMs ? forDueTime(anchorMs, anchorMs + intervalMs) : undefined;
}
