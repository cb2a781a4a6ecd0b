import { oncePerKey } from '../../../src/common/caches.ts';
import { mapInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import type { JobName, WallMs } from '../../../src/common/units.ts';
import { withFields } from '../../../src/common/with-fields.ts';
import {
  count,
  flag,
  integer,
  listOf,
  nullable,
  objectOf,
  oneOf,
  optional,
  stringMap,
  text,
  time,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { selectorSchema } from '../../../src/state/jobs/job-selector.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { scanInSlices } from '../../../src/state/machine/table-slices.ts';
import type { CausedRun } from '../../../src/state/reruns/caused-runs.ts';
import { rerunLimits } from '../../../src/state/reruns/limits.ts';
import type { LeftOutRuns, RerunPlan } from '../../../src/state/reruns/plan.ts';
import {
  type PlannedStep,
  type Rerun,
  type RerunRequest,
  type RerunStep,
  rerunCauses,
  rerunKinds,
  stepStates,
} from '../../../src/state/reruns/records.ts';
import { isRerunActive } from '../../../src/state/reruns/reruns.ts';
import { stepKey, stepsPrefix } from '../../../src/state/reruns/step-keys.ts';
import { reasonText } from '../../../src/state/runs/explanations/reason-texts.ts';
import { runWord } from '../../../src/state/runs/explanations/run-words.ts';
import { planKeyOf } from '../../../src/state/runs/launch/purposes.ts';
import type { NotDoneRun } from '../../../src/state/runs/not-done/records.ts';
import { because } from '../../../src/state/runs/reasons/reasons.ts';
import { keyOfRun, workKey } from '../../../src/state/runs/records.ts';
import { awaitsItsTime, findPlannedWait } from '../../../src/state/runs/timing/held-work.ts';
import { rowActions } from '../access/actions.ts';
import { withVisibleNames } from '../jobs/job-selection.ts';
import { cycleTimeJson, cycleTimeProperties } from '../runs/cycle-time.ts';
import { explainedJson, listedMarksJson, perhapsExplained } from '../runs/launch-schemas.ts';
import { timeOf, timeOrNull } from '../server/answers.ts';
import type { Services } from '../server/services.ts';
import { parentInputOf } from './parent-input.ts';
import type { DateSources } from './repeated-params.ts';
import { repeatedParams } from './repeated-params.ts';
import { stretchedEnd } from './stretched-end.ts';

const limits = {
  /** Maximum number of concurrent steps of a rerun. */
  maxConcurrentRerunSteps: 50,

  /** Number of steps of a plan for which the runs of their parents are read, which takes a few milliseconds. */
  stepsWithParentInput: 200,
} as const;

const outcome = { ...oneOf(rerunCauses), description: 'What happened to the original run.' };

/** The part of a rerun that a request can contain too. */
export const selection = {
  from: { ...time, description: 'First scheduled time.' },
  to: { ...time, description: 'Last scheduled time.' },
  states: listOf(outcome),
  selector: selectorSchema,
  skip_recovered: {
    ...flag,
    description:
      'Whether to leave out jobs that have succeeded since the original run, even if that success was for a different scheduled time.',
  },
};

export const atOnce = {
  ...integer(1, limits.maxConcurrentRerunSteps),
  description: 'Maximum number of concurrent steps.',
};

const step = {
  job: text,
  scheduled_at: time,
  ...cycleTimeProperties,
  outcome: optional({ ...outcome, description: `${outcome.description} Only for the kinds rerun and pause.` }),
  key: optional({ ...text, description: 'The id of the planned run that this step repeats.' }),
  params: { ...stringMap, description: 'The parameters of the original run.' },
  command: optional(text),
  env: optional(text),
  node: optional(text),
  after: { ...listOf(count), description: 'Positions of the steps that must end before this one starts.' },
};

const leftOutRuns = listOf(
  objectOf({
    job: text,
    from: time,
    to: time,
    runs: count,
    reason: { ...text, description: 'Why these runs are not repeated, such as `has succeeded since`.' },
  }),
);

export const planSchema = objectOf({
  id: { ...text, description: 'Pass this id to `POST /v1/reruns` to start the plan.' },
  ...selection,
  steps: {
    ...listOf(
      objectOf({
        ...step,
        listed_as: optional({
          ...text,
          description: 'The word for the run in lists, if it is more exact than `outcome`.',
        }),
        missing_nodes: optional({
          ...listOf(text),
          description: 'The nodes on which the work is missing, if the job ran on several.',
        }),
        parent_input: optional({
          ...stringMap,
          description: `The values that the parents have passed on, or else their parameters. Only for the first ${limits.stepsWithParentInput} steps.`,
        }),
        triggers: { ...listOf(text), description: 'Jobs that start one after the other when this step has succeeded.' },
      }),
    ),
    description: 'The runs to repeat, in order.',
  },
  notes: {
    ...listOf(objectOf({ job: text, message: text })),
    description:
      'What to know before the start: that a job was changed after the original run, or that results of its parents are no longer stored.',
  },
  following_runs: {
    ...listOf(
      objectOf({
        job: text,
        cycle_at: { ...time, description: 'The time whose work the run does.' },
        after_pause: optional({ ...flag, description: 'Set if it only starts when its pause ends.' }),
      }),
    ),
    description: 'The runs of later jobs that start if all runs before them succeed.',
  },
  hidden_runs: { ...count, description: 'Number of further such runs, of jobs that the caller may not see.' },
  further_runs: optional({
    ...listOf(objectOf({ job: text, runs: count })),
    description: 'Planned runs that are repeated after the steps, and are only counted here.',
  }),
  left_out: leftOutRuns,
  needs_review: {
    ...flag,
    description: 'False if exactly one run starts at once, and has no key, parameters, notes or later steps.',
  },
  jobs: {
    ...listOf(
      objectOf({
        job: text,
        owner: text,
        follows: flag,
        opens_at: optional({ ...time, description: 'If its steps would wait for its `hours`: when these open.' }),
        ends_at: stretchedEnd,
      }),
    ),
    description: 'The jobs in this plan, with their owners. `follows`: the job starts when other ones have succeeded.',
  },
});

const progress = {
  id: count,
  kind: {
    ...oneOf(rerunKinds),
    description:
      '`rerun`: repeats runs of several jobs. `backfill`: runs a job again for past due times. `plan`: a run that was planned for a later time. `pause`: runs of jobs that were due during a pause. `failed_nodes`: runs a job again on the nodes where its latest run has not succeeded.',
  },
  plan: {
    ...text,
    description: 'The `id` of the plan, the planned run or the pause. Empty for the other kinds.',
  },
  state: oneOf(['running', 'stopping', 'stopped', 'finished']),
  started_by: { ...text, description: 'Name of the token that started the rerun.' },
  started_at: time,
  ended_at: nullable(time),
  ...selection,
  at_once: { ...count, description: atOnce.description },
  first_job: { ...text, description: 'The job of the first step.' },
  total: { ...count, description: 'Number of steps.' },
  waiting: count,
  running: count,
  succeeded: count,
  failed: count,
  cancelled: count,
  waits_until: optional({
    ...time,
    description: "If a step waits for its job's `hours`: when the last such step starts.",
  }),
  remaining_ms: optional({
    ...count,
    description:
      'Roughly how long the rerun still takes at its rate so far. Omitted before the first step has ended, and with `waits_until`.',
  }),
  actions: rowActions('stop', 'Only for a single rerun and in the activity, if the caller can stop it.'),
};

const steps = listOf(
  objectOf({
    ...step,
    state: oneOf(stepStates),
    nodes: optional({
      ...objectOf({ pending: count, succeeded: count, failed: count }),
      description:
        'While the step is running: the number of nodes on which it is pending, has succeeded or has failed.',
    }),
    starts_at: optional({ ...time, description: "If its run waits for the job's `hours`: when it starts." }),
    waits_for: optional({
      ...oneOf(['hours', 'spread', 'turn', 'pause']),
      description: "Set if the step's run exists, but is held before its first attempt.",
    }),
    launch: {
      ...nullable(text),
      description: 'Id of the run that the step has started, which is the `group` of its attempts.',
    },
    ended_at: nullable(time),
    reason: { ...text, description: 'Why the step was cancelled, or has not started on all nodes.' },
    ...perhapsExplained,
  }),
);

/** A rerun without its steps. */
export const rerunSummary = objectOf(progress);
export const rerunSchema = objectOf({ ...progress, steps });
export const startedRerun = objectOf({
  ...progress,
  steps,
  left_out: optional({
    ...leftOutRuns,
    description: 'Requested runs that are not repeated. Omitted if the rerun had already started.',
  }),
});

export const stepsOf = (state: Pick<StateReads, 'list'>, rerun: Rerun): readonly RerunStep[] =>
  state.list('rerunSteps', stepsPrefix(rerun));

export const stepChoice = {
  ...oneOf(['all', 'notable', 'with_children', 'none']),
  default: 'all',
  description: `Which steps to list. \`notable\`: the first ${rerunLimits.notableSteps} that are running, have failed or were cancelled. \`with_children\`: those of jobs that other jobs run after.`,
} as const;

/** Reading or formatting this many steps takes a few milliseconds. */
const STEPS_PER_SLICE = 200;

/** Returns the steps that a client has asked for. `visible`: all that it may see, if some are hidden from it. */
export function* chosenSteps(
  state: Pick<StateReads, 'scan' | 'job'>,
  rerun: Rerun,
  choice: ValueOf<typeof stepChoice>,
  visible?: readonly RerunStep[],
): TimeSliced<readonly RerunStep[]> {
  // When a rerun is stopped, its waiting steps count as cancelled.
  const isActive = isRerunActive(rerun);
  const isNotable = (one: RerunStep): boolean => one.state !== 'succeeded' && !(isActive && one.state === 'waiting');
  const notable = isActive ? rerun.running + rerun.failed + rerun.cancelled : rerun.total - rerun.succeeded;
  const wanted = choice === 'notable' ? Math.min(rerunLimits.notableSteps, notable) : rerun.total;
  if (choice === 'none' || wanted === 0) return [];
  const hasChildren = oncePerKey((job: JobName) => Boolean(state.job(job)?.dependentJobs?.length));
  const isChosen = (one: RerunStep): boolean =>
    choice === 'all' || (choice === 'notable' ? isNotable(one) : hasChildren(one.planned.job));
  if (visible !== undefined) return visible.filter(isChosen).slice(0, wanted);
  const found: RerunStep[] = [];
  for (const slice of scanInSlices(state, 'rerunSteps', stepsPrefix(rerun), STEPS_PER_SLICE)) {
    found.push(...slice.filter(isChosen));
    if (found.length >= wanted || slice.length < STEPS_PER_SLICE) break;
    yield;
  }
  return found.slice(0, wanted);
}

export const firstStepOf = (state: Pick<StateReads, 'get'>, rerun: Rerun): RerunStep | undefined =>
  state.get('rerunSteps', stepKey(rerun, 0));

const requestFields = ({ fromMs, toMs, causes, selector, skipsRecovered }: RerunRequest) => ({
  from: timeOf(fromMs),
  to: timeOf(toMs),
  states: causes,
  selector,
  skip_recovered: skipsRecovered,
});

const plannedFields = (sources: DateSources, { job, scheduledAtMs, cause, input, after, purpose }: PlannedStep) => ({
  job,
  scheduled_at: timeOf(scheduledAtMs),
  ...cycleTimeJson(purpose, scheduledAtMs),
  outcome: cause ?? undefined,
  ...input,
  key: purpose && planKeyOf({ purpose }),
  params: repeatedParams(sources, job, purpose ?? { forMs: scheduledAtMs }, input?.params),
  after,
});

const leftOutFields = ({ job, fromMs, toMs, count, reason }: LeftOutRuns) => ({
  job,
  from: timeOf(fromMs),
  to: timeOf(toMs),
  runs: count,
  reason,
});

function listedFields({ cause }: PlannedStep, listed: NotDoneRun | undefined) {
  const word = listed && runWord(listed.state, listedMarksJson(listed.reason));
  return { listed_as: word === cause ? undefined : word, missing_nodes: listed?.nodes };
}

export const planJson = (
  sources: DateSources,
  request: RerunRequest,
  { id, steps, leftOut, triggered, listedOf, notes, further }: RerunPlan,
  mayAccessJob: (job: string) => boolean,
): Omit<ValueOf<typeof planSchema>, 'jobs' | 'following_runs' | 'hidden_runs' | 'needs_review'> => ({
  id,
  ...requestFields(request),
  steps: steps.map((step, at) =>
    withFields(plannedFields(sources, step), {
      ...listedFields(step, listedOf(step)),
      parent_input:
        at < limits.stepsWithParentInput ? parentInputOf(sources, step.follows ?? [], mayAccessJob) : undefined,
      triggers: (triggered.get(step.job) ?? []).filter(mayAccessJob),
    }),
  ),
  further_runs: further?.map(({ step, runs }) => ({ job: steps[step]?.job ?? '', runs })),
  notes: notes.filter(({ job }) => mayAccessJob(job)),
  left_out: leftOut.map(leftOutFields),
});

export function causedRunsJson(runs: readonly CausedRun[], mayAccessJob: (job: string) => boolean) {
  const visible = runs.filter(({ job }) => mayAccessJob(job));
  return {
    following_runs: visible.map(({ job, purpose, awaitsPause }) => ({
      job,
      cycle_at: timeOf(purpose.forMs),
      after_pause: awaitsPause || undefined,
    })),
    hidden_runs: runs.length - visible.length,
  };
}

function stateOf({ stoppedAtMs, endedAtMs }: Rerun) {
  if (endedAtMs === null) return stoppedAtMs === null ? 'running' : 'stopping';
  return stoppedAtMs === null ? 'finished' : 'stopped';
}

/** Returns when the run of a step starts, if it waits for the hours of its job. */
function heldStartOf(
  state: StateReads,
  { planned, state: step, runStamp }: RerunStep,
  nowMs: WallMs,
): WallMs | undefined {
  if (step !== 'running' || (state.job(planned.job)?.hours ?? null) === null) return undefined;
  return state.openWork(planned.job).find((work) => work.runStamp === runStamp && awaitsItsTime(work, nowMs))?.dueAtMs;
}

function waitOfStep(state: StateReads, { planned, state: step, runStamp }: RerunStep, nowMs: WallMs) {
  const work = step === 'running' && runStamp !== null ? state.get('work', workKey(planned.job, runStamp)) : undefined;
  return (work && findPlannedWait(work, nowMs)) ?? undefined;
}

/** Only the first steps are examined, so that the progress of a long rerun stays cheap. */
function lastHeldStart(state: StateReads, rerun: Rerun, nowMs: WallMs): WallMs | undefined {
  const steps = rerun.running === 0 ? [] : state.list('rerunSteps', stepsPrefix(rerun), STEPS_PER_SLICE);
  return steps.flatMap((one) => heldStartOf(state, one, nowMs) ?? []).sort((a, b) => b - a)[0];
}

/** Formats a rerun with its progress. If the rerun was stopped, steps that had not started count as cancelled. */
export function summaryJson(
  sources: Pick<Services, 'state' | 'nowMs'>,
  rerun: Rerun,
  first: RerunStep | undefined,
): ValueOf<typeof rerunSummary> {
  const nowMs = sources.nowMs();
  const heldMs = lastHeldStart(sources.state, rerun, nowMs);
  const { id, kind, plan, who, request, atOnce, total, running, succeeded, failed, startedAtMs, endedAtMs } = rerun;
  const left = total - running - succeeded - failed - rerun.cancelled;
  const ended = succeeded + failed;
  const isActive = isRerunActive(rerun);
  return {
    id,
    kind,
    plan,
    state: stateOf(rerun),
    started_by: who,
    started_at: timeOf(startedAtMs),
    ended_at: timeOrNull(endedAtMs),
    ...requestFields(request),
    at_once: atOnce,
    first_job: first?.planned.job ?? '',
    total,
    waiting: isActive ? left : 0,
    running,
    succeeded,
    failed,
    cancelled: rerun.cancelled + (isActive ? 0 : left),
    waits_until: heldMs === undefined ? undefined : timeOf(heldMs),
    remaining_ms:
      isActive && ended > 0 && heldMs === undefined
        ? Math.round((Math.max(0, nowMs - startedAtMs) * (left + running)) / ended)
        : undefined,
  };
}

/** Returns the progress of a running step on its nodes. */
function nodesOf(reads: Pick<StateReads, 'get'>, { planned, state, runStamp }: RerunStep) {
  const run = state === 'running' && runStamp !== null ? reads.get('runs', keyOfRun(planned.job, runStamp)) : undefined;
  return run && { pending: run.pending, succeeded: run.succeeded, failed: run.failed };
}

/** `leftOut`: requested runs that the rerun doesn't repeat. */
export function* rerunJson(
  sources: DateSources & Pick<Services, 'state' | 'nowMs'>,
  rerun: Rerun,
  steps: readonly RerunStep[],
  leftOut?: readonly LeftOutRuns[],
  first = steps[0],
): TimeSliced<ValueOf<typeof startedRerun>> {
  const isActive = isRerunActive(rerun);
  return {
    ...summaryJson(sources, rerun, first),
    steps: yield* mapInSlices(steps, STEPS_PER_SLICE, (step) => {
      const { planned, state, runStamp, endedAtMs } = step;
      const wasStopped = state === 'waiting' && !isActive;
      const heldMs = heldStartOf(sources.state, step, sources.nowMs());
      const reason = wasStopped ? because('rerun_stopped') : step.reason;
      return {
        ...plannedFields(sources, planned),
        state: wasStopped ? ('cancelled' as const) : state,
        nodes: nodesOf(sources.state, step),
        starts_at: heldMs === undefined ? undefined : timeOf(heldMs),
        waits_for: waitOfStep(sources.state, step, sources.nowMs()),
        launch: runStamp === null ? null : String(runStamp),
        ended_at: timeOrNull(endedAtMs),
        reason: reasonText(reason),
        ...(reason && explainedJson(reason)),
      };
    }),
    left_out: leftOut?.map(leftOutFields),
  };
}

/** Limits a rerun to the jobs that the caller may access. Returns null if there are none. */
export function limitRerun(
  rerun: Rerun,
  all: readonly RerunStep[],
  mayAccessJob: (job: string) => boolean,
): { readonly rerun: Rerun; readonly steps: readonly RerunStep[] } | null {
  const visible = [...all.entries()].filter(([, { planned }]) => mayAccessJob(planned.job));
  if (visible.length === 0) return null;
  const positions = new Map(visible.map(([at], position) => [at, position]));
  const steps = visible.map(([, step]) => {
    const after = step.planned.after.flatMap((other) => positions.get(other) ?? []);
    return { ...step, planned: { ...step.planned, after } };
  });
  const count = (...states: readonly RerunStep['state'][]): number =>
    steps.filter(({ state }) => states.includes(state)).length;
  const counts = {
    total: steps.length,
    running: count('running'),
    succeeded: count('succeeded'),
    failed: count('failed', 'partially_failed'),
    cancelled: count('cancelled'),
  };
  const request = { ...rerun.request, selector: withVisibleNames(rerun.request.selector, mayAccessJob) };
  return { rerun: { ...rerun, ...counts, request }, steps };
}
