import { jobName, type WallMs, wallMs } from '../../common/units.ts';
import type { JobRules } from '../jobs/definition/job-rules.ts';
import { currentName } from '../jobs/former-names.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { StateReads } from '../machine/state-reader.ts';
import { parentsOf } from '../runs/chains/after.ts';
import { runsOfWork } from '../runs/chains/mark-done.ts';
import { parentRunOf } from '../runs/chains/records.ts';
import { findStep, readSteps, resultsOfStep } from '../runs/chains/step-inputs.ts';
import { type DueRange, StoredOutcomes } from '../runs/history/stored-outcomes.ts';
import { forDueTime, isPart, purposeOf, wholeOf } from '../runs/launch/purposes.ts';
import { notDoneRuns, shortLists } from '../runs/not-done/not-done-reads.ts';
import { dateOfWork, localTimeOfRun, zoneOfDates } from '../runs/placeholders/fill-run-dates.ts';
import {
  keyOfRun,
  keyOfRunsSince,
  type Run,
  type RunInput,
  type RunParent,
  startedRuns,
  type WholePurpose,
} from '../runs/records.ts';
import { firstAfter } from '../runs/report/due-times.ts';
import { hadNothingToDo } from '../runs/results/run-results.ts';
import { readLocalTime } from '../schedules/local-time.ts';
import { gapAfter, gapBefore } from './past-runs.ts';
import { workKey } from './triggered-work.ts';

/* Users address a step of a chain by its job and its `${run.date}`. */

export interface StepSources {
  readonly state: Pick<StateReads, 'get' | 'scan' | 'job' | 'list' | 'single'>;
  readonly rules: JobRules;
  readonly nowMs: WallMs;
}

/** The work of a job in one cycle, with its inputs as far as they are stored. */
export interface DatedStep {
  readonly purpose: WholePurpose;
  /** Such as `2026-12-24 01:00:00`. */
  readonly localTime: string;
  readonly follows: readonly RunParent[];
  readonly input: RunInput | undefined;
}

const DAY_MS = 86_400_000;
const LISTED_TIMES = 5;

export const isStepDate = (text: string): boolean =>
  /^(?:\d{4}-\d\d-\d\d|today|yesterday)(?:[ T]\d\d:\d\d(?::\d\d)?)?$/.test(text);

/** Returns the step of a job for a date such as `2026-12-24` or `2026-12-24 01:00`, or why there isn't exactly one. */
export function findDatedStep(sources: StepSources, job: JobRecord, given: string): DatedStep | string {
  const { state, rules, nowMs } = sources;
  const [day = '', time] = given.split(/[ T]/);
  const zone = zoneOfDates(rules, job);
  const startMs = readLocalTime(`${day} ${time ?? '00:00'}`, zone, nowMs, 'today');
  if (startMs === null) return `${given} is not a valid date`;
  const localTimeOf = (purpose: WholePurpose): string => localTimeOfRun(rules, dateOfWork(state, purpose, job));
  const date = /^\d/.test(day) ? day : localTimeOf(forDueTime(startMs)).slice(0, 10);
  const wanted = time === undefined ? date : `${date} ${time}`;
  // A child may have the time zone of its chain.
  const period = { fromMs: startMs - 2 * DAY_MS, untilMs: startMs + 3 * DAY_MS };
  const stored = [...recordedSteps(sources, job, startMs), ...storedSteps(state, job, period)];
  const isKnown = stored.some(({ purpose }) => purpose.id === '' && localTimeOf(purpose).startsWith(date));
  // The current schedule says nothing about the time before it. Enabling a job also moves `effectiveFromMs`.
  const validFromMs = Math.max(isKnown ? job.effectiveFromMs : job.anchorMs, job.movedUntilMs);
  const due = [...dueSteps(sources, job, startMs)].filter(({ purpose }) => purpose.forMs > validFromMs);
  const known = [...due, ...stored];
  const steps = [...new Map(known.map((step) => [workKey(job.name, step.purpose), step])).values()]
    .map((step) => ({ ...step, localTime: localTimeOf(step.purpose) }))
    .filter(({ localTime }) => localTime.startsWith(wanted))
    .sort((a, b) => a.purpose.forMs - b.purpose.forMs);
  // Somebody who has also run the job by hand on that day still means its night.
  const scheduled = steps.filter(({ purpose }) => purpose.id === '');
  const [only, ...others] = scheduled.length > 0 ? scheduled : steps;
  if (only === undefined) return describeAbsence(job, wanted);
  if (others.length === 0)
    return { ...only, follows: only.follows.map((run) => latestSuccessFor(state, job, only.purpose, run)) };
  const times = [only, ...others].slice(0, LISTED_TIMES).map(({ localTime }) => `"${localTime}"`);
  return `${job.name} has several cycles for ${wanted}: add the time, such as ${times.join(' or ')}`;
}

const describeAbsence = (job: JobRecord, date: string): string =>
  job.parentJob === ''
    ? `${job.name} was not due on ${date}, or is not due yet`
    : `${job.name} has no cycle for ${date}: ${parentsOf(job).join(' and ')} must be done for it first, or its inputs are no longer stored`;

type FoundStep = Omit<DatedStep, 'localTime'>;

/** Yields the first due times from `fromMs` on that have passed. A few suffice to show that a date is ambiguous. */
function* dueSteps({ rules }: StepSources, job: JobRecord, fromMs: WallMs): Generator<FoundStep> {
  let left = LISTED_TIMES;
  for (const dueMs of job.parentJob === '' ? rules.dueTimes(job, job.anchorMs, wallMs(fromMs - 1)) : []) {
    if (dueMs > job.highWaterMs || left === 0) return;
    left -= 1;
    yield stepAt(rules, job, dueMs);
  }
}

function stepAt(rules: JobRules, job: JobRecord, dueMs: WallMs): FoundStep {
  const purpose = forDueTime(dueMs, dueMs + gapAfter(rules, job, dueMs));
  return { purpose: { ...purpose, gapBeforeMs: gapBefore(rules, job, dueMs) }, follows: [], input: undefined };
}

/** Like `dueSteps`, for the due times under earlier schedules. The history has them after retention has deleted their runs. */
function* recordedSteps({ state, rules }: StepSources, job: JobRecord, fromMs: WallMs): Generator<FoundStep> {
  const untilMs = Math.min(fromMs + 2 * DAY_MS, job.effectiveFromMs + 1);
  if (job.parentJob !== '' || untilMs <= fromMs) return;
  const ranges = new StoredOutcomes(state, job.name, rules, fromMs).between(fromMs, wallMs(untilMs));
  for (const range of ranges.filter(isOfDueTimes)) {
    let dueMs = firstAfter(range, wallMs(fromMs - 1));
    for (let left = LISTED_TIMES; dueMs !== null && dueMs < untilMs && left > 0; left -= 1) {
      yield stepAt(rules, job, dueMs);
      dueMs = firstAfter(range, dueMs);
    }
  }
}

const isOfDueTimes = ({ isEven, runStamp, isTrial, isRequest, reason }: DueRange): boolean =>
  isEven && (runStamp ?? isTrial ?? isRequest ?? reason?.request) === undefined && reason?.code !== 'schedule_moved';

/** A parent may have repeated its work since the step has got its result. */
function latestSuccessFor(
  state: StepSources['state'],
  job: JobRecord,
  step: WholePurpose,
  given: RunParent,
): RunParent {
  if (given.status !== 'success') return given;
  const run = state.get('runs', keyOfRun(given.job, given.runStamp));
  const kept = findStep(state, job.name, step)?.inputs.find(({ result }) => result.runStamp === given.runStamp);
  const work = (run && purposeOf(run)) ?? kept?.result.purpose;
  const runs = work === undefined ? [] : runsOfWork(state, given.job, work);
  const latest = runs.findLast(
    (one) => one.result === 'succeeded' && !hadNothingToDo(one) && (!isPart(one.purpose) || one.completesWork === true),
  );
  return latest !== undefined && latest.runStamp > given.runStamp ? { ...given, runStamp: latest.runStamp } : given;
}

/** A later entry for the same work knows its inputs better. */
function storedSteps(
  state: StepSources['state'],
  job: JobRecord,
  { fromMs, untilMs }: { readonly fromMs: number; readonly untilMs: number },
): readonly FoundStep[] {
  const steps: FoundStep[] = [];
  const add = (_: string, run: Run): boolean => {
    const purpose = purposeOf(run);
    if (purpose === null) return true;
    steps.push({ purpose: wholeOf(purpose), follows: run.startedBy?.parents ?? [], input: run.input });
    return true;
  };
  state.scan('runs', startedRuns(job.name), add, keyOfRunsSince(job.name, fromMs));
  for (const step of readSteps(state, job.name, fromMs)) {
    const results = resultsOfStep(state, job, step).filter(({ runStamp }) => runStamp !== 0n);
    const follows = results.map((result) => parentRunOf(jobName(parentsOf(job)[result.parent] ?? ''), result));
    steps.push({ purpose: wholeOf(step.purpose), follows, input: undefined });
  }
  for (const { purpose, follows = [], input } of notDoneRuns(state, job.name, shortLists(state, job.name)))
    steps.push({ purpose: wholeOf(purpose), follows, input });
  return steps
    .filter(({ purpose }) => fromMs <= purpose.forMs && purpose.forMs < untilMs)
    .map((step) => ({ ...step, follows: step.follows.map((run) => ({ ...run, job: currentName(state, run.job) })) }));
}
