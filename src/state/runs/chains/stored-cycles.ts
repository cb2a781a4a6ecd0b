import { type JobName, jobName, type WallMs, wallMs, wallNsOf } from '../../../common/units.ts';
import { awaitParents, dropJoinDeadline } from '../../inbound/deadlines.ts';
import type { JobRecord, Progress } from '../../jobs/records.ts';
import { timeKey } from '../../machine/keys.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { currentGapMs, isBelated, purposeOf } from '../launch/purposes.ts';
import { runLimits } from '../limits.ts';
import { isCountingDelivery } from '../unrepeated/latest-only.ts';
import { isOutstanding } from '../unrepeated/unrepeated-reads.ts';
import { getParentWaitMs, isPoll, lineOf, parentsOf, startsChild } from './after.ts';
import { unblock } from './blocked-runs.ts';
import { hasDueTime } from './pairs.ts';
import type { Cycle, ParentResult } from './records.ts';

export const limits = {
  /** Maximum number of incomplete cycles of a job. The oldest ones are dropped, beginning with those that aren't blocked. */
  cyclesPerJob: 1_000,
} as const;

export const cycleKey = (job: JobName, ordinal: number): string => `${job}\0${timeKey(ordinal)}`;

/** Returns the incomplete cycles of a job, oldest first. */
export function readCycles(reads: Pick<TableReader, 'scan'>, job: JobName): readonly Cycle[] {
  const cycles: Cycle[] = [];
  reads.scan('cycles', `${job}\0`, (_, cycle) => cycles.push(cycle) > 0);
  return cycles;
}

/** Called when a job is deleted, or no longer waits for the same results. */
export function forgetCycles({ overlay, runs }: Ledger, job: JobName): void {
  for (const { ordinal } of readCycles(runs.reads, job)) overlay.table('cycles').delete(cycleKey(job, ordinal));
}

export const resultOf = ({ results }: Cycle, parent: number): ParentResult | undefined =>
  results.find((one) => one.parent === parent);

export const isDecided = ({ blocked, repeats }: Cycle): boolean => (blocked ?? repeats) !== undefined;

/** The incomplete cycles of a job that waits for all of its parents. A subclass decides which results form a cycle. `save` stores the changes. */
export abstract class StoredCycles {
  protected readonly ledger: Ledger;
  protected readonly job: JobRecord;
  protected readonly withinMs: number;
  /** Each parent, followed by its ancestors. */
  protected readonly lines: readonly (readonly JobRecord[])[];
  protected readonly stored: readonly Cycle[];
  protected cycles: readonly Cycle[];

  constructor(ledger: Ledger, job: JobRecord) {
    this.ledger = ledger;
    this.job = job;
    this.withinMs = getParentWaitMs(job.after);
    this.lines = parentsOf(job).map((parent) => lineOf(ledger, parent));
    this.stored = readCycles(ledger.runs.reads, job.name);
    this.cycles = this.stored;
  }

  /**
   * Returns the parents that won't deliver a result for this cycle. A paused parent counts as `disabled`. A parent is
   * `distant` if its due times are too far from the time of the cycle.
   */
  abstract missingParents(cycle: Cycle, why: 'disabled' | 'distant'): readonly JobName[];
  protected abstract waitsFor(): Progress['waitsFor'];

  isWanted(result: ParentResult | undefined): boolean {
    return result !== undefined && startsChild(this.job, result.outcome);
  }

  /** Whether each parent has a result, and none of them is being repeated. */
  isComplete({ results }: Cycle): boolean {
    return results.length === this.lines.length && results.every(({ isRepeated }) => isRepeated !== true);
  }

  /** Returns the incomplete cycles with a result that has expired by this time. */
  expiredAt(atMs: WallMs): readonly Cycle[] {
    return this.cycles.filter((cycle) => this.#expiryOf(cycle) <= atMs);
  }

  begin(): Cycle {
    return { ordinal: Math.max(this.stored.at(-1)?.ordinal ?? 0, this.cycles.at(-1)?.ordinal ?? 0) + 1, results: [] };
  }

  enter(cycle: Cycle, result: ParentResult): Cycle {
    const others = cycle.results.filter(({ parent }) => parent !== result.parent);
    return this.put({ ...cycle, results: [...others, result].sort((a, b) => a.parent - b.parent) });
  }

  /** A cycle that loses a result is no longer blocked, because a later run does its work. */
  remove({ blocked, ...cycle }: Cycle, parent: number): void {
    if (blocked !== undefined) unblock(this.ledger, this.job.name, blocked);
    this.put({ ...cycle, results: cycle.results.filter((one) => one.parent !== parent) });
    this.drop(({ results }) => results.length === 0);
  }

  put(cycle: Cycle): Cycle {
    const at = this.cycles.findIndex(({ ordinal }) => ordinal === cycle.ordinal);
    this.cycles = at < 0 ? [...this.cycles, cycle] : this.cycles.with(at, cycle);
    return cycle;
  }

  filter(isChosen: (cycle: Cycle) => boolean): readonly Cycle[] {
    return this.cycles.filter(isChosen);
  }

  drop(isDropped: (cycle: Cycle) => boolean): void {
    this.cycles = this.cycles.filter((cycle) => !isDropped(cycle));
  }

  /** Stores the cycles, and for which parents the job waits now. */
  save(nowMs: WallMs): void {
    const { name, after } = this.job;
    this.#dropOld(nowMs);
    // Nobody repairs a cycle in which a job should have failed.
    this.drop((cycle) => after?.on === 'failure' && !this.isCurrent(cycle) && this.isComplete(cycle));
    const byValue = this.cycles.toSorted((a, b) => Number(a.blocked !== undefined) - Number(b.blocked !== undefined));
    const dropped = new Set(byValue.slice(0, -limits.cyclesPerJob));
    this.drop((cycle) => dropped.has(cycle));
    const table = this.ledger.overlay.table('cycles');
    const before = new Set(this.stored);
    const now = new Set(this.cycles);
    for (const cycle of before) if (!now.has(cycle)) table.delete(cycleKey(name, cycle.ordinal), cycle);
    for (const cycle of now) if (!before.has(cycle)) table.put(cycleKey(name, cycle.ordinal), cycle);
    const job = this.ledger.job(name) ?? this.job;
    const waitsFor = this.#withExpiry(this.waitsFor(), job.waitsFor?.expiresMs, nowMs);
    if (JSON.stringify(waitsFor) !== JSON.stringify(job.waitsFor)) this.ledger.changeProgress(job, { waitsFor });
  }

  #dropOld(nowMs: WallMs): void {
    const keptMs = Math.max(runLimits.outcomeDays * 86_400_000, this.withinMs);
    const isOldAt = ({ results }: Cycle, atMs: number): boolean =>
      results.every((one) => one.endedAtMs < atMs - keptMs);
    if (!this.cycles.some((cycle) => isOldAt(cycle, nowMs))) return;
    const awaitedMs = this.#earliestAwaitedMs(nowMs);
    const isUndecided = (cycle: Cycle): boolean => cycle.blocked === undefined && !this.isComplete(cycle);
    this.drop((cycle) => isOldAt(cycle, isUndecided(cycle) ? awaitedMs : nowMs) && !this.#isOwed(cycle));
  }

  /**
   * Returns the earliest time for which a parent may still report a result. Its run may hang, or wait in a pause until
   * it is due again. If the other results were gone by then, the job would neither run nor be listed as blocked.
   */
  #earliestAwaitedMs(nowMs: WallMs): number {
    const ancestors = this.lines.flat();
    const longestGapMs = Math.max(0, ...ancestors.map(currentGapMs));
    const open = ancestors.flatMap((job) => this.ledger.runs.openRunsOf(job));
    return open.reduce((earliestMs, run) => Math.min(earliestMs, purposeOf(run)?.forMs ?? nowMs), nowMs - longestGapMs);
  }

  /** The results of the parents stay while the cycle is listed, or while a delivery is still on its way to the others. */
  #isOwed({ blocked, results }: Cycle): boolean {
    const job = this.ledger.job(this.job.name) ?? this.job;
    if (blocked !== undefined) return isOutstanding(this.ledger.runs.reads, job, blocked);
    return results.some(
      (one) => this.isWanted(one) && one.purpose.forks !== undefined && isCountingDelivery(job, one.purpose),
    );
  }

  /** Keeps one deadline in the table `awaited` while the job waits. `pendingMs`: the one that is already there. */
  #withExpiry(waitsFor: Progress['waitsFor'], pendingMs: WallMs | undefined, nowMs: WallMs): Progress['waitsFor'] {
    const { name } = this.job;
    if (waitsFor === null) {
      if (pendingMs !== undefined) dropJoinDeadline(this.ledger, name, pendingMs);
      return null;
    }
    if (pendingMs !== undefined) return { ...waitsFor, expiresMs: pendingMs };
    const comingMs = this.cycles.map((cycle) => this.#expiryOf(cycle)).filter((atMs) => atMs > nowMs);
    const expiresMs = wallMs(Math.min(...comingMs));
    if (!Number.isFinite(expiresMs)) return waitsFor;
    awaitParents(this.ledger, name, expiresMs);
    return { ...waitsFor, expiresMs };
  }

  /** Infinity if the cycle doesn't wait for a parent. */
  #expiryOf(cycle: Cycle): number {
    if (isDecided(cycle) || cycle.isUsed || this.isComplete(cycle)) return Number.POSITIVE_INFINITY;
    const expiring = cycle.results.filter((one) => this.isWanted(one) && !isBelated(one.purpose));
    return Math.ceil(Math.min(...expiring.map(({ endedAtMs }) => endedAtMs)) + this.withinMs);
  }

  /** Such a cycle is blocked when its result expires, so it keeps its deadline after the next cycle has begun. */
  protected awaitsDisabledParent(cycle: Cycle): boolean {
    return Number.isFinite(this.#expiryOf(cycle)) && this.missingParents(cycle, 'disabled').length > 0;
  }

  /** Whether one of the parents in this cycle hasn't been due again since. */
  protected isCurrent({ results }: Cycle): boolean {
    const dated = results.filter(hasDueTime);
    const latestDueMs = (name = jobName('')) => this.ledger.job(this.ledger.currentName(name))?.highWaterMs ?? 0;
    return dated.length === 0 || dated.some(({ purpose }) => purpose.forMs >= latestDueMs(purpose.origin));
  }

  protected isFresh({ endedAtMs }: ParentResult, nowMs: WallMs): boolean {
    return nowMs - endedAtMs <= this.withinMs;
  }

  /**
   * Whether a parent has run again since a result without a due time. A blocked cycle keeps such a result for its
   * repair, but it must not start the job together with a new result of another parent.
   */
  protected isOvertaken(result: ParentResult): boolean {
    const [parent] = this.lines[result.parent] ?? [];
    if (parent === undefined || hasDueTime(result) || !this.isWanted(result) || isPoll(parent)) return false;
    const latest = this.ledger.runs.get({ job: parent.name, runStamp: parent.latestRun });
    if (latest === undefined || latest.runStamp <= result.runStamp || isBelated(latest.purpose)) return false;
    return latest.runStamp >= wallNsOf(result.endedAtMs);
  }
}
