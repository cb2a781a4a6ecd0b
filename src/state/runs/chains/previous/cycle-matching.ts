import { assert } from '../../../../common/assert.ts';
import type { WallMs } from '../../../../common/units.ts';
import { belated, isBelated } from '../../launch/purposes.ts';
import type { RunPurpose } from '../../records.ts';
import { hasDueTime, haveSameAncestry } from '../pairs.ts';
import type { ParentResult } from '../records.ts';

/*
 * Decides which results of a job's parents belong to the same cycle:
 * - If the parents have a common ancestor, their results must stem from the same work of that ancestor.
 * - Otherwise, their due times decide.
 * - A result without a regular due time, such as that of a manual run, belongs to the current cycle.
 */

/** What is known about the parents of a job, by their positions. */
export interface Parents {
  /** When each parent was due in the first complete cycle. Undefined until then, and after a change of its schedule. */
  readonly firstDueMs: readonly (WallMs | undefined)[];
  /** The permanent IDs of each parent and of its ancestors. */
  readonly ancestorIds: readonly ReadonlySet<string>[];
}

type Timed = Pick<ParentResult, 'parent' | 'purpose'>;

/** Whether the first parent is due at least twice as often, so that several of its runs belong to one cycle. */
export const isMoreFrequent = (one: Timed, other: Timed): boolean =>
  hasDueTime(one) && 2 * one.purpose.gapMs <= other.purpose.gapMs;

/**
 * A cycle lasts from one due time of the parent that is due less often to its next one. It begins with the closest run
 * of the other parent, after the usual distance between them is subtracted.
 */
export function areDueTogether({ firstDueMs }: Parents, one: Timed, other: Timed): boolean {
  const [rare, frequent] = one.purpose.gapMs >= other.purpose.gapMs ? [one, other] : [other, one];
  const apartMs = frequent.purpose.forMs - rare.purpose.forMs;
  const [rareMs, frequentMs] = [firstDueMs[rare.parent], firstDueMs[frequent.parent]];
  const usualMs = rareMs === undefined || frequentMs === undefined ? null : frequentMs - rareMs;
  // In the first cycle, the parent that is due later joins the one that hasn't been due again yet.
  // Backfills and reruns end in any order, so their closest due times belong together.
  const isInOrder = !isBelated(one.purpose) && !isBelated(other.purpose);
  if (usualMs === null && isInOrder && !isMoreFrequent(frequent, rare))
    return -frequent.purpose.gapMs < apartMs && apartMs < rare.purpose.gapMs;
  const sinceMs = apartMs - (isMoreFrequent(frequent, rare) ? 0 : (usualMs ?? 0)) + frequent.purpose.gapMs / 2;
  return sinceMs >= 0 && sinceMs < rare.purpose.gapMs;
}

/** Whether only the order of two results shows that they belong together, because no cycle has been complete yet. */
export const isGuess = (parents: Parents, one: Timed, other: Timed): boolean =>
  haveSameAncestry(parents, one, other) === null &&
  [one, other].some(({ parent }) => parents.firstDueMs[parent] === undefined) &&
  [one, other].every((result) => hasDueTime(result) && !isBelated(result.purpose)) &&
  one.purpose.forMs !== other.purpose.forMs &&
  !isMoreFrequent(one, other) &&
  !isMoreFrequent(other, one);

/** Whether two results of different parents belong together. Null if one of them fits into any cycle. */
export const belongTogether = (parents: Parents, one: Timed, other: Timed): boolean | null =>
  haveSameAncestry(parents, one, other) ??
  (hasDueTime(one) && hasDueTime(other) ? areDueTogether(parents, one, other) : null);

/** Returns the purpose of the run that these results start. The earliest due time among them is its date. */
export function purposeOfCycle(results: readonly Timed[]): RunPurpose {
  const purposes = results.map(({ purpose }) => purpose);
  const scheduled = purposes.filter(({ id }) => id === '');
  const [first] = (scheduled.length > 0 ? scheduled : purposes).toSorted((a, b) => a.forMs - b.forMs);
  assert(first !== undefined, 'a cycle must have a result');
  const forks = [...new Map(purposes.flatMap((one) => one.forks ?? []).map((fork) => [fork.jobId, fork])).values()];
  const gapMs = Math.max(...purposes.map((one) => one.gapMs));
  const eachCounts = purposes.some((one) => one.eachCounts === true);
  const combined = { ...first, gapMs, ...(eachCounts && { eachCounts }), ...(forks.length > 0 && { forks }) };
  return purposes.some(isBelated) ? belated(combined) : combined;
}
