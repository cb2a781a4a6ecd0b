import type { WallMs } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import { runLimits } from '../runs/limits.ts';
import type { RunNote } from '../runs/records.ts';
import { scheduleLimits } from './limits.ts';

/* The traces that a clock leaves in a job if it was ahead. */

export type Followed = Pick<JobRecord, 'effectiveFromMs' | 'highWaterMs'>;

/** Whether the job's latest recorded due time is so far in the future that the clock must have been wrong. */
export const isSeenAhead = ({ effectiveFromMs, highWaterMs }: Followed, nowMs: WallMs): boolean =>
  Math.max(effectiveFromMs, highWaterMs) > nowMs + scheduleLimits.clockAheadMs;

/** Whether `applyRewind` may have to change the job. */
export const mayBeDueAgain = (job: JobRecord, notes: readonly RunNote[], nowMs: WallMs): boolean =>
  job.effectiveFromMs > nowMs || lacksNotes(job) || notes.some((note) => isMissedAhead(note, nowMs));

/**
 * Whether the job's list of notes (missed and skipped runs) is full. In this case, older notes may have been deleted,
 * including those about due times that were missed while the clock was ahead.
 */
export const lacksNotes = ({ notesKept }: JobRecord): boolean => notesKept >= runLimits.notesPerJob;

export const isMissedAhead = ({ kind, toMs }: RunNote, nowMs: WallMs): boolean => kind === 'missed' && toMs > nowMs;
