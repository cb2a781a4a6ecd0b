import type { WallMs } from '../../../common/units.ts';
import { stamp, wallMs, wallMsOfInstant } from '../../../common/units.ts';
import type { JobRecord, Progress } from '../../jobs/records.ts';
import { isFailedStatus } from '../../machine/changes.ts';
import { scheduleLimits } from '../../schedules/limits.ts';
import { isPart } from '../launch/purposes.ts';
import type { Run, RunPurpose, RunResult } from '../records.ts';
import { statusOfResult } from './run-results.ts';

/*
 * Does a job work? Its status, its problems, its alarms and `pause_after_failures` all read the answer from the fields
 * that this file changes.
 */

type Health = Pick<Progress, 'status' | 'failure' | 'failuresInRow' | 'lastDone' | 'blocked'>;

const healthOf = ({ status, failure, failuresInRow, lastDone, blocked }: Health, { forMs }: RunPurpose): Health => ({
  status,
  failure,
  failuresInRow,
  lastDone,
  blocked: blocked !== null && blocked.forMs > forMs ? blocked : null,
});

/** A time in the future was recorded while the clock was ahead, so no real run has to reach it. */
export const reaches = (forMs: number, recordedMs: number, nowMs: WallMs): boolean =>
  forMs >= recordedMs || recordedMs > nowMs + scheduleLimits.clockAheadMs;

/** Whether a run does the work of an earlier day again, or follows such a run. */
export function isForPast(job: JobRecord, purpose: RunPurpose): boolean {
  const presentMs = Math.max(job.highWaterMs, job.effectiveFromMs, job.lastDone?.forMs ?? 0);
  return purpose.type === 'repetition' && purpose.id === '' && purpose.forMs < presentMs;
}

/** A failure always counts, whenever it ends and whatever time it was for. */
export function afterFailure(
  before: Health,
  purpose: RunPurpose,
  { result, runStamp }: Pick<Run, 'runStamp'> & { readonly result: RunResult },
  nowMs: WallMs,
): Health {
  const { failure } = before;
  const isLatest = failure === null || reaches(purpose.forMs, failure.forMs, nowMs);
  const [node] = isPart(purpose) && purpose.nodes.length === 1 ? purpose.nodes : [];
  const isOnOneNode = node !== undefined && (failure === null || failure.node === node);
  return {
    ...healthOf(before, purpose),
    status: isLatest ? statusOfResult(isPart(purpose) ? 'partially_failed' : result) : before.status,
    failure: {
      forMs: isLatest ? purpose.forMs : failure.forMs,
      sinceMs: failure?.sinceMs ?? nowMs,
      runStamp,
      ...(isOnOneNode && { node }),
      ...(failure?.mostInRow !== undefined && { mostInRow: failure.mostInRow }),
    },
    failuresInRow: before.failuresInRow + 1,
  };
}

/**
 * A success ends the failures for its own time and for earlier ones. So a backfill of last year doesn't end today's
 * outage. If `purpose` is only a part of the work, it only ends a failure of the same part.
 */
export function afterSuccess(before: Health, purpose: RunPurpose, isIdle: boolean, nowMs: WallMs): Health {
  const { failure, lastDone } = before;
  const { forMs } = purpose;
  const nodes = isPart(purpose) ? purpose.nodes : undefined;
  const isEnough = nodes === undefined || (failure?.node !== undefined && nodes.includes(failure.node));
  const works = failure === null || (isEnough && reaches(forMs, failure.forMs, nowMs));
  const isLatest = nodes === undefined && reaches(forMs, lastDone?.forMs ?? 0, nowMs);
  const isRealWork = !isIdle && nodes === undefined && reaches(forMs, lastDone?.realForMs ?? 0, nowMs);
  const realForMs = isRealWork ? forMs : lastDone?.realForMs;
  const latest = isLatest ? { forMs, atMs: nowMs } : lastDone;
  return {
    ...healthOf(before, purpose),
    ...(works && { status: 'success', failure: null, failuresInRow: 0 }),
    lastDone: latest && { forMs: latest.forMs, atMs: latest.atMs, realForMs: realForMs ?? wallMs(0) },
  };
}

/**
 * Called before `afterSuccess` if a run that was recorded as lost has succeeded. It then was no failure, and has ended
 * the earlier ones. `later`: the number of runs for later times that have failed.
 */
export function withoutLoss(before: Health, { endedAtMs }: Run, later: number): Health {
  const wasCounted = before.failure !== null && endedAtMs >= before.failure.sinceMs;
  return wasCounted
    ? { ...before, failuresInRow: Math.max(0, Math.min(before.failuresInRow - 1, Math.max(1, later))) }
    : before;
}

/** Returns the failure of a job of which only the status is known, for example because it comes from Dkron. */
export const failureOfStatus = ({ status, lastError }: Pick<Progress, 'status' | 'lastError'>): Progress['failure'] =>
  isFailedStatus(status)
    ? { forMs: wallMs(0), runStamp: stamp(0n), sinceMs: lastError === null ? wallMs(0) : wallMsOfInstant(lastError) }
    : null;

/** Returns the longest row of failures since the job last worked. Recipients that know of it are owed a recovery. */
export const longestRowOf = ({ failure, failuresInRow }: Pick<Health, 'failure' | 'failuresInRow'>): number =>
  Math.max(failuresInRow, failure?.mostInRow ?? 0);

/** Must be stored before the row is shortened. */
export const withLongestRow = (job: Pick<Health, 'failure' | 'failuresInRow'>): Health['failure'] =>
  job.failure && { ...job.failure, mostInRow: longestRowOf(job) };

/** Called when a user enables or resumes a job. It still fails, but `pause_after_failures` counts anew. */
export const withNewRow = (
  job: Pick<Health, 'failure' | 'failuresInRow'>,
): Pick<Health, 'failure' | 'failuresInRow'> => ({
  failuresInRow: 0,
  failure: withLongestRow(job),
});
