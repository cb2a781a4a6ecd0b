import { jobName, type WallMs, wallMs } from '../../common/units.ts';
import type { JobRules } from '../jobs/definition/job-rules.ts';
import { currentName } from '../jobs/former-names.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { StateReads } from '../machine/state-reader.ts';
import { parentsOf } from '../runs/chains/after.ts';
import { parentRunOf } from '../runs/chains/records.ts';
import { readSteps, resultsOfStep } from '../runs/chains/step-inputs.ts';
import { keyOfRunsSince } from '../runs/history/stored-outcomes.ts';
import { forDueTime, purposeOf, wholeOf } from '../runs/launch/purposes.ts';
import { dateOfWork, localTimeOfRun, zoneOfDates } from '../runs/placeholders/fill-run-dates.ts';
import { type Run, type RunInput, type RunParent, startedRuns, type WholePurpose } from '../runs/records.ts';
import { unrepeatedRuns } from '../runs/unrepeated/unrepeated-reads.ts';
import { readLocalTime } from '../schedules/local-time.ts';
import { gapAfter, gapBefore } from './past-runs.ts';
import { workKey } from './triggered-work.ts';

/* Users address a step of a chain by its job and its `${run.date}`. */

export interface StepSources {
  readonly state: Pick<StateReads, 'get' | 'scan' | 'job'>;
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
  const known = [...dueSteps(sources, job, startMs), ...storedSteps(state, job, period)];
  const steps = [...new Map(known.map((step) => [workKey(job.name, step.purpose), step])).values()]
    .map((step) => ({ ...step, localTime: localTimeOf(step.purpose) }))
    .filter(({ localTime }) => localTime.startsWith(wanted))
    .sort((a, b) => a.purpose.forMs - b.purpose.forMs);
  // Somebody who has also run the job by hand on that day still means its night.
  const scheduled = steps.filter(({ purpose }) => purpose.id === '');
  const [only, ...others] = scheduled.length > 0 ? scheduled : steps;
  if (only === undefined) return describeAbsence(job, wanted);
  if (others.length === 0) return only;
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
    const purpose = forDueTime(dueMs, dueMs + gapAfter(rules, job, dueMs));
    yield { purpose: { ...purpose, gapBeforeMs: gapBefore(rules, job, dueMs) }, follows: [], input: undefined };
  }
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
  for (const { purpose, follows = [], input } of unrepeatedRuns(state, job.name))
    steps.push({ purpose: wholeOf(purpose), follows, input });
  return steps
    .filter(({ purpose }) => fromMs <= purpose.forMs && purpose.forMs < untilMs)
    .map((step) => ({ ...step, follows: step.follows.map((run) => ({ ...run, job: currentName(state, run.job) })) }));
}
