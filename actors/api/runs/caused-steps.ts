import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import type { JobName } from '../../../src/common/units.ts';
import {
  count,
  flag,
  listOf,
  objectOf,
  oneOf,
  optional,
  stringMap,
  text,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { endWords } from '../../../src/state/runs/explanations/repetition.ts';
import type { RunRef } from '../../../src/state/runs/records.ts';
import { isRunResult } from '../../../src/state/runs/results/run-results.ts';
import { runId } from '../../../src/state/runs/runs.ts';
import { type Caller, mayAccessJob } from '../access/authentication.ts';
import type { Failure } from '../server/outcomes.ts';
import type { Services } from '../server/services.ts';
import { datesFrom } from './attempt-json.ts';
import { runListLimits } from './limits.ts';
import { type ChainRun, chainStates, readChain } from './read-chain.ts';

/* Follows a run through the steps that it causes, so that a caller gets one result for the whole cycle. */

export const chainParameter = {
  ...flag,
  description: 'Add `chain`, with the steps that the run causes. `wait` then also waits for these.',
};

export const causedSchema = objectOf({
  state: {
    ...oneOf(['running', 'succeeded', 'failed']),
    description: '`succeeded` if the run has succeeded, and each step that it has caused.',
  },
  answer: { ...text, description: 'How the cycle has ended, or what is still at work, in one sentence.' },
  steps: {
    ...listOf(
      objectOf({
        job: text,
        run: optional({ ...text, description: 'Omitted if the step has no run.' }),
        state: oneOf(chainStates),
        reason: optional({ ...text, description: 'Why the step has no run, such as `waits for prices`.' }),
        params: optional({ ...stringMap, description: 'The parameters of its run.' }),
      }),
    ),
    description: 'The later steps, in the order in which they were started.',
  },
  hidden_steps: { ...count, description: 'Number of further steps, of jobs that you may not see.' },
});
export type Caused = ValueOf<typeof causedSchema>;

type Sources = Pick<Services, 'state' | 'rules' | 'writes' | 'nowMs' | 'after'>;

const isOpen = ({ runStamp, state }: ChainRun): boolean =>
  runStamp !== null && (state === 'running' || state === 'waiting');

/** A join that waits for another parent hasn't been caused yet, and a step after a run with nothing to do isn't needed. */
function hasFailed({ runStamp, state, notDone }: ChainRun): boolean {
  if (runStamp !== null) return state !== 'succeeded';
  return state === 'skipped' || state === 'missed' || notDone !== undefined;
}

function* readCaused(
  services: Sources,
  first: RunRef,
  caller: Caller | null,
): TimeSliced<{ readonly caused: Caused; readonly open: ChainRun | undefined }> {
  const job = services.state.jobOfRun(first.runStamp) ?? first.job;
  // The result must not depend on which steps the caller may see.
  const { runs, isCut } = yield* readChain(services.state, { ...first, job }, () => true, 'later');
  const isVisible = (name: JobName): boolean => mayAccessJob(caller, name);
  const later = runs.filter(({ runStamp }) => runStamp !== first.runStamp);
  const withDates = datesFrom(services);
  const steps = later
    .filter((step) => isVisible(step.job))
    .map(({ job, runStamp, state, reason, allAttempts: [attempt] }) => ({
      job,
      run: runStamp === null ? undefined : runId(runStamp),
      state,
      reason: reason || undefined,
      params: attempt && withDates(attempt).input?.params,
    }));
  const open = runs.find(isOpen);
  const nameOf = (step: ChainRun): string => (isVisible(step.job) ? step.job : 'a job that you may not see');
  const verdict = judge(runs, isCut, (step) => describeStep(step, nameOf(step), isVisible(step.job)));
  return { caused: { ...verdict, steps, hidden_steps: later.length - steps.length }, open };
}

function judge(
  runs: readonly ChainRun[],
  isCut: boolean,
  describe: (step: ChainRun) => string,
): Pick<Caused, 'state' | 'answer'> {
  const open = runs.find(isOpen);
  if (open !== undefined) return { state: 'running', answer: describe(open) };
  const failed = runs.find(hasFailed);
  if (failed !== undefined) return { state: 'failed', answer: describe(failed) };
  if (isCut)
    return {
      state: 'failed',
      answer: `the cycle has more than ${runListLimits.chainRuns} runs, so its result is unknown`,
    };
  if (runs.length === 0)
    return { state: 'failed', answer: 'the run is no longer stored, so the result of its cycle is unknown' };
  const count = runs.filter(({ runStamp }) => runStamp !== null).length;
  return {
    state: 'succeeded',
    answer: count === 1 ? 'the run has succeeded, and has started no step' : `all ${count} steps have succeeded`,
  };
}

function describeStep({ state, reason }: ChainRun, name: string, isVisible: boolean): string {
  if (state === 'running' || state === 'waiting') return `${name} is ${state}`;
  if (state !== 'not_started' && isRunResult(state)) return `${name} ${endWords[state]}`;
  return isVisible && reason !== '' ? `${name} did not run: ${reason}` : `${name} did not run`;
}

interface Wait {
  readonly run: RunRef;
  readonly caller: Caller | null;
  readonly waitMs: number;
  readonly done: (caused: Caused) => void;
  readonly refuse: (failure: Failure) => void;
}

/** Calls `done` when the cycle has ended, or after `waitMs`. Returns a function that cancels this. */
export function awaitCausedSteps(services: Sources, { run, caller, waitMs, done, refuse }: Wait): () => void {
  const untilMs = services.nowMs() + waitMs;
  let isCancelled = false;
  let cancelWait = (): void => undefined;
  const look = (): void =>
    runInSlices(readCaused(services, run, caller), services.after, ({ caused, open }) => {
      const restMs = Math.min(untilMs - services.nowMs(), LONGEST_TIMER_MS);
      if (isCancelled) return;
      if (open?.runStamp == null || restMs <= 0) done(caused);
      else
        cancelWait = services.writes.awaitRun(open.job, open.runStamp, restMs, (outcome) =>
          outcome.ok ? services.after(0, look) : refuse(outcome.failure),
        );
    });
  look();
  return () => {
    isCancelled = true;
    cancelWait();
  };
}

const LONGEST_TIMER_MS = 3_600_000;
