import { type JobName, jobName, wallMs, wallMsOfInstant } from '../../../common/units.ts';
import type { JobRecord, Progress } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { currentGapMs, isBelated, isSameWork } from '../purposes.ts';
import type { RunPurpose } from '../records.ts';
import { defaultWithin, isPoll, parentsOf } from './after.ts';
import { leaderAmong, offsetOf, type Rhythm, rhythmsIn } from './leaders.ts';
import {
  belongTogether,
  findLeading,
  haveSameAncestry,
  isDated,
  type Parents,
  purposeOfCycle,
  servedPeriod,
  servesOthers,
} from './pairs.ts';
import type { Cycle, ParentResult } from './records.ts';
import { endWithoutResult } from './repeated-results.ts';
import { findStep, stepsWithInput } from './step-inputs.ts';
import { resultOf, StoredCycles } from './stored-cycles.ts';

const isDecided = ({ blocked, repeats }: Cycle): boolean => (blocked ?? repeats) !== undefined;
const isDisabled = (line: readonly JobRecord[] = []): boolean => line.some(({ disabled }) => disabled);
const isIdle = (line: readonly JobRecord[] = []): boolean => line.every(({ openRuns }) => openRuns === 0);

/**
 * Collects the results of a join's parents by the rules of `pairs.ts`. A result of the leader or a manual run begins a
 * cycle. Other results wait as spares, from which each cycle copies those that belong to it.
 */
export class OpenCycles extends StoredCycles {
  readonly #rhythms: readonly (Rhythm<JobRecord> | null)[];
  readonly #parents: Parents;
  readonly #nameOf = (parent: number): JobName => jobName(parentsOf(this.job)[parent] ?? '');
  readonly #hasDate = ({ results }: Cycle): boolean => results.some((one) => isDated(this.#parents, one));

  constructor(ledger: Ledger, job: JobRecord) {
    super(ledger, job);
    const names = parentsOf(job);
    this.#rhythms = names.map(rhythmsIn(ledger));
    this.#parents = {
      ancestorIds: this.lines.map((line) => new Set(line.map(({ name }) => ledger.idOf(name)))),
      offsetsMs: names.map((name, at) => (this.#rhythms[at] === null ? null : offsetOf(job, name))),
      leader: leaderAmong(this.#rhythms),
    };
  }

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
    const parentId = this.ledger.idOf(this.#nameOf(result.parent));
    if (isBelated(result.purpose) && stepsWithInput(reads, this.job, parentId, result.purpose).length > 0) return [];

    const entered = this.#cyclesFor(result).map((cycle) => this.enter(cycle, result));
    if (this.#beginsCycle(result)) {
      const begun = entered.length > 0 ? entered : [this.enter(this.begin(), result)];
      return begun.map((cycle) => this.#gather(cycle, result));
    }
    if (isDated(this.#parents, result)) this.#keepDated(result, entered);
    else if (!entered.some((cycle) => this.isSpare(cycle))) this.#keepLatest(result, entered.length > 0);
    return entered;
  }

  /** Without an ancestor or a due time that decides, a result goes to the current cycle. */
  #cyclesFor(result: ParentResult): readonly Cycle[] {
    const related = this.filter((cycle) => this.#awaits(cycle, result));
    if (findLeading(this.#parents, [result])) return related.filter((cycle) => !this.isSpare(cycle)).slice(-1);
    if (related.length > 0 || isDated(this.#parents, result)) return related;
    const fitting = this.filter((cycle) => this.#mayFill(cycle, result));
    const dated = fitting.filter(this.#hasDate);
    return (dated.length > 0 ? dated : fitting).slice(-1);
  }

  #keepDated(result: ParentResult, entered: readonly Cycle[]): void {
    const isEnough = (cycle: Cycle): boolean => this.isSpare(cycle) || !servesOthers(this.#parents, result, cycle);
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
      isValid(cycle) && cycle.results.some((one) => haveSameAncestry(this.#parents, one, result) === false);
    this.drop((cycle) => isEarlier(cycle) && !isBound(cycle));
    this.enter({ ...this.begin(), ...(isUsed && { isUsed }) }, result);
  }

  #beginsCycle(result: ParentResult): boolean {
    const { leader, offsetsMs } = this.#parents;
    const isManual = offsetsMs[result.parent] !== null && !isDated(this.#parents, result);
    return leader === undefined || result.parent === leader || isManual;
  }

  isSpare(cycle: Cycle): boolean {
    return !isDecided(cycle) && !cycle.results.some((one) => this.#beginsCycle(one));
  }

  #answers({ results }: Cycle, result: ParentResult): readonly (boolean | null)[] {
    const others = results.filter(({ parent }) => parent !== result.parent);
    return others.map((other) => belongTogether(this.#parents, result, other));
  }

  /** Whether an ancestor or a due time assigns the result to this cycle. A scheduled run replaces a manual one. */
  #awaits(cycle: Cycle, result: ParentResult): boolean {
    const [former, answers] = [resultOf(cycle, result.parent), this.#answers(cycle, result)];
    const isFree = former === undefined || (!isDated(this.#parents, former) && this.#mayReplace(cycle, former, result));
    return isFree && answers.includes(true) && !answers.includes(false);
  }

  /** Once a cycle is decided, its successes stay. */
  #mayReplace(cycle: Cycle, former: ParentResult, result: ParentResult): boolean {
    if (!this.isWanted(former)) return true;
    return !isDecided(cycle) && this.isWanted(result) && !isDated(this.#parents, former);
  }

  /** Whether a result that has no cycle of its own can take its parent's place in this one. */
  #mayFill(cycle: Cycle, result: ParentResult): boolean {
    const { leader, offsetsMs } = this.#parents;
    const former = resultOf(cycle, result.parent);
    if (former !== undefined && !this.#mayReplace(cycle, former, result)) return false;
    const isDue = this.#hasDate(cycle);
    const mayBegin = isDue && result.parent === leader;
    if (!this.isCurrent(cycle) || (this.isSpare(cycle) && !mayBegin)) return false;
    // A manual run that fails must not block a night whose own run is still to come.
    if (isDue && offsetsMs[result.parent] !== null && (!this.isWanted(result) || isBelated(result.purpose)))
      return false;
    const isForeign = (one: ParentResult): boolean =>
      one.parent === result.parent
        ? haveSameAncestry(this.#parents, one, result) === false
        : belongTogether(this.#parents, one, result) === false;
    // A new run of a common ancestor can only stand in for branches that have failed, beside a parent of another chain.
    const kept = cycle.results.filter((one) => !isForeign(one));
    const isRepairable = (one: ParentResult): boolean => isDue && kept.length > 0 && !this.isWanted(one);
    if (!cycle.results.filter(isForeign).every(isRepairable)) return false;
    const isValid = (one: ParentResult): boolean =>
      this.isFresh(one, result.endedAtMs) && (isDated(this.#parents, one) || !this.isOvertaken(one));
    return kept.every((one) => one.parent === result.parent || isValid(one));
  }

  /** Copies the spares that belong to a cycle, beginning with the latest. */
  #gather(first: Cycle, arrived: ParentResult): Cycle {
    let cycle = first;
    for (const spare of this.filter((one) => this.isSpare(one)).toReversed()) {
      const taken = spare.results.filter((result) => this.#belongsTo(cycle, result, arrived));
      if (taken.length === 0) continue;
      for (const result of taken) cycle = this.enter(cycle, result);
      const isKept = (one: ParentResult) => !isDated(this.#parents, one) || servesOthers(this.#parents, one, cycle);
      if (spare.results.some(isKept)) this.put({ ...spare, isUsed: true });
      else this.drop((one) => one === spare);
    }
    return cycle;
  }

  #belongsTo(cycle: Cycle, result: ParentResult, arrived: ParentResult): boolean {
    const answers = this.#answers(cycle, result);
    if (resultOf(cycle, result.parent) !== undefined || answers.includes(false)) return false;
    if (answers.includes(true)) return true;
    // If a manual run stands in for the leader, no due time says which results belong to the current cycle.
    const isCurrent = this.#hasDate(cycle) && this.isCurrent({ ordinal: 0, results: [result] });
    return (!isDated(this.#parents, result) || isCurrent) && this.isFresh(result, arrived.endedAtMs);
  }

  /** A parent that is due every minute has a thousand results between two due times of a nightly leader. */
  #dropUnneededSpares(parent: number): void {
    const rhythm = this.#rhythms[this.#parents.leader ?? -1];
    if (rhythm?.isExact !== true) return;
    const { highWaterMs, next, disabled } = rhythm.root;
    const nextMs = disabled || wallMsOfInstant(next) < 0 ? Number.POSITIVE_INFINITY : wallMsOfInstant(next);
    const isBetween = (result: ParentResult): boolean => {
      const { fromMs, untilMs } = servedPeriod(this.#parents, result);
      return isDated(this.#parents, result) && !isBelated(result.purpose) && highWaterMs <= fromMs && untilMs < nextMs;
    };
    this.drop((one) => this.isSpare(one) && resultOf(one, parent) !== undefined && one.results.every(isBetween));
  }

  /** The job waits for a parent that has started, instead of using a result that this run makes obsolete. */
  parentBegan(parent: number, purpose: RunPurpose): void {
    for (const cycle of this.filter((one) => !isDecided(one))) {
      const own = resultOf(cycle, parent);
      if (own === undefined || isDated(this.#parents, own) || !this.isCurrent(cycle)) continue;
      if (haveSameAncestry(this.#parents, own, { parent, purpose }) !== false) this.remove(cycle, parent);
    }
  }

  /** `within` doesn't apply to repairs. Its default doesn't apply between the branches of a chain, however long they take. */
  hasExpired({ results }: Cycle, arrived: ParentResult): boolean {
    const isExempt = (one: ParentResult): boolean =>
      this.job.after?.within === defaultWithin && haveSameAncestry(this.#parents, one, arrived) === true;
    const isLate = (one: ParentResult): boolean => !isBelated(one.purpose) && !this.isFresh(one, arrived.endedAtMs);
    return !isBelated(arrived.purpose) && results.some((one) => isLate(one) && !isExempt(one));
  }

  /** Returns the parents without a result that weren't due around an expired one. */
  distantParents(cycle: Cycle): readonly JobName[] {
    // A parent that was added during the night may have ended before that, and then never reports.
    const isLost = (parent: number): boolean => cycle.isChanged === true && isIdle(this.lines[parent]);
    return this.#missingParents(cycle, (parent) => this.#isDistant(cycle, parent) || isLost(parent));
  }

  #isDistant({ results }: Cycle, parent: number): boolean {
    const dueMs = findLeading(this.#parents, results)?.purpose.forMs;
    const root = this.#rhythms[parent]?.root;
    if (dueMs === undefined || root === undefined || root.highWaterMs === 0) return false;
    return Math.min(dueMs - root.highWaterMs, Math.abs(wallMsOfInstant(root.next) - dueMs)) >= this.withinMs;
  }

  disabledParents(cycle: Cycle): readonly JobName[] {
    // A spare only stands for a cycle if the leader can't begin one.
    if (this.isSpare(cycle) && !isDisabled(this.lines[this.#parents.leader ?? -1])) return [];
    return this.#missingParents(cycle, (parent) => isDisabled(this.lines[parent]) || this.#hasSkipped(cycle, parent));
  }

  #missingParents(cycle: Cycle, isChosen: (parent: number) => boolean): readonly JobName[] {
    return [...this.lines.keys()].filter((at) => resultOf(cycle, at) === undefined && isChosen(at)).map(this.#nameOf);
  }

  /** Whoever pauses a daily job for a day doesn't mean to leave out a monthly report, so that must be listed. */
  #hasSkipped(cycle: Cycle, parent: number): boolean {
    const leading = findLeading(this.#parents, cycle.results);
    const root = this.#rhythms[parent]?.root;
    if (leading === undefined || root === undefined) return false;
    const wantedMs = leading.purpose.forMs + (this.#parents.offsetsMs[parent] ?? 0);
    const hasPassed = wantedMs - root.highWaterMs <= wallMsOfInstant(root.next) - wantedMs;
    const isMoreFrequent = 2 * currentGapMs(root) <= leading.purpose.gapMs;
    return hasPassed && isMoreFrequent && isIdle(this.lines[parent]);
  }

  purposeOf({ results }: Cycle): RunPurpose {
    return purposeOfCycle(this.#parents, results);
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
    const cycles = this.isSpare(latest) ? [latest, ...current.filter((one) => this.isSpare(one))] : [latest];
    const arrived = cycles.flatMap(({ results }) => results.filter(isArrived));
    const parents = [...this.lines.keys()].filter((parent) => arrived.every((one) => one.parent !== parent));
    if (parents.length === 0 || arrived.length === 0) return null;
    return { parents, sinceMs: wallMs(Math.max(...arrived.map(({ endedAtMs }) => endedAtMs))) };
  }
}
