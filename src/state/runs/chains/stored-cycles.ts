import { type JobName, type WallMs, wallMs, wallNsOf } from '../../../common/units.ts';
import { awaitParents, dropJoinDeadline } from '../../inbound/deadlines.ts';
import type { JobRecord, Progress } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { currentGapMs, isBelated, purposeOf } from '../launch/purposes.ts';
import { runLimits } from '../limits.ts';
import { isCountingDelivery } from '../not-done/latest-only.ts';
import { isOutstanding } from '../not-done/not-done-reads.ts';
import { isPoll } from './after.ts';
import { unblock } from './blocked-runs.ts';
import { cycleKey, readCycles } from './cycle-reads.ts';
import { Join } from './join.ts';
import { hasDueTime } from './pairs.ts';
import type { Cycle, ParentResult } from './records.ts';

export const limits = {
  /** Maximum number of incomplete cycles of a job. The oldest ones are dropped, beginning with those that aren't blocked. */
  cyclesPerJob: 1_000,
} as const;

/** Called when a job is deleted, or no longer waits for the same results. */
export function forgetCycles({ overlay, runs }: Ledger, job: JobName): void {
  for (const { ordinal } of readCycles(runs.reads, job)) overlay.table('cycles').delete(cycleKey(job, ordinal));
}

/** Longest time between two checks of a cycle whose time is up, while one of its parents is still at work. */
const RECHECK_MS = 3_600_000;

const firstDeadlineOf = (cycles: readonly Cycle[]): number =>
  Math.min(...cycles.flatMap(({ deadlineMs }) => deadlineMs ?? []));

/** The incomplete cycles of a job that waits for all of its parents. A subclass decides which results form a cycle. `save` stores the changes. */
export abstract class StoredCycles {
  protected readonly ledger: Ledger;
  protected readonly job: JobRecord;
  readonly join: Join;
  protected readonly stored: readonly Cycle[];
  protected cycles: readonly Cycle[];

  constructor(ledger: Ledger, job: JobRecord) {
    this.ledger = ledger;
    this.job = job;
    this.join = new Join(ledger, job);
    this.stored = readCycles(ledger.runs.reads, job.name);
    this.cycles = this.stored;
  }

  protected abstract waitsFor(): Progress['waitsFor'];

  /** Returns the cycles whose time is up. */
  expiredAt(atMs: WallMs): readonly Cycle[] {
    return this.cycles.filter((cycle) => this.#deadlineOf(cycle, atMs) <= atMs);
  }

  /** All postponed cycles of a job get the same time, so that one command checks them. */
  postpone(cycle: Cycle, nowMs: number): void {
    const stepMs = Math.ceil(Math.max(1_000, Math.min(this.join.withinMs, RECHECK_MS)));
    this.put({ ...cycle, deadlineMs: wallMs(nowMs - (nowMs % stepMs) + stepMs) });
  }

  lapse(cycle: Cycle): void {
    this.put({ ...cycle, isLapsed: true });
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
    this.drop((cycle) => after?.on === 'failure' && !this.join.isCurrent(cycle) && this.join.isComplete(cycle));
    const byValue = this.cycles.toSorted((a, b) => Number(a.blocked !== undefined) - Number(b.blocked !== undefined));
    const dropped = new Set(byValue.slice(0, -limits.cyclesPerJob));
    this.drop((cycle) => dropped.has(cycle));
    this.#setDeadlines(nowMs);
    const table = this.ledger.overlay.table('cycles');
    const before = new Set(this.stored);
    const now = new Set(this.cycles);
    for (const cycle of before) if (!now.has(cycle)) table.delete(cycleKey(name, cycle.ordinal), cycle);
    for (const cycle of now) if (!before.has(cycle)) table.put(cycleKey(name, cycle.ordinal), cycle);
    const job = this.ledger.job(name) ?? this.job;
    const waitsFor = this.waitsFor();
    if (JSON.stringify(waitsFor) !== JSON.stringify(job.waitsFor)) this.ledger.changeProgress(job, { waitsFor });
  }

  #dropOld(nowMs: WallMs): void {
    const keptMs = Math.max(runLimits.outcomeDays * 86_400_000, this.join.withinMs);
    const isOldAt = ({ results }: Cycle, atMs: number): boolean =>
      results.every((one) => one.endedAtMs < atMs - keptMs);
    if (!this.cycles.some((cycle) => isOldAt(cycle, nowMs))) return;
    const awaitedMs = this.#earliestAwaitedMs(nowMs);
    const isUndecided = (cycle: Cycle): boolean => cycle.blocked === undefined && !this.join.isComplete(cycle);
    this.drop((cycle) => isOldAt(cycle, isUndecided(cycle) ? awaitedMs : nowMs) && !this.#isOwed(cycle));
  }

  /**
   * Returns the earliest time for which a parent may still report a result. Its run may hang, or wait in a pause until
   * it is due again. If the other results were gone by then, the job would neither run nor be listed as blocked.
   */
  #earliestAwaitedMs(nowMs: WallMs): number {
    const ancestors = this.join.lines.flat();
    const longestGapMs = Math.max(0, ...ancestors.map(currentGapMs));
    const open = ancestors.flatMap((job) => this.ledger.runs.openRunsOf(job));
    return open.reduce((earliestMs, run) => Math.min(earliestMs, purposeOf(run)?.forMs ?? nowMs), nowMs - longestGapMs);
  }

  /** The results of the parents stay while the cycle has time or is listed, or while a delivery is still on its way to the others. */
  #isOwed({ blocked, results, deadlineMs }: Cycle): boolean {
    if (deadlineMs !== undefined) return true;
    const job = this.ledger.job(this.job.name) ?? this.job;
    if (blocked !== undefined) return isOutstanding(this.ledger.runs.reads, job, blocked);
    return results.some(
      (one) => this.join.isWanted(one) && one.purpose.forks !== undefined && isCountingDelivery(job, one.purpose),
    );
  }

  /** Gives each cycle its deadline, and keeps the first one in the table `awaited`. */
  #setDeadlines(nowMs: WallMs): void {
    this.cycles = this.cycles.map((cycle) => {
      const atMs = this.#deadlineOf(cycle, nowMs);
      if (atMs === (cycle.deadlineMs ?? Number.POSITIVE_INFINITY)) return cycle;
      const { deadlineMs: _, ...rest } = cycle;
      return Number.isFinite(atMs) ? { ...rest, deadlineMs: wallMs(atMs) } : rest;
    });
    const formerMs = firstDeadlineOf(this.stored);
    const firstMs = firstDeadlineOf(this.cycles);
    if (Number.isFinite(formerMs)) dropJoinDeadline(this.ledger, this.job.name, wallMs(formerMs));
    if (Number.isFinite(firstMs)) awaitParents(this.ledger, this.job.name, wallMs(firstMs));
  }

  /** A cycle keeps its deadline if that was postponed, or if a rerun has replaced the result that has set it. */
  #deadlineOf(cycle: Cycle, nowMs: WallMs): number {
    if (!this.join.canExpire(cycle)) return Number.POSITIVE_INFINITY;
    const expiryMs = this.join.expiryMsOf(cycle);
    if (!Number.isFinite(expiryMs)) return cycle.deadlineMs ?? expiryMs;
    return expiryMs > nowMs ? expiryMs : (cycle.deadlineMs ?? Math.ceil(nowMs));
  }

  protected isFresh({ endedAtMs }: ParentResult, nowMs: WallMs): boolean {
    return nowMs - endedAtMs <= this.join.withinMs;
  }

  /**
   * Whether a parent has run again since a result without a due time. A blocked cycle keeps such a result for its
   * repair, but it must not start the job together with a new result of another parent.
   */
  protected isOvertaken(result: ParentResult): boolean {
    const [parent] = this.join.lines[result.parent] ?? [];
    if (parent === undefined || hasDueTime(result) || !this.join.isWanted(result) || isPoll(parent)) return false;
    const latest = this.ledger.runs.get({ job: parent.name, runStamp: parent.latestRun });
    if (latest === undefined || latest.runStamp <= result.runStamp || isBelated(latest.purpose)) return false;
    return latest.runStamp >= wallNsOf(result.endedAtMs);
  }
}
