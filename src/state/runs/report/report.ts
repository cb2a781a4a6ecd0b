import type { TimeSliced } from '../../../common/time-slices.ts';
import { type JobName, jobName, type NodeName, type Stamp, type WallMs, wallMs } from '../../../common/units.ts';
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
import {
  countIn,
  firstAfter,
  type Period,
  type ReportedOutcome,
  reasonOf,
  reportedOutcomeOf,
  timesIn,
} from './due-times.ts';
import { outcomesOnNode } from './node-outcomes.ts';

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

/** `recovered`: the run failed or was missed, but another run has done its work since. */
export type RunStatus = Exclude<ReportedOutcome, 'partially_failed' | 'lost'> | 'recovered';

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

export interface ReportedRun {
  readonly job: JobName;
  readonly owner: string;
  /** When the run was due, or when a user or another job started it. */
  readonly atMs: WallMs;
  readonly result: ReportedOutcome;
  readonly status: RunStatus;
  /** Why the run was stopped, missed or skipped. */
  readonly reason: string;
  /** Why the run didn't start. */
  readonly obstacle: Reason | undefined;
  /** Only known for stored runs that weren't scheduled. */
  readonly runStamp: Stamp | undefined;
  /** For a successful run: the nodes whose parts are still not done. */
  readonly missingNodes: readonly NodeName[] | undefined;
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

export interface RunReport {
  readonly stepMs: number;
  /** The number of runs in each step. */
  readonly steps: readonly StepTotals[];
  /** The number of runs with each status. Blocked runs aren't counted as missed here. */
  readonly statuses: Readonly<Record<RunStatus | 'blocked', number>>;
  /**
   * Number of finished runs in the week before the period.
   */
  readonly before: { readonly succeeded: number; readonly failed: number };
  readonly teams: ReadonlyMap<string, TeamTotals>;
  readonly jobs: readonly TroubledJob[];
  /** The latest runs with each status, latest first. There are at most `runLimits.listedLaunches` of each. */
  readonly runs: ReadonlyMap<RunStatus, readonly ReportedRun[]>;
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
  const { state, outcomes } = sources;
  const builder = new ReportBuilder(state, query);
  const { owner, prefix } = query;
  let read = 0;
  for (const name of candidatesFor(state, index, query)) {
    const isRemoved = isInstanceName(name) && state.get('jobIds', name) === undefined;
    const job = isRemoved ? undefined : index.find(name);
    if (!name.startsWith(prefix) || (owner !== '' && job?.owner !== owner)) continue;
    const sinceMs = query.fromMs - WEEK_MS;
    const isCached = outcomes?.has(name, sinceMs) === true;
    const found = outcomes?.read(state, name, sinceMs) ?? readJobOutcomes(state, name, sinceMs);
    yield* addJob(sources, builder, query, { name, job, found });
    const { ranges } = found;
    read += RECORDS_PER_JOB + (isCached ? ranges.length : countStoredRuns(ranges));
    // Computing the due times of a long outage can take a few milliseconds.
    if (read < RECORDS_PER_SLICE && !ranges.some(({ schedule }) => schedule !== undefined)) continue;
    read = 0;
    yield;
  }
  return builder.finish();
}

interface FoundJob {
  readonly name: JobName;
  readonly job: OwnedJob | undefined;
  readonly found: JobOutcomes;
}

function* addJob(
  { state, rules }: Sources,
  builder: ReportBuilder,
  query: ReportQuery,
  { name, job, found }: FoundJob,
): TimeSliced<void> {
  const onNode = query.node === undefined ? undefined : yield* outcomesOnNode(state, name, found, query.node, query);
  const { ranges, isCut, notDone } = onNode ?? found;
  if (ranges.length > 0) {
    const owed = notDone === null ? yield* readLongList(state, name, query) : owedIn(query, notDone);
    builder.add(name, job, exactRanges(rules, name, ranges, query), found, owed);
  }
  const isOverwritten = isCut && !found.ranges.some(({ firstMs }) => firstMs <= query.fromMs);
  if (isOverwritten || onNode?.hasUnknownNodes) builder.incompleteJobs += 1;
}

/** Yields the jobs and instances that the query may select. */
function* candidatesFor(
  state: State,
  index: JobOwners,
  { owner, prefix, isWholeName }: ReportQuery,
): Generator<JobName> {
  if (isWholeName) {
    yield jobName(prefix);
    if (state.get('perNodeJobs', prefix) !== undefined) yield* namesWith(state, instanceName(prefix, ''));
  } else if (owner === '') yield* namesWith(state, prefix);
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

const noTimes: ReadonlySet<WallMs> = new Set();

const noRuns: Readonly<StepTotals> = { succeeded: 0, failed: 0, lost: 0, stopped: 0, missed: 0, skipped: 0 };

class ReportBuilder {
  incompleteJobs = 0;
  #partlyDone = 0;
  readonly #state: State;
  readonly #query: ReportQuery;
  readonly #weekBefore: Period;
  readonly #stepMs: number;
  readonly #steps: readonly StepTotals[];
  readonly #statuses = { succeeded: 0, failed: 0, recovered: 0, stopped: 0, missed: 0, blocked: 0, skipped: 0 };
  readonly #before = { succeeded: 0, failed: 0 };
  readonly #teams = new Map<string, TeamTotals>();
  readonly #jobs: TroubledJob[] = [];
  readonly #notDone = { total: 0, jobs: 0, named: [] as NotDoneOfJob[] };
  readonly #withMissedRuns = new Set<JobName>();
  readonly #runs = new Map<RunStatus, LatestRuns>();

  constructor(state: State, query: ReportQuery) {
    this.#state = state;
    this.#query = query;
    this.#weekBefore = { fromMs: wallMs(query.fromMs - WEEK_MS), toMs: query.fromMs };
    this.#stepMs = stepFor(query);
    const length = Math.ceil((query.toMs - query.fromMs) / this.#stepMs);
    this.#steps = Array.from({ length }, () => ({ ...noRuns }));
  }

  finish(): RunReport {
    return {
      stepMs: this.#stepMs,
      steps: this.#steps,
      statuses: this.#statuses,
      before: this.#before,
      teams: this.#teams,
      jobs: this.#jobs,
      runs: new Map([...this.#runs].map(([status, runs]) => [status, runs.finish()])),
      incompleteJobs: this.incompleteJobs,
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
    const successes = ranges.filter((range) => range.kind === 'succeeded' && range.isTrial !== true);
    const repetitions = ranges.filter(({ kind }) => kind === 'repeated');
    this.#notDone.total += total;
    this.#notDone.jobs += Number(total > 0);
    const latestMs = notDone.at(-1)?.atMs;
    if (latestMs !== undefined && this.#notDone.named.length < NAMED_JOBS)
      this.#notDone.named.push({ job: name, runs: total, latestMs });
    const parts = missedPartsOf(notDone, successes);
    this.#partlyDone += parts.length;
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
      const obstacle = result === 'missed' || result === 'skipped' ? range.reason : undefined;
      this.#list(
        { job: name, owner, result, reason: reasonOf(range), obstacle, runStamp: range.runStamp },
        range,
        this.#repeatedTimes(range, repetitions, notDone),
        result === 'succeeded' ? parts : [],
      );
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

  /** Returns the times of failed and missed runs whose work another run has done. */
  #repeatedTimes(
    range: OutcomeRange,
    repetitions: readonly OutcomeRange[],
    notDone: readonly NotDoneRun[],
  ): ReadonlySet<WallMs> {
    const result = reportedOutcomeOf(range);
    const isUndone = isFailedResult(result) || result === 'missed';
    if (!isUndone || range.isTrial === true || repetitions.length === 0) return noTimes;
    const isOwn = ({ runStamp }: { readonly runStamp?: Stamp }): boolean =>
      range.runStamp === undefined || (runStamp ?? range.runStamp) === range.runStamp;
    const { fromMs, toMs } = this.#query;
    const period = { fromMs: wallMs(Math.max(fromMs, range.firstMs)), toMs: wallMs(Math.min(toMs, range.lastMs + 1)) };
    const times = new Set(
      repetitions.filter(isOwn).flatMap((one) => [...timesIn(one, period)].filter((atMs) => includesTime(range, atMs))),
    );
    // The work may have failed again afterwards.
    if (times.size > 0) for (const run of notDone) if (isOwn(run)) times.delete(run.atMs);
    return times;
  }

  /** Counts the runs of a range by status, and adds the latest ones to the lists. */
  #list(
    run: Omit<ReportedRun, 'atMs' | 'status' | 'missingNodes'>,
    range: OutcomeRange,
    repeated: ReadonlySet<WallMs>,
    parts: readonly NotDoneRun[],
  ): void {
    const missingAt = (atMs: WallMs) => parts.find((part) => part.atMs === atMs)?.nodes;
    const add = (status: RunStatus, times: OutcomeRange, isLeftOut?: ReadonlySet<WallMs>): void => {
      const runs = this.#runs.get(status) ?? new LatestRuns();
      this.#runs.set(status, runs);
      runs.add(times, this.#query, (atMs) =>
        isLeftOut?.has(atMs) ? null : { atMs, status, missingNodes: missingAt(atMs), ...run },
      );
    };
    const status = isFailedResult(run.result) ? 'failed' : run.result;
    const isBlockedRun = status === 'missed' && isBlocked(range.reason);
    this.#statuses[isBlockedRun ? 'blocked' : status] += countIn(range, this.#query) - repeated.size;
    this.#statuses.recovered += repeated.size;
    add(status, range, repeated);
    for (const atMs of repeated) add('recovered', { ...range, firstMs: atMs, lastMs: atMs, count: 1 });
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

/** Returns the work that is only missing on some nodes, while its run has succeeded on the others. */
const missedPartsOf = (notDone: readonly NotDoneRun[], successes: readonly OutcomeRange[]): readonly NotDoneRun[] =>
  notDone.filter(({ nodes, atMs }) => nodes !== undefined && successes.some((range) => includesTime(range, atMs)));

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

/** Collects the latest `runLimits.listedLaunches` runs. */
class LatestRuns {
  #runs: ReportedRun[] = [];
  /** Runs before this time are ignored, because there are already enough later ones. */
  #sinceMs = 0;

  add(range: OutcomeRange, { fromMs, toMs }: Period, runOf: (atMs: WallMs) => ReportedRun | null): void {
    let left: number = runLimits.listedLaunches;
    for (const atMs of timesIn(range, { fromMs: wallMs(Math.max(fromMs, this.#sinceMs)), toMs })) {
      if (left === 0) break;
      const run = runOf(atMs);
      if (run === null) continue;
      left -= 1;
      this.#runs.push(run);
    }
    // Only sorts when there are twice as many runs as needed, because sorting more often would take longer.
    if (this.#runs.length >= 2 * runLimits.listedLaunches) this.finish();
  }

  /** Returns the latest runs, latest first. */
  finish(): readonly ReportedRun[] {
    this.#runs = this.#runs.sort((a, b) => b.atMs - a.atMs).slice(0, runLimits.listedLaunches);
    if (this.#runs.length === runLimits.listedLaunches) this.#sinceMs = (this.#runs.at(-1)?.atMs ?? 0) + 1;
    return this.#runs;
  }
}
