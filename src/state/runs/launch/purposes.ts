import { assert } from '../../../common/assert.ts';
import type { NodeName, Stamp, WallMs } from '../../../common/units.ts';
import { wallMs, wallMsOfInstant } from '../../../common/units.ts';
import { hasFixedDueTimes } from '../../../schedule/kinds.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { RunPlan } from '../planned/records.ts';
import type { PartPurpose, Run, RunPurpose, WholePurpose, WorkRef } from '../records.ts';
import { isTrialRun, runId } from '../runs.ts';

/** Returns what a run is for. Null for a trial, which says nothing about its job. */
export function purposeOf(run: Pick<Run, 'purpose' | 'input' | 'scheduledAtMs'>): RunPurpose | null {
  return run.purpose ?? (isTrialRun(run) ? null : forDueTime(run.scheduledAtMs));
}

/** `nextMs`: the due time after this one, if it is known. */
export const forDueTime = (forMs: WallMs, nextMs = 0): WholePurpose => ({
  type: 'first',
  forMs,
  id: '',
  gapMs: Math.max(0, nextMs - forMs),
});

export const forRequest = (forMs: WallMs, runStamp: Stamp, key?: string): WholePurpose => ({
  type: 'first',
  forMs,
  id: runId(runStamp),
  gapMs: 0,
  ...(key !== undefined && { key }),
});

const PLAN_PREFIX = 'plan ';

/** A planned run that can't start has no stamp, so its key identifies it. */
export const forPlan = (forMs: WallMs, { id }: Pick<RunPlan, 'id'>): WholePurpose => ({
  type: 'first',
  forMs,
  id: PLAN_PREFIX + id,
  gapMs: 0,
  key: id,
});

/** Returns the key of the planned run whose work a run does, even if it is a rerun. Undefined for later steps of its chain. */
export function planKeyOf({ purpose }: Pick<Run, 'purpose'>): string | undefined {
  const isPlan = purpose !== undefined && sourceOf(purpose) === 'plan' && purpose.origin === undefined;
  return isPlan ? purpose.key : undefined;
}

const DELIVERY_PREFIX = 'delivery ';

/** A delivery may have to wait before it gets a run, so it has a stamp of its own. */
export const forDelivery = (forMs: WallMs, deliveryStamp: Stamp): WholePurpose => ({
  type: 'first',
  forMs,
  id: DELIVERY_PREFIX + runId(deliveryStamp),
  gapMs: 0,
});

/** Returns what has caused a piece of work. A child inherits this from the job at the start of its chain. */
export function sourceOf({ id }: Pick<WorkRef, 'id'>): 'due_time' | 'plan' | 'delivery' | 'request' {
  if (id === '') return 'due_time';
  if (id.startsWith(PLAN_PREFIX)) return 'plan';
  return id.startsWith(DELIVERY_PREFIX) ? 'delivery' : 'request';
}

/** Returns the whole work, even if the purpose is only the part of some nodes. */
export function wholeOf(purpose: RunPurpose): WholePurpose {
  if (purpose.type !== 'part') return purpose;
  const { of: type, nodes: _, ...work } = purpose;
  return { ...work, type };
}

export function partOf({ type, ...work }: WholePurpose, nodes: readonly NodeName[]): PartPurpose {
  assert(nodes.length > 0, 'a part of some work must have a node');
  return { ...work, type: 'part', of: type, nodes };
}

const withType = (purpose: RunPurpose, type: WholePurpose['type']): RunPurpose =>
  purpose.type === 'part' ? { ...purpose, of: type } : { ...purpose, type };

const typeOfWhole = (purpose: RunPurpose): WholePurpose['type'] =>
  purpose.type === 'part' ? purpose.of : purpose.type;

/** Returns the purpose of a run that does the same work again. */
export const repeating = (purpose: RunPurpose): RunPurpose => withType(purpose, 'repetition');

/** Returns the purpose of a run that does work which is listed as not done. */
export const repairing = (purpose: RunPurpose): RunPurpose => withType(purpose, 'repair');

export const isRepair = (purpose: RunPurpose): boolean => typeOfWhole(purpose) === 'repair';

/** Whether the time of the work has passed. */
export const isBelated = (purpose: RunPurpose | undefined): boolean =>
  purpose !== undefined && typeOfWhole(purpose) !== 'first';

/** Returns the purpose of a run whose result has arrived after its time. */
export const belated = (purpose: RunPurpose): RunPurpose => (isBelated(purpose) ? purpose : repeating(purpose));

/** That work was listed only says something about one run, and not about its children or its own record in the list. */
export const withoutRepair = (purpose: RunPurpose): RunPurpose => (isRepair(purpose) ? repeating(purpose) : purpose);

export const isPart = (purpose: RunPurpose | undefined): purpose is PartPurpose => purpose?.type === 'part';

export const isSameWork = (a: WorkRef, b: WorkRef): boolean => a.forMs === b.forMs && a.id === b.id;

/** IDs grow with time, so they decide between requests of the same millisecond. */
export const isEarlierWork = (a: WorkRef, b: WorkRef): boolean =>
  a.forMs === b.forMs ? a.id < b.id : a.forMs < b.forMs;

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
    ...(first.gapBeforeMs !== undefined && { gapBeforeMs: forMs - (laterMs[position - 1] ?? first.forMs) }),
    ...(first.forks && {
      forks: first.forks.map((fork) => ({ ...fork, forMs: wallMs(fork.forMs + forMs - first.forMs) })),
    }),
  });
  return [first, ...laterMs.map(at)];
}
