import { type JobName, type WallMs, wallMs, wallMsOfInstant } from '../../../common/units.ts';
import type { JobRecord, Progress } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { purposeOf } from '../launch/purposes.ts';
import { classOf, isNotDone } from '../reasons/reason-rows.ts';
import type { Reason } from '../reasons/reasons.ts';
import type { Run } from '../records.ts';
import { reaches } from '../results/job-health.ts';
import type { Decision } from './records.ts';

/*
 * Work that neither succeeds nor is listed as not done needs one of these records, or its verdict is `unaccounted`. No
 * decision about a run depends on them.
 */

/** Records that the work up to this time needs no evidence of its own, so that the verdict from before stays. */
export function excuseWork(ledger: Ledger, name: JobName, untilMs: WallMs): void {
  const job = ledger.job(name);
  if (job === undefined || untilMs === job.excusedUntilMs) return;
  if (reaches(untilMs, job.excusedUntilMs, ledger.nowMs)) ledger.changeProgress(job, { excusedUntilMs: untilMs });
}

export function recordDecision(
  ledger: Ledger,
  name: JobName,
  kind: Decision['kind'],
  { forMs, nodes }: { readonly forMs: WallMs; readonly nodes?: Decision['nodes'] | undefined },
): void {
  excuseWork(ledger, name, forMs);
  const job = ledger.job(name);
  if (job === undefined || !reaches(forMs, job.lastDecision?.forMs ?? 0, ledger.nowMs)) return;
  // The other nodes still need the decision about the whole job.
  if (nodes !== undefined && (job.lastDecision?.forMs ?? 0) > (job.lastDone?.forMs ?? 0) && !job.lastDecision?.nodes)
    return;
  ledger.changeProgress(job, { lastDecision: { kind, forMs, atMs: ledger.nowMs, ...(nodes && { nodes }) } });
}

/** Records why work has ended without a success, unless it remains to be done. */
export function recordOmission(
  ledger: Ledger,
  name: JobName,
  reason: Reason,
  work: Parameters<typeof recordDecision>[3],
): void {
  // An application cancels planned runs all the time, which says nothing about their job.
  if (isNotDone(reason) || reason.code === 'cancelled') return;
  const kind = decisionOf(reason);
  if (kind === null) excuseWork(ledger, name, work.forMs);
  else recordDecision(ledger, name, kind, work);
}

/** Null if another run stands for this work, or if nobody is left who could do it. */
function decisionOf(reason: Reason): Decision['kind'] | null {
  switch (reason.code) {
    case 'paused':
    case 'paused_again':
      return 'paused';
    case 'disabled':
    case 'job_disabled':
      return 'disabled';
    case 'run_stopped':
    case 'rerun_stopped':
      return 'stopped';
    case 'dismissed':
      return 'dismissed';
    case 'schedule_moved':
    case 'superseded':
    case 'later_part':
    case 'outdated':
    case 'repeated_meanwhile':
    case 'marked_done':
    case 'node_removed':
    case 'node_unmatched':
      return null;
    default:
      return classOf(reason) === 'overlap' ? null : 'skipped';
  }
}

/** The due times of a disabled job get no records. When it is enabled, its verdict must not return to the last success. */
export function decisionAfterEdit(stored: JobRecord | undefined, nowMs: WallMs): Progress['lastDecision'] {
  if (stored === undefined) return null;
  const forMs = wallMsOfInstant(stored.next);
  const isNew = forMs > Math.max(stored.highWaterMs, stored.lastDecision?.forMs ?? 0);
  const wasDue = stored.disabled && stored.parentJob === '' && isNew && forMs <= nowMs;
  return wasDue ? { kind: 'disabled', forMs, atMs: nowMs } : stored.lastDecision;
}

/** For the data and backups of releases before 0.13, which only have their decisions in the stored runs. */
export function deriveDecision(ledger: Ledger, name: JobName, nowMs: WallMs): void {
  const job = ledger.job(name);
  if (job === undefined) return;
  const doneMs = job.lastDone?.forMs ?? 0;
  let hasLatestRecord = false;
  const noteAbsence = ({ reason, absence }: Run): boolean => {
    const forMs = absence?.toMs ?? wallMs(0);
    // The skips of a step have the time at which its parents ended, which is later than that of its work.
    const isAfterSuccess = forMs > (job.parentJob === '' ? doneMs : (job.lastDone?.atMs ?? 0));
    if (reason === undefined || reason.request !== undefined || !isAfterSuccess) return true;
    hasLatestRecord ||= forMs === job.highWaterMs && !isNotDone(reason);
    recordOmission(ledger, name, reason, { forMs: job.parentJob === '' ? forMs : wallMs(doneMs + 1) });
    return true;
  };
  if (job.notesKept > 0) ledger.runs.visitAbsences(name, noteAbsence);
  const latest = ledger.runs.get({ job: name, runStamp: job.latestRun });
  const stopped = latest?.result === 'stopped' ? purposeOf(latest) : null;
  const isSettledMiss =
    job.notesKept > 0 && !hasLatestRecord && job.highWaterMs > Math.max(doneMs, job.failure?.forMs ?? 0);
  if (isSettledMiss && job.notDone === null && job.openRuns === 0 && job.heartbeat === null)
    recordDecision(ledger, name, 'dismissed', { forMs: job.highWaterMs });
  if (stopped !== null) recordDecision(ledger, name, 'stopped', stopped);
  excuseWork(ledger, name, wallMs(Math.max(nowMs, job.highWaterMs)));
}
