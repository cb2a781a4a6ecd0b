import { oncePerKey } from '../../common/caches.ts';
import type { TimeSliced } from '../../common/time-slices.ts';
import { instantOfMs, type JobName, type Stamp, type WallMs, wallMs, wallMsOfInstant } from '../../common/units.ts';
import { hasFixedDueTimes } from '../../schedule/kinds.ts';
import type { JobRules } from '../jobs/definition/job-rules.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { StateReads } from '../machine/state-reader.ts';
import { reasonText } from '../runs/explanations/reason-texts.ts';
import type { OutcomeRange } from '../runs/history/history-records.ts';
import { type OutcomeReads, StoredOutcomes } from '../runs/history/stored-outcomes.ts';
import { forDueTime, forRequest, purposeOf, repairing, repeating } from '../runs/launch/purposes.ts';
import { notDoneParts } from '../runs/not-done/long-lists.ts';
import { mayBeCounted } from '../runs/not-done/not-done-reads.ts';
import type { NotDoneRun } from '../runs/not-done/records.ts';
import { previousDueMs } from '../runs/placeholders/fill-run-dates.ts';
import { isBlocked, isLeftByPause } from '../runs/reasons/reasons.ts';
import type { DueOutcome, Run, RunPurpose } from '../runs/records.ts';
import { isFailedResult } from '../runs/results/run-results.ts';
import { isRepetition, isRequestedRun, type StoredRun } from '../runs/runs.ts';
import { rerunLimits } from './limits.ts';
import { causeOfResult, stepOfListed } from './listed-step.ts';
import { readCyclesByTime } from './past-cycles.ts';
import type { PlannedStep, RerunCause, RerunRequest } from './records.ts';
import { workKey } from './triggered-work.ts';

export interface PastRunSources {
  readonly state: OutcomeReads & Pick<StateReads, 'runs' | 'openRuns' | 'job'>;
  readonly openWorkOf: ReturnType<typeof openWorkIn>;
  readonly rules: Pick<JobRules, 'preview' | 'dueTimes'>;
  /** Called if the due times in a period can't be determined, because the schedule has changed since then. */
  readonly onUnknownTimes: (job: JobName, period: MissedPeriod) => void;
}

/**
 * Returns a function that finds the unfinished runs of a job, by `workKey`. It reads them only once, because a plan asks
 * for each of thousands of failed runs.
 */
export const openWorkIn = (state: Pick<StateReads, 'openRuns'>) =>
  oncePerKey((job: JobName): ReadonlyMap<string, Run> => {
    const keyOf = (run: Run): string => workKey(job, purposeOf(run) ?? forRequest(run.scheduledAtMs, run.runStamp));
    return new Map(state.openRuns(job).map((run) => [keyOf(run), run]));
  });

/** Due times that were missed during an outage. Only their number and the first and last one are known. */
export interface MissedPeriod {
  readonly fromMs: WallMs;
  readonly toMs: WallMs;
  readonly count: number;
}

/** A stored job, or a deleted one. */
export type PastJob = Pick<JobRecord, 'lastDone' | 'notDone' | 'openRuns' | 'anchorMs'> &
  Pick<JobRecord, 'name' | 'parentJob' | 'after' | 'schedule' | 'timezone' | 'startsAt' | 'clockChange' | 'calendars'>;

/** A run that didn't succeed. */
export interface PastRun extends Omit<PlannedStep, 'after' | 'cause' | 'purpose'> {
  readonly cause: RerunCause;
  readonly purpose: RunPurpose;
  /** The work of its parents that has to be done first. */
  readonly blockedBy?: NotDoneRun['blockedBy'];
  readonly listed?: NotDoneRun;
  readonly haveChildrenRun?: true | undefined;
  /** Whether a user has requested the run, and its input is unknown, because retention has deleted it. */
  readonly isInputLost: boolean;
  /** Why the run doesn't have to be repeated. Null if it has to be. */
  readonly settled: string | null;
}

/** The result of a due time, or that of one of the requested runs at this time. */
interface Found {
  readonly atMs: WallMs;
  readonly result: DueOutcome;
  readonly runStamp: Stamp | undefined;
  /** The stored runs that it stands for, including those that have repeated it. */
  readonly own: readonly StoredRun[];
}

/** Number of records to read or convert in one time slice, which takes a few milliseconds. */
const RUNS_PER_SLICE = 500;
const PARTS_PER_SLICE = 50;

type Period = Pick<RerunRequest, 'fromMs' | 'toMs'>;

/** Returns the runs of a job in this period that are listed as not done. */
export function* readListed(
  state: PastRunSources['state'],
  job: PastJob,
  { fromMs, toMs }: Period,
): TimeSliced<readonly NotDoneRun[]> {
  if (job.notDone === null) return [];
  const listed: NotDoneRun[] = [];
  let parts = 0;
  for (const part of notDoneParts(state, job.name)) {
    parts += 1;
    listed.push(...part.filter(({ atMs }) => fromMs <= atMs && atMs <= toMs));
    if (parts % PARTS_PER_SLICE === 0) yield;
  }
  return listed;
}

/**
 * Returns the runs of a job in this period that had one of the requested results, in the order of their due times.
 * `known`: the result of `readListed`, if the caller has it.
 */
export function* findPastRuns(
  sources: PastRunSources,
  job: PastJob,
  request: RerunRequest,
  known?: readonly NotDoneRun[],
): TimeSliced<readonly PastRun[]> {
  const listed = known ?? (yield* readListed(sources.state, job, request));
  const wantsSkipped = request.causes.includes('skipped');
  const runs: PastRun[] = [];
  for (const [at, one] of listed.entries()) {
    const run = pastRunOf(sources, job, one, request);
    if (request.causes.includes(run.cause) || (wantsSkipped && isLeftByPause(one.reason))) runs.push(run);
    if (at % RUNS_PER_SLICE === RUNS_PER_SLICE - 1) yield;
  }
  const listedTimes = new Set(listed.map(({ atMs }) => atMs));
  const cycles = findPausedCycles(sources, job, request).filter(({ scheduledAtMs }) => !listedTimes.has(scheduledAtMs));
  const unlisted = [...findInHistory(sources, job, request, listed), ...cycles];
  return [...runs, ...unlisted].sort((a, b) => a.scheduledAtMs - b.scheduledAtMs);
}

/** Returns the runs of a child that pauses have skipped. */
function findPausedCycles(sources: PastRunSources, job: PastJob, request: RerunRequest): readonly PastRun[] {
  if (job.parentJob === '' || !request.causes.includes('skipped')) return [];
  const outcomes = new StoredOutcomes(sources.state, job.name, sources.rules);
  const times = outcomes
    .between(request.fromMs, wallMs(request.toMs + 1))
    .filter(({ kind, reason, isRequest }) => kind === 'skipped' && isRequest === true && reason?.code === 'paused')
    .flatMap((range) => timesOfRange(sources, job, range, request));
  if (times.length === 0) return [];
  const cycles = readCyclesByTime(sources.state, job);
  const runs = sources.state.runs(job.name);
  const started = new Set(runs.flatMap(({ purpose }) => (purpose ? workKey(job.name, purpose) : [])));
  return times.map((atMs) => {
    const cycle = cycles.get(atMs);
    const { purpose = forDueTime(atMs) } = cycle ?? {};
    // The history still knows a run after retention has deleted it.
    const hasStarted = started.has(workKey(job.name, purpose)) || outcomes.hasRunFor(atMs);
    const settled =
      (hasStarted ? 'has run since' : null) ??
      describeSettlement(outcomes, request, atMs, 'skipped') ??
      (cycle === undefined
        ? "can't be repeated: the results of its parents aren't known; backfill them instead"
        : null) ??
      describeRecovery(job, atMs, request.skipsRecovered);
    return { ...cycle, job: job.name, scheduledAtMs: atMs, cause: 'skipped', purpose, isInputLost: false, settled };
  });
}

/** Returns how work that is listed as not repeated is repeated. */
export function pastRunOf(
  sources: PastRunSources,
  job: PastJob,
  run: NotDoneRun,
  { skipsRecovered }: Pick<RerunRequest, 'skipsRecovered'>,
): PastRun {
  const { purpose, blockedBy, recordedMs, wasDone } = run;
  const isRunning = job.openRuns > 0 && sources.openWorkOf(job.name).has(workKey(job.name, purpose));
  return {
    ...stepOfListed(run),
    // The later steps have already run after a partly done one, so they are repeated like those of a success.
    purpose: (run.lacks === undefined ? repairing : repeating)(withGap(sources, job, purpose)),
    blockedBy,
    listed: run,
    haveChildrenRun: wasDone,
    isInputLost: false,
    settled: (isRunning ? 'is running now' : null) ?? describeRecovery(job, recordedMs, skipsRecovered),
  };
}

const describeRecovery = ({ lastDone }: PastJob, endedMs: number, skipsRecovered: boolean): string | null =>
  skipsRecovered && (lastDone?.atMs ?? 0) > endedMs ? 'the job has succeeded since' : null;

/** A run only stores the time until its job's next due time if the job had children then. */
function withGap({ rules }: Pick<PastRunSources, 'rules'>, job: PastJob, purpose: RunPurpose): RunPurpose {
  return purpose.gapMs > 0 || purpose.id !== '' ? purpose : { ...purpose, gapMs: gapAfter(rules, job, purpose.forMs) };
}

/** Returns the time from a due time of a job to the next one. 0 if its schedule doesn't say. */
export function gapAfter(rules: PastRunSources['rules'], job: PastJob, dueMs: WallMs): number {
  if (!hasFixedDueTimes(job.schedule)) return 0;
  const [nextMs = dueMs] = rules.dueTimes(job, job.anchorMs, dueMs);
  return nextMs - dueMs;
}

/** Like `gapAfter`, for the due time before it. */
export const gapBefore = (rules: PastRunSources['rules'], job: PastJob, dueMs: WallMs): number =>
  hasFixedDueTimes(job.schedule) ? dueMs - (previousDueMs(rules, job, dueMs) ?? dueMs) : 0;

/** Returns the runs that aren't listed as not repeated: skipped and stopped ones, repeated ones, and very old ones. */
function findInHistory(
  sources: PastRunSources,
  job: PastJob,
  request: RerunRequest,
  listed: readonly NotDoneRun[],
): readonly PastRun[] {
  const { state } = sources;
  const outcomes = new StoredOutcomes(state, job.name, sources.rules);
  const ranges = outcomes
    .between(request.fromMs, wallMs(request.toMs + 1))
    .filter(({ kind, isTrial, isRequest, reason }) => {
      const cause = causeOfResult[kind];
      // The history has neither the parameters of planned runs and deliveries, nor the cycles of children.
      if (cause === null || isRequest === true || isBlocked(reason) || reason?.request === 'plan') return false;
      // A trial run is only repeated if the request selects a single due time.
      return request.causes.includes(cause) && (isTrial !== true || request.fromMs === request.toMs);
    });
  if (ranges.length === 0) return [];
  const runs = state.runs(job.name);
  const known = new Set<WallMs | Stamp>(
    listed.map(({ purpose, atMs, runStamp, follows }) => (purpose.id === '' || follows ? atMs : (runStamp ?? atMs))),
  );
  const byStamp = new Map<Stamp | undefined, StoredRun>(runs.map((run) => [run.runStamp, run]));
  const found = new Map<WallMs | Stamp, Found>();
  for (const range of ranges) {
    const named = byStamp.get(range.runStamp);
    const runStamp = named === undefined || isRequestedRun(named) ? range.runStamp : undefined;
    for (const atMs of timesOfRange(sources, job, range, request)) {
      // Another range may contain the final result of this due time.
      if (known.has(runStamp ?? atMs) || (!range.isEven && outcomes.of(atMs)?.kind !== range.kind)) continue;
      const own = runs.filter((run) => run.scheduledAtMs === atMs && belongsTo(run, runStamp));
      found.set(runStamp ?? atMs, { atMs, result: range.kind, runStamp, own });
    }
  }
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  return [...found.values()].map(({ atMs, result, runStamp, own }): PastRun => {
    const original = own.find((run) => run.result === result) ?? own[0];
    const { input, startedBy: { parents } = { parents: undefined } } = original ?? {};
    const purpose = original?.purpose ?? (runStamp === undefined ? forDueTime(atMs) : forRequest(atMs, runStamp));
    const isCounted = result !== 'skipped' && mayBeCounted(job, purpose.forMs);
    // A child can fail several times for one cycle, which is listed under its first run. The history doesn't know the cycle.
    const isFurtherRun =
      job.parentJob !== '' && isFailedResult(result) && (original ?? runStamp) === undefined && !isCounted;
    const settled =
      (outcomes.isRepeated(atMs, runStamp) ? 'has succeeded since' : null) ??
      describeSettlement(outcomes, request, atMs, result) ??
      (own.some((run) => run.result === null) ? 'is running now' : null) ??
      (isFurtherRun ? 'is for the same cycle as another run' : null) ??
      (result === 'stopped' ? 'was stopped by a user' : null) ??
      (result === 'replaced' ? 'was replaced by a newer run' : null) ??
      describeRecovery(job, Math.max(atMs, ...own.map(({ endedAtMs }) => endedAtMs)), request.skipsRecovered);
    return {
      job: job.name,
      scheduledAtMs: atMs,
      cause: causeOfResult[result] ?? 'failed',
      purpose: (isCounted ? repairing : repeating)(withGap(sources, job, purpose)),
      ...(input && { input }),
      ...(runStamp && { repeats: runStamp }),
      ...(parents && { follows: parents.map((parent) => ({ ...parent, endedAtMs: atMs })) }),
      isInputLost: runStamp !== undefined && own.length === 0,
      settled,
    };
  });
}

/** Work that was settled or dismissed is only repeated if a user chooses this very run. */
function describeSettlement(
  outcomes: StoredOutcomes,
  request: RerunRequest,
  atMs: WallMs,
  result: DueOutcome,
): string | null {
  const wasListed = isFailedResult(result) || result === 'missed';
  const reason = request.fromMs < request.toMs ? outcomes.settlementOf(atMs) : undefined;
  const applies =
    reason !== undefined && (wasListed || reason.code === 'skipped_by_user' || reason.code === 'dismissed');
  return applies ? `is no longer needed: ${reasonText(reason)}` : null;
}

/** Whether a run is the requested run with this stamp, or repeats it. Without a stamp, the same for a due time. */
function belongsTo(run: StoredRun, runStamp: Stamp | undefined): boolean {
  if (!isRequestedRun(run)) return runStamp === undefined || isRepetition(run);
  return runStamp !== undefined && (run.runStamp === runStamp || run.startedBy?.repeats === runStamp);
}

/**
 * Maximum number of due times to compute. It is one more than a rerun can have, because a larger plan is refused
 * anyway.
 */
const mostTimes = rerunLimits.rerunSteps + 1;

/** Returns the due times of the range that are in the requested period. */
function timesOfRange(
  sources: PastRunSources,
  job: PastJob,
  { firstMs, lastMs, count, isEven }: OutcomeRange,
  { fromMs, toMs }: RerunRequest,
): readonly WallMs[] {
  if (!isEven)
    return dueTimesOf(sources, job, { fromMs: firstMs, toMs: lastMs, count }).filter(
      (atMs) => atMs >= fromMs && atMs <= toMs,
    );
  const stepMs = count === 1 ? 1 : (lastMs - firstMs) / (count - 1);
  const first = Math.max(0, Math.ceil((fromMs - firstMs) / stepMs));
  const last = Math.min(count - 1, Math.floor((toMs - firstMs) / stepMs));
  const length = Math.min(mostTimes, Math.max(0, last - first + 1));
  return Array.from({ length }, (_, at) => wallMs(firstMs + stepMs * (first + at)));
}

/** An uneven range only has its first and last due time. The others are computed with the job's current schedule. */
function dueTimesOf(
  { rules, onUnknownTimes }: PastRunSources,
  job: PastJob,
  { fromMs, toMs, count }: MissedPeriod,
): readonly WallMs[] {
  const length = Math.min(count, mostTimes);
  const preview = rules.preview(job, job.anchorMs, { after: instantOfMs(wallMs(fromMs - 1)), count: length });
  const times = preview.ok ? preview.dueTimes.map(({ instant }) => wallMsOfInstant(instant)) : [];
  if (times[0] === fromMs && times.length === length && (length < count || times.at(-1) === toMs)) return times;
  const known = [fromMs, toMs];
  onUnknownTimes(job.name, { fromMs, toMs, count: count - known.length });
  return known;
}
