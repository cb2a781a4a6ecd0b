import { assert } from '../../../common/assert.ts';
import { sortedMap } from '../../../encoding/json-writer.ts';
import { belated, isBelated, isSameWork, sourceOf } from '../launch/purposes.ts';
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

type Timed = Pick<ParentResult, 'parent' | 'purpose'>;
/** The permanent IDs of each parent and of its ancestors. */
type Ancestry = { readonly ancestorIds: readonly ReadonlySet<string>[] };

export const hasDueTime = ({ purpose }: Timed): boolean => purpose.gapMs > 0;

/** Whether two results belong to the same cycle. If they are `unrelated`, neither an ancestor nor a due time decides that. */
type Relation = 'together' | 'apart' | 'unrelated';

/** One contradiction outweighs any agreement. */
function combine(relations: readonly Relation[]): Relation {
  if (relations.includes('apart')) return 'apart';
  return relations.includes('together') ? 'together' : 'unrelated';
}

/** Results are together if they stem from the same work of their common ancestors. */
function relationByAncestry({ ancestorIds }: Ancestry, one: Timed, other: Timed): Relation {
  const isCommon = (jobId: string): boolean => ancestorIds.filter((ids) => ids.has(jobId)).length > 1;
  const relations = (one.purpose.forks ?? []).map((fork): Relation => {
    const same = other.purpose.forks?.find(({ jobId }) => jobId === fork.jobId);
    if (same === undefined || !isCommon(fork.jobId)) return 'unrelated';
    return isSameWork(fork, same) ? 'together' : 'apart';
  });
  return combine(relations);
}

/**
 * Whether a parent was run on request before one of its ancestors began the cycle of the other result. That cycle runs the
 * parent again, so the earlier result must neither start nor block the job.
 */
const predatesCycle = (parents: Ancestry, requested: Timed, other: Timed): boolean =>
  ['request', 'plan'].includes(sourceOf(requested.purpose)) &&
  relationByAncestry(parents, requested, other) === 'unrelated' &&
  (other.purpose.forks ?? []).some(
    ({ jobId, forMs }) => parents.ancestorIds[requested.parent]?.has(jobId) && requested.purpose.forMs < forMs,
  );

/** As with values, the last parent in `after.jobs` wins. */
function givenToCycle(results: Cycle['results']): Pick<RunPurpose, 'given'> {
  const all = results.toSorted((a, b) => a.parent - b.parent).flatMap(({ purpose }) => purpose.given ?? []);
  if (all.length === 0) return {};
  const params = sortedMap(Object.fromEntries(all.flatMap((one) => Object.entries(one.params))));
  return { given: { params, ...(all.some(({ isData }) => isData) && { isData: true }) } };
}

const gapBeforeOf = ({ gapBeforeMs, gapMs }: RunPurpose): number => gapBeforeMs ?? gapMs;

/** `offsetsMs` has an entry for each parent. It is null for polls, and for parents without fixed due times. */
export function pairsOf(ancestry: Ancestry, offsetsMs: readonly (number | null)[], leader: number | undefined) {
  /** Scheduled results are paired by their due times. If a parent has no due times, only its latest result counts. */
  function kindOf(result: Timed) {
    if (offsetsMs[result.parent] === null) return 'latest';
    return hasDueTime(result) && result.purpose.id === '' ? 'dated' : 'manual';
  }
  const isDated = (result: Timed): boolean => kindOf(result) === 'dated';
  const leads = (result: Timed): boolean => result.parent === leader && isDated(result);
  const beginsCycle = (result: Timed): boolean => leader === undefined || leads(result) || kindOf(result) === 'manual';
  const byAncestry = (one: Timed, other: Timed): Relation => relationByAncestry(ancestry, one, other);

  /**
   * A cycle uses the result that is closest to it in time. For example, without an offset, the 10:00 result of an hourly
   * parent serves the cycles after 9:30 and until 10:30.
   */
  function servedPeriod({ parent, purpose }: Timed) {
    const ownMs = purpose.forMs - (offsetsMs[parent] ?? 0);
    return { fromMs: ownMs - gapBeforeOf(purpose) / 2, untilMs: ownMs + purpose.gapMs / 2 };
  }

  function serves(result: Timed, leaderMs: number): boolean {
    const { fromMs, untilMs } = servedPeriod(result);
    return fromMs < leaderMs && leaderMs <= untilMs;
  }

  const servesEarlier = (result: Timed, { purpose }: Timed) => serves(result, purpose.forMs - gapBeforeOf(purpose));

  /** Whether a result of the leader's cycle also belongs to the cycle before or after it. */
  function servesOthers(result: Timed, { results }: Cycle): boolean {
    const leading = results.find(leads);
    if (leading === undefined || byAncestry(result, leading) !== 'unrelated') return false;
    return servesEarlier(result, leading) || serves(result, leading.purpose.forMs + leading.purpose.gapMs);
  }

  function relationOf(one: Timed, other: Timed): Relation {
    const inherited = byAncestry(one, other);
    if (one.parent === other.parent || inherited !== 'unrelated') return inherited;
    if (predatesCycle(ancestry, one, other) || predatesCycle(ancestry, other, one)) return 'apart';
    const [leading, led] = leads(one) ? [one, other] : [other, one];
    if (!leads(leading) || !isDated(led)) return 'unrelated';
    return serves(led, leading.purpose.forMs) ? 'together' : 'apart';
  }

  /** Compares a result with those of the other parents in a cycle. */
  const relationToCycle = (result: Timed, { results }: Pick<Cycle, 'results'>): Relation =>
    combine(results.filter(({ parent }) => parent !== result.parent).map((other) => relationOf(result, other)));

  /** Returns the purpose of the run that a cycle starts. The earliest due time among its results is its date. */
  function purposeOf({ results }: Cycle): RunPurpose {
    const leading = results.find(leads);
    // Two cycles must not have the same date, so a result only dates the first one that it serves.
    const isOwn = (one: Timed) => isDated(one) && (one === leading || !leading || !servesEarlier(one, leading));
    const byDate = results.toSorted((a, b) => a.purpose.forMs - b.purpose.forMs);
    const first = byDate.find(isOwn) ?? byDate.find(({ purpose }) => purpose.id === '') ?? byDate[0];
    assert(first !== undefined, 'a cycle must have a result');
    const purposes = results.map(({ purpose }) => purpose);
    const forks = [...new Map(purposes.flatMap((one) => one.forks ?? []).map((fork) => [fork.jobId, fork])).values()];
    const rhythm = (leading ?? first).purpose;
    const combined = {
      ...first.purpose,
      gapMs: rhythm.gapMs,
      gapBeforeMs: gapBeforeOf(rhythm),
      ...(purposes.some((one) => one.eachCounts) && { eachCounts: true as const }),
      ...(forks.length > 0 && { forks }),
      ...givenToCycle(results),
    };
    return purposes.some(isBelated) ? belated(combined) : combined;
  }

  return {
    leader,
    kindOf,
    isDated,
    leads,
    beginsCycle,
    byAncestry,
    servedPeriod,
    serves,
    servesOthers,
    relationOf,
    relationToCycle,
    purposeOf,
  };
}
