import type { TimeSliced } from '../../common/time-slices.ts';
import { jobName, wallMs } from '../../common/units.ts';
import { selectsJob } from '../jobs/job-selector.ts';
import type { JobRecord } from '../jobs/records.ts';
import { shortHash } from '../problems/causes.ts';
import { awaitsAll, childrenOf, parentsOf } from '../runs/chains/after.ts';
import { readCycles } from '../runs/chains/cycle-reads.ts';
import { followsRepetition } from '../runs/chains/later-steps.ts';
import { runsOfWork } from '../runs/chains/mark-done.ts';
import { findCopy } from '../runs/chains/parent-runs.ts';
import { parentRunOf } from '../runs/chains/records.ts';
import { findStep, resultsOfStep, stepsWithInput } from '../runs/chains/step-inputs.ts';
import { reasonText } from '../runs/explanations/reason-texts.ts';
import { checkRequestedRun } from '../runs/launch/check-run.ts';
import { isSameWork, purposeOf, repeating } from '../runs/launch/purposes.ts';
import { isBeforeSuccess } from '../runs/not-done/latest-only.ts';
import { findNotDone } from '../runs/not-done/not-done-reads.ts';
import { dateOfWork, localTimeOfRun } from '../runs/placeholders/fill-run-dates.ts';
import { keyOfRun, type RunParent, type RunPurpose } from '../runs/records.ts';
import type { DatedStep, StepSources } from './dated-steps.ts';
import {
  describePause,
  type LeftOutRuns,
  type Planner,
  type PlanSources,
  planNotDone,
  type RerunPlan,
} from './plan.ts';
import type { PlannedStep } from './records.ts';
import { workKey } from './triggered-work.ts';

/* Repeats one step of a night, also one that has succeeded. The later steps follow by themselves: see `later-steps.ts`. */

type Sources = PlanSources & StepSources;
type Notes = RerunPlan['notes'];

interface Step {
  readonly job: JobRecord;
  readonly purpose: RunPurpose;
  /** The results that it gets from runs which aren't repeated. */
  readonly follows: readonly RunParent[];
}

const overtaken = 'is left out, because the job has latest_only: true, and has succeeded for a later time';

/** Returns the plan, or why the step can't be repeated. */
export function* planRedo(
  sources: Sources,
  job: JobRecord,
  dated: DatedStep,
  planner: Planner,
): TimeSliced<RerunPlan | string> {
  const { state } = sources;
  const { name } = job;
  // Unlike a backfill, this doesn't put old work over new work.
  const { isBackfill: _, ...work } = dated.purpose;
  const first: Step = { job, purpose: repeating(work), follows: dated.follows };
  const { steps, leftOut, notes } = findLaterSteps(state, first);
  const running = steps.find((step) =>
    runsOfWork(state, step.job.name, step.purpose).some(({ result }) => result === null),
  );
  if (running !== undefined) return `${running.job.name} is running or waiting for this cycle: wait for it, or stop it`;
  const listed = findNotDone(state, job, work);
  if (listed !== undefined) return yield* planNotDone(sources, [[listed]], planner);
  const error =
    steps.map((step) => findLostInput(state, step)).find((one) => one !== null) ?? findError(job, dated, planner);
  if (error !== null) return error;
  const isOvertaken = job.latestOnly === true && isBeforeSuccess(job, work);
  const follows = dated.follows.map((run) => ({ ...run, endedAtMs: wallMs(0) }));
  const planned: PlannedStep = {
    job: name,
    scheduledAtMs:
      findStep(state, name, work)?.startedAtMs ?? runsOfWork(state, name, work)[0]?.scheduledAtMs ?? work.forMs,
    cause: null,
    after: [],
    purpose: first.purpose,
    ...(dated.input && { input: dated.input }),
    ...(follows.length > 0 && { follows }),
  };
  const later = [...new Set(steps.slice(1).map((step) => step.job.name))];
  const checksum = [
    name,
    work.forMs,
    work.id,
    job.scheduleRevision,
    ...later,
    ...follows.map(({ runStamp }) => runStamp),
  ];
  return {
    id: shortHash(checksum.join(' ')),
    steps: isOvertaken ? [] : [planned],
    leftOut: isOvertaken ? [leftOutOf(first)] : leftOut,
    triggered: new Map([[name, later]]),
    listedOf: () => undefined,
    notes: isOvertaken ? [] : [...steps.flatMap((step) => describeStep(sources, step, planner)), ...notes],
  };
}

function findError(job: JobRecord, { follows, input }: DatedStep, planner: Planner): string | null {
  if (job.parentJob !== '' && follows.length === 0)
    return `${job.name} has run without the results of its parents for this cycle: repeat ${parentsOf(job).join(' or ')} instead`;
  if (input !== undefined && !planner.mayUseInput(job, input))
    return 'the run used a different command, environment or node, which requires the operator role for the job and its secrets';
  const checked = checkRequestedRun({ job: () => job }, job.name, input);
  return checked.ok ? null : reasonText(checked.reason);
}

const leftOutOf = ({ job, purpose: { forMs } }: Omit<Step, 'follows'>): LeftOutRuns => ({
  job: job.name,
  fromMs: forMs,
  toMs: forMs,
  count: 1,
  reason: job.disabled ? 'is left out, because the job is disabled' : overtaken,
});

/** Returns a step and all that run again after it. */
function findLaterSteps(state: Sources['state'], first: Step) {
  const steps = new Map([[workKey(first.job.name, first.purpose), first]]);
  const [leftOut, notes]: [LeftOutRuns[], Notes[number][]] = [[], []];
  // The map grows while it is iterated.
  for (const { job: parent, purpose } of steps.values())
    for (const job of childrenOf(state, parent)) {
      if (!followsRepetition(job, purpose)) {
        if (job.after?.on !== 'failure') leftOut.push(leftOutOf({ job, purpose }));
        continue;
      }
      const own = awaitsAll(job) ? stepsOfJoin(state, job, parent, purpose) : [{ job, purpose, follows: [] }];
      for (const step of own) steps.set(workKey(job.name, step.purpose), step);
      if (own.length > 0) continue;
      const message = `no stored cycle has this result of ${parent.name}, so the job only runs if its other parents are repeated too`;
      if (!isAwaited(state, job, parent, purpose)) notes.push({ job: job.name, message });
    }
  const names = new Set([...steps.values()].map(({ job }) => job.name));
  const withoutRepeated = (step: Step): Step =>
    step === first ? step : { ...step, follows: step.follows.filter(({ job }) => !names.has(job)) };
  return { steps: [...steps.values()].map(withoutRepeated), leftOut, notes };
}

function stepsOfJoin(state: Sources['state'], job: JobRecord, parent: JobRecord, work: RunPurpose): readonly Step[] {
  return stepsWithInput(state, job, state.get('jobIds', parent.name) ?? '', work).map((step) => ({
    job,
    purpose: step.purpose,
    follows: resultsOfStep(state, job, step).map((result) =>
      parentRunOf(jobName(parentsOf(job)[result.parent] ?? ''), result),
    ),
  }));
}

/** Whether a cycle that still waits, or is blocked, has the result. */
const isAwaited = (state: Sources['state'], job: JobRecord, parent: JobRecord, work: RunPurpose): boolean =>
  readCycles(state, job.name).some(({ results }) =>
    results.some((one) => parentsOf(job)[one.parent] === parent.name && isSameWork(one.purpose, work)),
  );

function findLostInput(state: Sources['state'], { job, purpose, follows }: Step): string | null {
  const isLost = (run: RunParent): boolean =>
    state.get('runs', keyOfRun(run.job, run.runStamp)) === undefined &&
    findCopy(state, { job: job.name, purpose }, run) === undefined;
  const lost = follows.find(isLost);
  return lost === undefined
    ? null
    : `what ${job.name} has got from ${lost.job} for this cycle is no longer stored: repeat ${lost.job} instead`;
}

/** Names the inputs of a step, and says if it is paused. */
function describeStep({ state, rules, nowMs }: Sources, { job, purpose, follows }: Step, planner: Planner): Notes {
  const describe = (parent: RunParent): string => {
    const run = state.get('runs', keyOfRun(parent.job, parent.runStamp));
    const work = (run && purposeOf(run)) ?? purpose;
    const at = localTimeOfRun(rules, dateOfWork(state, work, state.job(parent.job))).slice(0, 16);
    return `${parent.job} for ${run === undefined ? 'this cycle' : at}`;
  };
  const isPaused = state
    .list('schedulePauses')
    .some(({ fromMs, untilMs, selector }) => fromMs <= nowMs && nowMs < untilMs && selectsJob(selector, job));
  const messages = [
    ...(follows.length > 0 ? [`it gets the result of ${follows.map(describe).join(', and of ')}`] : []),
    ...(isPaused ? [describePause(planner, job.name)] : []),
  ];
  return messages.map((message) => ({ job: job.name, message }));
}
