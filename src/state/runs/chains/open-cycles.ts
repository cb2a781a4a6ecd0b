import { type JobName, jobName, wallMs, wallMsOfInstant } from '../../../common/units.ts';
import type { JobRecord, Progress } from '../../jobs/records.ts';
import { release012Level } from '../../machine/command-levels.ts';
import { currentGapMs, isBelated, isSameWork } from '../launch/purposes.ts';
import type { RunPurpose } from '../records.ts';
import { defaultWithin, isPoll, parentsOf } from './after.ts';
import { leaderAmong, offsetsFromLeader, rhythmsIn, storedCalendarDays, writtenOffsets } from './leaders.ts';
import { pairsOf } from './pairs.ts';
import type { Cycle, ParentResult } from './records.ts';
import { endWithoutResult } from './repeated-results.ts';
import { findStep, stepsWithInput } from './step-inputs.ts';
import { isDecided, resultOf, StoredCycles } from './stored-cycles.ts';

const isDisabled = (line: readonly JobRecord[] = []): boolean => line.some(({ disabled }) => disabled);

/**
 * Collects the results of a join's parents by the rules of `pairs.ts`. A result of the leader or a manual run begins a
 * cycle. Other results wait as spares, from which each cycle copies those that belong to it.
 */
export class OpenCycles extends StoredCycles {
  readonly #names = parentsOf(this.job).map(jobName);
  readonly #hasCurrentRules = this.ledger.hasRules(release012Level);
  readonly #rhythms = this.#names.map(
    rhythmsIn(this.ledger, this.#hasCurrentRules ? storedCalendarDays(this.ledger.runs.reads) : null),
  );
  readonly #offsetsMs = (this.#hasCurrentRules ? offsetsFromLeader : writtenOffsets)(this.job, this.#rhythms);
  readonly #ancestorIds = this.lines.map((line) => new Set(line.map(({ name }) => this.ledger.idOf(name))));
  readonly #pairs = pairsOf({ ancestorIds: this.#ancestorIds }, this.#offsetsMs, leaderAmong(this.#rhythms));
  readonly #hasDate = ({ results }: Cycle): boolean => results.some(this.#pairs.isDated);
  readonly isSpare = (cycle: Cycle): boolean => !isDecided(cycle) && !cycle.results.some(this.#pairs.beginsCycle);
  readonly purposeOf = this.#pairs.purposeOf;

  /** Adds a result to its cycles, and returns them. */
  add(result: ParentResult): readonly Cycle[] {
    const isSame = (one: ParentResult): boolean =>
      one.parent === result.parent && isSameWork(one.purpose, result.purpose);
    const same = this.filter(({ results }) => results.some(isSame));
    const { reads } = this.ledger.runs;
    const stepOf = ({ repeats }: Cycle) => repeats && findStep(reads, this.job.name, repeats);
    if (result.outcome === 'idle' || result.outcome === 'unchanged')
      return same.flatMap((cycle) => endWithoutResult(this, cycle, result, stepOf(cycle)));
    if (same.length > 0) return same.map((cycle) => this.enter(cycle, result));
    // A late report must not start a job again that has already reacted to the loss.
    const parentId = this.ledger.idOf(this.#names[result.parent] ?? jobName(''));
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

  /** Called when another parent may have become the leader. A result that has already started the job begins no second cycle. */
  dropServedLeads(): void {
    const hasServed = ({ parent, purpose }: ParentResult): boolean =>
      stepsWithInput(this.ledger.runs.reads, this.job, this.ledger.idOf(this.#names[parent] ?? jobName('')), purpose)
        .length > 0;
    this.drop(
      (cycle) =>
        !isDecided(cycle) && cycle.results.some((one) => this.#pairs.leads(one) && (cycle.isUsed || hasServed(one))),
    );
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
    if (!entered.some(isEnough)) this.enter(this.begin(), result);
  }

  /** Stores the latest result of a poll, or of a parent without due times. A poll that fails hasn't taken back what it has found. */
  #keepLatest(result: ParentResult, isUsed: boolean): void {
    const isEarlier = (cycle: Cycle): boolean => this.isSpare(cycle) && resultOf(cycle, result.parent) !== undefined;
    const isValid = ({ results }: Cycle): boolean =>
      results.every((one) => this.isWanted(one) && this.isFresh(one, result.endedAtMs));
    if (!this.isWanted(result) && this.lines[result.parent]?.some(isPoll) && this.filter(isEarlier).some(isValid))
      return;
    // Results with a common ancestor may still be needed by a slower branch.
    const isBound = (cycle: Cycle): boolean =>
      isValid(cycle) && cycle.results.some((one) => this.#pairs.shareWork(one, result) === false);
    this.drop((cycle) => isEarlier(cycle) && !isBound(cycle));
    this.enter({ ...this.begin(), ...(isUsed && { isUsed }) }, result);
  }

  /** Whether an ancestor or a due time assigns the result to this cycle. A scheduled run replaces a manual one. */
  #awaits(cycle: Cycle, result: ParentResult): boolean {
    const former = resultOf(cycle, result.parent);
    if (former !== undefined && this.#pairs.isDated(former)) return false;
    return this.#hasPlaceFor(cycle, result) && this.#pairs.fits(result, cycle) === true;
  }

  /** A success only makes room for another one if it has no due time, and its cycle isn't decided. */
  #hasPlaceFor(cycle: Cycle, result: ParentResult): boolean {
    const former = resultOf(cycle, result.parent);
    if (former === undefined || !this.isWanted(former)) return true;
    return !isDecided(cycle) && this.isWanted(result) && !this.#pairs.isDated(former);
  }

  /** Whether a result that has no cycle of its own can take its parent's place in this one. */
  #mayFill(cycle: Cycle, result: ParentResult): boolean {
    const { leader, kindOf, match } = this.#pairs;
    const isDue = this.#hasDate(cycle);
    const mayBegin = isDue && result.parent === leader;
    if (!this.#hasPlaceFor(cycle, result) || !this.isCurrent(cycle) || (this.isSpare(cycle) && !mayBegin)) return false;
    // A manual run that fails must not block a night whose own run is still to come.
    if (isDue && kindOf(result) === 'manual' && (!this.isWanted(result) || isBelated(result.purpose))) return false;
    // A new run of a common ancestor can only stand in for branches that have failed, beside a parent of another chain.
    const mayRepair = isDue && cycle.results.some((one) => match(one, result) !== false);
    return cycle.results.every((one) => {
      if (match(one, result) === false) return mayRepair && !this.isWanted(one);
      return one.parent === result.parent || (this.isFresh(one, result.endedAtMs) && !this.isOvertaken(one));
    });
  }

  /** Copies the spares that belong to a cycle, beginning with the latest. */
  #gather(first: Cycle, arrived: ParentResult): Cycle {
    let cycle = first;
    for (const spare of this.filter(this.isSpare).toReversed()) {
      const taken = spare.results.filter((result) => this.#belongsTo(cycle, result, arrived));
      if (taken.length === 0) continue;
      for (const result of taken) cycle = this.enter(cycle, result);
      const isKept = (one: ParentResult) => !this.#pairs.isDated(one) || this.#pairs.servesOthers(one, cycle);
      if (spare.results.some(isKept)) this.put({ ...spare, isUsed: true });
      else this.drop((one) => one === spare);
    }
    return cycle;
  }

  #belongsTo(cycle: Cycle, result: ParentResult, arrived: ParentResult): boolean {
    if (resultOf(cycle, result.parent) !== undefined) return false;
    const fits = this.#pairs.fits(result, cycle);
    if (fits !== null) return fits;
    // If a manual run stands in for the leader, no due time says which results belong to the current cycle.
    const isCurrent = this.#hasDate(cycle) && this.isCurrent({ ordinal: 0, results: [result] });
    return (!this.#pairs.isDated(result) || isCurrent) && this.isFresh(result, arrived.endedAtMs);
  }

  /** A parent that is due every minute has a thousand results between two due times of a nightly leader. */
  #dropUnneededSpares(parent: number): void {
    const rhythm = this.#rhythms[this.#pairs.leader ?? -1];
    if (rhythm?.isExact !== true) return;
    const { highWaterMs, next, disabled } = rhythm.root;
    const nextMs = disabled || wallMsOfInstant(next) < 0 ? Number.POSITIVE_INFINITY : wallMsOfInstant(next);
    const isBetween = (result: ParentResult): boolean => {
      const { fromMs, untilMs } = this.#pairs.servedPeriod(result);
      return this.#pairs.isDated(result) && !isBelated(result.purpose) && highWaterMs <= fromMs && untilMs < nextMs;
    };
    this.drop((one) => this.isSpare(one) && resultOf(one, parent) !== undefined && one.results.every(isBetween));
  }

  /** The job waits for a parent that has started, instead of using a result that this run makes obsolete. */
  parentBegan(parent: number, purpose: RunPurpose): void {
    for (const cycle of this.filter((one) => !isDecided(one))) {
      const own = resultOf(cycle, parent);
      if (own === undefined || this.#pairs.isDated(own) || !this.isCurrent(cycle)) continue;
      if (this.#pairs.shareWork(own, { parent, purpose }) !== false) this.remove(cycle, parent);
    }
  }

  /** `within` doesn't apply to repairs. Its default doesn't apply between the branches of a chain, however long they take. */
  hasExpired({ results }: Cycle, arrived: ParentResult): boolean {
    const isExempt = (one: ParentResult): boolean =>
      this.job.after?.within === defaultWithin && this.#pairs.shareWork(one, arrived) === true;
    const isLate = (one: ParentResult): boolean => !isBelated(one.purpose) && !this.isFresh(one, arrived.endedAtMs);
    return !isBelated(arrived.purpose) && results.some((one) => isLate(one) && !isExempt(one));
  }

  missingParents(cycle: Cycle, why: 'disabled' | 'distant'): readonly JobName[] {
    return this.#names.filter((_, at) => resultOf(cycle, at) === undefined && this.#whyMissing(cycle, at) === why);
  }

  /** Null if the parent may still deliver its result. */
  #whyMissing(cycle: Cycle, parent: number): 'disabled' | 'distant' | null {
    // A spare only stands for a cycle if the leader can't begin one.
    const isCycle = !this.isSpare(cycle) || isDisabled(this.lines[this.#pairs.leader ?? -1]);
    if (isCycle && isDisabled(this.lines[parent])) return 'disabled';
    const isIdle = this.lines[parent]?.every(({ openRuns }) => openRuns === 0);
    const due = cycle.results.find(this.#pairs.leads)?.purpose;
    const root = this.#rhythms[parent]?.root;
    if (due !== undefined && root !== undefined) {
      const sinceMs = due.forMs - root.highWaterMs;
      const untilMs = wallMsOfInstant(root.next) - due.forMs;
      const offsetMs = this.#offsetsMs[parent] ?? 0;
      const hasSkipped = isIdle && sinceMs + offsetMs <= untilMs - offsetMs;
      // Whoever pauses a daily job for a day doesn't mean to leave out a monthly report, so that must be listed.
      if (hasSkipped && 2 * currentGapMs(root) <= due.gapMs) return 'disabled';
      if (root.highWaterMs !== 0 && Math.min(sinceMs, Math.abs(untilMs)) >= this.withinMs) return 'distant';
    }
    // A parent that was added during the night may have ended before that, and then never reports.
    return cycle.isChanged && isIdle ? 'distant' : null;
  }

  protected waitsFor(): Progress['waitsFor'] {
    const hasGivenUp = (one: Cycle): boolean => one.blocked !== undefined && !this.isComplete(one);
    const isArrived = (one: ParentResult): boolean => this.isWanted(one) && one.isRepeated !== true;
    const current = this.filter(
      (one) => this.isCurrent(one) && !hasGivenUp(one) && !one.isUsed && one.results.some(isArrived),
    );
    const latest =
      current.at(-1) ??
      this.cycles.findLast((one) => this.awaitsDisabledParent(one) || (one.isChanged && !one.blocked));
    if (latest === undefined) return null;
    const cycles = this.isSpare(latest) ? [latest, ...current.filter(this.isSpare)] : [latest];
    const arrived = cycles.flatMap(({ results }) => results.filter(isArrived));
    const parents = [...this.lines.keys()].filter((parent) => arrived.every((one) => one.parent !== parent));
    if (parents.length === 0 || arrived.length === 0) return null;
    return { parents, sinceMs: wallMs(Math.max(...arrived.map(({ endedAtMs }) => endedAtMs))) };
  }
}
