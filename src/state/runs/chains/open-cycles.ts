import { stamp, type WallMs, wallMs, wallMsOfInstant } from '../../../common/units.ts';
import type { Progress } from '../../jobs/records.ts';
import { isBelated, isSameWork, sourceOf } from '../launch/purposes.ts';
import type { RunPurpose } from '../records.ts';
import { isPoll } from './after.ts';
import { findUnheardLead, wasLeaderDisabledIn } from './missing-parents.ts';
import type { Cycle, ParentResult } from './records.ts';
import { isDecided, resultOf } from './records.ts';
import { endWithoutResult, reopenCycle } from './repeated-results.ts';
import { findStep, readSteps, resultsOfStep, stepsWithInput } from './step-inputs.ts';
import { StoredCycles } from './stored-cycles.ts';

/**
 * Collects the results of a join's parents by the rules of `pairs.ts`. A result of the leader or a manual run begins a
 * cycle. Other results wait as spares, from which each cycle copies those that belong to it.
 */
export class OpenCycles extends StoredCycles {
  readonly #pairs = this.join.pairs;
  readonly #hasDate = ({ results }: Cycle): boolean => results.some(this.#pairs.isDated);
  readonly isSpare = (cycle: Cycle): boolean => this.join.stateOf(cycle) === 'spare';

  /** Adds a result to its cycles, and returns them. */
  add(result: ParentResult): readonly Cycle[] {
    const isSame = (one: ParentResult): boolean =>
      one.parent === result.parent && isSameWork(one.purpose, result.purpose);
    // An edit or a calendar may have made another parent the leader, whose used results must begin no second cycle.
    this.drop(({ isUsed, results }) => isUsed === true && results.every(this.#pairs.leads));
    const same = this.filter(({ results }) => results.some(isSame));
    const { reads } = this.ledger.runs;
    const stepOf = ({ repeats }: Cycle) => repeats && findStep(reads, this.job.name, repeats);
    if (result.outcome === 'idle' || result.outcome === 'unchanged')
      return same.flatMap((cycle) => endWithoutResult(this, cycle, result, stepOf(cycle)));
    if (same.length > 0) return same.map((cycle) => this.enter(cycle, result));
    // A late report must not start a job again that has already reacted to the loss.
    const parentId = this.ledger.idOf(this.join.nameOf(result.parent));
    if (isBelated(result.purpose) && stepsWithInput(reads, this.job, parentId, result.purpose).length > 0) return [];

    const entered = this.#cyclesFor(result).map((cycle) => this.enter(cycle, result));
    if (this.#pairs.beginsCycle(result)) {
      const begun = entered.length > 0 ? entered : [this.enter(this.begin(), result)];
      return begun.map((cycle) => this.#gather(cycle, result));
    }
    if (this.#pairs.isDated(result)) this.#keepDated(result, entered);
    else if (!entered.some(this.isSpare)) this.#keepLatest(result, entered.length > 0);
    return entered;
  }

  /**
   * A manual run of a later step has no inputs. If it has stood in for a failed run, and that is repaired now, the job runs
   * again. Called before `add`.
   */
  replaceStandIns(result: ParentResult): void {
    const { reads } = this.ledger.runs;
    const hasInputs = (this.join.lines[result.parent]?.length ?? 0) > 1;
    if (!hasInputs || !isBelated(result.purpose) || !this.join.isWanted(result)) return;
    for (const step of readSteps(reads, this.job.name)) {
      const results = resultsOfStep(reads, this.job, step);
      const used = resultOf({ results }, result.parent)?.purpose;
      const isStandIn = used !== undefined && sourceOf(used) === 'request' && used.origin !== result.purpose.origin;
      const belongs =
        isSameWork(step.purpose, result.purpose) || this.#pairs.relationToCycle(result, { results }) === 'together';
      if (isStandIn && belongs) this.enter(reopenCycle(this, step.purpose, results), result);
    }
  }

  /** Called when another parent may have become the leader. A result that has already started the job begins no second cycle. */
  dropServedLeads(): void {
    const hasServed = ({ parent, purpose }: ParentResult): boolean =>
      stepsWithInput(this.ledger.runs.reads, this.job, this.ledger.idOf(this.join.nameOf(parent)), purpose).length > 0;
    this.drop(
      (cycle) =>
        !isDecided(cycle) && cycle.results.some((one) => this.#pairs.leads(one) && (cycle.isUsed || hasServed(one))),
    );
  }

  /** Called after an edit. If another parent leads now, its results are cycles, and gather the spares that belong to them. */
  regroup(): void {
    // A spare may have lapsed while it waited for the former leader. If its own parent leads now, its cycle is owed.
    const wasSpare = (cycle: Cycle): boolean =>
      this.isSpare(cycle) || (cycle.isChanged === true && cycle.results.length === 1);
    for (const { isLapsed: _, ...spare } of this.filter((one) => wasSpare(one) && this.join.isCurrent(one)))
      this.put(spare);
    for (const cycle of this.filter((one) => this.join.stateOf(one) === 'waiting' && !one.isUsed)) {
      const leading = cycle.results.find(this.#pairs.leads);
      if (leading !== undefined) this.#gather(cycle, leading);
    }
  }

  /** Called at a deadline. The leader may have been disabled after some of the results for its due time had arrived. */
  groupWithoutLeader(): void {
    const isAlone = (cycle: Cycle): boolean => this.isSpare(cycle) && cycle.results.length === 1 && !cycle.lacksLeader;
    for (const { ordinal } of this.filter((cycle) => isAlone(cycle) && this.join.canExpire(cycle))) {
      const [spare] = this.filter((cycle) => cycle.ordinal === ordinal && isAlone(cycle));
      const result = spare?.results.find(this.#pairs.isDated);
      if (spare === undefined || result === undefined) continue;
      if (wasLeaderDisabledIn(this.join, this.#pairs.servedPeriod(result))) this.#keepWithoutLeader(result, spare);
    }
  }

  /** Begins the cycles of those spares whose leader has never reported. Returns those that are complete then. */
  addUnheardLeads(spares: readonly Cycle[], atMs: WallMs): readonly (readonly [Cycle, ParentResult])[] {
    const { leader: parent } = this.#pairs;
    if (parent === undefined) return [];
    return spares.flatMap((spare) => {
      const purpose = findUnheardLead(this.join, spare, this.cycles);
      if (purpose === undefined) return [];
      const result = { parent, purpose, outcome: 'absent', runStamp: stamp(0n), endedAtMs: atMs } as const;
      return this.add(result)
        .filter((cycle) => this.join.isComplete(cycle))
        .map((cycle) => [cycle, result] as const);
    });
  }

  /** The same for a success that has just become a spare. By its deadline, a frequent leader may have forgotten that due time. */
  addUnheardLeadFor(result: ParentResult): readonly Cycle[] {
    if (result.outcome !== 'success' || isBelated(result.purpose)) return [];
    const spares = this.filter((cycle) => cycle.results.includes(result) && this.join.canExpire(cycle));
    return this.addUnheardLeads(spares, result.endedAtMs).map(([cycle]) => cycle);
  }

  /** Without an ancestor or a due time that decides, a result goes to the current cycle. */
  #cyclesFor(result: ParentResult): readonly Cycle[] {
    const related = this.filter((cycle) => this.#awaits(cycle, result));
    if (this.#pairs.leads(result)) return related.filter((cycle) => !this.isSpare(cycle)).slice(-1);
    if (related.length > 0 || this.#pairs.isDated(result)) return related;
    const fitting = this.filter((cycle) => this.#mayFill(cycle, result));
    const dated = fitting.filter(this.#hasDate);
    return (dated.length > 0 ? dated : fitting).slice(-1);
  }

  #keepDated(result: ParentResult, entered: readonly Cycle[]): void {
    const isEnough = (cycle: Cycle): boolean => this.isSpare(cycle) || !this.#pairs.servesOthers(result, cycle);
    this.#dropUnneededSpares(result.parent);
    const isUsed = entered.length > 0;
    if (entered.some(isEnough)) return;
    if (!isUsed && wasLeaderDisabledIn(this.join, this.#pairs.servedPeriod(result))) this.#keepWithoutLeader(result);
    else this.enter({ ...this.begin(), ...(isUsed && { isUsed }) }, result);
  }

  /** The results of all other parents for one due time of a disabled leader form one cycle. */
  #keepWithoutLeader(result: ParentResult, own = this.begin()): void {
    const served = this.#pairs.servedPeriod(result);
    const isForSameTime = (one: ParentResult): boolean => {
      const other = this.#pairs.servedPeriod(one);
      const common = {
        fromMs: Math.max(served.fromMs, other.fromMs),
        untilMs: Math.min(served.untilMs, other.untilMs),
      };
      return this.#pairs.isDated(one) && wasLeaderDisabledIn(this.join, common);
    };
    const [begun] = this.filter(
      (cycle) =>
        !cycle.isUsed &&
        !cycle.results.some((one) => one.parent === result.parent || this.#pairs.beginsCycle(one)) &&
        cycle.results.some(isForSameTime),
    );
    if (begun !== undefined) this.drop((cycle) => cycle === own);
    this.enter({ ...(begun ?? own), lacksLeader: true }, result);
  }

  /** Stores the latest result of a poll, or of a parent without due times. A poll that fails hasn't taken back what it has found. */
  #keepLatest(result: ParentResult, isUsed: boolean): void {
    const isEarlier = (cycle: Cycle): boolean => this.isSpare(cycle) && resultOf(cycle, result.parent) !== undefined;
    const isValid = ({ results }: Cycle): boolean =>
      results.every((one) => this.join.isWanted(one) && this.isFresh(one, result.endedAtMs));
    if (
      !this.join.isWanted(result) &&
      this.join.lines[result.parent]?.some(isPoll) &&
      this.filter(isEarlier).some(isValid)
    )
      return;
    // Results with a common ancestor may still be needed by a slower branch.
    const isBound = (cycle: Cycle): boolean =>
      isValid(cycle) && cycle.results.some((one) => this.#pairs.byAncestry(one, result) === 'apart');
    this.drop((cycle) => isEarlier(cycle) && !isBound(cycle));
    this.enter({ ...this.begin(), ...(isUsed && { isUsed }) }, result);
  }

  /** Whether an ancestor or a due time assigns the result to this cycle. A scheduled run replaces a manual one. */
  #awaits(cycle: Cycle, result: ParentResult): boolean {
    const former = resultOf(cycle, result.parent);
    if (former !== undefined && this.#pairs.isDated(former)) return false;
    return this.#hasPlaceFor(cycle, result) && this.#pairs.relationToCycle(result, cycle) === 'together';
  }

  /** A success only makes room for another one if it has no due time, and its cycle isn't decided. */
  #hasPlaceFor(cycle: Cycle, result: ParentResult): boolean {
    const former = resultOf(cycle, result.parent);
    if (former === undefined || !this.join.isWanted(former)) return true;
    return !isDecided(cycle) && this.join.isWanted(result) && !this.#pairs.isDated(former);
  }

  /** Whether a result that has no cycle of its own can take its parent's place in this one. */
  #mayFill(cycle: Cycle, result: ParentResult): boolean {
    const { leader, kindOf, relationOf } = this.#pairs;
    const isDue = this.#hasDate(cycle);
    const mayBegin = isDue && result.parent === leader;
    if (!this.#hasPlaceFor(cycle, result) || !this.join.isCurrent(cycle) || (this.isSpare(cycle) && !mayBegin))
      return false;
    // A manual run that fails must not block a night whose own run is still to come.
    if (isDue && kindOf(result) === 'manual' && (!this.join.isWanted(result) || isBelated(result.purpose)))
      return false;
    // A new run of a common ancestor can only stand in for branches that have failed, beside a parent of another chain.
    const mayRepair = isDue && cycle.results.some((one) => relationOf(one, result) !== 'apart');
    // What a poll finds too late still enters its night, so that the night is listed, and can be repaired.
    const mayBeLate = isDue && kindOf(result) === 'latest' && this.join.isWanted(result);
    return cycle.results.every((one) => {
      if (relationOf(one, result) === 'apart') return mayRepair && !this.join.isWanted(one);
      if (one.parent === result.parent) return true;
      return (mayBeLate || this.isFresh(one, result.endedAtMs)) && !this.isOvertaken(one);
    });
  }

  /** Copies the spares that belong to a cycle, beginning with the latest. */
  #gather(first: Cycle, arrived: ParentResult): Cycle {
    let cycle = first;
    for (const spare of this.filter(this.isSpare).toReversed()) {
      const taken = spare.results.filter((result) => this.#belongsTo(cycle, result, arrived));
      if (taken.length === 0) continue;
      if (spare.isChanged) cycle = { ...cycle, isChanged: true };
      for (const result of taken) cycle = this.enter(cycle, result);
      const isKept = (one: ParentResult) => !this.#pairs.isDated(one) || this.#pairs.servesOthers(one, cycle);
      if (spare.results.some(isKept)) this.put({ ...spare, isUsed: true });
      else this.drop((one) => one === spare);
    }
    return cycle;
  }

  #belongsTo(cycle: Cycle, result: ParentResult, arrived: ParentResult): boolean {
    if (resultOf(cycle, result.parent) !== undefined) return false;
    const relation = this.#pairs.relationToCycle(result, cycle);
    if (relation !== 'unrelated') return relation === 'together';
    // If a manual run stands in for the leader, no due time says which results belong to the current cycle.
    const isCurrent = this.#hasDate(cycle) && this.join.isCurrent({ results: [result] });
    return (!this.#pairs.isDated(result) || isCurrent) && this.isFresh(result, arrived.endedAtMs);
  }

  /** A parent that is due every minute has a thousand results between two due times of a nightly leader. */
  #dropUnneededSpares(parent: number): void {
    const rhythm = this.join.leading;
    if (rhythm?.isExact !== true) return;
    const { highWaterMs, next, disabled } = rhythm.root;
    const nextMs = disabled || wallMsOfInstant(next) < 0 ? Number.POSITIVE_INFINITY : wallMsOfInstant(next);
    const isBetween = (result: ParentResult): boolean => {
      const { fromMs, untilMs } = this.#pairs.servedPeriod(result);
      return this.#pairs.isDated(result) && !isBelated(result.purpose) && highWaterMs <= fromMs && untilMs < nextMs;
    };
    const isUnneeded = (one: Cycle): boolean => this.isSpare(one) && !one.lacksLeader && one.results.every(isBetween);
    this.drop((one) => resultOf(one, parent) !== undefined && isUnneeded(one));
  }

  /** The job waits for a parent that has started, instead of using a result that this run makes obsolete. */
  parentBegan(parent: number, purpose: RunPurpose): void {
    for (const cycle of this.filter((one) => !isDecided(one))) {
      const own = resultOf(cycle, parent);
      if (own === undefined || this.#pairs.isDated(own) || !this.join.isCurrent(cycle)) continue;
      if (this.#pairs.byAncestry(own, { parent, purpose }) !== 'apart') this.remove(cycle, parent);
    }
  }

  protected waitsFor(): Progress['waitsFor'] {
    const hasGivenUp = (one: Cycle): boolean => one.blocked !== undefined && !this.join.isComplete(one);
    const isArrived = (one: ParentResult): boolean => this.join.isWanted(one) && one.isRepeated !== true;
    const current = this.filter(
      (one) => this.join.isCurrent(one) && !hasGivenUp(one) && !one.isUsed && one.results.some(isArrived),
    );
    const latest = current.at(-1);
    if (latest === undefined) return null;
    const cycles = this.isSpare(latest) ? [latest, ...current.filter(this.isSpare)] : [latest];
    const arrived = cycles.flatMap(({ results }) => results.filter(isArrived));
    const parents = [...this.join.lines.keys()].filter((parent) => arrived.every((one) => one.parent !== parent));
    if (parents.length === 0 || arrived.length === 0) return null;
    return { parents, sinceMs: wallMs(Math.max(...arrived.map(({ endedAtMs }) => endedAtMs))) };
  }
}
