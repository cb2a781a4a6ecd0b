import type { WallMs } from '../../common/units.ts';
import { openAnchorMs } from '../../schedule/after-end.ts';
import { isDueAfterEnd } from '../../schedule/kinds.ts';
import type { JobRecord } from '../jobs/records.ts';
import { runLimits } from '../runs/limits.ts';
import type { RunNote } from '../runs/records.ts';
import { scheduleLimits } from './limits.ts';

/* The traces that a clock leaves in a job if it was ahead. */

export type Followed = Pick<JobRecord, 'effectiveFromMs' | 'highWaterMs' | 'schedule' | 'anchorMs'>;

/** Whether the job counts its interval from a run that has ended in the future. */
export function isIntervalAhead({ schedule, anchorMs, highWaterMs }: Followed, nowMs: WallMs): boolean {
  const lastMs = anchorMs === openAnchorMs ? highWaterMs : Math.max(anchorMs, highWaterMs);
  return lastMs > nowMs + scheduleLimits.clockAheadMs && isDueAfterEnd(schedule);
}

/** Whether the job's latest recorded due time is so far in the future that the clock must have been wrong. */
export const isSeenAhead = (job: Followed, nowMs: WallMs): boolean =>
  Math.max(job.effectiveFromMs, job.highWaterMs) > nowMs + scheduleLimits.clockAheadMs || isIntervalAhead(job, nowMs);

/** Whether `applyRewind` may have to change the job. */
export const mayBeDueAgain = (job: JobRecord, notes: readonly RunNote[], nowMs: WallMs): boolean =>
  job.effectiveFromMs > nowMs ||
  isIntervalAhead(job, nowMs) ||
  lacksNotes(job) ||
  notes.some((note) => isMissedAhead(note, nowMs));

/**
 * Whether the job's list of notes (missed and skipped runs) is full. In this case, older notes may have been deleted,
 * including those about due times that were missed while the clock was ahead.
 */
export const lacksNotes = ({ notesKept }: JobRecord): boolean => notesKept >= runLimits.notesPerJob;

export const isMissedAhead = ({ kind, toMs }: RunNote, nowMs: WallMs): boolean => kind === 'missed' && toMs > nowMs;

/** See `long-rewinds.ts`. */
export const LONG_REWIND_MS = 3_600_000;

export const isLongRewind = ({ effectiveFromMs, highWaterMs }: JobRecord, nowMs: WallMs): boolean =>
  Math.max(effectiveFromMs, highWaterMs) - nowMs > LONG_REWIND_MS;
