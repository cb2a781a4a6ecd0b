import { assert, assertNever } from '../../common/assert.ts';
import { oncePerKey } from '../../common/caches.ts';
import type { TimeSliced } from '../../common/time-slices.ts';
import {
  instantOfMs,
  type JobName,
  jobName,
  type NodeName,
  type WallMs,
  wallMs,
  wallMsOfInstant,
} from '../../common/units.ts';
import { formatInstant } from '../../encoding/json-time.ts';
import { byWhom } from '../access/access.ts';
import { jobOfInstance } from '../jobs/instances/names.ts';
import { readVersion } from '../jobs/job-changes.ts';
import { definitionFields } from '../jobs/job-fields.ts';
import { everyJob, selectsJob } from '../jobs/job-selector.ts';
import { jobLimits } from '../jobs/limits.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { StateReads } from '../machine/state-reader.ts';
import { scanInSlices } from '../machine/table-slices.ts';
import { isRunnable } from '../pauses/pause-rules.ts';
import { pausesInForce } from '../pauses/pauses-in-force.ts';
import { shortHash } from '../problems/causes.ts';
import { awaitsAll, lineOf, parentsOf } from '../runs/chains/after.ts';
import { followsParentNodes } from '../runs/chains/parent-nodes.ts';
import { findOwedParts, findPartlyDoneSteps } from '../runs/chains/partly-done-steps.ts';
import { reasonText } from '../runs/explanations/reason-texts.ts';
import { StoredOutcomes } from '../runs/history/stored-outcomes.ts';
import { checkRequestedRun } from '../runs/launch/check-run.ts';
import { isEarlierWork, isPart, planKeyOf, purposeOf } from '../runs/launch/purposes.ts';
import { needsEachNode } from '../runs/not-done/each-node.ts';
import { findLaterWork, latestForEachNode } from '../runs/not-done/later-work.ts';
import { findOutdatedReason, mayBeChosen } from '../runs/not-done/latest-only.ts';
import { findManualSuccess } from '../runs/not-done/manual-success.ts';
import { findNotDone, isOutstanding, notDoneKey } from '../runs/not-done/not-done-reads.ts';
import type { NotDoneRun } from '../runs/not-done/records.ts';
import { findUndonePlan } from '../runs/not-done/undone-plans.ts';
import type { Reason } from '../runs/reasons/reasons.ts';
import { because } from '../runs/reasons/reasons.ts';
import type { RunInput, WorkRef } from '../runs/records.ts';
import { keyOfRun, type Run, type RunRef } from '../runs/records.ts';
import { mayBeHeld } from '../runs/timing/held-work.ts';
import { scheduleLimits } from '../schedules/limits.ts';
import { findLaterSteps, findLostCycles, findLostResults, findMissingParents, followersIn } from './followers.ts';
import { onlyClaimsItsSteps } from './held-reruns.ts';
import { rerunLimits } from './limits.ts';
import { orderSteps } from './order.ts';
import {
  findPastRuns,
  type MissedPeriod,
  openWorkIn,
  type PastRun,
  type PastRunSources,
  pastRunOf,
  readListed,
} from './past-runs.ts';
import { type FurtherRuns, type PlannedStep, type RerunRequest, type RerunStep, rerunCauses } from './records.ts';
import { isRerunActive } from './reruns.ts';
import { stepsPrefix } from './step-keys.ts';
import { TriggeredWork, workKey } from './triggered-work.ts';

const limits = {
  /** Maximum size of the parameters of the runs in one command, in bytes. A rerun needs one for each 1,000 runs. */
  rerunInputBytes: 1 << 20,
} as const;

export interface PlanSources extends Omit<PastRunSources, 'onUnknownTimes' | 'openWorkOf'> {
  readonly state: PastRunSources['state'] &
    Pick<StateReads, 'job' | 'allNamesAfter' | 'jobChanges' | 'single' | 'untagged'>;
  readonly nowMs: WallMs;
}

/** The user who requests the plan. */
export interface Planner {
  /** Only jobs whose names start with one of these texts are considered. None of the texts starts with another one. */
  readonly prefixes: readonly string[];
  /** Whether the user may run the job with this input, which can override the job's command, environment or node. */
  readonly mayUseInput: (job: JobRecord, input: RunInput) => boolean;
  /** Whether this job starts after a step although it is paused. */
  readonly passesPauseOf: (job: JobName) => boolean;
  /** Whether the request names this job. Undefined if it names all that it selects. */
  readonly namesJob?: ((job: string) => boolean) | undefined;
}

/** Runs of one job that the plan leaves out for the same reason. */
export interface LeftOutRuns {
  readonly job: JobName;
  readonly fromMs: WallMs;
  readonly toMs: WallMs;
  readonly count: number;
  /** Continues a sentence about the run, for example `is running now`. */
  readonly reason: string;
  /** Where the work is missing, if the job runs on several nodes. */
  readonly nodes?: readonly NodeName[];
}

export interface RerunPlan {
  /** Checksum of the steps and of the current definitions of their jobs. */
  readonly id: string;
  readonly steps: readonly PlannedStep[];
  readonly further?: readonly FurtherRuns[];
  readonly leftOut: readonly LeftOutRuns[];
  /** For the job of each step, the jobs that start after it has succeeded, one after the other. */
  readonly triggered: ReadonlyMap<JobName, readonly JobName[]>;
  /** Returns how the work of a step is listed as not done. */
  readonly listedOf: (step: PlannedStep) => NotDoneRun | undefined;
  /** What users should know before they start the rerun, such as that a job was changed. */
  readonly notes: readonly { readonly job: JobName; readonly message: string }[];
}

export const describePause = ({ passesPauseOf }: Planner, job: JobName): string =>
  passesPauseOf(job)
    ? 'the job is paused, but the rerun starts it anyway'
    : 'the job stays paused, because you have no permission to run it';

const notFound = "can't be repeated: the job doesn't exist, or you have no permission to run it";
const tooMany = `more than ${rerunLimits.rerunSteps.toLocaleString('en')} runs would be repeated: choose a shorter period, or fewer jobs`;

/** Plans a rerun. Returns an error message if it would be too large. */
export function* planRerun(
  given: PlanSources,
  request: RerunRequest,
  planner: Planner,
): TimeSliced<RerunPlan | string> {
  const draft = new PlanDraft(given, planner, yield* readPlannedSteps(given.state), 'period');
  for (const names of jobNamesOf(given.state, planner, request)) {
    for (const name of names) {
      const job = mayRun(planner, name) ? given.state.job(name) : undefined;
      if (job === undefined || !selectsJob(request.selector, job) || !mayHaveRuns(job, request)) continue;
      yield* draft.add(job, yield* findPastRuns(draft.sources, job, request));
      if (draft.size > rerunLimits.rerunSteps) return tooMany;
    }
    yield;
  }
  yield* addDeletedJobs(draft.leftOut, draft.sources, request, planner);
  return yield* draft.complete();
}

/** Number of chosen runs to look up in one time slice, which takes a few milliseconds. */
const CHOSEN_PER_SLICE = 10;

/** A run that a user has chosen. `id`: see `WorkRef`. Without it, all runs with this scheduled time are meant. */
export interface ChosenRun {
  readonly job: JobName;
  readonly atMs: WallMs;
  readonly id?: string | undefined;
}

/** Plans a rerun of runs that the user has chosen. */
export function* planChosenRuns(
  given: PlanSources,
  chosen: readonly ChosenRun[],
  planner: Planner,
): TimeSliced<RerunPlan | string> {
  const draft = new PlanDraft(given, planner, yield* readPlannedSteps(given.state), 'chosen');
  for (const [name, runs] of byJob(chosen)) {
    const job = mayRun(planner, name) ? given.state.job(name) : undefined;
    if (job === undefined) for (const { atMs } of runs) draft.leftOut.add(name, atMs, notFound);
    else yield* addChosenRuns(draft, job, runs);
    yield;
  }
  return yield* draft.complete();
}

/** Whether this open run keeps users from choosing other runs of its job. It may already repair their failure. */
export const preventsChoice = (run: Run): boolean => planKeyOf(run) === undefined && !mayBeHeld(run);

/** Each planned run is separate work, such as one customer's, so it can be repeated while its job is running. */
function* addChosenRuns(draft: PlanDraft, job: JobRecord, chosen: readonly ChosenRun[]): TimeSliced<void> {
  const { sources, leftOut } = draft;
  const times = chosen.map(({ atMs }) => atMs);
  const period = { fromMs: wallMs(Math.min(...times)), toMs: wallMs(Math.max(...times)) };
  // Thousands of planned runs can have the same time, so they are looked up if all chosen runs are listed as such.
  const plans = chosen.flatMap(
    ({ atMs, id }) => (id !== undefined && findUndonePlan(sources.state, job.name, { forMs: atMs, id })) || [],
  );
  const listed =
    plans.length === chosen.length
      ? [...new Map(plans.map((run) => [`${run.atMs} ${run.purpose.id}`, run])).values()]
      : yield* readListed(sources.state, job, period);
  const isRunning = [...sources.openWorkOf(job.name).values()].some(preventsChoice);
  for (const [at, one] of chosen.entries()) {
    const found = yield* findChosenRun(sources, job, one, listed);
    const runs = found.filter((run) => !isRunning || planKeyOf(run) !== undefined);
    const why = isRunning ? 'is not repeated, because the job is running' : "can't be repeated: it is not stored";
    if (runs.length === 0 || runs.length < found.length) leftOut.add(job.name, one.atMs, why);
    yield* draft.add(job, runs);
    if (at % CHOSEN_PER_SLICE === CHOSEN_PER_SLICE - 1) yield;
  }
}

function* findChosenRun(
  sources: PastRunSources,
  job: JobRecord,
  { atMs, id }: ChosenRun,
  listed: readonly NotDoneRun[],
): TimeSliced<readonly PastRun[]> {
  const request = { fromMs: atMs, toMs: atMs, causes: rerunCauses, selector: everyJob, skipsRecovered: false };
  const atThatTime = listed.filter((run) => run.atMs === atMs);
  const withId = atThatTime.filter(({ purpose }) => purpose.id === id);
  if (withId.length > 0) return withId.map((run) => pastRunOf(sources, job, run, request));
  const runs = yield* findPastRuns(sources, job, request, atThatTime);
  return runs.filter(({ purpose }) => (id ?? purpose.id) === purpose.id);
}

/** Number of listed runs to plan in one time slice. A job without selected runs counts as one. */
const LISTED_PER_SLICE = 50;

/** Plans a rerun of listed runs, and of whatever else the jobs that they have blocked are waiting for. */
export function* planNotDone(
  given: PlanSources,
  runsByJob: Iterable<readonly NotDoneRun[]>,
  planner: Planner,
): TimeSliced<RerunPlan | string> {
  const draft = new PlanDraft(given, planner, yield* readPlannedSteps(given.state), 'listed');
  let inSlice = 0;
  for (const runs of runsByJob) {
    for (const [at, run] of runs.entries()) {
      if (mayRun(planner, run.job)) draft.addListed(run.job, run);
      if (at % LISTED_PER_SLICE === LISTED_PER_SLICE - 1) yield;
    }
    if (draft.size > rerunLimits.rerunSteps) return tooMany;
    inSlice += Math.max(1, runs.length);
    if (inSlice < LISTED_PER_SLICE) continue;
    inSlice = 0;
    yield;
  }
  return yield* draft.complete();
}

/** Plans a rerun of the runs that `findLatestFailures` has found. It repeats no parents, and no node waits for another. */
export function* planLatestFailures(
  given: PlanSources,
  failures: Iterable<readonly [JobRecord, readonly PastRun[]]>,
  planner: Planner,
): TimeSliced<RerunPlan | string> {
  const draft = new PlanDraft(given, planner, yield* readPlannedSteps(given.state), 'nodes');
  let jobs = 0;
  for (const [job, runs] of failures) {
    yield* draft.add(job, runs);
    jobs += 1;
    if (jobs % CHOSEN_PER_SLICE === 0) yield;
  }
  const plan = yield* draft.complete();
  return typeof plan === 'string'
    ? plan
    : {
        ...plan,
        steps: plan.steps.map((step) => (plan.listedOf(step)?.lacks === undefined ? { ...step, after: [] } : step)),
      };
}

/** How the user has selected the runs: by period, one by one, from the list of work that is not done, or by failed nodes. */
type Selection = 'period' | 'chosen' | 'listed' | 'nodes';

type Blocker = NonNullable<NotDoneRun['blockedBy']>[number];

/** What a plan does with a run. */
type Verdict = { readonly type: 'step' } | Omission;

type Omission =
  /** Its work is done, is being done, or isn't needed. */
  | { readonly type: 'settled'; readonly why: string }
  /** It starts by itself when the work of these parents is done. */
  | { readonly type: 'blocked'; readonly by: readonly Blocker[] }
  /** The work of these parents was settled without a success. */
  | { readonly type: 'orphaned'; readonly by: readonly Blocker[] }
  /** Another rerun or a backfill repeats it. */
  | { readonly type: 'taken'; readonly owner: string }
  | { readonly type: 'input_lost' }
  | { readonly type: 'input_forbidden' }
  /** The entrance would refuse it. */
  | { readonly type: 'refused'; readonly reason: Reason };

function describeVerdict(verdict: Omission): string {
  switch (verdict.type) {
    case 'settled':
      return verdict.why;
    case 'blocked': {
      const parents = verdict.by.map(({ job }) => job);
      return `starts when ${parents.join(' and ')} ${parents.length === 1 ? 'has' : 'have'} succeeded`;
    }
    case 'orphaned':
      return `needs ${verdict.by.map(({ job }) => job).join(' and ')}, which didn't succeed and isn't repeated: dismiss this run, or select it to run it anyway`;
    case 'taken':
      return `is part of ${verdict.owner}`;
    case 'input_lost':
      return "can't be repeated: its parameters are no longer stored, because of the job's retention";
    case 'input_forbidden':
      return "can't be repeated: the run used a different command, environment or node, which requires the operator role for the job and its secrets";
    case 'refused':
      return `can't be repeated: ${reasonText(verdict.reason)}`;
    default:
      return assertNever(verdict);
  }
}

const describeChoice = (job: JobName, atMs: WallMs): string =>
  `is older than a delivery that has succeeded. If its work is still needed: carillon rerun --job ${job} --only ${formatInstant(instantOfMs(atMs))}`;

/** Collects the runs of a plan before they are ordered. */
class PlanDraft {
  readonly leftOut = new LeftOutList();
  readonly sources: PastRunSources & PlanSources;
  readonly #planner: Planner;
  readonly #owners: ReadonlyMap<string, string>;
  readonly #selection: Selection;
  readonly #followersOf: ReturnType<typeof followersIn>;
  readonly #steps: PastRun[] = [];
  /** The blocked runs that start by themselves when the steps have succeeded. */
  readonly #blocked: NotDoneRun[] = [];
  /** By `workKey`. */
  readonly #listed = new Map<string, NotDoneRun>();
  /** Warnings about runs that are no steps. A job gets each kind only once. */
  readonly #childNotes = new Map<string, RerunPlan['notes']>();
  readonly #outcomesOf = oncePerKey((job: JobName) => new StoredOutcomes(this.sources.state, job, this.sources.rules));
  readonly #latestStartOf = oncePerKey((job: JobName) => findLatestStart(this.sources, job));
  readonly #listedJobOf = oncePerKey((name: JobName) => this.#jobs.get(name) ?? this.sources.state.job(name) ?? null);
  readonly #seen = new Set<string>();
  /** The jobs of the steps. Reading them again would take seconds in a large plan. */
  readonly #jobs = new Map<JobName, JobRecord>();

  /** `owners`: see `readPlannedSteps`. */
  constructor(given: PlanSources, planner: Planner, owners: ReadonlyMap<string, string>, selection: Selection) {
    this.#planner = planner;
    this.#owners = owners;
    this.#selection = selection;
    this.#followersOf = followersIn(given.state);
    this.sources = {
      ...given,
      openWorkOf: openWorkIn(given.state),
      onUnknownTimes: (job, period) => this.leftOut.addPeriod(job, period),
    };
  }

  get size(): number {
    return this.#steps.length;
  }

  /** Adds runs of a job to the plan, or records why they are left out. */
  *add(job: JobRecord, runs: readonly PastRun[]): TimeSliced<void> {
    for (const [at, run] of runs.entries()) {
      this.#addRun(job, run);
      if (at % LISTED_PER_SLICE === LISTED_PER_SLICE - 1) yield;
    }
  }

  addListed(name: JobName, run: NotDoneRun): void {
    const job = this.#listedJobOf(name);
    if (job === null) return;
    if (mayRun(this.#planner, name)) this.#addRun(job, pastRunOf(this.sources, job, run, { skipsRecovered: false }));
    else this.leftOut.add(name, run.atMs, notFound);
  }

  #addRun(job: JobRecord, run: PastRun): void {
    const { name } = job;
    const { scheduledAtMs, purpose } = run;
    const key = workKey(name, purpose);
    if (this.#seen.has(key)) return;
    this.#seen.add(key);
    const verdict = this.#judge(job, run);
    if (verdict.type === 'step') {
      this.#steps.push(run);
      this.#jobs.set(name, job);
      if (run.listed !== undefined) this.#listed.set(key, run.listed);
      if (run.haveChildrenRun !== true) this.#noteDismissedChildren(job, purpose);
      if (run.listed !== undefined) this.#addPartsAndSteps(job, run.listed);
    } else {
      if (verdict.type === 'blocked' && this.#selection !== 'nodes') this.#addBlockers(job, run, verdict.by);
      if ('by' in verdict && !this.#childNotes.has(name))
        this.#childNotes.set(name, manualRunSince(this.sources.state, job, scheduledAtMs));
      this.leftOut.add(name, scheduledAtMs, describeVerdict(verdict), isPart(purpose) ? purpose.nodes : []);
    }
    for (const { blocked } of this.#selection === 'listed' ? this.#followersOf(job, purpose) : [])
      if (blocked !== undefined && mayRun(this.#planner, blocked.job)) this.addListed(blocked.job, blocked);
  }

  /** A partly done step is repeated together with the parts that it lacks, after them. */
  #addPartsAndSteps(job: JobRecord, listed: NotDoneRun): void {
    const { state } = this.sources;
    if (listed.lacks !== undefined) {
      const message = 'runs a second time, after the parts that it lacked have succeeded';
      this.#childNotes.set(`${job.name} partly done`, [{ job: job.name, message }]);
    }
    const steps =
      listed.wasDone === true || listed.lacks !== undefined ? findPartlyDoneSteps(state, job, listed.purpose) : [];
    for (const other of [...findOwedParts(state, job, listed), ...steps]) this.addListed(other.job, other);
  }

  /** A success always starts the children, even if somebody has done their work by hand. */
  #noteDismissedChildren(parent: JobRecord, work: WorkRef): void {
    for (const { job, blocked } of this.#followersOf(parent, work)) {
      if (blocked !== undefined || awaitsAll(job)) continue;
      if (this.#outcomesOf(job.name).settlementOf(work.forMs)?.code !== 'dismissed') continue;
      const message = `a run that was dismissed starts when ${parent.name} has succeeded; to prevent this, disable the job during the rerun`;
      this.#childNotes.set(`${job.name} dismissed`, [{ job: job.name, message }]);
    }
  }

  #judge(job: JobRecord, run: PastRun): Verdict {
    const { scheduledAtMs, settled, input, isInputLost } = run;
    if (settled !== null) return { type: 'settled', why: settled };
    if (run.listed?.lacks !== undefined && !this.#namesChainOf(job))
      return {
        type: 'settled',
        why: `is partly done, and would run a second time. To repeat it: carillon rerun ${job.name}`,
      };
    const outdated = findOutdatedReason(job, run);
    if (outdated !== null && !mayBeChosen(job, run)) return { type: 'refused', reason: outdated };
    if (outdated !== null && this.#selection !== 'chosen')
      return { type: 'settled', why: describeChoice(job.name, scheduledAtMs) };
    if (this.#isOvertaken(job, run)) return { type: 'refused', reason: because('overtaken') };
    const blockers = (run.blockedBy ?? []).filter((parent) => parentsOf(job).includes(parent.job));
    const settledParents = blockers.filter((parent) => !this.#isStillOwed(parent));
    if (settledParents.length > 0 && this.#selection !== 'chosen') return { type: 'orphaned', by: settledParents };
    const owed = blockers.filter((parent) => !settledParents.includes(parent));
    if (owed.length > 0) return { type: 'blocked', by: owed };
    const owner = this.#owners.get(job.name) ?? this.#owners.get(runKey(job.name, scheduledAtMs));
    if (owner !== undefined) return { type: 'taken', owner };
    if (isInputLost && (job.params ?? job.trigger) !== null) return { type: 'input_lost' };
    if (input !== undefined && !this.#planner.mayUseInput(job, input)) return { type: 'input_forbidden' };
    const checked = checkRequestedRun({ job: () => job }, job.name, input);
    return checked.ok ? { type: 'step' } : { type: 'refused', reason: checked.reason };
  }

  /** Partly done steps are repeated together, because each later one builds on the one before it. */
  #namesChainOf({ name }: JobRecord): boolean {
    const { state } = this.sources;
    const { namesJob } = this.#planner;
    return (
      namesJob === undefined ||
      [...lineOf(state, name), ...findLaterSteps(state, name)].some((job) => namesJob(job.name))
    );
  }

  #isStillOwed({ job, work }: Blocker): boolean {
    const { state } = this.sources;
    const parent = state.job(job);
    return parent !== undefined && (parent.disabled || isOutstanding(state, parent, work));
  }

  #isOvertaken(job: JobRecord, { purpose, listed }: PastRun): boolean {
    if (job.latestOnly !== true || purpose.isBackfill === true) return false;
    if (listed?.nodes === undefined) return isEarlierWork(purpose, this.#latestStartOf(job.name));
    const { state, nowMs } = this.sources;
    const isForEachNode = needsEachNode(
      {
        job: (name) => state.job(name),
        untagged: state.untagged(),
      },
      job,
    );
    const later = findLaterWork(state, job, isForEachNode, purpose, nowMs);
    return listed.nodes.every((node) => later.hasStartedOn(node));
  }

  /** A blocked job starts by itself once the work of its parents is done, so that work is repeated instead. */
  #addBlockers(job: JobRecord, { purpose }: PastRun, blockers: readonly Blocker[]): void {
    const { state } = this.sources;
    for (const { job: name, work } of blockers) {
      const parent = state.job(name);
      const run = parent && findNotDone(state, parent, work);
      if (run !== undefined) this.addListed(name, run);
    }
    const listed = findNotDone(state, job, purpose);
    if (listed !== undefined) this.#blocked.push(listed);
  }

  *complete(): TimeSliced<RerunPlan | string> {
    const { state } = this.sources;
    if (this.size > rerunLimits.rerunSteps) return tooMany;
    const separate = this.#withoutTriggered().map(
      ({ blockedBy, listed, haveChildrenRun, isInputLost, settled, ...step }) => step,
    );
    yield;
    const steps = orderSteps(separate, (name) => this.#jobs.get(name) ?? state.job(name));
    assert(steps.length === separate.length, 'ordering must keep each step');
    const parts = chunksOf(steps, rerunLimits.stepsPerCommand);
    if (
      parts.some((part) => Buffer.byteLength(JSON.stringify(part.map(({ input }) => input))) > limits.rerunInputBytes)
    )
      return 'the runs have too many parameters for one rerun: choose a shorter period, or fewer jobs';
    let checksum = '';
    const notes: RerunPlan['notes'][number][] = [];
    const worksByJob = new Map<JobName, WorkRef[]>();
    for (const part of parts) {
      yield;
      const ofNewJobs = part.filter(({ job }) => !worksByJob.has(job));
      notes.push(...changesSince(state, ofNewJobs), ...manualRunsSince(state, this.#jobs, ofNewJobs));
      for (const { job, purpose } of part) {
        const works = worksByJob.get(job) ?? [];
        worksByJob.set(job, works);
        if (purpose !== undefined) works.push(purpose);
      }
      const jobs = [...new Set(ofNewJobs.map(({ job }) => job))].flatMap((name) => this.#jobs.get(name) ?? []);
      const definitions = JSON.stringify(jobs.map(definedValuesOf));
      checksum = shortHash(checksum + JSON.stringify(part, withBigIntsAsText) + definitions);
    }
    yield;
    const triggered = new Map([...worksByJob].map(([name, works]) => [name, this.#triggeredBy(name, works)]));
    return {
      id: checksum || shortHash(JSON.stringify([[], []])),
      steps,
      leftOut: this.leftOut.all,
      triggered,
      listedOf: ({ job, purpose }) => purpose && this.#listed.get(workKey(job, purpose)),
      notes: [
        ...notes,
        ...[...this.#childNotes.values()].flat(),
        ...restoredPlans(this.#listed.values()),
        ...this.#warnings(steps),
        ...this.#pausedJobs(triggered),
      ],
    };
  }

  /** With `latest_only: true`, only the latest work of a job is repeated, for each node. */
  #withoutOvertaken(): readonly PastRun[] {
    const candidates = this.#steps.filter(({ job }) => this.#jobs.get(job)?.latestOnly === true);
    const kept = new Set(
      [...byJob(candidates).values()].flatMap((steps) => latestForEachNode(steps, ({ listed }) => listed?.nodes)),
    );
    const overtaken = new Set(candidates.filter((step) => !kept.has(step)));
    for (const { job, scheduledAtMs } of overtaken)
      this.leftOut.add(job, scheduledAtMs, describeVerdict({ type: 'refused', reason: because('overtaken') }));
    return this.#steps.filter((step) => !overtaken.has(step));
  }

  /** Leaves out the runs of a child that a step of its parent starts anyway, because they would run twice. */
  #withoutTriggered(): readonly PastRun[] {
    const { state } = this.sources;
    const steps = this.#withoutOvertaken();
    // The children of a run that only lacks some parts have already started.
    const starters = steps.filter(({ haveChildrenRun }) => haveChildrenRun !== true);
    const triggered = new TriggeredWork(state, (name) => this.#jobs.get(name) ?? state.job(name), starters);
    return steps.filter((step) => {
      const starter = triggered.starterOf(step);
      if (starter !== null) this.leftOut.add(step.job, step.scheduledAtMs, `starts when ${starter} has succeeded`);
      return starter === null;
    });
  }

  /** Returns the jobs that start after the steps of a job, directly or through other jobs. */
  #triggeredBy(name: JobName, works: readonly WorkRef[]): readonly JobName[] {
    const first = this.#jobs.get(name);
    if (first === undefined || first.dependentJobs === null) return [];
    const found = new Set<JobName>();
    // The list grows while it is iterated.
    const open = works.map((work) => ({ parent: first, work }));
    for (const { parent, work } of open)
      for (const { job, blocked } of this.#followersOf(parent, work)) {
        // After the missing parts, only the children on the same nodes start by themselves.
        if (this.#listed.get(workKey(parent.name, work))?.wasDone === true && !followsParentNodes(job)) continue;
        if (found.has(job.name) || (awaitsAll(job) && blocked === undefined)) continue;
        found.add(job.name);
        open.push({ parent: job, work: blocked?.purpose ?? work });
      }
    return [...found];
  }

  /** Like a manual run, a rerun ignores pauses. Whoever starts it may not know that a later step is paused. */
  #pausedJobs(triggered: RerunPlan['triggered']): RerunPlan['notes'] {
    const { state, nowMs } = this.sources;
    const pauses = pausesInForce(state, nowMs);
    if (pauses.length === 0) return [];
    const names = new Set([...triggered].flatMap(([name, followers]) => [name, ...followers]));
    const jobs = [...names].flatMap((name) => this.#jobs.get(name) ?? state.job(name) ?? []);
    const paused = jobs.filter((job) => pauses.some(({ selector }) => selectsJob(selector, job)));
    return paused.map(({ name }) => ({ job: name, message: describePause(this.#planner, name) }));
  }

  #warnings(steps: readonly PlannedStep[]): RerunPlan['notes'] {
    const { state } = this.sources;
    const followers = steps.flatMap(({ job: name, purpose }) => {
      const job = this.#jobs.get(name);
      return job && purpose ? this.#followersOf(job, purpose).flatMap(({ blocked }) => blocked ?? []) : [];
    });
    const blocked = [
      ...new Map([...this.#blocked, ...followers].map((run) => [notDoneKey(run.job, run.purpose), run])).values(),
    ];
    const successes = blocked.map(({ job, follows }) => ({
      job,
      follows: follows?.filter(({ status }) => status === 'success'),
    }));
    const childSteps = steps.filter(({ job }) => this.#jobs.get(job)?.parentJob !== '');
    const children = new Set([...blocked, ...childSteps].map(({ job }) => job));
    const [blockedOf, stepsOf] = [byJob(blocked), byJob(childSteps)];
    const resultsOf = byJob([...successes, ...steps]);
    return [...children].flatMap((name) => {
      const job = this.#jobs.get(name) ?? state.job(name);
      if (job === undefined) return [];
      const messages = [
        findMissingParents(state, job, stepsOf.get(name) ?? []),
        findLostCycles(state, job, blockedOf.get(name) ?? []) ?? findLostResults(state, resultsOf.get(name) ?? []),
      ];
      return messages.flatMap((message) => (message === null ? [] : { job: name, message }));
    });
  }
}

/** Returns the latest work that has started on any node. It answers `findLaterWork` for all runs of a job together. */
export function findLatestStart({ state, nowMs }: Pick<PlanSources, 'state' | 'nowMs'>, job: JobName): WorkRef {
  const started = state.runs(job).flatMap((run) => (run.allAttempts.length > 0 ? (purposeOf(run) ?? []) : []));
  const past: readonly WorkRef[] = started.filter(({ forMs }) => forMs <= nowMs + scheduleLimits.clockAheadMs);
  return past.reduce((latest, work) => (isEarlierWork(latest, work) ? work : latest), { forMs: wallMs(0), id: '' });
}

function byJob<Item extends { readonly job: JobName }>(items: readonly Item[]): ReadonlyMap<JobName, readonly Item[]> {
  const lists = new Map<JobName, Item[]>();
  for (const item of items) {
    const list = lists.get(item.job) ?? [];
    lists.set(item.job, list);
    list.push(item);
  }
  return lists;
}

const chunksOf = <Item>(items: readonly Item[], size: number): readonly (readonly Item[])[] =>
  Array.from({ length: Math.ceil(items.length / size) }, (_, at) => items.slice(at * size, (at + 1) * size));

/** All servers store the keys of a map in the same order, so the values needn't be sorted for a checksum. */
const definedValuesOf = (job: JobRecord): readonly unknown[] => definitionFields.map(({ property }) => job[property]);

const withBigIntsAsText = (_: string, value: unknown): unknown => (typeof value === 'bigint' ? String(value) : value);

const runKey = (job: JobName, atMs: WallMs): string => `${job}\0${atMs}`;

/**
 * Returns which active rerun or backfill repeats a run. A rerun is found by the job, because no other rerun may include
 * the same job. A backfill is found by `runKey`.
 */
function* readPlannedSteps(state: PlanSources['state']): TimeSliced<ReadonlyMap<string, string>> {
  const owners = new Map<string, string>();
  for (const rerun of state.list('reruns').filter(isRerunActive)) {
    const owner = `${rerun.kind} ${rerun.id}`;
    const steps: RerunStep[] = [];
    for (const slice of scanInSlices(state, 'rerunSteps', stepsPrefix(rerun), rerunLimits.stepsPerCommand)) {
      steps.push(...slice);
      if (slice.length === rerunLimits.stepsPerCommand) yield;
    }
    const runOf = ({ job, runStamp }: RunRef) => state.get('runs', keyOfRun(job, runStamp));
    const claimsJobs = rerun.kind === 'rerun' && !onlyClaimsItsSteps(rerun, steps, runOf);
    for (const { planned, state: step } of steps)
      if (claimsJobs) owners.set(planned.job, owner);
      else if (step === 'waiting') owners.set(runKey(planned.job, planned.scheduledAtMs), owner);
    yield;
  }
  return owners;
}

const mayRun = ({ prefixes }: Planner, job: string): boolean => isRunnable(prefixes, job);

const longerOf = (one: string, other: string): string => (one.length > other.length ? one : other);

/** Yields the names of jobs that the user may run and that the request may select, in batches. */
export function* jobNamesOf(
  state: PlanSources['state'],
  { prefixes }: Pick<Planner, 'prefixes'>,
  { selector }: Pick<RerunRequest, 'selector'>,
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
    const names = state.allNamesAfter(last, jobLimits.jobsPerListingTurn);
    const matching = names.filter((name) => name.startsWith(prefix));
    yield matching;
    if (matching.length < jobLimits.jobsPerListingTurn) return;
    last = names.at(-1) ?? '';
  }
}

/**
 * Whether the job may have had problems since the beginning of the period. If not, its history doesn't have to be read.
 */
const mayHaveRuns = ({ lastError, notesKept, notDone }: JobRecord, { fromMs }: RerunRequest): boolean =>
  notesKept > 0 || notDone !== null || (lastError !== null && wallMsOfInstant(lastError) >= fromMs);

/** Lists the requested runs of deleted jobs among the runs that are left out. Only their due times are still stored. */
function* addDeletedJobs(
  leftOut: LeftOutList,
  sources: PastRunSources & PlanSources,
  request: RerunRequest,
  planner: Planner,
): TimeSliced<void> {
  const { state } = sources;
  for (const { name, by, former } of state.list('deletedJobs')) {
    if (by.atMs < request.fromMs || !mayRun(planner, name) || state.job(name) !== undefined) continue;
    const job = readVersion(former);
    if (!selectsJob(request.selector, job)) continue;
    const past = { ...job, openRuns: 0, notDone: null, lastDone: null, anchorMs: wallMs(0) };
    for (const { scheduledAtMs, settled } of yield* findPastRuns(sources, past, request))
      if (settled === null) leftOut.add(name, scheduledAtMs, `can't be repeated: the job was deleted${byWhom(by)}`);
  }
}

/** Only the application knows what has become of its planned runs between a backup and its restore. */
function restoredPlans(listed: Iterable<NotDoneRun>): RerunPlan['notes'] {
  const isRestored = ({ reason }: NotDoneRun): boolean =>
    reason?.code === 'passed_before_restore' || reason?.code === 'open_in_backup';
  const restored = [...listed].filter((run) => isRestored(run) && planKeyOf(run) !== undefined);
  return [...byJob(restored)].map(([job, { length }]) => {
    const runs = length === 1 ? '1 planned run' : `${length.toLocaleString('en')} planned runs`;
    return { job, message: `${runs} may have been sent or cancelled since the backup` };
  });
}

/** A manual run has its own time and settles no other work, but whoever started it may have meant to. */
function manualRunsSince(
  state: PlanSources['state'],
  jobs: ReadonlyMap<JobName, JobRecord>,
  steps: readonly PlannedStep[],
): RerunPlan['notes'] {
  return [...byJob(steps)].flatMap(([name, [first]]) => {
    const job = jobs.get(name);
    return job === undefined || first === undefined ? [] : manualRunSince(state, job, first.scheduledAtMs);
  });
}

function manualRunSince(state: PlanSources['state'], job: JobRecord, sinceMs: WallMs): RerunPlan['notes'] {
  const latestMs = (job.lastDone?.forMs ?? 0) > sinceMs ? findManualSuccess(state, job.name, sinceMs) : undefined;
  if (latestMs === undefined) return [];
  const time = formatInstant([Math.floor(latestMs / 1_000), 0]);
  const message = `a manual run succeeded at ${time}; if it did the same work, dismiss that work instead of repeating it`;
  return [{ job: job.name, message }];
}

function changesSince(state: PlanSources['state'], steps: readonly PlannedStep[]): RerunPlan['notes'] {
  const changed: RerunPlan['notes'][number][] = [];
  const seen = new Set<JobName>();
  for (const { job: name, scheduledAtMs } of steps) {
    const job = jobOfInstance(name);
    const [latest] = seen.has(job) ? [] : state.jobChanges(job);
    seen.add(job);
    if (latest === undefined || latest.by.atMs < scheduledAtMs) continue;
    const time = formatInstant([Math.floor(latest.by.atMs / 1_000), 0]);
    changed.push({
      job,
      message: `the job was changed at ${time}${byWhom(latest.by)}; repeated runs use the current definition`,
    });
  }
  return changed;
}

/**
 * The runs that a plan leaves out. Runs of a job with the same reason are combined, because there may be hundreds of
 * them.
 */
class LeftOutList {
  readonly #byReason = new Map<string, LeftOutRuns>();

  add(job: JobName, atMs: WallMs, reason: string, own: readonly NodeName[] = []): void {
    const key = `${job}\0${reason}`;
    const { fromMs, toMs, count } = this.#byReason.get(key) ?? { fromMs: atMs, toMs: atMs, count: 0 };
    const range = { fromMs: wallMs(Math.min(fromMs, atMs)), toMs: wallMs(Math.max(toMs, atMs)) };
    const nodes = [...(this.#byReason.get(key)?.nodes ?? []), ...own];
    this.#byReason.set(key, { job, ...range, count: count + 1, reason, nodes });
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
