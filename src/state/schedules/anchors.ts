import { type JobName, type WallMs, wallMs, wallMsOfInstant } from '../../common/units.ts';
import { goDurationMs } from '../../encoding/go-text.ts';
import { openAnchorMs } from '../../schedule/after-end.ts';
import { isActive } from '../jobs/job-schedule.ts';
import type { JobDefinition, JobRecord } from '../jobs/records.ts';
import { isUpgradingFrom013, type RuleSource } from '../machine/command-levels.ts';
import type { TableReader } from '../machine/overlay.ts';
import { deletedWorkOf } from '../runs/not-done/saved-records.ts';

/** A shorter delay doesn't justify an interval that begins at another time than people expect. */
const NOTICEABLE_DELAY_MS = 3_600_000;

/** Returns the interval of `@every`, in whole seconds as it is scheduled. Null for other schedules. */
export function intervalMsOf({ schedule }: Pick<JobRecord, 'schedule'>): number | null {
  const [, interval] = /^@every\s+([^\s;]+)(?: after the last run)?$/i.exec(schedule) ?? [];
  const intervalMs = interval === undefined ? null : goDurationMs(interval);
  return intervalMs === null ? null : Math.max(1, Math.floor(intervalMs / 1_000)) * 1_000;
}

/**
 * Returns the time from which a job that is saved counts its intervals. A new interval begins with the edit, unless the job
 * would then pause for longer than both the old and the new schedule allow.
 */
export function anchorAfterEdit(
  state: RuleSource,
  stored: JobRecord | undefined,
  job: Pick<JobDefinition, 'schedule'>,
  nowMs: WallMs,
): WallMs {
  if (stored?.schedule === job.schedule) return stored.anchorMs;
  if (stored === undefined || isUpgradingFrom013(state)) return nowMs;
  const intervalMs = intervalMsOf(job);
  if (intervalMs === null || !isActive(stored)) return nowMs;
  const oldNextMs = wallMsOfInstant(stored.next);
  if (oldNextMs <= nowMs) return nowMs;
  const lastDueMs = stored.highWaterMs || stored.effectiveFromMs;
  const anchorMs = wallMs(Math.max(lastDueMs, oldNextMs - intervalMs));
  return nowMs - anchorMs >= NOTICEABLE_DELAY_MS ? anchorMs : nowMs;
}

/** Returns the time from which a job counts its intervals when its deletion is undone: the same as before. */
export function anchorAfterUndo(
  state: RuleSource,
  job: Pick<JobDefinition, 'schedule'>,
  formerMs: WallMs | undefined,
  nowMs: WallMs,
): WallMs {
  if (isUpgradingFrom013(state)) return nowMs;
  // The run for whose end the job was waiting may have ended without it.
  const isKnown = formerMs !== undefined && formerMs !== openAnchorMs;
  return isKnown && intervalMsOf(job) !== null ? formerMs : nowMs;
}

/** Returns the time from which a deleted job has counted its intervals. */
export function anchorOfDeleted(reads: Pick<TableReader, 'scan'>, name: JobName, jobId: string): WallMs | undefined {
  let anchorMs: WallMs | undefined;
  reads.scan('deletedWork', deletedWorkOf(name, jobId), (_, { deleted }) => {
    anchorMs = deleted?.anchorMs;
    return deleted === undefined;
  });
  return anchorMs;
}
