import type { Stamp, WallMs } from '../../common/units.ts';
import { wallMs, wallMsOfInstant } from '../../common/units.ts';
import { hasFixedDueTimes } from '../../schedule/kinds.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Run, RunPlan, RunPurpose, WorkRef } from './records.ts';
import { isTrialRun, runId } from './runs.ts';

/** Returns what a run is for. Null for a trial, which says nothing about its job. */
export function purposeOf(run: Pick<Run, 'purpose' | 'input' | 'scheduledAtMs'>): RunPurpose | null {
  return run.purpose ?? (isTrialRun(run) ? null : forDueTime(run.scheduledAtMs));
}

/** `nextMs`: the due time after this one, if it is known. */
export const forDueTime = (forMs: WallMs, nextMs = 0): RunPurpose => ({
  forMs,
  id: '',
  gapMs: Math.max(0, nextMs - forMs),
});

export const forRequest = (forMs: WallMs, runStamp: Stamp, key?: string): RunPurpose => ({
  forMs,
  id: runId(runStamp),
  gapMs: 0,
  ...(key !== undefined && { key }),
});

/** A planned run that can't start has no stamp, so its key identifies it. */
export const forPlan = (forMs: WallMs, { id }: Pick<RunPlan, 'id'>): RunPurpose => ({
  forMs,
  id: `plan ${id}`,
  gapMs: 0,
  key: id,
});

/** Returns the purpose of a run that does the same work again. */
export const repeating = ({ isRepair: _, ...purpose }: RunPurpose): RunPurpose => ({ ...purpose, isBelated: true });

/** Returns the whole work, even if the purpose is only the part of some nodes. */
export const wholeOf = ({ nodes: _, ...purpose }: RunPurpose): RunPurpose => purpose;

export const isSameWork = (a: WorkRef, b: WorkRef): boolean => a.forMs === b.forMs && a.id === b.id;

/** Returns the usual time between two due times of a job, as far as its record shows it. 0 if it has none. */
export function currentGapMs({ schedule, next, highWaterMs, effectiveFromMs }: JobRecord): number {
  if (!hasFixedDueTimes(schedule)) return 0;
  return Math.max(0, wallMsOfInstant(next) - Math.max(highWaterMs, effectiveFromMs));
}

/** Returns the purposes of several due times that were missed together. The last one has the gap of the first. */
export function eachPurposeOf(first: RunPurpose, laterMs: readonly WallMs[]): readonly RunPurpose[] {
  const at = (forMs: WallMs, position: number): RunPurpose => ({
    ...first,
    forMs,
    gapMs: first.gapMs && (laterMs[position + 1] ?? forMs + first.gapMs) - forMs,
    ...(first.forks && {
      forks: first.forks.map((fork) => ({ ...fork, forMs: wallMs(fork.forMs + forMs - first.forMs) })),
    }),
  });
  return [first, ...laterMs.map(at)];
}
