import { assert } from '../../../common/assert.ts';
import { belated, isBelated, isSameWork, sourceOf } from '../purposes.ts';
import type { RunPurpose } from '../records.ts';
import type { Cycle, ParentResult } from './records.ts';

/*
 * Decides which results of a join's parents belong together. Only the definitions and the due times count, and never the
 * order in which results arrive:
 * - If two parents have a common ancestor, their results must stem from the same work of that ancestor.
 * - Otherwise, each due time of the leader is a cycle. It gets the closest due time of each other parent.
 *
 * The state machine must not depend on a server's data about time zones. So each purpose carries the distances to the
 * neighbouring due times, which the scheduler has computed.
 */

/** What the definitions say about the parents of a join, by their positions. */
export interface Parents {
  /** The permanent IDs of each parent and of its ancestors. */
  readonly ancestorIds: readonly ReadonlySet<string>[];
  /** Null for polls, and for parents without fixed due times. */
  readonly offsetsMs: readonly (number | null)[];
  readonly leader: number | undefined;
}

type Timed = Pick<ParentResult, 'parent' | 'purpose'>;
type Ancestry = Pick<Parents, 'ancestorIds'>;

export const hasDueTime = ({ purpose }: Timed): boolean => purpose.gapMs > 0;

/** Whether the due time of a result decides about its cycle. */
export const isDated = ({ offsetsMs }: Parents, result: Timed): boolean =>
  offsetsMs[result.parent] !== null && hasDueTime(result) && result.purpose.id === '';

export const findLeading = (parents: Parents, results: readonly Timed[]): Timed | undefined =>
  results.find((result) => result.parent === parents.leader && isDated(parents, result));

/** Whether both results stem from the same work of their common ancestors. Null if they have none. */
export function haveSameAncestry({ ancestorIds }: Ancestry, one: Timed, other: Timed): boolean | null {
  const isCommon = (jobId: string): boolean => ancestorIds.filter((ids) => ids.has(jobId)).length > 1;
  const answers = (one.purpose.forks ?? []).flatMap((fork) => {
    const same = other.purpose.forks?.find(({ jobId }) => jobId === fork.jobId);
    return same === undefined || !isCommon(fork.jobId) ? [] : isSameWork(fork, same);
  });
  return answers.length === 0 ? null : !answers.includes(false);
}

/**
 * Whether a parent was run on request before one of its ancestors began the cycle of the other result. That cycle runs the
 * parent again, so the earlier result must neither start nor block the job.
 */
export const predatesCycle = (parents: Ancestry, requested: Timed, other: Timed): boolean =>
  ['request', 'plan'].includes(sourceOf(requested.purpose)) &&
  haveSameAncestry(parents, requested, other) === null &&
  (other.purpose.forks ?? []).some(
    ({ jobId, forMs }) => parents.ancestorIds[requested.parent]?.has(jobId) && requested.purpose.forMs < forMs,
  );

const gapBeforeOf = ({ gapBeforeMs, gapMs }: RunPurpose): number => gapBeforeMs ?? gapMs;

/** Returns the due times of the leader for which this result is the closest one, after `fromMs` and until `untilMs`. */
export function servedPeriod({ offsetsMs }: Parents, { parent, purpose }: Timed) {
  const ownMs = purpose.forMs - (offsetsMs[parent] ?? 0);
  return { fromMs: ownMs - gapBeforeOf(purpose) / 2, untilMs: ownMs + purpose.gapMs / 2 };
}

function serves(parents: Parents, result: Timed, leaderMs: number): boolean {
  const { fromMs, untilMs } = servedPeriod(parents, result);
  return fromMs < leaderMs && leaderMs <= untilMs;
}

const servesEarlier = (parents: Parents, result: Timed, { purpose }: Timed): boolean =>
  serves(parents, result, purpose.forMs - gapBeforeOf(purpose));

/** Whether a result of the leader's cycle also belongs to the cycle before or after it. */
export function servesOthers(parents: Parents, result: Timed, { results }: Cycle): boolean {
  const leading = findLeading(parents, results);
  if (leading === undefined || haveSameAncestry(parents, result, leading) !== null) return false;
  const nextMs = leading.purpose.forMs + leading.purpose.gapMs;
  return servesEarlier(parents, result, leading) || serves(parents, result, nextMs);
}

/** Whether two results of different parents belong together. Null if only other results can show that. */
export function belongTogether(parents: Parents, one: Timed, other: Timed): boolean | null {
  if (predatesCycle(parents, one, other) || predatesCycle(parents, other, one)) return false;
  const byAncestor = haveSameAncestry(parents, one, other);
  if (byAncestor !== null || !isDated(parents, one) || !isDated(parents, other)) return byAncestor;
  if (one.parent === parents.leader) return serves(parents, other, one.purpose.forMs);
  return other.parent === parents.leader ? serves(parents, one, other.purpose.forMs) : null;
}

/** Returns the purpose of the run that these results start. The earliest due time among them is its date. */
export function purposeOfCycle(parents: Parents, results: readonly Timed[]): RunPurpose {
  const leading = findLeading(parents, results);
  // Two cycles must not have the same date, so a result only dates the first one that it serves.
  const isOwn = (result: Timed): boolean =>
    isDated(parents, result) && (result === leading || !leading || !servesEarlier(parents, result, leading));
  const dating = [results.filter(isOwn), results.filter(({ purpose }) => purpose.id === ''), results];
  const [first] = dating.find((some) => some.length > 0)?.toSorted((a, b) => a.purpose.forMs - b.purpose.forMs) ?? [];
  assert(first !== undefined, 'a cycle must have a result');
  const purposes = results.map(({ purpose }) => purpose);
  const forks = [...new Map(purposes.flatMap((one) => one.forks ?? []).map((fork) => [fork.jobId, fork])).values()];
  const rhythm = (leading ?? first).purpose;
  const combined = {
    ...first.purpose,
    gapMs: rhythm.gapMs,
    gapBeforeMs: gapBeforeOf(rhythm),
    ...(purposes.some((one) => one.eachCounts === true) && { eachCounts: true as const }),
    ...(forks.length > 0 && { forks }),
  };
  return purposes.some(isBelated) ? belated(combined) : combined;
}
