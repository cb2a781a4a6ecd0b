import { oncePerKey } from '../../../common/caches.ts';
import { mapInSlices, type TimeSliced } from '../../../common/time-slices.ts';
import { type JobName, jobName, type WallMs, wallMs } from '../../../common/units.ts';
import type { JobRules } from '../../jobs/definition/job-rules.ts';
import { instanceName, isInstanceName } from '../../jobs/instances/names.ts';
import type { StateReads } from '../../machine/state-reader.ts';
import { scanKeysInSlices } from '../../machine/table-slices.ts';
import { exactRanges } from '../../schedules/exact-ranges.ts';
import type { OutcomeRange } from '../history/history-records.ts';
import { type JobOutcomes, type OutcomeCache, readJobOutcomes } from '../history/outcome-cache.ts';
import { includesTime } from '../history/outcome-ranges.ts';
import type { OutcomeReads } from '../history/stored-outcomes.ts';
import { runLimits } from '../limits.ts';
import { firstNodeFailureMs } from '../node-rows/row-reads.ts';
import { limits as listLimits, notDoneParts } from '../not-done/long-lists.ts';
import type { NotDoneRun } from '../not-done/records.ts';
import { beforeTime, countUndoneBefore, firstUndonePlans, lastUndonePlans } from '../not-done/undone-plans.ts';
import type { Reason } from '../reasons/reasons.ts';
import { isBlocked } from '../reasons/reasons.ts';
import { isFailedResult } from '../results/run-results.ts';
import { countIn, firstAfter, type Period, type ReportedOutcome, reportedOutcomeOf, timesIn } from './due-times.ts';
import { outcomesOnNode } from './node-outcomes.ts';
import {
  isSuccess,
  missedPartsOf,
  type ReportedRun,
  RunListBuilder,
  type RunLists,
  type RunStatus,
} from './run-lists.ts';

export interface ReportQuery extends Period {
  /** Only jobs of this owner. Empty for all. */
  readonly owner: string;
  /** Only jobs whose names start with this text. */
  readonly prefix: string;
  /** Only the job whose name is `prefix`, and its instances. */
  readonly isWholeName?: true;
  /** Only the runs on this node. */
  readonly node?: string | undefined;
}

interface OwnedJob {
  readonly owner: string;
}

/** The owners of all jobs. */
export interface JobOwners {
  /** Undefined if the job was deleted. For an instance, returns its job. */
  find(name: JobName): OwnedJob | undefined;
  /** Without instances. */
  ownedBy(owner: string): readonly JobName[];
}

/** A job that had failed or missed runs in the period. */
export interface TroubledJob {
  readonly job: JobName;
  readonly owner: string;
  readonly status: 'failed' | 'missed' | 'recovered';
  /** The result of the last failed or missed run, and the reason for this result. */
  readonly result: ReportedOutcome;
  readonly reason: Reason | undefined;
  readonly firstMs: WallMs;
  readonly lastMs: WallMs;
  readonly runs: number;
  /** The due time of the first successful run after the failures. Null if the job has not recovered. */
  readonly recoveredMs: WallMs | null;
}

/** Number of runs of a team, and number of its jobs with each status. */
export interface TeamTotals {
  runs: number;
  failed: number;
  missed: number;
  recovered: number;
}

export interface RunReport extends RunLists {
  readonly stepMs: number;
  /** The number of runs in each step. */
  readonly steps: readonly StepTotals[];
  /**
   * Number of finished runs in the week before the period.
   */
  readonly before: { readonly succeeded: number; readonly failed: number };
  readonly teams: ReadonlyMap<string, TeamTotals>;
  readonly jobs: readonly TroubledJob[];
  /** Number of jobs that have run so often that some results in this period are no longer stored. */
  readonly incompleteJobs: number;
  /** Number of successful runs with `missingNodes`. */
  readonly partlyDone: number;
  /** Number of jobs that missed a run in this period, even if they have run since. */
  readonly jobsWithMissedRuns: number;
  /** The runs of this period whose work wasn't done. `named`: some of their jobs. */
  readonly notDone: { readonly total: number; readonly jobs: number; readonly named: readonly NotDoneOfJob[] };
}

interface NotDoneOfJob {
  readonly job: JobName;
  readonly runs: number;
  readonly latestMs: WallMs;
}

export interface StepTotals {
  succeeded: number;
  /** Including lost runs. */
  failed: number;
  lost: number;
  stopped: number;
  missed: number;
  skipped: number;
}

/** Number of stored runs and jobs to read in one slice, which takes a few milliseconds. */
const RECORDS_PER_SLICE = 1_000;
const RECORDS_PER_JOB = 4;

const countStoredRuns = (ranges: readonly OutcomeRange[]): number =>
  ranges.reduce((sum, { count }) => sum + Math.min(count, runLimits.attemptsPerJob), 0);

const MINUTE_MS = 60_000;
/** A report compares its period with this time before it. */
export const WEEK_MS = 7 * 86_400_000;
const stepMinutes = [1, 2, 5, 10, 15, 30, 60, 120, 180, 360, 720, 1_440];
const MOST_STEPS = 48;

/** Returns the length of the shortest step that divides the period into at most 48 steps. */
const stepFor = ({ fromMs, toMs }: Period): number =>
  MINUTE_MS * (stepMinutes.find((minutes) => (toMs - fromMs) / (minutes * MINUTE_MS) <= MOST_STEPS) ?? 1_440);

type State = OutcomeReads & Pick<StateReads, 'allNamesAfter' | 'jobsWith' | 'jobCount' | 'lastKeys' | 'run'>;

interface Sources {
  readonly state: State;
  readonly rules: Pick<JobRules, 'dueTimes'>;
  readonly outcomes?: OutcomeCache;
}

/** Finds out how all runs in a period ended, from the stored runs and from the history of the deleted ones. */
export function* reportRuns(sources: Sources, index: JobOwners, query: ReportQuery): TimeSliced<RunReport> {
  const { state } = sources;
  const builder = new ReportBuilder(state, query);
  const incompleteJobs = yield* visitJobs(sources, index, query, (name, ranges, owed, found) =>
    builder.add(name, ownerOf(state, index, name), ranges, found, owed),
  );
  return { ...builder.finish(), incompleteJobs };
}

/** Like `reportRuns`, with only the counts and up to `length` runs of each status. It reads no job whose results are cached. */
export function* listLatestRuns(
  sources: Sources,
  index: JobOwners,
  query: ReportQuery,
  length: number,
): TimeSliced<RunLists> {
  const builder = new RunListBuilder(query, length);
  yield* visitJobs(sources, index, query, (name, ranges, owed) => builder.add(name, '', ranges, owed.latest));
  const { statuses, runs } = builder.finish();
  const findOwner = oncePerKey((name: JobName) => ownerOf(sources.state, index, name)?.owner ?? '');
  const owned = new Map<RunStatus, readonly ReportedRun[]>();
  for (const [status, list] of runs)
    owned.set(status, yield* mapInSlices(list, RECORDS_PER_SLICE, (run) => ({ ...run, owner: findOwner(run.job) })));
  return { statuses, runs: owned };
}

function ownerOf(state: State, index: JobOwners, name: JobName): OwnedJob | undefined {
  const isRemoved = isInstanceName(name) && state.get('jobIds', name) === undefined;
  return isRemoved ? undefined : index.find(name);
}

type Visit = (name: JobName, ranges: readonly OutcomeRange[], owed: OwedWork, found: JobOutcomes) => void;

/** Calls `visit` for each selected job that has results. Returns the number of jobs whose results are incomplete. */
function* visitJobs(sources: Sources, index: JobOwners, query: ReportQuery, visit: Visit): TimeSliced<number> {
  const { state, rules, outcomes } = sources;
  const { owner, prefix } = query;
  const sinceMs = query.fromMs - WEEK_MS;
  let incompleteJobs = 0;
  let read = 0;
  for (const name of candidatesFor(sources, index, query)) {
    if (!name.startsWith(prefix) || (owner !== '' && ownerOf(state, index, name)?.owner !== owner)) continue;
    const isCached = outcomes?.has(name, sinceMs) === true;
    const found = outcomes?.read(state, name, sinceMs) ?? readJobOutcomes(state, name, sinceMs);
    const onNode = query.node === undefined ? undefined : yield* outcomesOnNode(state, name, found, query.node, query);
    const { ranges, isCut, notDone } = onNode ?? found;
    if (ranges.length > 0) {
      const owed = notDone === null ? yield* readLongList(state, name, query) : owedIn(query, notDone);
      visit(name, exactRanges(rules, name, ranges, query), owed, found);
    }
    const isOverwritten = isCut && !found.ranges.some(({ firstMs }) => firstMs <= query.fromMs);
    if (isOverwritten || onNode?.hasUnknownNodes) incompleteJobs += 1;
    read += RECORDS_PER_JOB + (isCached ? found.ranges.length : countStoredRuns(found.ranges));
    // Computing the due times of a long outage can take a few milliseconds.
    if (read < RECORDS_PER_SLICE && !found.ranges.some(({ schedule }) => schedule !== undefined)) continue;
    read = 0;
    yield;
  }
  return incompleteJobs;
}

/** Yields the jobs and instances that the query may select. */
function* candidatesFor(
  { state, outcomes }: Sources,
  index: JobOwners,
  { owner, prefix, isWholeName }: ReportQuery,
): Generator<JobName> {
  if (isWholeName) {
    yield jobName(prefix);
    if (state.get('perNodeJobs', prefix) !== undefined) yield* namesWith(state, instanceName(prefix, ''));
  } else if (owner === '' && prefix === '' && outcomes !== undefined) yield* outcomes.names(() => namesWith(state, ''));
  else if (owner === '') yield* namesWith(state, prefix);
  else
    for (const name of index.ownedBy(owner)) {
      yield name;
      if (state.get('perNodeJobs', name) === undefined) continue;
      for (const names of scanKeysInSlices(state, 'jobIds', instanceName(name, ''))) yield* names.map(jobName);
    }
}

/** The work of a job in a period that is not done. Of a long list, `latest` only has the end. */
interface OwedWork {
  readonly total: number;
  readonly latest: readonly NotDoneRun[];
}

function owedIn({ fromMs, toMs }: Period, runs: readonly NotDoneRun[]): OwedWork {
  const latest = runs.filter(({ atMs }) => atMs >= fromMs && atMs < toMs);
  return { total: latest.length, latest };
}

const PARTS_PER_SLICE = 100;
/** Of many planned runs that are not done, a report only reads this number. */
const LATEST_PLANS = 200;

function* readLongList(state: State, job: JobName, period: Period): TimeSliced<OwedWork> {
  let owed: OwedWork = { total: 0, latest: [] };
  let parts = 0;
  let unread = 0;
  const sample = (): readonly NotDoneRun[] => {
    const { latest } = owedIn(period, lastUndonePlans(state, job, LATEST_PLANS, beforeTime(period.toMs)));
    unread = countUndoneBefore(state, job, period.toMs) - countUndoneBefore(state, job, period.fromMs) - latest.length;
    return latest;
  };
  for (const part of notDoneParts(state, job, sample)) {
    parts += 1;
    if (parts % PARTS_PER_SLICE === 0) yield;
    const { total, latest } = owedIn(period, part);
    if (total === 0) continue;
    const sorted = [...owed.latest, ...latest].sort((a, b) => a.atMs - b.atMs);
    owed = { total: owed.total + total, latest: sorted.slice(-listLimits.notDoneInMemory) };
  }
  return { ...owed, total: owed.total + unread };
}

/** Finding the next job with stored runs takes about as long as reading the names of this many jobs. */
const NAMES_PER_SEARCH = 10;

/**
 * Yields the names with this prefix that may have results, including those of deleted jobs that have a history. One-time
 * jobs that are due later have no runs. They are left out, unless so many jobs have runs that this would take longer.
 */
function* namesWith(state: State, prefix: string): Generator<JobName, void> {
  if (prefix !== '') yield jobName(prefix);
  let searchesLeft = state.jobCount() / NAMES_PER_SEARCH;
  const withRuns = (after: string): readonly JobName[] => {
    searchesLeft -= NAMES_PER_READ;
    if (searchesLeft < 0) return state.allNamesAfter(after, NAMES_PER_READ);
    // The keys of planned runs begin with NUL instead of a job.
    return state.jobsWith('runs', after || '\x01', NAMES_PER_READ);
  };
  const pages = [withRuns, (after: string) => state.jobsWith('history', after, NAMES_PER_READ)];
  const seen = new Set<JobName>();
  for (const next of pages)
    for (let names = next(prefix); names[0]?.startsWith(prefix); names = next(names.at(-1) ?? ''))
      for (const name of names) if (seen.size < seen.add(name).size) yield name;
}

const NAMES_PER_READ = 250;
/** Number of jobs with runs that are not done that a report names. */
const NAMED_JOBS = 50;

const noRuns: Readonly<StepTotals> = { succeeded: 0, failed: 0, lost: 0, stopped: 0, missed: 0, skipped: 0 };

class ReportBuilder {
  #partlyDone = 0;
  readonly #state: State;
  readonly #query: ReportQuery;
  readonly #weekBefore: Period;
  readonly #stepMs: number;
  readonly #steps: readonly StepTotals[];
  readonly #before = { succeeded: 0, failed: 0 };
  readonly #teams = new Map<string, TeamTotals>();
  readonly #jobs: TroubledJob[] = [];
  readonly #notDone = { total: 0, jobs: 0, named: [] as NotDoneOfJob[] };
  readonly #withMissedRuns = new Set<JobName>();
  readonly #lists: RunListBuilder;

  constructor(state: State, query: ReportQuery) {
    this.#state = state;
    this.#query = query;
    this.#lists = new RunListBuilder(query, runLimits.listedLaunches);
    this.#weekBefore = { fromMs: wallMs(query.fromMs - WEEK_MS), toMs: query.fromMs };
    this.#stepMs = stepFor(query);
    const length = Math.ceil((query.toMs - query.fromMs) / this.#stepMs);
    this.#steps = Array.from({ length }, () => ({ ...noRuns }));
  }

  finish(): Omit<RunReport, 'incompleteJobs'> {
    return {
      ...this.#lists.finish(),
      stepMs: this.#stepMs,
      steps: this.#steps,
      before: this.#before,
      teams: this.#teams,
      jobs: this.#jobs,
      partlyDone: this.#partlyDone,
      jobsWithMissedRuns: this.#withMissedRuns.size,
      notDone: this.#notDone,
    };
  }

  /** `job` is undefined if the job was deleted. Its runs are listed, but nobody has to solve its problems any more. */
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  add(
    name: JobName,
    job: OwnedJob | undefined,
    ranges: readonly OutcomeRange[],
    answers: JobOutcomes,
    { total, latest: notDone }: OwedWork,
  ): void {
    const owner = job?.owner ?? '';
    const successes = ranges.filter(isSuccess);
    const repetitions = ranges.filter(({ kind }) => kind === 'repeated');
    this.#notDone.total += total;
    this.#notDone.jobs += Number(total > 0);
    const latestMs = notDone.at(-1)?.atMs;
    if (latestMs !== undefined && this.#notDone.named.length < NAMED_JOBS)
      this.#notDone.named.push({ job: name, runs: total, latestMs });
    this.#partlyDone += missedPartsOf(notDone, ranges).length;
    this.#lists.add(name, owner, ranges, notDone);
    const team = this.#teams.get(owner) ?? { runs: 0, failed: 0, missed: 0, recovered: 0 };
    const troubles: { failed?: Trouble; missed?: Trouble } = {};
    let isActive = false;
    for (const range of ranges) {
      const result = reportedOutcomeOf(range);
      if (result === null) continue;
      const before = countIn(range, this.#weekBefore);
      if (result === 'succeeded') this.#before.succeeded += before;
      else if (isFailedResult(result)) this.#before.failed += before;
      const count = countIn(range, this.#query);
      if (count === 0) continue;
      if (result !== 'skipped') isActive = true;
      if (result === 'missed') this.#withMissedRuns.add(name);
      this.#countSteps(range, result);
      if (result === 'succeeded' || isFailedResult(result)) team.runs += count;
      if (
        (isFailedResult(result) || result === 'missed') &&
        range.isTrial !== true &&
        job !== undefined &&
        !isBlocked(range.reason)
      ) {
        const kind = result === 'missed' ? 'missed' : 'failed';
        troubles[kind] ??= new Trouble();
        troubles[kind].add(range, result, this.#query);
      }
    }
    if (!isActive) return;
    this.#teams.set(owner, team);
    for (const [kind, trouble] of Object.entries(troubles)) {
      const found = trouble.summary;
      const { last, firstMs, lastMs, runs } = found;
      if (last === null) continue;
      const later = successes.map((range) => firstAfter(range, found.lastMs)).filter((atMs) => atMs !== null);
      const isRepeated = repetitions.some((range) => includesTime(range, found.lastMs));
      const recoveries = isRepeated
        ? [found.lastMs]
        : later.length > 0
          ? later
          : [answers.lastDone?.atMs ?? found.lastMs];
      // A run succeeds while its failing node is away, but that is no recovery.
      const failingSinceMs = answers.failure?.sinceMs ?? firstNodeFailureMs(this.#state, name);
      const isFailing = failingSinceMs <= Math.max(this.#query.toMs, ...recoveries);
      // The success of one planned run doesn't do the work of another.
      const hasUndoneKeys = firstUndonePlans(this.#state, name, 1).some(({ atMs }) => atMs <= lastMs);
      const hasRecovered = !hasUndoneKeys && (kind === 'missed' ? isRepeated || later.length > 0 : !isFailing);
      // A job that has succeeded since the missed run doesn't need to be run again.
      if (hasRecovered && kind === 'missed') continue;
      const status = hasRecovered ? 'recovered' : kind === 'missed' ? 'missed' : 'failed';
      const recoveredMs = hasRecovered ? wallMs(Math.min(...recoveries)) : null;
      team[status] += 1;
      this.#jobs.push({ job: name, owner, status, firstMs, lastMs, runs, recoveredMs, ...last });
    }
  }

  #countSteps(range: OutcomeRange, result: ReportedOutcome): void {
    const { fromMs, toMs } = this.#query;
    const kind = isFailedResult(result) ? 'failed' : result;
    const first = Math.max(0, Math.floor((range.firstMs - fromMs) / this.#stepMs));
    for (let at = first; at < this.#steps.length; at += 1) {
      const startMs = wallMs(fromMs + at * this.#stepMs);
      if (startMs > range.lastMs) return;
      const step = this.#steps[at];
      const end = wallMs(Math.min(toMs, startMs + this.#stepMs));
      if (step === undefined) return;
      const count = countIn(range, { fromMs: startMs, toMs: end });
      step[kind] += count;
      if (result === 'lost') step.lost += count;
    }
  }
}

/** The failed and missed runs of a job. */
class Trouble {
  #last: Pick<TroubledJob, 'result' | 'reason'> | null = null;
  #firstMs = Number.POSITIVE_INFINITY;
  #lastMs = 0;
  #runs = 0;

  add(range: OutcomeRange, result: ReportedOutcome, period: Period): void {
    const [latestMs = 0] = timesIn(range, period);
    this.#runs += countIn(range, period);
    this.#firstMs = Math.min(this.#firstMs, firstAfter(range, wallMs(period.fromMs - 1)) ?? latestMs);
    if (latestMs < this.#lastMs) return;
    this.#lastMs = latestMs;
    this.#last = { result, reason: range.reason };
  }

  get summary() {
    return { last: this.#last, firstMs: wallMs(this.#firstMs), lastMs: wallMs(this.#lastMs), runs: this.#runs };
  }
}
