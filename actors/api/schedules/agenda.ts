import type { Starter } from '../../../src/common/starters.ts';
import type { TimeSliced } from '../../../src/common/time-slices.ts';
import type { Stamp } from '../../../src/common/units.ts';
import { type JobName, startOfMinute, type WallMs, wallMs, wallNsOf } from '../../../src/common/units.ts';
import { nameForTimes } from '../../../src/state/jobs/instances/instance-reads.ts';
import type { ListedJob } from '../../../src/state/jobs/listed-job.ts';
import type { RunEntry } from '../../../src/state/machine/reads.ts';
import { readBackfill } from '../../../src/state/reruns/backfill.ts';
import { describeReason } from '../../../src/state/runs/explanations/reason-texts.ts';
import { findRepetition } from '../../../src/state/runs/explanations/repetition.ts';
import { minutesOfRange } from '../../../src/state/runs/history/outcome-ranges.ts';
import type { DueRange } from '../../../src/state/runs/history/stored-outcomes.ts';
import { StoredOutcomes } from '../../../src/state/runs/history/stored-outcomes.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import { hasJob } from '../../../src/state/runs/planned/find-plan.ts';
import { countUpcoming, type UpcomingRef, upcomingRefs } from '../../../src/state/runs/planned/plan-lists.ts';
import { readPlannedMinutes } from '../../../src/state/runs/planned/plan-minutes.ts';
import type { PlannedRecord } from '../../../src/state/runs/planned/planned-record.ts';
import type { Reason } from '../../../src/state/runs/reasons/reasons.ts';
import type { AttemptRecord, UnplacedWork } from '../../../src/state/runs/records.ts';
import { keyOfRun } from '../../../src/state/runs/records.ts';
import { isFailedResult } from '../../../src/state/runs/results/run-results.ts';
import type { StoredRun } from '../../../src/state/runs/runs.ts';
import { isRepetition, starterOf } from '../../../src/state/runs/runs.ts';
import { awaitsItsTime } from '../../../src/state/runs/timing/held-work.ts';
import { isWorkSettled } from '../../../src/state/runs/waiting/check-waiting.ts';
import { readPausedJobs } from '../pauses/paused-jobs.ts';
import { runStates } from '../runs/run-schemas.ts';
import type { WhyOutcome } from '../runs/why/situation.ts';
import { runningOf } from '../runs/why/verdict.ts';
import type { Services } from '../server/services.ts';
import { type AgendaFilter, type AgendaJobs, hasSelectedName } from './agenda-jobs.ts';
import { DueMinutes } from './due-minutes.ts';
import { ExpectedStarts, outlookOf, plannedStartMs, plansFromMs } from './expected-starts.ts';
import { agendaLimits } from './limits.ts';

/** The period and the filters of a requested agenda. */
export interface AgendaQuery extends Omit<AgendaFilter, 'endedSince'> {
  readonly fromMs: WallMs;
  /** The nodes whose past runs are included. Null for all nodes. */
  readonly nodes: ReadonlySet<string> | null;
  /** Whether jobs that are due every few minutes are included. */
  readonly hasFrequent: boolean;
  readonly jobsPerEntry: number;
}

export const agendaStates = [...runStates, 'upcoming', 'mixed'] as const satisfies readonly (WhyOutcome | 'mixed')[];
export type AgendaState = (typeof agendaStates)[number];

interface AgendaItem {
  readonly job: JobName;
  readonly atMs: WallMs;
  /**
   * For a past run, an attempt that is still running or, if there is none, the last one. Null if the run had no
   * attempt, or if its attempts are no longer stored.
   */
  readonly run: AttemptRecord | null;
  /** The run, if its attempts have not been read. */
  readonly runStamp?: Stamp | undefined;
  /** What has requested a run that waits, and the time whose work it does. */
  readonly request?: { readonly starter: Starter | undefined; readonly dueMs: WallMs };
  /** The latest run that has repeated this one. */
  readonly repetition?: StoredRun | null;
  /** The key of an upcoming run that a user has planned, in addition to the schedule. */
  readonly planKey?: string;
  /** Whether the run starts because a pause ends. */
  readonly isAfterPause?: true | undefined;
  /** The result of a run in a `mixed` entry. */
  readonly result?: PlainResult;
  /** See `ExpectedStart`. */
  readonly ignoresPauses?: boolean | undefined;
}

/**
 * All runs that are due in the same minute and have the same state and reason. If a job has several runs for exactly the
 * same time, as with planned runs, and only some have failed, they stay together in an entry with the state `mixed`.
 */
export interface AgendaEntry {
  readonly atMs: WallMs;
  readonly state: AgendaState;
  /** The stored reason why the runs were skipped or missed. Undefined for runs with any other state. */
  readonly reason: Reason | undefined;
  readonly count: number;
  /** Only for `mixed`: how many of the runs have failed, and how many of these have succeeded in a rerun. */
  readonly failures?: { readonly failed: number; readonly repaired: number };
  /** The first `AgendaQuery.jobsPerEntry` runs, sorted by job name. In a `mixed` entry, failures come first. */
  readonly items: readonly AgendaItem[];
}

export interface Agenda {
  /** In chronological order. */
  readonly entries: readonly AgendaEntry[];
  /** Number of jobs that are left out because they are due every few minutes. */
  readonly hidden: number;
}

type PlainResult = 'succeeded' | 'failed' | 'partially_failed' | 'lost';

/** One of several runs that a job has had for the same time. */
interface SharedRun {
  readonly item: PastItem;
  readonly result: PlainResult;
  readonly isRepaired: boolean;
}

/** Runs share an entry if it shows the same reason for them. */
const keyOf = (reason: Reason | undefined): string => (reason === undefined ? '' : describeReason(reason));

/** Groups runs by minute, state and reason. Counts all runs of an entry, but stores only a few of them. */
class Entries {
  readonly #itemsPerEntry: number;
  readonly #entries = new Map<string, AgendaEntry & { count: number; readonly items: AgendaItem[] }>();
  readonly #mixed: AgendaEntry[] = [];

  constructor(itemsPerEntry: number) {
    this.#itemsPerEntry = itemsPerEntry;
  }

  /** Adds one run of each job in `added`, which must be sorted by name. */
  add(state: AgendaState, reason: Reason | undefined, added: readonly JobName[], at: Omit<AgendaItem, 'job'>): void {
    const entry = this.#entryOf(state, reason, at.atMs);
    entry.count += added.length;
    const { items } = entry;
    for (const job of added) {
      if (items.length === this.#itemsPerEntry && job > (items.at(-1)?.job ?? '')) return;
      const later = items.findIndex((item) => item.job > job);
      items.splice(later < 0 ? items.length : later, 0, { ...at, job });
      if (items.length > this.#itemsPerEntry) items.pop();
    }
  }

  /** `itemOf` is only called for the runs that are listed. */
  addMixed(atMs: WallMs, runs: readonly SharedRun[], itemOf: (run: SharedRun) => AgendaItem): void {
    const failed = runs.filter(({ result }) => result !== 'succeeded');
    const repaired = failed.filter(({ isRepaired }) => isRepaired);
    const inOrder = [
      ...failed.filter(({ isRepaired }) => !isRepaired),
      ...repaired,
      ...runs.filter(({ result }) => result === 'succeeded'),
    ];
    this.#mixed.push({
      atMs: startOfMinute(atMs),
      state: 'mixed',
      reason: undefined,
      count: runs.length,
      failures: { failed: failed.length, repaired: repaired.length },
      items: inOrder.slice(0, this.#itemsPerEntry).map(itemOf),
    });
  }

  /** Counts runs without listing them. */
  count(state: AgendaState, reason: Reason | undefined, atMs: WallMs, runs: number): void {
    this.#entryOf(state, reason, atMs).count += runs;
  }

  #entryOf(state: AgendaState, reason: Reason | undefined, dueMs: WallMs) {
    const atMs = startOfMinute(dueMs);
    const key = `${atMs} ${state} ${keyOf(reason)}`;
    const entry = this.#entries.get(key) ?? { atMs, state, reason, count: 0, items: [] };
    this.#entries.set(key, entry);
    return entry;
  }

  sorted(): readonly AgendaEntry[] {
    const order = (entry: AgendaEntry): number => agendaStates.indexOf(entry.state);
    return [...this.#entries.values(), ...this.#mixed].sort((a, b) => a.atMs - b.atMs || order(a) - order(b));
  }
}

type Sources = Pick<Services, 'state' | 'rules' | 'nowMs'>;

/** Maximum number of due times to compute in one slice, which then takes a few milliseconds. */
const STEPS_PER_SLICE = 500;
/** Maximum number of jobs whose runs are read in one slice. */
const JOBS_PER_SLICE = 20;
/** Compiling a schedule, and checking how often it is due, takes as long as computing this number of due times. */
const STEPS_PER_SCHEDULE = 10;

/**
 * Reads the agenda in slices. The keys of `active` are all jobs that are running or waiting. The value is the due time
 * of the job if its launch is overdue, and null otherwise.
 */
export function* readAgenda(
  sources: Sources,
  query: AgendaQuery,
  jobs: AgendaJobs,
  active: ReadonlyMap<JobName, WallMs | null>,
): TimeSliced<Agenda> {
  const nowMs = sources.nowMs();
  const found: Found = { entries: new Entries(query.jobsPerEntry), hidden: new Set(), nowMs, active };
  if (query.toMs > nowMs) {
    yield* addUpcoming(sources, query, jobs, found);
    yield* addTriggered(sources, query, jobs, found);
    yield* addAfterPauses(sources, query, jobs, found);
    yield* addPlanned(sources, query, found);
    yield* addHeld(sources, query, found);
  }
  if (query.fromMs <= nowMs) {
    const noted = yield* notedJobs(sources, query);
    yield* addPast(sources, query, new Set([...jobs.ended, ...active.keys(), ...noted]), found);
  }
  return { entries: found.entries.sorted(), hidden: found.hidden.size };
}

interface Found {
  readonly entries: Entries;
  readonly hidden: Set<JobName>;
  readonly nowMs: WallMs;
  readonly active: ReadonlyMap<JobName, WallMs | null>;
}

function* addUpcoming(
  { state, rules }: Sources,
  { fromMs, toMs, hasFrequent }: AgendaQuery,
  { scheduled }: AgendaJobs,
  { entries, hidden, nowMs }: Found,
): TimeSliced<void> {
  let steps = 0;
  for (const { timing, name, jobs } of scheduled) {
    const due = new DueMinutes(rules, timing, nameForTimes(state, name));
    const isHidden = !hasFrequent && due.isFrequentAt(nowMs);
    steps += STEPS_PER_SCHEDULE;
    if (isHidden) for (const job of jobs) hidden.add(job);
    for (const atMs of isHidden ? [] : due.startsBetween(nowMs, fromMs > nowMs ? fromMs : nowMs, toMs)) {
      entries.add('upcoming', undefined, jobs, { atMs, run: null });
      steps += 1;
    }
    if (steps < STEPS_PER_SLICE) continue;
    steps = 0;
    yield;
  }
}

/** Adds the expected runs of jobs that are started by other jobs. */
function* addTriggered(
  sources: Sources,
  { fromMs, toMs, hasFrequent }: AgendaQuery,
  { triggered }: AgendaJobs,
  { entries, hidden, nowMs }: Found,
): TimeSliced<void> {
  const expected = new ExpectedStarts(sources, { nowMs, toMs, hasFrequent });
  for (const [index, name] of triggered.entries()) {
    if (index % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
    const { starts, prevented, isHidden } = expected.of(name);
    if (isHidden) hidden.add(name);
    for (const { atMs, cause, ignoresPauses } of isHidden ? [] : [...starts, ...prevented]) {
      if (atMs < fromMs || atMs >= toMs) continue;
      if (cause === 'parents') entries.add('upcoming', undefined, [name], { atMs, run: null, ignoresPauses });
      if (cause === 'end_of_pause') entries.add('upcoming', undefined, [name], { atMs, run: null, isAfterPause: true });
    }
  }
}

/** Adds the runs with which jobs without parents start when their pauses end. */
function* addAfterPauses(
  sources: Sources,
  { fromMs, toMs, hasFrequent }: AgendaQuery,
  { scheduled }: AgendaJobs,
  { entries, hidden, nowMs }: Found,
): TimeSliced<void> {
  const isInPeriod = (atMs: WallMs): boolean => atMs >= fromMs && atMs < toMs;
  const pauses = sources.state.list('schedulePauses');
  const endsMs = pauses.map(({ untilMs }) => untilMs).filter(isInPeriod);
  if (endsMs.length === 0) return;
  const lastEndMs = wallMs(Math.max(...endsMs));
  const paused = yield* readPausedJobs(sources.state, pauses);
  const expected = new ExpectedStarts(sources, { nowMs, toMs, hasFrequent });
  let steps = 0;
  for (const { timing, name, jobs } of scheduled) {
    const [dueMs] = new DueMinutes(sources.rules, timing, name).between(nowMs, lastEndMs);
    for (const job of jobs) {
      steps += 1;
      if (steps % JOBS_PER_SLICE === 0) yield;
      const mayBeAffected = dueMs !== undefined || paused.has(job);
      if (!mayBeAffected || hidden.has(job)) continue;
      const atMs = expected.of(job).starts.find(({ cause }) => cause === 'end_of_pause')?.atMs;
      if (atMs !== undefined && isInPeriod(atMs))
        entries.add('upcoming', undefined, [job], { atMs, run: null, isAfterPause: true });
    }
  }
}

/** Adds the starts of the runs that wait for their hours, or for their turn in a spread. */
function* addHeld({ state }: Sources, query: AgendaQuery, { entries, active, nowMs }: Found): TimeSliced<void> {
  for (const [index, name] of [...active.keys()].entries()) {
    if (index % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
    const held = state.openWork(name).filter((work) => awaitsItsTime(work, nowMs) && !isWorkSettled(state, work));
    const job = held.length === 0 ? undefined : state.listedJob(name);
    if (job === undefined || !isSelected(job, query) || !query.hasNode(job)) continue;
    for (const item of heldItems(state, name, held))
      if (item.atMs >= query.fromMs && item.atMs < query.toMs) entries.add('upcoming', undefined, [name], item);
  }
}

function heldItems(
  state: Sources['state'],
  job: JobName,
  held: readonly UnplacedWork[],
): readonly Omit<AgendaItem, 'job'>[] {
  const items = [...new Map(held.map((work) => [work.runStamp, work])).values()].map(
    ({ runStamp, dueAtMs, scheduledAtMs }) => {
      const run = state.get('runs', keyOfRun(job, runStamp));
      return { atMs: dueAtMs, run: null, request: { starter: run && starterOf(run), dueMs: scheduledAtMs } };
    },
  );
  const step = items.find(({ request }) => request.starter?.how === 'backfill');
  if (step === undefined) return items;
  // The further steps of a backfill have no runs yet, and follow the one that waits.
  const further = readBackfill(state, job)?.left ?? [];
  return [...items, ...further.map((dueMs) => ({ ...step, request: { ...step.request, dueMs } }))];
}

/** Adds the runs that users have planned for a certain time. */
function* addPlanned(sources: Sources, query: AgendaQuery, found: Found): TimeSliced<void> {
  const { state } = sources;
  for (const [first] of countUpcoming(state, null)) {
    const job = hasJob(state, first) ? state.listedJob(first.job) : undefined;
    if (job !== undefined && isSelected(job, query) && query.hasNode(job))
      yield* addPlansOf(sources, query, first, found);
    yield;
  }
}

function* addPlansOf(
  sources: Sources,
  query: AgendaQuery,
  { job, plan: { jobId } }: PlannedRecord,
  { entries, nowMs }: Found,
): TimeSliced<void> {
  const { state } = sources;
  const stored = state.job(job);
  if (stored === undefined) return;
  const outlook = outlookOf(sources, stored);
  const fromMs = wallMs(Math.max(query.fromMs, nowMs));
  const period = { fromMs: plansFromMs(outlook, nowMs, fromMs), toMs: query.toMs };
  const startOf = (atMs: WallMs): WallMs => plannedStartMs(outlook, atMs, nowMs);
  const minutes = yield* readPlannedMinutes(state, jobId, period);
  if (minutes.length > STEPS_PER_SLICE) yield;
  let listed = 0;
  for (const minute of minutes) {
    const startMs = startOf(minute.fromMs);
    if (startOf(minute.toMs) <= fromMs || startMs >= query.toMs) continue;
    // A response only has the numbers of later entries.
    const limit = listed > agendaLimits.agendaJobs ? 0 : Math.min(query.jobsPerEntry, minute.runs);
    const plans = firstOf(upcomingRefs(state, job, minute.fromMs), minute.toMs, limit);
    for (const { atMs, id } of plans)
      entries.add('upcoming', undefined, [job], { atMs: startOf(atMs), run: null, planKey: id });
    entries.count('upcoming', undefined, startMs, minute.runs - plans.length);
    listed += plans.length;
  }
}

function firstOf(refs: Iterable<UpcomingRef>, beforeMs: WallMs, limit: number): readonly UpcomingRef[] {
  const first: UpcomingRef[] = [];
  for (const ref of limit === 0 ? [] : refs) {
    if (ref.atMs >= beforeMs) break;
    first.push(ref);
    if (first.length === limit) break;
  }
  return first;
}

const isSelected = ({ name, owner }: ListedJob, query: AgendaQuery): boolean =>
  hasSelectedName(name, query) && (query.owner === null || owner === query.owner);

const NOTES_PER_SLICE = 500;

/**
 * Returns the jobs that had skipped or missed runs since the start of the period. `AgendaJobs.ended` doesn't contain
 * these jobs if they had no attempts in the period.
 */
function* notedJobs({ state }: Sources, { fromMs }: AgendaQuery): TimeSliced<ReadonlySet<JobName>> {
  const jobs = new Set<JobName>();
  for (const kind of ['missed', 'skipped'] as const) {
    let before: RunEntry | undefined;
    for (let read = 0; read < runLimits.listedLaunches; read += NOTES_PER_SLICE) {
      const entries = state.latestEntries(kind, { from: wallNsOf(fromMs), before, limit: NOTES_PER_SLICE });
      for (const { job } of entries) jobs.add(job);
      if (entries.length < NOTES_PER_SLICE) break;
      before = entries.at(-1);
      yield;
    }
  }
  return jobs;
}

function* addPast(sources: Sources, query: AgendaQuery, names: ReadonlySet<JobName>, found: Found): TimeSliced<void> {
  const frequencies = new Map<string, boolean>();
  const isFrequent = ({ timing, name }: ListedJob): boolean => {
    if (timing === '') return false;
    const key = /[~H]/.test(timing) ? `${timing}\0${name}` : timing;
    const result = frequencies.get(key) ?? new DueMinutes(sources.rules, timing, name).isFrequentAt(found.nowMs);
    frequencies.set(key, result);
    return result;
  };
  let read = 0;
  for (const name of names) {
    read += 1;
    if (read % JOBS_PER_SLICE === 0) yield;
    const job = sources.state.listedJob(name);
    if (job === undefined || !isSelected(job, query)) continue;
    if (!query.hasFrequent && isFrequent(job)) found.hidden.add(name);
    else addRunsOf(sources, query, { ...job, isFrequent: isFrequent(job) }, found);
  }
}

type PastJob = ListedJob & { readonly isFrequent: boolean };
type PastItem = Pick<AgendaItem, 'atMs' | 'run' | 'runStamp'> & { readonly runs?: number };
type AddPast = (state: AgendaState, reason: Reason | undefined, item: PastItem) => void;

function addRunsOf(sources: Sources, query: AgendaQuery, job: PastJob, found: Found): void {
  const { state, rules } = sources;
  const { fromMs, toMs } = query;
  const stored = state.runs(job.name, runLimits.attemptsPerJob).filter(({ allAttempts }) => allAttempts.length > 0);
  const withRepetition = (item: PastItem) => ({
    ...item,
    repetition: findRepetition(stored, item.atMs, item.run?.runStamp ?? item.runStamp ?? null),
  });
  /** The entries in which a due time of a frequent job was already counted. */
  const added = new Set<string>();
  const add: AddPast = (kind, reason, { runs = 1, ...item }) => {
    const key = `${startOfMinute(item.atMs)} ${kind} ${keyOf(reason)}`;
    const countsOnce = job.isFrequent && item.runStamp === undefined;
    if (countsOnce && added.has(key)) return;
    if (countsOnce) added.add(key);
    found.entries.add(kind, reason, [job.name], withRepetition(item));
    if (!countsOnce) found.entries.count(kind, reason, item.atMs, runs - 1);
  };
  const open = addOpenRuns(sources, query, { job, stored }, found, add);
  const byStamp = new Map(stored.map((run) => [run.runStamp, run]));
  const scheduled = new Map(stored.filter(({ cause }) => cause === 'schedule').map((run) => [run.scheduledAtMs, run]));
  const outcomes = new StoredOutcomes(state, job.name, rules, fromMs);
  const ranges = outcomes.between(fromMs, toMs);
  const mixed = new MixedTimes(outcomes, ranges);
  for (const range of ranges) {
    const { kind, reason, runStamp } = range;
    // If the job didn't run when it was due, all runs for this due time have repeated it.
    const isUnrun = kind === 'skipped' || kind === 'missed';
    for (const atMs of minutesOfRange(range, fromMs, toMs)) {
      const run = runStamp === undefined ? scheduled.get(atMs) : byStamp.get(runStamp);
      if ((run?.cause === 'schedule' && open.has(atMs)) || !isSelectedRun(query, job, run)) continue;
      const item = {
        atMs,
        run: isUnrun ? null : (run?.allAttempts.at(-1) ?? null),
        runStamp,
        runs: runsInMinute(range, atMs),
      };
      if (!mixed.take(range, item)) add(kind, reason, item);
    }
  }
  mixed.addTo(found.entries, (item) => ({ ...withRepetition(item), job: job.name }));
}

/** Collects the runs of one job for the times at which some have failed, and others have succeeded. */
class MixedTimes {
  readonly #runsAt: ReadonlyMap<WallMs, SharedRun[]>;
  readonly #repaired: ReadonlySet<Stamp | undefined>;

  constructor(outcomes: StoredOutcomes, ranges: readonly DueRange[]) {
    this.#runsAt = new Map(findMixedTimes(ranges).map((atMs) => [atMs, []]));
    this.#repaired = this.#runsAt.size === 0 ? new Set() : outcomes.repeatedRuns();
  }

  /** Returns false if the run belongs in an ordinary entry. */
  take(range: DueRange, item: PastItem): boolean {
    const runs = this.#runsAt.get(item.atMs);
    if (runs === undefined || item.runs !== 1 || !isPlainResult(range)) return false;
    runs.push({ item, result: range.kind, isRepaired: this.#repaired.has(item.runStamp) });
    return true;
  }

  addTo(entries: Entries, complete: (item: PastItem) => AgendaItem): void {
    for (const [atMs, runs] of this.#runsAt) {
      const successes = runs.filter(({ result }) => result === 'succeeded').length;
      if (successes > 0 && successes < runs.length) {
        entries.addMixed(atMs, runs, ({ item, result }) => ({ ...complete(item), result }));
        continue;
      }
      // The filter of a node has left only successes, or only failures.
      for (const { item, result } of runs) {
        const shown = complete(item);
        entries.add(result, undefined, [shown.job], shown);
      }
    }
  }
}

/** Whether the runs have succeeded or failed, and need no reason beside their result. */
const isPlainResult = (range: DueRange): range is DueRange & { readonly kind: PlainResult } =>
  range.reason === undefined && (range.kind === 'succeeded' || isFailedResult(range.kind));

/** Returns the times for which a requested run has failed, and another run of the job has succeeded. */
function findMixedTimes(ranges: readonly DueRange[]): readonly WallMs[] {
  const failed = ranges.filter(({ kind, runStamp }) => isFailedResult(kind) && runStamp !== undefined);
  if (failed.length === 0) return [];
  const succeeded = new Set(
    ranges.filter(({ kind }) => kind === 'succeeded').flatMap(({ firstMs, lastMs }) => [firstMs, lastMs]),
  );
  return failed.map(({ firstMs }) => firstMs).filter((atMs) => succeeded.has(atMs));
}

/** Counts the times of a range from `atMs` until the end of that minute. */
function runsInMinute({ firstMs, lastMs, count, isEven }: DueRange, atMs: WallMs): number {
  if (!isEven || count === 1) return 1;
  const untilMs = Math.min(lastMs, startOfMinute(atMs) + 59_999);
  return 1 + Math.floor(((untilMs - atMs) * (count - 1)) / (lastMs - firstMs));
}

const isSelectedRun = ({ nodes, hasNode }: AgendaQuery, job: ListedJob, run: StoredRun | undefined): boolean =>
  nodes === null || run === undefined ? hasNode(job) : run.allAttempts.some(({ node }) => nodes.has(node));

/** Adds the runs that are running or waiting, and returns the due times of those that have begun. */
function addOpenRuns(
  { state }: Sources,
  query: AgendaQuery,
  { job, stored }: { readonly job: ListedJob; readonly stored: readonly StoredRun[] },
  { active, nowMs }: Found,
  add: AddPast,
): ReadonlySet<WallMs> {
  const isInPeriod = (atMs: WallMs): boolean => atMs >= query.fromMs && atMs < query.toMs;
  const waiting = new Map(
    state
      .waitingWork(job.name)
      .filter(({ scheduledAtMs }) => isInPeriod(scheduledAtMs))
      .map((work) => [work.runStamp, work]),
  );
  const open = new Set<WallMs>();
  for (const run of stored) {
    const { runStamp, scheduledAtMs: atMs, allAttempts } = run;
    const running = runningOf(allAttempts);
    // A run on several nodes may be running on some of them while it waits on the others.
    const isWaiting = waiting.delete(runStamp);
    // If a run is repeated, the agenda shows the first result.
    if (!isInPeriod(atMs) || (running === undefined && !isWaiting) || isRepetition(run)) continue;
    open.add(atMs);
    if (isSelectedRun(query, job, run))
      add(running === undefined ? 'waiting' : 'running', undefined, {
        atMs,
        run: running ?? allAttempts.at(-1) ?? null,
      });
  }
  if (!query.hasNode(job)) return open;
  const heldMs = active.get(job.name) ?? null;
  if (heldMs !== null && isInPeriod(heldMs)) add('waiting', undefined, { atMs: heldMs, run: null });
  // A run that waits for its hours is shown at the time of its start.
  for (const work of waiting.values())
    if (!awaitsItsTime(work, nowMs)) add('waiting', undefined, { atMs: work.scheduledAtMs, run: null });
  return open;
}
