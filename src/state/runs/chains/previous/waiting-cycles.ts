import type { JobName, WallMs } from '../../../../common/units.ts';
import { jobName, wallMs } from '../../../../common/units.ts';
import type { JobRecord, Progress } from '../../../jobs/records.ts';
import type { Ledger } from '../../../machine/ledger.ts';
import { currentGapMs, forDueTime, isBelated, isRepair, isSameWork, purposeOf } from '../../launch/purposes.ts';
import type { RunPurpose } from '../../records.ts';
import { isPoll, parentsOf } from '../after.ts';
import { hasDueTime, haveSameAncestry, predatesCycle } from '../pairs.ts';
import type { Cycle, ParentResult } from '../records.ts';
import { resultOf, StoredCycles } from '../stored-cycles.ts';
import type { Parents } from './cycle-matching.ts';
import { areDueTogether, belongTogether, isGuess, isMoreFrequent, purposeOfCycle } from './cycle-matching.ts';

/** How release 0.10 finds the cycles of a join. It only applies while a cluster has servers of that release. */
export class PreviousCycles extends StoredCycles {
  #parents: Parents;

  constructor(ledger: Ledger, job: JobRecord) {
    super(ledger, job);
    const first = ledger.overlay.table('parentCycles').get(job.name) ?? [];
    const learnedMs = Math.min(...first.map(({ dueMs }) => dueMs));
    this.#parents = {
      firstDueMs: this.lines.map((line) =>
        line.some(({ anchorMs }) => anchorMs > learnedMs)
          ? undefined
          : first.find((one) => one.job === line[0]?.name)?.dueMs,
      ),
      ancestorIds: this.lines.map((line) => new Set(line.map(({ name }) => ledger.idOf(name)))),
    };
  }

  /** Whether a result has waited for longer than `within`. That limit doesn't apply to repairs. */
  hasExpired({ results }: Cycle, arrived: ParentResult): boolean {
    return results.some(
      (one) => !isBelated(one.purpose) && !isBelated(arrived.purpose) && !this.isFresh(one, arrived.endedAtMs),
    );
  }

  /**
   * Returns the parents without a result that weren't due around an expired one. Empty if that is normal, because the other
   * parents are due more often, or if the same gap has already blocked the previous cycle.
   */
  #distantParents(cycle: Cycle): readonly JobName[] {
    if (!cycle.results.every((one) => hasDueTime(one) && this.isWanted(one))) return [];
    const missing = [...this.lines.keys()]
      .filter((parent) => resultOf(cycle, parent) === undefined)
      .map((parent) => this.#latestDue(parent));
    const isExpected = (latest: (typeof missing)[number]): boolean =>
      hasDueTime(latest) &&
      this.#hasKnownGap(latest.parent) &&
      cycle.results.some((one) => !isMoreFrequent(one, latest)) &&
      !this.cycles.some(
        (other) =>
          other.blocked !== undefined &&
          !this.isComplete(other) &&
          resultOf(other, latest.parent)?.purpose.forMs === latest.purpose.forMs,
      );
    if (!missing.every(isExpected)) return [];
    const sinceMs = Math.min(...cycle.results.map(({ purpose }) => purpose.forMs)) - this.withinMs;
    return missing.flatMap(({ parent, purpose }) =>
      purpose.forMs <= sinceMs ? (this.lines[parent]?.[0]?.name ?? []) : [],
    );
  }

  /** Until a new schedule is first due, the time to its next run says nothing about how often it runs. */
  #hasKnownGap(parent: number): boolean {
    const roots = (this.lines[parent] ?? []).filter(({ parentJob }) => parentJob === '');
    return roots.every(({ highWaterMs, effectiveFromMs }) => highWaterMs >= effectiveFromMs);
  }

  missingParents(cycle: Cycle, why: 'disabled' | 'distant'): readonly JobName[] {
    if (why === 'distant') return this.#distantParents(cycle);
    const missing = this.lines.filter((_, parent) => resultOf(cycle, parent) === undefined);
    return missing.filter((line) => line.some(({ disabled }) => disabled)).flatMap((line) => line[0]?.name ?? []);
  }

  purposeOf({ results }: Cycle): RunPurpose {
    return purposeOfCycle(results);
  }

  add(given: ParentResult): readonly Cycle[] {
    return [this.#add(given) ?? []].flat();
  }

  /** Adds a result to its cycle, and returns that cycle. Undefined if nothing has changed. */
  #add(given: ParentResult): Cycle | undefined {
    const result = given.outcome === 'idle' ? this.#carryOver(given) : given;
    if (result === undefined) return undefined;
    const found = this.#find(result);
    const former = found && resultOf(found, result.parent);
    if (former !== undefined && !this.#replaces(result, former)) return undefined;
    if (found === undefined && !this.#supersedes(result)) return undefined;
    const cycle = found ?? { ordinal: (this.stored.at(-1)?.ordinal ?? 0) + this.cycles.length + 1, results: [] };
    const others = this.#takePartners(cycle, result);
    const results = [...others, result, ...this.#takeUndated([...others, result], given.endedAtMs)];
    const changed = this.put({ ...cycle, results: results.sort((a, b) => a.parent - b.parent) });
    if (this.isComplete(changed)) this.#learnDistances(changed);
    return changed;
  }

  /** Called when a parent starts. The job then waits for this run, instead of using a result that it makes obsolete. */
  parentBegan(parent: number, purpose: RunPurpose): void {
    const current = purpose.gapMs > 0 ? undefined : this.cycles.findLast((cycle) => this.isCurrent(cycle));
    for (const cycle of this.cycles) {
      const own = resultOf(cycle, parent);
      const isObsolete = own !== undefined && this.isWanted(own) && (cycle === current || !hasDueTime(own));
      if (
        isObsolete &&
        haveSameAncestry(this.#parents, own, { parent, purpose }) !== false &&
        cycle.blocked === undefined
      )
        this.#remove(own);
    }
  }

  protected waitsFor(): Progress['waitsFor'] {
    const hasGivenUp = (one: Cycle): boolean => one.blocked !== undefined && !this.isComplete(one);
    const current = this.cycles.findLast(
      (one) => this.isCurrent(one) && !hasGivenUp(one) && one.results.some((result) => this.isWanted(result)),
    );
    const cycle = current ?? this.cycles.findLast((one) => this.awaitsDisabledParent(one));
    const parents = [...this.lines.keys()].filter(
      (parent) => cycle !== undefined && !this.isWanted(resultOf(cycle, parent)),
    );
    if (cycle === undefined || parents.length === 0) return null;
    return {
      parents,
      sinceMs: wallMs(Math.max(...cycle.results.flatMap((one) => (this.isWanted(one) ? one.endedAtMs : 0)))),
    };
  }

  #belongTogether(one: ParentResult, other: ParentResult): boolean | null {
    const isOutdated = predatesCycle(this.#parents, one, other) || predatesCycle(this.#parents, other, one);
    return isOutdated ? false : belongTogether(this.#parents, one, other);
  }

  #find(result: ParentResult): Cycle | undefined {
    // A job that is created between the runs of its parents must not learn that the later one comes first.
    const isStale = (other: ParentResult): boolean =>
      isGuess(this.#parents, result, other) && !this.isFresh(other, result.endedAtMs);
    const answers = (cycle: Cycle): readonly (boolean | null)[] =>
      cycle.results.map((other) =>
        other.parent === result.parent
          ? haveSameAncestry(this.#parents, result, other) && null
          : isStale(other)
            ? false
            : this.#belongTogether(result, other),
      );
    const fitting = this.cycles.filter((cycle) => !answers(cycle).includes(false) && !this.#isTaken(cycle, result));
    const isSame = (other: ParentResult): boolean =>
      other.parent === result.parent && isSameWork(other.purpose, result.purpose);
    const isOpenForAny = (cycle: Cycle): boolean =>
      !hasDueTime(result) &&
      this.isCurrent(cycle) &&
      cycle.results.every(
        (one) => one.parent === result.parent || (this.isFresh(one, result.endedAtMs) && !this.isOvertaken(one)),
      );
    return (
      this.cycles.find(({ results }) => results.some(isSame)) ??
      fitting.find(({ results }) =>
        results.some((one) => one.parent !== result.parent && isGuess(this.#parents, result, one)),
      ) ??
      fitting.findLast((cycle) => answers(cycle).includes(true)) ??
      (isRepair(result.purpose) ? undefined : fitting.findLast(isOpenForAny))
    );
  }

  /**
   * Whether the first cycle already has its result of this parent, so that the given one begins the second. The first cycle
   * can still be stored then, because a third parent is slow or another parent has failed.
   */
  #isTaken(cycle: Cycle, result: ParentResult): boolean {
    const own = resultOf(cycle, result.parent);
    if (own === undefined || !this.isWanted(own)) return false;
    const guesses = cycle.results.filter((one) => one !== own && isGuess(this.#parents, result, one));
    if (hasDueTime(own)) return guesses.length > 0;
    // A manual run may have replaced the scheduled result, or preceded it. So the order says nothing, and the distance decides.
    const { forMs, gapMs } = result.purpose;
    const isDistant = ({ purpose }: ParentResult): boolean => Math.abs(purpose.forMs - forMs) > gapMs / 2;
    return guesses.some(isDistant);
  }

  /** Whether a result takes the place of another one of its parent in a cycle. A failure doesn't erase a success. */
  #replaces(result: ParentResult, former: ParentResult): boolean {
    if (!this.isWanted(former) || isSameWork(result.purpose, former.purpose) || !hasDueTime(former)) return true;
    if (!this.isWanted(result) || !hasDueTime(result)) return this.isWanted(result);
    return result.purpose.forMs > former.purpose.forMs && !this.#outlasts(former, result);
  }

  /** A parent that is due several times in a cycle contributes its first result until that expires. A poll contributes its latest. */
  #outlasts(former: ParentResult, later: ParentResult): boolean {
    return this.isWanted(former) && this.isFresh(former, later.endedAtMs) && !this.lines[former.parent]?.some(isPoll);
  }

  /**
   * Returns the results of the other parents that remain in a cycle when it gets this one. If the parent's work was
   * repaired with another run of a common ancestor, the results that stem from that run replace the former ones.
   */
  #takePartners(cycle: Cycle, result: ParentResult): readonly ParentResult[] {
    const others = cycle.results.filter(({ parent }) => parent !== result.parent);
    const kept = others.filter((one) => haveSameAncestry(this.#parents, one, result) !== false);
    if (kept.length === others.length) return others;
    for (const other of this.cycles.flatMap(({ results }) => results)) {
      const isMissing = [result, ...kept].every(({ parent }) => parent !== other.parent);
      if (!isMissing || haveSameAncestry(this.#parents, other, result) !== true) continue;
      this.#remove(other);
      kept.push(other);
    }
    return kept;
  }

  /** Moves results without due times into a cycle that lacks these parents, unless it is an earlier one. */
  #takeUndated(results: readonly ParentResult[], nowMs: WallMs): readonly ParentResult[] {
    const isLatest = results.some((one) => !isBelated(one.purpose)) || this.isCurrent({ ordinal: 0, results });
    const taken: ParentResult[] = [];
    for (const other of isLatest ? this.cycles.flatMap((cycle) => cycle.results).reverse() : []) {
      const fits = (one: ParentResult): boolean =>
        one.parent !== other.parent && this.#belongTogether(one, other) === null;
      if (
        !hasDueTime(other) &&
        this.isWanted(other) &&
        this.isFresh(other, nowMs) &&
        !this.isOvertaken(other) &&
        [...results, ...taken].every(fits)
      )
        taken.push(other);
    }
    for (const one of taken) this.#remove(one);
    return taken;
  }

  /** If a poll had nothing to do, its latest real result takes the place of this one, for as long as `within`. */
  #carryOver(idle: ParentResult): ParentResult | undefined {
    const { parent, purpose, endedAtMs } = idle;
    const own = this.cycles.flatMap((cycle) => resultOf(cycle, parent) ?? []);
    // The run may have repeated one that had failed.
    for (const one of own) if (isSameWork(one.purpose, purpose) && !this.isWanted(one)) this.#remove(one);
    if (!hasDueTime(idle) || isBelated(purpose)) return undefined;
    const isOver = (one: ParentResult): boolean =>
      hasDueTime(one) &&
      one.purpose.forMs < purpose.forMs &&
      belongTogether(this.#parents, idle, one) === false &&
      !this.#awaitsRunningParent(one);
    this.drop((cycle) => resultOf(cycle, parent) === undefined && cycle.results.some(isOver));
    // A result that still waits in a blocked cycle is outdated if the child has used a later one.
    const latestMs = this.lines[parent]?.[0]?.lastDone?.realForMs ?? 0;
    const real = own.findLast(
      (one) => this.isWanted(one) && hasDueTime(one) && this.isFresh(one, endedAtMs) && one.purpose.forMs >= latestMs,
    );
    const cycle = this.#find(idle);
    const isBound = real !== undefined && haveSameAncestry(this.#parents, real, idle) === false;
    if (
      real === undefined ||
      isBound ||
      this.#awaitsRunningParent(real) ||
      real.purpose.forMs > purpose.forMs ||
      (cycle !== undefined && this.isWanted(resultOf(cycle, parent)))
    )
      return undefined;
    this.#remove(real);
    return { ...real, purpose: { ...real.purpose, forMs: purpose.forMs, gapMs: purpose.gapMs } };
  }

  /** Whether another parent is still working on the cycle of this result. Its own result would then find no partner. */
  #awaitsRunningParent(result: ParentResult): boolean {
    const cycle = this.cycles.find(({ results }) => results.includes(result));
    if (cycle === undefined) return false;
    return this.lines.some((line, parent) => {
      const open = resultOf(cycle, parent) === undefined ? line.flatMap((job) => this.ledger.runs.openRunsOf(job)) : [];
      const purposes = open.flatMap((run) => purposeOf(run) ?? []);
      return purposes.some((purpose) => belongTogether(this.#parents, result, { parent, purpose }) === true);
    });
  }

  #remove(result: ParentResult): void {
    const found = this.cycles.find(({ results }) => results.includes(result));
    if (found !== undefined) this.remove(found, result.parent);
  }

  /**
   * While another parent is missing, a parent that is due more often keeps only one result for its latest due time, and
   * one for its next. Drops the others, and returns false if the given result is among them.
   */
  #supersedes(result: ParentResult): boolean {
    if (!hasDueTime(result) || isBelated(result.purpose)) return true;
    for (const cycle of this.cycles) {
      const former = resultOf(cycle, result.parent);
      if (former === undefined || former.purpose.forMs > result.purpose.forMs || isBelated(former.purpose)) continue;
      if (haveSameAncestry(this.#parents, former, result) !== null) continue;
      const missing = [...this.lines.keys()].filter((parent) => resultOf(cycle, parent) === undefined);
      const isRival = (parent: number): boolean => {
        const latest = this.#latestDue(parent);
        const fits = (one: ParentResult): boolean => areDueTogether(this.#parents, one, latest);
        return hasDueTime(latest) && isMoreFrequent(result, latest) && fits(result) && fits(former);
      };
      const isUnneeded = (parent: number): boolean => {
        const latest = this.#latestDue(parent);
        return (
          !hasDueTime(latest) || (isMoreFrequent(result, latest) && !areDueTogether(this.#parents, former, latest))
        );
      };
      if (missing.some(isRival) && !this.#replaces(result, former)) return false;
      const isLost = this.isWanted(former) && !this.isWanted(result);
      if (!isLost && missing.some((parent) => isRival(parent) || isUnneeded(parent))) this.drop((one) => one === cycle);
    }
    return true;
  }

  /** Stores how far apart the parents are due. A parent that has been due several times since another one is left out. */
  #learnDistances({ results }: Cycle): void {
    const isAdjacent = (one: ParentResult, other: ParentResult): boolean =>
      !isMoreFrequent(one, other) || Math.abs(one.purpose.forMs - other.purpose.forMs) < one.purpose.gapMs;
    const dated = results.filter((one) => hasDueTime(one) && results.every((other) => isAdjacent(one, other)));
    const isKnown = dated.every(({ parent }) => this.#parents.firstDueMs[parent] !== undefined);
    if (isKnown || dated.length < 2 || dated.some(({ purpose }) => isBelated(purpose))) return;
    const names = parentsOf(this.job);
    const first = dated.map(({ parent, purpose }) => ({ job: jobName(names[parent] ?? ''), dueMs: purpose.forMs }));
    this.ledger.overlay.table('parentCycles').put(this.job.name, first);
    this.#parents = { ...this.#parents, firstDueMs: names.map((name) => first.find(({ job }) => job === name)?.dueMs) };
  }

  /** Returns the latest due time of the job before a parent that is due least often. */
  #latestDue(parent: number): Pick<ParentResult, 'parent' | 'purpose'> {
    const roots = (this.lines[parent] ?? []).filter(({ parentJob }) => parentJob === '');
    const [root] = roots.sort((a, b) => currentGapMs(b) - currentGapMs(a));
    if (root === undefined) return { parent, purpose: forDueTime(wallMs(0)) };
    // After the last due time of a schedule, only its run knows how long the cycle is.
    const gapMs =
      currentGapMs(root) || (this.ledger.runs.get({ job: root.name, runStamp: root.latestRun })?.purpose?.gapMs ?? 0);
    return { parent, purpose: forDueTime(root.highWaterMs, root.highWaterMs + gapMs) };
  }
}
