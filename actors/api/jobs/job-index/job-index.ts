import { keepRecent, oncePerKey } from '../../../../src/common/caches.ts';
import { compareInstants, EPOCH_INSTANT, type Instant, type JobName, jobName } from '../../../../src/common/units.ts';
import { hasFixedDueTimes } from '../../../../src/schedule/kinds.ts';
import { crontabKey } from '../../../../src/state/crontabs/crontab-key.ts';
import { lineKey } from '../../../../src/state/crontabs/crontab-switches.ts';
import type { TimedJobs } from '../../../../src/state/jobs/definition/job-rules.ts';
import { jobOfInstance } from '../../../../src/state/jobs/instances/names.ts';
import { jobLimits } from '../../../../src/state/jobs/limits.ts';
import {
  hasExpiry,
  type ListedJob,
  metadataPair,
  readTimingText,
  tagsOf,
} from '../../../../src/state/jobs/listed-job.ts';
import type { JobQuery, JobSortField } from '../../../../src/state/machine/reads.ts';
import { placeTest, type TagTest } from '../../../../src/state/nodes/job-places.ts';
import { asksForAll } from '../../../../src/state/nodes/tag-conditions.ts';
import { type AgendaFilter, type AgendaJobs, selectAgendaJobs } from '../../schedules/agenda-jobs.ts';
import { bytesOf, JobColumns, type SharedTextColumn, type Slot } from './columns.ts';
import { compareCounts, compareTexts, compareTimes } from './stored-order.ts';

export const limits = {
  /** Number of cached filter results for lists of jobs. Each takes one byte per job. The page Jobs alone counts with six. */
  keptSelections: 12,
} as const;

/** The beginning of the pair that each job from a crontab has in its metadata. */
const crontabPair = `\n["${lineKey}",`;

/** Minimum number of changes after which a sorted list is dropped and computed again. */
const ALWAYS_NOTED = 1_024;

type Compare = (a: Slot, b: Slot) => number;

/**
 * All jobs in a certain order. Changes are only recorded, and the next query sorts the changed jobs and merges them
 * into the others. If most jobs have changed since the last query, the order is dropped and computed again.
 */
export class JobOrder {
  readonly #compare: Compare;
  readonly #slotCount: () => number;
  readonly #isAlive: (slot: Slot) => boolean;
  #sorted = new Int32Array(0);
  /** The jobs that have changed since the last query. Null if the order must be computed from all jobs. */
  #changed: Set<Slot> | null = null;

  constructor(compare: Compare, slotCount: () => number, isAlive: (slot: Slot) => boolean) {
    this.#compare = compare;
    this.#slotCount = slotCount;
    this.#isAlive = isAlive;
  }

  /** Must be called when a job was created or deleted, or when its position in this order may have changed. */
  touch(slot: Slot): void {
    const changed = this.#changed;
    if (changed === null) return;
    changed.add(slot);
    if (changed.size <= Math.max(ALWAYS_NOTED, this.#sorted.length / 2)) return;
    this.#sorted = new Int32Array(0);
    this.#changed = null;
  }

  /** The sorted jobs. The result is valid until the next change. */
  slots(): Int32Array {
    const changed = this.#changed;
    if (changed?.size === 0) return this.#sorted;
    this.#sorted = changed === null ? this.#all() : this.#repaired(changed);
    this.#changed = new Set();
    return this.#sorted;
  }

  #all(): Int32Array<ArrayBuffer> {
    const slots = Int32Array.from({ length: this.#slotCount() }, (_, slot) => slot).filter(this.#isAlive);
    // Jobs are read in the order of their names, so the slots are often already sorted.
    const isSorted = slots.every((slot, at) => at === 0 || this.#compare(slots[at - 1] ?? 0, slot) < 0);
    return isSorted ? slots : slots.sort(this.#compare);
  }

  #repaired(changed: ReadonlySet<Slot>): Int32Array<ArrayBuffer> {
    const kept = this.#sorted.filter((slot) => !changed.has(slot));
    const fresh = Int32Array.from([...changed].filter(this.#isAlive)).sort(this.#compare);
    const merged = new Int32Array(kept.length + fresh.length);
    let from = 0;
    let at = 0;
    for (const slot of fresh) {
      const to = this.#insertionPoint(kept, from, slot);
      merged.set(kept.subarray(from, to), at);
      at += to - from;
      merged[at] = slot;
      at += 1;
      from = to;
    }
    merged.set(kept.subarray(from), at);
    return merged;
  }

  /** Returns the position at which `slot` must be inserted into `kept`. Searches from position `from` on. */
  #insertionPoint(kept: Int32Array, from: number, slot: Slot): number {
    let low = from;
    let high = kept.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#compare(kept[middle] ?? 0, slot) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** A condition that listed jobs must meet. */
interface Condition {
  holds(slot: Slot): boolean;
  /** Sets `marks` to 1 for all slots whose job meets the condition. */
  mark(marks: Uint8Array): void;
}

/**
 * If less than this share of the slots meets the previous conditions, testing these slots one by one is faster than
 * searching a whole column.
 */
const FEW = 0.3;

/**
 * The jobs that match a filter, stored as one byte per job. The first query tests all jobs. After that, only changed
 * jobs are tested again, so that reading further pages with the same filter is fast.
 */
class Selection {
  readonly #conditions: readonly Condition[];
  #marks: Uint8Array;
  #count: number;

  /**
   * `conditions` should begin with the cheapest ones. At least one of them must check whether a slot contains a job,
   * because free slots are tested too.
   */
  constructor(conditions: readonly Condition[], slots: number) {
    this.#conditions = conditions;
    this.#marks = new Uint8Array(slots).fill(1);
    this.#count = slots;
    for (const condition of conditions) {
      const isFew = this.#count < FEW * slots;
      this.#count = isFew ? keepWhereItHolds(this.#marks, condition) : keepMarked(this.#marks, condition);
    }
  }

  /** Number of jobs that match. */
  get count(): number {
    return this.#count;
  }

  has(slot: Slot): boolean {
    return this.#marks[slot] === 1;
  }

  /** Must be called when the job was created, changed or deleted. */
  touch(slot: Slot): void {
    if (slot >= this.#marks.length) {
      const larger = new Uint8Array(Math.max(1_024, 2 * slot));
      larger.set(this.#marks);
      this.#marks = larger;
    }
    const mark = this.#conditions.every((condition) => condition.holds(slot)) ? 1 : 0;
    this.#count += mark - (this.#marks[slot] ?? 0);
    this.#marks[slot] = mark;
  }
}

/**
 * Tests the slots whose byte in `marks` is 1, and sets it to 0 for those that don't meet the condition. Returns how
 * many slots remain.
 */
function keepWhereItHolds(marks: Uint8Array, condition: Condition): number {
  let count = 0;
  for (let slot = marks.indexOf(1); slot !== -1; slot = marks.indexOf(1, slot + 1)) {
    if (condition.holds(slot)) count += 1;
    else marks[slot] = 0;
  }
  return count;
}

function keepMarked(marks: Uint8Array, condition: Condition): number {
  const found = new Uint8Array(marks.length);
  condition.mark(found);
  return keepCommon(marks, found);
}

/**
 * Sets `marks` to 0 for all slots that are not marked in `others`, and returns how many slots remain marked. This is a
 * separate function because V8 runs the loop much more slowly if it is part of the caller.
 */
function keepCommon(marks: Uint8Array, others: Uint8Array): number {
  let count = 0;
  for (let slot = 0; slot < marks.length; slot += 1) {
    const mark = (marks[slot] ?? 0) & (others[slot] ?? 0);
    marks[slot] = mark;
    count += mark;
  }
  return count;
}

type Filter = Omit<JobQuery, 'sort' | 'descending' | 'start' | 'end' | 'after'>;

/**
 * Returns when an attempt of the job last ended, successfully or not. For jobs that never ran, returns the Unix
 * epoch, so that they come first.
 */
function lastRunOf({ lastSuccesses, lastErrors }: JobColumns, slot: Slot): Instant {
  const [success, error] = [lastSuccesses.get(slot) ?? EPOCH_INSTANT, lastErrors.get(slot) ?? EPOCH_INSTANT];
  return compareInstants(success, error) > 0 ? success : error;
}

export interface NamePage {
  /** Number of matching jobs on all pages. */
  readonly total: number;
  readonly names: readonly JobName[];
}

interface StuckJob {
  readonly name: JobName;
  readonly lacks: 'node' | 'dueTime';
}

/**
 * Whether a job with a schedule will never be due. `nextSecond`: its next due time by the schedule alone, as Unix time, or
 * negative if there is none. The job may expire before.
 */
function lacksDueTime(nextSecond: number, timing: string): boolean {
  if (nextSecond >= 0 && !hasExpiry(timing)) return false;
  if (timing === '' || timing.includes('\0@manually\0')) return false;
  const { expiresAtMs } = readTimingText(timing);
  return nextSecond < 0 || (expiresAtMs !== null && nextSecond * 1_000 > expiresAtMs);
}

export interface EndCounts {
  readonly name: JobName;
  readonly successes: number;
  readonly failures: number;
}

/** Orders of jobs by the end of an attempt: of any, the last successful one, or the last failed one. */
export type EndOrder = Extract<JobSortField, 'last_run' | 'last_success' | 'last_error'>;

/** A job, and the Unix time in seconds at which such an attempt last ended. */
export interface EndedJob {
  readonly name: JobName;
  readonly at: number;
}

/**
 * An index of all jobs in memory. It makes it possible to list them in any order and with any filter. `JobListing`
 * keeps it up to date.
 *
 * With 100,000 jobs, a sorted page takes 10 ms of processor time after a change (median). Filtering and sorting an array
 * of objects takes 210 ms, and decoding all job records 1.7 s. During this time, all other requests would wait.
 */
export class JobIndex {
  readonly #columns = new JobColumns();
  readonly #slots = new Map<string, Slot>();
  /** Number of slots, including free ones. */
  #slotCount = 0;
  readonly #free: Slot[] = [];
  readonly #orders: Readonly<Record<JobSortField, JobOrder>>;
  /** The values of `#orders`, cached because creating this array for each new job would be noticeably slow. */
  readonly #allOrders: readonly JobOrder[];
  /** The latest filters with their results. The most recently used one comes last. */
  readonly #selections = new Map<string, Selection>();

  constructor() {
    const columns = this.#columns;
    const order = (first: Compare): JobOrder =>
      new JobOrder(
        (a, b) => first(a, b) || compareTexts(columns.nameKeys.get(a), columns.nameKeys.get(b)),
        () => this.#slotCount,
        (slot) => columns.alive.get(slot),
      );
    this.#orders = {
      name: order(() => 0),
      displayname: order((a, b) => compareTexts(columns.displayKeys.get(a), columns.displayKeys.get(b))),
      schedule: order((a, b) => compareTexts(columns.scheduleKeys.get(a), columns.scheduleKeys.get(b))),
      success_count: order((a, b) => compareCounts(columns.successCounts.get(a), columns.successCounts.get(b))),
      error_count: order((a, b) => compareCounts(columns.errorCounts.get(a), columns.errorCounts.get(b))),
      last_success: order((a, b) => compareTimes(columns.lastSuccesses.get(a), columns.lastSuccesses.get(b))),
      last_error: order((a, b) => compareTimes(columns.lastErrors.get(a), columns.lastErrors.get(b))),
      last_run: order((a, b) => compareInstants(lastRunOf(columns, a), lastRunOf(columns, b))),
      next: order((a, b) => compareTimes(columns.nexts.get(a), columns.nexts.get(b))),
    };
    this.#allOrders = Object.values(this.#orders);
  }

  /** True if most of the memory belongs to deleted jobs. */
  get isSparse(): boolean {
    return this.#free.length > Math.max(jobLimits.jobsPerListingTurn, 3 * this.#slots.size);
  }

  /** Adds or updates a job. */
  put(job: ListedJob): void {
    const known = this.#slots.get(job.name);
    const slot = known ?? this.#free.pop() ?? this.#slotCount;
    const changed = this.#columns.set(slot, job);
    if (known === undefined) {
      this.#slots.set(job.name, slot);
      this.#slotCount = Math.max(this.#slotCount, slot + 1);
      for (const order of this.#allOrders) order.touch(slot);
      this.#touchSelections(slot);
      return;
    }
    this.#touchSelections(slot);
    if (changed.displayname) this.#orders.displayname.touch(slot);
    if (changed.schedule) this.#orders.schedule.touch(slot);
    if (changed.success_count) this.#orders.success_count.touch(slot);
    if (changed.error_count) this.#orders.error_count.touch(slot);
    if (changed.last_success) this.#orders.last_success.touch(slot);
    if (changed.last_error) this.#orders.last_error.touch(slot);
    if (changed.last_success || changed.last_error) this.#orders.last_run.touch(slot);
    if (changed.next) this.#orders.next.touch(slot);
  }

  remove(name: string): void {
    const slot = this.#slots.get(name);
    if (slot === undefined) return;
    this.#slots.delete(name);
    this.#columns.alive.set(slot, false);
    this.#free.push(slot);
    for (const order of this.#allOrders) order.touch(slot);
    this.#touchSelections(slot);
  }

  #touchSelections(slot: Slot): void {
    for (const selection of this.#selections.values()) selection.touch(slot);
  }

  page(query: JobQuery): NamePage {
    const all = this.#orders[query.sort].slots();
    const slots = this.#following(all, query);
    const selection = this.#selection(query);
    const total = selection?.count ?? all.length;
    const start = Math.max(query.start, 0);
    const end = query.start < 0 ? 0 : Math.min(query.end ?? total, total);
    const chosen: Slot[] = [];
    let passed = selection === null ? start : 0;
    for (let at = passed; passed < end && at < slots.length; at += 1) {
      const slot = slots[query.descending ? slots.length - 1 - at : at] ?? 0;
      if (selection?.has(slot) === false) continue;
      if (passed >= start) chosen.push(slot);
      passed += 1;
    }
    return { total, names: this.#names(chosen) };
  }

  /**
   * Like `page`, but the jobs of `groups` come first, one group after the other. No job may be in two of them. `sizes`:
   * the number of matching jobs in each of these groups.
   */
  groupedPage(
    query: JobQuery,
    groups: readonly (readonly JobName[])[],
  ): NamePage & { readonly sizes: readonly number[] } {
    const groupOfSlot = new Uint8Array(this.#slotCount).fill(groups.length);
    for (const [group, names] of groups.entries())
      for (const name of names) {
        const slot = this.#slots.get(name);
        if (slot !== undefined) groupOfSlot[slot] = group;
      }
    const sorted = this.#orders[query.sort].slots();
    const selection = this.#selection(query);
    const lists = Array.from({ length: groups.length + 1 }, (): Slot[] => []);
    for (const slot of query.descending ? sorted.toReversed() : sorted)
      if (selection?.has(slot) !== false) lists[groupOfSlot[slot] ?? 0]?.push(slot);
    const all = ([] as Slot[]).concat(...lists);
    const chosen = all.slice(query.start, query.end ?? all.length);
    const sizes = lists.slice(0, groups.length).map(({ length }) => length);
    return { total: all.length, names: this.#names(chosen), sizes };
  }

  /** Returns the jobs that follow the cursor of a query. With a cursor, `slots` must be sorted by name. */
  #following(slots: Int32Array, { after, descending }: JobQuery): Int32Array {
    if (after === undefined) return slots;
    let [low, high] = [0, slots.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      const order = compareTexts(this.#columns.nameKeys.get(slots[middle] ?? 0), bytesOf(after));
      if (order < 0 || (order === 0 && !descending)) low = middle + 1;
      else high = middle;
    }
    return descending ? slots.subarray(0, low) : slots.subarray(low);
  }

  /** All owners with their number of jobs. */
  owners(prefix: string): ReadonlyMap<string, number> {
    const marks = new Uint8Array(this.#slotCount);
    this.#columns.alive.find(true, marks);
    if (prefix !== '') {
      for (let slot = 0; slot < marks.length; slot += 1)
        if (!this.#columns.names.get(slot).startsWith(prefix)) marks[slot] = 0;
    }
    return this.#columns.owners.tally(marks);
  }

  /** The numbers of ephemeral jobs, and of the others. */
  countByLifetime(): { readonly ephemeral: number; readonly lasting: number } {
    let ephemeral = 0;
    for (const slot of this.#slots.values()) if (this.#columns.ephemeral.get(slot)) ephemeral += 1;
    return { ephemeral, lasting: this.#slots.size - ephemeral };
  }

  /** Whether the job exists, and isn't ephemeral. */
  isLasting(name: JobName): boolean {
    const slot = this.#slots.get(name);
    return slot !== undefined && !this.#columns.ephemeral.get(slot);
  }

  /** How often jobs that aren't ephemeral have succeeded and failed. Those with the most failures come first. */
  endCounts(limit: number): readonly EndCounts[] {
    const slots = this.#orders.error_count.slots().filter((slot) => !this.#columns.ephemeral.get(slot));
    const { names, successCounts, errorCounts } = this.#columns;
    return Array.from(slots.subarray(Math.max(0, slots.length - limit)).toReversed(), (slot) => ({
      name: jobName(names.get(slot)),
      successes: successCounts.get(slot),
      failures: errorCounts.get(slot),
    }));
  }

  /** The jobs whose attempts ended last, most recent first. Jobs for which `isWanted` returns false don't count. */
  latestEnded(by: EndOrder, limit: number, isWanted = (_: JobName): boolean => true): readonly EndedJob[] {
    const slots = this.#orders[by].slots();
    const { lastSuccesses, lastErrors, names } = this.#columns;
    const endOf = (slot: Slot): number => {
      if (by === 'last_run') return lastRunOf(this.#columns, slot)[0];
      return (by === 'last_success' ? lastSuccesses : lastErrors).get(slot)?.[0] ?? 0;
    };
    // Jobs without such an end come first in the order `last_run`, and last in the others.
    let [low, high] = [by === 'last_run' ? slots.length : 0, slots.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (endOf(slots[middle] ?? 0) === 0) high = middle;
      else low = middle + 1;
    }
    const ended: EndedJob[] = [];
    for (let position = low - 1; position >= 0 && ended.length < limit; position -= 1) {
      const slot = slots[position] ?? 0;
      const [name, at] = [jobName(names.get(slot)), endOf(slot)];
      if (at > 0 && isWanted(name)) ended.push({ name, at });
    }
    return ended;
  }

  /** Returns jobs without a success that aren't ephemeral, first those that have failed most recently. */
  neverSucceeded(limit: number): readonly JobName[] {
    const { lastSuccesses, names, ephemeral } = this.#columns;
    const slots = this.#orders.last_run.slots();
    const found: JobName[] = [];
    for (let position = slots.length - 1; position >= 0 && found.length < limit; position -= 1) {
      const slot = slots[position] ?? 0;
      if ((lastSuccesses.get(slot)?.[0] ?? 0) === 0 && !ephemeral.get(slot)) found.push(jobName(names.get(slot)));
    }
    return found;
  }

  /** Returns undefined if there is no such job. The index has no instances, so their job stands for them. */
  find(name: string): { readonly owner: string } | undefined {
    const slot = this.#slots.get(jobOfInstance(jobName(name)));
    return slot === undefined ? undefined : { owner: this.#columns.owners.get(slot) };
  }

  /** Whether the job is a one-time job that isn't due before this time. */
  isOnlyDueFrom(untilMs: number, name: JobName): boolean {
    const slot = this.#slots.get(name);
    return slot !== undefined && this.#columns.isOnlyDueFrom(untilMs, slot);
  }

  /** The jobs of an owner, in no particular order. */
  ownedBy(owner: string): readonly JobName[] {
    const { owners } = this.#columns;
    return this.#names([...this.#slots.values()].filter((slot) => owners.get(slot) === owner));
  }

  /** Counts the jobs with this prefix whose failures take none of these `failureWays`, and names some of them. */
  findUnheard(prefix: string, workingWays: number, maxNames: number): { count: number; jobs: readonly string[] } {
    const { failureWays, names } = this.#columns;
    const jobs: string[] = [];
    let count = 0;
    for (const slot of this.#slots.values()) {
      if ((failureWays.get(slot) & workingWays) !== 0 || (prefix !== '' && !names.get(slot).startsWith(prefix)))
        continue;
      count += 1;
      if (jobs.length < maxNames) jobs.push(names.get(slot));
    }
    return { count, jobs: jobs.sort() };
  }

  /** The jobs that have run at least this often, in no particular order. */
  withRuns(runs: number): readonly JobName[] {
    const { successCounts, errorCounts } = this.#columns;
    return this.#names([...this.#slots.values()].filter((at) => successCounts.get(at) + errorCounts.get(at) >= runs));
  }

  /** The schedules of all jobs that start at their due times, without one-time jobs from `untilMs` on. */
  timedJobs(untilMs: number): readonly TimedJobs[] {
    const { timings, names } = this.#columns;
    const active = this.#starting();
    for (let slot = 0; slot < active.length; slot += 1)
      if (active[slot] === 1 && this.#columns.isOnlyDueFrom(untilMs, slot)) active[slot] = 0;
    const groups: TimedJobs[] = [];
    const named = new Uint8Array(active.length);
    timings.findWhere((text) => /^[^\0]*\0[^\0]*[~H]/.test(text), named);
    for (let slot = 0; slot < active.length; slot += 1) {
      if (named[slot] !== 1 || active[slot] !== 1) continue;
      active[slot] = 0;
      groups.push({ timing: timings.get(slot), name: names.get(slot), count: 1 });
    }
    for (const [timing, count] of timings.tally(active)) if (timing !== '') groups.push({ timing, name: '', count });
    return groups;
  }

  /** The jobs that start at the due times of one of these schedules. */
  timedBy(timingTexts: ReadonlySet<string>): readonly JobName[] {
    const { timings } = this.#columns;
    const active = this.#starting();
    const found = new Uint8Array(active.length);
    timings.findWhere((text) => timingTexts.has(text), found);
    const slots: Slot[] = [];
    for (let slot = 0; slot < active.length; slot += 1) if (active[slot] === 1 && found[slot] === 1) slots.push(slot);
    return this.#names(slots);
  }

  /** The jobs for an agenda. */
  agenda(filter: AgendaFilter): AgendaJobs {
    const { name, last_run: lastRun } = this.#orders;
    return selectAgendaJobs(this.#columns, { byName: name.slots(), byLastRun: lastRun.slots() }, filter);
  }

  /**
   * Enabled jobs that can't run, because no node has their tags, or because they have never run and have no future due
   * time. `lacks`: which of these applies.
   */
  stuck(hasNode: (tagPairs: string) => boolean): readonly StuckJob[] {
    const { tags, names, nexts, statuses, timings } = this.#columns;
    const active = this.#active();
    const nodeless = new Uint8Array(active.length);
    tags.findWhere((text) => text !== '' && !hasNode(text), nodeless);
    const fresh = new Uint8Array(active.length);
    statuses.find('', fresh);
    const jobs: StuckJob[] = [];
    for (let slot = 0; slot < active.length; slot += 1) {
      if (active[slot] !== 1) continue;
      const isDueless = fresh[slot] === 1 && lacksDueTime(nexts.get(slot)?.[0] ?? 0, timings.get(slot));
      if (nodeless[slot] !== 1 && !isDueless) continue;
      jobs.push({ name: jobName(names.get(slot)), lacks: nodeless[slot] === 1 ? 'node' : 'dueTime' });
    }
    return jobs;
  }

  /** The jobs with runs that are not done that may have expired. */
  withExpiredRuns(nowMs: number): readonly JobName[] {
    const { notDoneUntilMs: untilMs, alive } = this.#columns;
    const slots: Slot[] = [];
    for (let slot = 0; slot < this.#slotCount; slot += 1)
      if (untilMs.get(slot) > 0 && untilMs.get(slot) <= nowMs && alive.get(slot)) slots.push(slot);
    return this.#names(slots);
  }

  /** Passes each job that was imported from a crontab to `visit`, with its metadata about the crontab. */
  visitCrontabJobs(visit: (name: JobName, metadata: ReadonlyMap<string, string>, isDisabled: boolean) => void): void {
    const { metadata, names, disabled, alive } = this.#columns;
    const found = new Uint8Array(this.#slotCount);
    metadata.findWhere((text) => text.includes(crontabPair), found);
    for (let slot = found.indexOf(1); slot !== -1; slot = found.indexOf(1, slot + 1)) {
      if (!alive.get(slot)) continue;
      const pairs = metadata
        .get(slot)
        .split('\n')
        .filter((pair) => pair.startsWith(`["${crontabKey}`));
      const read = new Map(pairs.map((pair) => JSON.parse(pair) as [string, string]));
      visit(jobName(names.get(slot)), read, disabled.get(slot));
    }
  }

  /** The enabled jobs for which `placeTest` returns true, by name, except those whose schedules have ended. */
  enabledWhere(place: TagTest): readonly JobName[] {
    const isPlaced = this.#placeTest(place);
    const { disabled, nexts, timings } = this.#columns;
    const hasEnded = (slot: Slot): boolean =>
      lacksDueTime(nexts.get(slot)?.[0] ?? 0, timings.get(slot)) &&
      hasFixedDueTimes(readTimingText(timings.get(slot)).schedule);
    return this.#names(
      [...this.#orders.name.slots()].filter((slot) => !disabled.get(slot) && isPlaced(slot) && !hasEnded(slot)),
    );
  }

  #placeTest(place: TagTest): (slot: Slot) => boolean {
    const test = placeTest(place, (name) => {
      const slot = this.#slots.get(name);
      return slot === undefined ? undefined : this.#columns.placementOf(slot);
    });
    return (slot) => test(this.#columns.placementOf(slot));
  }

  /** Sets `marks` to 1 for all slots with an enabled job. */
  #active(): Uint8Array {
    const active = new Uint8Array(this.#slotCount);
    this.#columns.alive.find(true, active);
    this.#columns.disabled.clear(active);
    return active;
  }

  /** Like `#active`, but without jobs whose schedules are paused after failures. */
  #starting(): Uint8Array {
    const starting = this.#active();
    this.#columns.paused.clear(starting);
    return starting;
  }

  #names(slots: readonly Slot[]): JobName[] {
    return slots.map((slot) => jobName(this.#columns.names.get(slot)));
  }

  /** The jobs that match the filter of a query. Null if the query has no filter. */
  #selection(query: JobQuery): Selection | null {
    const conditions = this.#conditions(query);
    if (query.place !== undefined) {
      // This result isn't cached, because it also changes with the nodes, and with the parents of a job.
      const placed = testingEach(this.#placeTest(query.place));
      return new Selection([equal(this.#columns.alive, true), ...conditions, placed], this.#slotCount);
    }
    if (conditions.length === 0) return null;
    const { sort: _sort, descending: _descending, start: _start, end: _end, after: _after, ...filter } = query;
    const key = JSON.stringify(filter);
    const known = this.#selections.get(key);
    const selection = known ?? new Selection([equal(this.#columns.alive, true), ...conditions], this.#slotCount);
    keepRecent(this.#selections, key, selection, limits.keptSelections);
    return selection;
  }

  #orAmong(condition: Condition, names: readonly JobName[] = []): Condition {
    const named = new Set<string>(names);
    return {
      holds: (slot) => condition.holds(slot) || named.has(this.#columns.names.get(slot)),
      mark: (marks) => {
        condition.mark(marks);
        for (const slot of names.flatMap((name) => this.#slots.get(name) ?? [])) marks[slot] = 1;
      },
    };
  }

  /** The cheapest conditions come first. */
  #conditions(filter: Filter): readonly Condition[] {
    const { disabled, status, owner, tags, metadata, search, words = [], prefix, hasNotDone, isBlocked } = filter;
    const columns = this.#columns;
    const conditions: Condition[] = [];
    if (disabled !== null) conditions.push(equal(columns.disabled, disabled));
    if (hasNotDone) conditions.push(this.#orAmong(equal(columns.notDone, true), filter.withUndoneInstances));
    if (isBlocked) conditions.push(equal(columns.blocked, true));
    if (status !== null) conditions.push(equal(columns.statuses, status));
    if (owner !== null) conditions.push(equal(columns.owners, owner));
    for (const [key, value] of tags) conditions.push(tagged(columns.tags, key, value));
    if (prefix !== '') conditions.push(beginning(columns.names, prefix));
    if (search !== '') conditions.push(containing([columns.names, columns.displaynames], search));
    for (const [key, value] of metadata) conditions.push(containing([columns.metadata], metadataPair(key, value)));
    for (const word of words) conditions.push(somewhere(columns, word));
    return conditions;
  }
}

interface Column<Value> {
  get(slot: Slot): Value;
  find(value: Value, marks: Uint8Array): void;
}

const equal = <Value>(column: Column<Value>, value: Value): Condition => ({
  holds: (slot) => column.get(slot) === value,
  mark: (marks) => column.find(value, marks),
});

/** Jobs that require nodes with this tag. */
function tagged(column: SharedTextColumn, key: string, value: string): Condition {
  // Many jobs have the same tags.
  const isTagged = oncePerKey((pairs: string) => asksForAll(tagsOf(pairs), { [key]: value }));
  return {
    holds: (slot) => isTagged(column.get(slot)),
    mark: (marks) => column.findWhere(isTagged, marks),
  };
}

const testingEach = (holds: Condition['holds']): Condition => ({
  holds,
  mark: (marks) => {
    for (let slot = 0; slot < marks.length; slot += 1) if (holds(slot)) marks[slot] = 1;
  },
});

const beginning = (column: Column<string> | SearchedColumn, prefix: string): Condition =>
  testingEach((slot) => column.get(slot).startsWith(prefix));

/**
 * Jobs that contain this word in their name, display name, command, owner, tags or metadata, in upper or lower case.
 * Many jobs have the same texts, and each different text is only tested once.
 */
function somewhere(columns: JobColumns, word: string): Condition {
  const { names, displaynames, commands, owners } = columns;
  const hasWord = (text: string): boolean => text.toLowerCase().includes(word);
  const hasPair = (pairs: string): boolean => hasWord(pairs.replaceAll('","', '='));
  const shared = [commands, owners].map((column) => [column, hasWord] as const);
  const all = [...shared, ...[columns.tags, columns.metadata].map((column) => [column, hasPair] as const)];
  const isNamed = (slot: Slot): boolean => names.get(slot).includes(word) || hasWord(displaynames.get(slot));
  return {
    holds: (slot) => isNamed(slot) || all.some(([column, has]) => has(column.get(slot))),
    mark: (marks) => {
      for (const [column, has] of all) column.findWhere(has, marks);
      for (let slot = 0; slot < marks.length; slot += 1) if (marks[slot] === 0 && isNamed(slot)) marks[slot] = 1;
    },
  };
}

interface SearchedColumn {
  get(slot: Slot): string;
  search(part: string, marks: Uint8Array): void;
}

/** Jobs with `part` in one of these texts. */
const containing = (columns: readonly SearchedColumn[], part: string): Condition => ({
  holds: (slot) => columns.some((column) => column.get(slot).includes(part)),
  mark: (marks) => {
    for (const column of columns) column.search(part, marks);
  },
});
