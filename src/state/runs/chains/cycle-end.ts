import type { WallMs } from '../../../common/units.ts';
import { shortGoDuration } from '../../../encoding/go-text.ts';
import { isUpgradingFrom013 } from '../../machine/command-levels.ts';
import { isBelated } from '../launch/purposes.ts';
import { because, type Reason } from '../reasons/reasons.ts';
import { blocksChild } from './after.ts';
import { isExpectedToRun } from './blocked-runs.ts';
import type { Join } from './join.ts';
import { isHoliday, type Lack, skipsCycle, whyMissing } from './missing-parents.ts';
import { type Cycle, type ParentResult, resultOf } from './records.ts';

/** When a cycle is looked at. `last`: the result that has completed it. */
export type Occasion =
  | { readonly type: 'result' | 'edit'; readonly last: ParentResult }
  | { readonly type: 'deadline'; readonly atMs: WallMs };

export type CycleEnd =
  | { readonly type: 'starts' | 'waits' | 'lapses' }
  /** `by`: the positions of the parents whose work is needed. */
  | { readonly type: 'blocked'; readonly reason: Reason; readonly by: readonly number[] };

/**
 * The one rule for the end of a cycle. It starts if all parents have the required results in time. Otherwise it is blocked,
 * unless a result is still coming, or nobody expects the job to run.
 */
export function endOfCycle(join: Join, cycle: Cycle, occasion: Occasion): CycleEnd {
  const end = occasion.type === 'deadline' ? endWithoutAll(join, cycle) : endWithAll(join, cycle, occasion);
  if (end.type !== 'blocked') return end;
  const moment = occasion.type === 'deadline' ? { endedAtMs: occasion.atMs } : occasion.last;
  const isExpected = join.job.after?.on !== 'failure' && isExpectedToRun(join.ledger, join.job, moment);
  return isExpected ? end : { type: 'lapses' };
}

function endWithAll(join: Join, cycle: Cycle, { type, last }: Exclude<Occasion, { type: 'deadline' }>): CycleEnd {
  const unwanted = cycle.results.filter((result) => !join.isWanted(result));
  const isExcused = cycle.results.some((result) => excusesCycle(join, cycle, result));
  // With a `within` of its own, the job may be meant to use the result from before a holiday.
  const mayStart = unwanted.length === 0 && !(isExcused && join.hasDefaultWithin);
  if (mayStart && !hasExpired(join, cycle, last)) {
    // Whoever removes a parent that has hung for a week doesn't expect seven runs.
    const isOld = type === 'edit' && !join.isCurrent(cycle);
    return isOld ? blockedBy(join, []) : { type: 'starts' };
  }
  if (isExcused) return { type: 'lapses' };
  if (unwanted.length > 0)
    return blockedBy(
      join,
      unwanted.map(({ parent }) => parent),
    );
  return { type: 'blocked', reason: because('results_expired', withinText(join, cycle)), by: [] };
}

function endWithoutAll(join: Join, cycle: Cycle): CycleEnd {
  const lacks = join.names.map((_, parent): Lack | 'none' => {
    const result = resultOf(cycle, parent);
    if (result === undefined || result.isRepeated) return whyMissing(join, cycle, parent);
    if (excusesCycle(join, cycle, result)) return 'excused';
    return join.isWanted(result) ? 'none' : 'lacking';
  });
  const parentsThatAre = (lack: Lack): readonly number[] => [...lacks.keys()].filter((at) => lacks[at] === lack);
  if (lacks.includes('excused')) return { type: 'lapses' };
  if (lacks.includes('coming') || lacks.every((lack) => lack === 'none')) return { type: 'waits' };
  if (lacks.includes('lacking')) return blockedBy(join, parentsThatAre('lacking'));
  const distant = parentsThatAre('distant').map((parent) => join.nameOf(parent));
  return { type: 'blocked', reason: because('parents_apart', withinText(join, cycle), ...distant), by: [] };
}

const blockedBy = (join: Join, by: readonly number[]): CycleEnd => ({
  type: 'blocked',
  reason: because('blocked', ...by.map((parent) => join.nameOf(parent))),
  by,
});

function withinText(join: Join, cycle: Cycle): string {
  const withinMs = join.withinMsOf(cycle);
  return withinMs === join.withinMs ? (join.job.after?.within ?? '') : shortGoDuration(withinMs);
}

/** A run that has given way to a newer one counts as skipped. A result of another day shows that its parent had a holiday. */
function excusesCycle(join: Join, cycle: Cycle, result: ParentResult): boolean {
  const { parent, outcome, purpose } = result;
  const isSkipped = !join.isWanted(result) && !blocksChild(join.job, outcome);
  if (!join.pairs.isDated(result)) return isSkipped;
  return (isSkipped && skipsCycle(join, parent)) || isHoliday(join, cycle, parent, purpose.forMs);
}

/** Due times pair such a result with the others, however long its `hours` have made it wait. */
const mayHaveBeenHeld = (join: Join, result: ParentResult): boolean =>
  join.pairs.isDated(result) &&
  join.lines[result.parent]?.some(({ hours }) => hours !== null) === true &&
  !isUpgradingFrom013(join.ledger);

/** `within` doesn't apply to repairs. Its default doesn't apply between the branches of a chain, however long they take. */
function hasExpired(join: Join, cycle: Cycle, last: ParentResult): boolean {
  if (join.hasDefaultWithin && mayHaveBeenHeld(join, last)) return false;
  const earliestMs = last.endedAtMs - join.withinMsOf(cycle);
  const isExempt = (one: ParentResult): boolean =>
    isBelated(one.purpose) || (join.hasDefaultWithin && join.pairs.byAncestry(one, last) === 'together');
  return !isBelated(last.purpose) && cycle.results.some((one) => one.endedAtMs < earliestMs && !isExempt(one));
}
