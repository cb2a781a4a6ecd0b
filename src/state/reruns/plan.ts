import type { TimeSliced } from '../../common/time-slices.ts';
import { type JobName, jobName, type WallMs, wallMs, wallMsOfInstant } from '../../common/units.ts';
import { crc32c } from '../../encoding/crc32c.ts';
import { formatInstant } from '../../encoding/json-time.ts';
import { byWhom } from '../access/access.ts';
import { definitionChecksum, readVersion } from '../jobs/job-changes.ts';
import { everyJob, selectsJob } from '../jobs/job-selector.ts';
import { jobLimits } from '../jobs/limits.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { StateReads } from '../machine/state-reader.ts';
import type { RunInput } from '../runs/records.ts';
import { findStepObstacle } from './apply-rerun.ts';
import { rerunLimits } from './limits.ts';
import { findTriggeredJobs, orderSteps } from './order.ts';
import { findPastRuns, type MissedPeriod, type PastRun, type PastRunSources } from './past-runs.ts';
import { type PlannedStep, type RerunRequest, rerunCauses } from './records.ts';
import { isRerunActive, stepsPrefix } from './reruns.ts';

const limits = {
  /** Maximum size of the parameters of all runs in a rerun, in bytes. They are part of one log entry. */
  rerunInputBytes: 1 << 20,
} as const;

export interface PlanSources extends Omit<PastRunSources, 'onUnknownTimes'> {
  readonly state: PastRunSources['state'] & Pick<StateReads, 'job' | 'jobNamesAfter' | 'jobChanges'>;
}

/** The user who requests the plan. */
export interface Planner {
  /** Only jobs whose names start with one of these texts are considered. None of the texts starts with another one. */
  readonly prefixes: readonly string[];
  /** Whether the user may run the job with this input, which can override the job's command, environment or node. */
  readonly mayUseInput: (job: JobRecord, input: RunInput) => boolean;
}

/** Runs of one job that the plan leaves out for the same reason. */
export interface LeftOutRuns {
  readonly job: JobName;
  readonly fromMs: WallMs;
  readonly toMs: WallMs;
  readonly count: number;
  /** Continues a sentence about the run, for example `is running now`. */
  readonly reason: string;
}

export interface RerunPlan {
  /** Checksum of the steps and of the current definitions of their jobs. */
  readonly id: string;
  readonly steps: readonly PlannedStep[];
  readonly leftOut: readonly LeftOutRuns[];
  /** For the job of each step, the jobs that start after it has succeeded, one after the other. */
  readonly triggered: ReadonlyMap<JobName, readonly JobName[]>;
  /** For each job whose definition was changed after the first run to repeat, a sentence that says so. */
  readonly changed: ReadonlyMap<JobName, string>;
}

type Candidate = Omit<PlannedStep, 'after'>;

const notFound = "can't be repeated: the job doesn't exist, or you have no permission to run it";
const tooMany = `more than ${rerunLimits.rerunSteps} runs would be repeated: choose a shorter period, or fewer jobs`;

/** Plans a rerun. Returns an error message if it would be too large. */
export function* planRerun(
  given: PlanSources,
  request: RerunRequest,
  planner: Planner,
): TimeSliced<RerunPlan | string> {
  const draft = new PlanDraft(given, planner, yield* readPlannedSteps(given.state));
  for (const names of jobNamesOf(given.state, planner, request)) {
    for (const name of names) {
      const job = mayRun(planner, name) ? given.state.job(name) : undefined;
      if (job === undefined || !selectsJob(request.selector, job) || !mayHaveRuns(job, request)) continue;
      draft.add(job, request);
      if (draft.candidates.length > rerunLimits.rerunSteps * 10) return tooMany;
    }
    yield;
  }
  addDeletedJobs(draft.leftOut, draft.sources, request, planner);
  return completePlan(given, draft.candidates, draft.leftOut);
}

/** Number of chosen runs to look up in one time slice, which takes a few milliseconds. */
const CHOSEN_PER_SLICE = 10;

/**
 * Plans a rerun of runs that the user has chosen: one scheduled time for each job. Jobs that are running are left out.
 */
export function* planChosenRuns(
  given: PlanSources,
  chosen: ReadonlyMap<JobName, WallMs>,
  planner: Planner,
): TimeSliced<RerunPlan | string> {
  const draft = new PlanDraft(given, planner, yield* readPlannedSteps(given.state));
  let planned = 0;
  for (const [name, atMs] of chosen) {
    const job = mayRun(planner, name) ? given.state.job(name) : undefined;
    const request = { fromMs: atMs, toMs: atMs, causes: rerunCauses, selector: everyJob, skipsRecovered: false };
    if (job === undefined) draft.leftOut.add(name, atMs, notFound);
    else if (job.openRuns > 0) draft.leftOut.add(name, atMs, 'is not repeated, because the job is running');
    else if (draft.add(job, request) === 0) draft.leftOut.add(name, atMs, "can't be repeated: it is not stored");
    planned += 1;
    if (planned % CHOSEN_PER_SLICE === 0) yield;
  }
  return completePlan(given, draft.candidates, draft.leftOut);
}

/** Collects the runs of a plan before they are ordered. */
class PlanDraft {
  readonly candidates: Candidate[] = [];
  readonly leftOut = new LeftOutList();
  readonly sources: PastRunSources & PlanSources;
  readonly #planner: Planner;
  readonly #owners: ReadonlyMap<string, string>;

  /** `owners`: see `readPlannedSteps`. */
  constructor(given: PlanSources, planner: Planner, owners: ReadonlyMap<string, string>) {
    this.#planner = planner;
    this.#owners = owners;
    this.sources = { ...given, onUnknownTimes: (job, period) => this.leftOut.addPeriod(job, period) };
  }

  /**
   * Adds the requested runs of a job to the plan, or records why they are left out. Returns the number of runs,
   * including those that are left out.
   */
  add(job: JobRecord, request: RerunRequest): number {
    const { name } = job;
    const runs = findPastRuns(this.sources, job, request);
    for (const run of runs) {
      const owner = this.#owners.get(name) ?? this.#owners.get(runKey(name, run.scheduledAtMs));
      const ofOther = owner === undefined ? null : `is part of ${owner}`;
      const reason = run.settled ?? ofOther ?? obstacleOf(job, run, this.#planner);
      const { scheduledAtMs, cause, input, repeats } = run;
      const details = { ...(input === undefined ? {} : { input }), ...(repeats === undefined ? {} : { repeats }) };
      if (reason !== null) this.leftOut.add(name, scheduledAtMs, reason);
      else this.candidates.push({ job: name, scheduledAtMs, cause, ...details });
    }
    return runs.length;
  }
}

const runKey = (job: JobName, atMs: WallMs): string => `${job}\0${atMs}`;

/**
 * Returns which active rerun or backfill repeats a run. A rerun is found by the job, because no other rerun may include
 * the same job. A backfill is found by `runKey`.
 */
function* readPlannedSteps(state: PlanSources['state']): TimeSliced<ReadonlyMap<string, string>> {
  const owners = new Map<string, string>();
  for (const rerun of state.list('reruns').filter(isRerunActive)) {
    const owner = `${rerun.kind} ${rerun.id}`;
    for (const { planned, state: step } of state.list('rerunSteps', stepsPrefix(rerun)))
      if (rerun.kind === 'rerun') owners.set(planned.job, owner);
      else if (step === 'waiting') owners.set(runKey(planned.job, planned.scheduledAtMs), owner);
    yield;
  }
  return owners;
}

const mayRun = ({ prefixes }: Planner, job: string): boolean => prefixes.some((prefix) => job.startsWith(prefix));

const longerOf = (one: string, other: string): string => (one.length > other.length ? one : other);

/** Yields the names of jobs that the user may run and that the request may select, in batches. */
function* jobNamesOf(
  state: PlanSources['state'],
  { prefixes }: Planner,
  { selector }: RerunRequest,
): Generator<readonly JobName[]> {
  for (const prefix of prefixes)
    if (prefix.startsWith(selector.jobs) || selector.jobs.startsWith(prefix))
      yield* jobNames(state, longerOf(prefix, selector.jobs));
}

/** Yields the names of jobs that start with this prefix, in batches. */
function* jobNames(state: PlanSources['state'], prefix: string): Generator<readonly JobName[]> {
  if (prefix.length > jobLimits.jobNameBytes) return;
  const own = jobName(prefix);
  if (prefix !== '' && state.job(own) !== undefined) yield [own];
  for (let last = prefix; ; ) {
    const names = state.jobNamesAfter(last, jobLimits.jobsPerListingTurn);
    const matching = names.filter((name) => name.startsWith(prefix));
    yield matching;
    if (matching.length < jobLimits.jobsPerListingTurn) return;
    last = names.at(-1) ?? '';
  }
}

/**
 * Whether the job may have had problems since the beginning of the period. If not, its history doesn't have to be read.
 */
const mayHaveRuns = ({ lastError, notesKept }: Pick<JobRecord, 'lastError' | 'notesKept'>, { fromMs }: RerunRequest) =>
  notesKept > 0 || (lastError !== null && wallMsOfInstant(lastError) >= fromMs);

function obstacleOf(job: JobRecord, { input, isInputLost }: PastRun, { mayUseInput }: Planner): string | null {
  if (isInputLost && job.params !== null)
    return "can't be repeated: its parameters are no longer stored, because of the job's retention";
  if (input !== undefined && !mayUseInput(job, input))
    return "can't be repeated: the run used a different command, environment or node, which requires the operator role for the job and its secrets";
  const obstacle = findStepObstacle({ job: () => job }, job.name, input);
  return obstacle === null ? null : `can't be repeated: ${obstacle}`;
}

/** Lists the requested runs of deleted jobs among the runs that are left out. Only their due times are still stored. */
function addDeletedJobs(
  leftOut: LeftOutList,
  sources: PastRunSources & PlanSources,
  request: RerunRequest,
  planner: Planner,
): void {
  const { state } = sources;
  for (const { name, by, former } of state.list('deletedJobs')) {
    if (by.atMs < request.fromMs || !mayRun(planner, name) || state.job(name) !== undefined) continue;
    const job = readVersion(former);
    if (!selectsJob(request.selector, job)) continue;
    const past = { ...job, openRuns: 0, notesKept: 0, anchorMs: wallMs(0) };
    for (const { scheduledAtMs, settled } of findPastRuns(sources, past, request))
      if (settled === null) leftOut.add(name, scheduledAtMs, `can't be repeated: the job was deleted${byWhom(by)}`);
  }
}

function completePlan(
  { state }: PlanSources,
  candidates: readonly Candidate[],
  leftOut: LeftOutList,
): RerunPlan | string {
  const find = (name: JobName): JobRecord | undefined => state.job(name);
  const parents = findTriggeredJobs(candidates, find);
  const separate = candidates.filter(({ job, scheduledAtMs }) => {
    const parent = parents.get(job);
    if (parent !== undefined) leftOut.add(job, scheduledAtMs, `starts when ${parent} has succeeded`);
    return parent === undefined;
  });
  if (separate.length > rerunLimits.rerunSteps) return tooMany;
  if (Buffer.byteLength(JSON.stringify(separate.map(({ input }) => input))) > limits.rerunInputBytes)
    return 'the runs have too many parameters for one rerun: choose a shorter period, or fewer jobs';
  const steps = orderSteps(separate, find);
  const jobs = [...new Set(steps.map(({ job }) => job))];
  const definitions = jobs.map((name) => {
    const job = find(name);
    return job === undefined ? 0 : definitionChecksum(job);
  });
  const checksum = crc32c(
    new TextEncoder().encode(
      JSON.stringify([steps, definitions], (_, value) => (typeof value === 'bigint' ? String(value) : value)),
    ),
  );
  return {
    id: checksum.toString(16).padStart(8, '0'),
    steps,
    leftOut: leftOut.all,
    triggered: followersOf(jobs, parents),
    changed: changesSince(state, steps),
  };
}

/** For each of the jobs, returns those that it triggers, directly or through other jobs. */
function followersOf(
  jobs: readonly JobName[],
  parents: ReadonlyMap<JobName, JobName>,
): ReadonlyMap<JobName, readonly JobName[]> {
  const children = new Map<JobName, JobName[]>();
  for (const [name, parent] of parents) {
    const known = children.get(parent);
    if (known === undefined) children.set(parent, [name]);
    else known.push(name);
  }
  return new Map(
    jobs.map((job) => {
      const found = new Set([job]);
      for (const one of found) for (const child of children.get(one) ?? []) found.add(child);
      return [job, [...found].slice(1)];
    }),
  );
}

function changesSince(state: PlanSources['state'], steps: readonly PlannedStep[]): ReadonlyMap<JobName, string> {
  const changed = new Map<JobName, string>();
  const seen = new Set<JobName>();
  for (const { job, scheduledAtMs } of steps) {
    const [latest] = seen.has(job) ? [] : state.jobChanges(job);
    seen.add(job);
    if (latest === undefined || latest.by.atMs < scheduledAtMs) continue;
    const time = formatInstant([Math.floor(latest.by.atMs / 1_000), 0]);
    changed.set(job, `the job was changed at ${time}${byWhom(latest.by)}; repeated runs use the current definition`);
  }
  return changed;
}

/**
 * The runs that a plan leaves out. Runs of a job with the same reason are combined, because there may be hundreds of
 * them.
 */
class LeftOutList {
  readonly #byReason = new Map<string, LeftOutRuns>();

  add(job: JobName, atMs: WallMs, reason: string): void {
    const key = `${job}\0${reason}`;
    const { fromMs, toMs, count } = this.#byReason.get(key) ?? { fromMs: atMs, toMs: atMs, count: 0 };
    const range = { fromMs: wallMs(Math.min(fromMs, atMs)), toMs: wallMs(Math.max(toMs, atMs)) };
    this.#byReason.set(key, { job, ...range, count: count + 1, reason });
  }

  /** The same period may be reported twice, because it can be in the notes and in the stored outcomes. */
  addPeriod(job: JobName, period: MissedPeriod): void {
    const reason = "can't be repeated: the schedule has changed since, so the exact times are not known";
    this.#byReason.set(`${job}\0${period.fromMs}`, { job, ...period, reason });
  }

  get all(): readonly LeftOutRuns[] {
    return [...this.#byReason.values()];
  }
}
