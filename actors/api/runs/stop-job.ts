import { mapInSlices, runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { attemptIdOf, type JobName, jobName, type WallMs, wallNsOf } from '../../../src/common/units.ts';
import {
  count,
  flag,
  listOf,
  objectOf,
  optional,
  text,
  time,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { isJobOrInstanceName } from '../../../src/state/jobs/definition/job-rules.ts';
import { readWithInstances } from '../../../src/state/jobs/instances/instance-reads.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { findRunAfterPause } from '../../../src/state/pauses/run-after-pause.ts';
import type { StopItem } from '../../../src/state/runs/actions/stop-job.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import { waitingAttemptsOfRun } from '../../../src/state/runs/planned/find-plan.ts';
import { isSweepPending } from '../../../src/state/runs/planned/plan-holds.ts';
import { hasDuePlans } from '../../../src/state/runs/planned/plan-lists.ts';
import type { AttemptRecord, UnplacedWork } from '../../../src/state/runs/records.ts';
import { isStoppable } from '../../../src/state/runs/results/run-results.ts';
import { runId, stampOfRunId } from '../../../src/state/runs/runs.ts';
import { JOBS_PER_SLICE, latestFirst, withSleepingRetries } from '../../../src/state/runs/storage/active-runs.ts';
import { inSteps, proposeSteps } from '../jobs/instance-steps.ts';
import { timeOf } from '../server/answers.ts';
import { writeCodes } from '../server/documentation.ts';
import { describeError } from '../server/errors.ts';
import { refuse, reject } from '../server/refusals.ts';
import { type Reply, route } from '../server/route.ts';
import { findJobOrInstance, type Services } from '../server/services.ts';
import { attemptJson, datesFrom, NO_OUTPUT, waitingJson } from './attempt-json.ts';
import { limits as attemptLimits, stoppedSchema } from './attempts.ts';
import { readRemainingWork, remainingSchema } from './remaining-work.ts';

const severalRuns = describeError(
  'several_runs',
  409,
  'Several attempts are running, or several runs wait: name one run, or stop all.',
);

/** How often a request checks whether all that it has stopped has ended, in ms. */
const CHECK_INTERVAL_MS = 50;
/** Number of IDs that the error for several runs names. */
const NAMED_RUNS = 100;

const wish = objectOf({
  run: optional({ ...text, description: 'Only the run with this id.' }),
  all: optional({
    ...flag,
    description: 'Required if several attempts are running, or if none is and several runs wait.',
  }),
  waiting: optional({
    ...flag,
    description:
      'With `all`: also stop each run, retry, delivery and step of a rerun that waits. Runs that are planned for later stay.',
  }),
});
type Wish = ValueOf<typeof wish>;

const stopResult = objectOf({
  found: { ...flag, description: 'False if the request has selected nothing. With `waiting`, it is always true.' },
  stopped: {
    ...listOf(stoppedSchema),
    description: `The attempts that were stopped, and up to ${runLimits.listedLaunches} of the runs that waited.`,
  },
  after_pause: optional({
    ...listOf(objectOf({ job: text, scheduled_at: time })),
    description: `With \`waiting\`: up to ${runLimits.listedLaunches} runs that would have started at the end of a pause, and no longer do.`,
  }),
  elsewhere: {
    ...count,
    description:
      'Number of these attempts that no node runs, such as those of a heartbeat. Carillon only stops waiting for them.',
  },
  remaining: remainingSchema,
});

type Stopping = Pick<Services, 'state' | 'rules' | 'writes' | 'nowMs' | 'after'>;

/** What a request stops of a job, or of one of its instances. */
interface Selection {
  readonly item: StopItem;
  readonly attempts: readonly AttemptRecord[];
  /** One attempt of each selected run that isn't running. */
  readonly waiting: readonly UnplacedWork[];
  /** The due time of the selected run that waits for the end of a pause. Such a run has no ID yet. */
  readonly afterPauseMs?: WallMs | undefined;
}

function* select({ state, nowMs }: Stopping, job: JobName, { run, all, waiting }: Wish): TimeSliced<Selection | null> {
  const runStamp = run === undefined ? null : stampOfRunId(run);
  const stored = runStamp === null ? state.attemptsOfJob(job) : (state.run({ job, runStamp })?.allAttempts ?? []);
  const attempts = latestFirst(stored.filter(isStoppable));
  const running = new Set(attempts.map((attempt) => attempt.runStamp));
  if (running.size > 0 && !waiting)
    return { item: { job, scope: 'given', runStamps: [...running] }, attempts, waiting: [] };
  const work =
    runStamp === null
      ? yield* withSleepingRetries(state, [job], state.openWork(job))
      : waitingAttemptsOfRun(state, { job, runStamp });
  const byRun = new Map(work.filter((one) => !running.has(one.runStamp)).map((one) => [one.runStamp, one]));
  const found = { attempts, waiting: [...byRun.values()] };
  if (waiting) {
    const afterPauseMs = findRunAfterPause(state, state.list('schedulePauses'), job)?.dueMs;
    return { ...found, afterPauseMs, item: { job, scope: 'due', runStamps: [...running] } };
  }
  if (all && (byRun.size > 0 || hasDuePlans(state, job, nowMs())))
    return { ...found, item: { job, scope: 'runs', runStamps: [] } };
  return byRun.size === 0 ? null : { ...found, item: { job, scope: 'given', runStamps: [...byRun.keys()] } };
}

function* selectEach(services: Stopping, jobs: readonly JobName[], given: Wish): TimeSliced<readonly Selection[]> {
  const selections: Selection[] = [];
  for (const [at, job] of jobs.entries()) {
    const selection = yield* select(services, job, given);
    if (selection !== null) selections.push(selection);
    if (at % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
  }
  return selections;
}

/** Running attempts are stopped last, because their ends would make room for instances that still wait. */
function stepsOf(selections: readonly Selection[]): readonly (readonly StopItem[])[] {
  const rankOf = ({ attempts, waiting }: Selection): number => {
    if (attempts.length === 0) return waiting.length === 0 ? 0 : 1;
    return waiting.length === 0 ? 3 : 2;
  };
  const items = selections.toSorted((a, b) => rankOf(a) - rankOf(b)).map(({ item }) => item);
  return inSteps(items);
}

function refuseSeveral(name: JobName, selections: readonly Selection[]): void {
  const running = selections.flatMap(({ attempts }) => attempts.map(({ stamp, node }) => attemptIdOf(stamp, node)));
  const ids =
    running.length > 0 ? running : selections.flatMap(({ waiting }) => waiting.map(({ runStamp }) => runId(runStamp)));
  const what = running.length > 0 ? 'running attempts' : 'waiting runs';
  if (ids.length > 1)
    refuse(severalRuns, `job ${name} has ${ids.length} ${what}: ${ids.slice(0, NAMED_RUNS).join(' ')}`);
}

/** Returns the attempts that the command has stopped. Some may have begun or ended since they were selected. */
function stoppedAttempts(state: StateReads, { item, attempts }: Selection): readonly AttemptRecord[] {
  const isOwn = ({ runStamp }: AttemptRecord): boolean => item.scope !== 'given' || item.runStamps.includes(runStamp);
  const all = [...attempts.map((attempt) => currentOf(state, attempt)), ...state.openAttempts(item.job).filter(isOwn)];
  const stopped = all.filter(({ stop }) => stop !== null);
  return [...new Map(stopped.map((attempt) => [attemptIdOf(attempt.stamp, attempt.node), attempt])).values()];
}

const storedOf = (state: StateReads, { job, stamp, node }: AttemptRecord) =>
  state.attempt(job, attemptIdOf(stamp, node));

/** The attempts of a deleted job are removed when they end. */
const currentOf = (state: StateReads, attempt: AttemptRecord): AttemptRecord => storedOf(state, attempt) ?? attempt;

/** Calls `done` when each condition has been true once. They are checked in order, and in slices. */
function awaitEach(
  conditions: readonly (() => boolean)[],
  { after, isAborted }: Pick<Stopping, 'after'> & { readonly isAborted: () => boolean },
  done: () => void,
): void {
  const checkFrom = (first: number): void => {
    if (isAborted()) return;
    const slice = conditions.slice(first, first + JOBS_PER_SLICE);
    const unmet = slice.findIndex((isMet) => !isMet());
    if (unmet >= 0) after(CHECK_INTERVAL_MS, () => checkFrom(first + unmet));
    else if (first + slice.length < conditions.length) after(0, () => checkFrom(first + slice.length));
    else done();
  };
  checkFrom(0);
}

function* describeStop(
  services: Stopping,
  jobs: readonly JobName[],
  attempts: readonly AttemptRecord[],
  selections: readonly Selection[],
): TimeSliced<ValueOf<typeof stopResult>> {
  const { state } = services;
  const withDates = datesFrom(services);
  const stopped: ValueOf<typeof stoppedSchema>[] = [];
  let leftBytes: number = attemptLimits.listedOutputBytes;
  for (const attempt of attempts.map((one) => currentOf(state, one))) {
    leftBytes -= attempt.outputBytes;
    stopped.push(attemptJson(withDates(attempt), leftBytes < 0 ? NO_OUTPUT : state.output(attempt)));
    if (stopped.length % JOBS_PER_SLICE === 0) yield;
  }
  for (const work of selections.flatMap(({ waiting }) => waiting)) {
    const run = state.run(work);
    // A run that has started in the meantime is among the attempts.
    if (run !== undefined && (run.result === null || run.stop === undefined)) continue;
    stopped.push(waitingJson(services, work, state.job(work.job)?.owner ?? ''));
    if (stopped.length % JOBS_PER_SLICE === 0) yield;
  }
  const elsewhere = selections
    .flatMap((selection) => selection.attempts)
    .filter((attempt) => attempt.state.type === 'awaited').length;
  const afterPause = selections
    .flatMap(({ item: { job }, afterPauseMs }) => (afterPauseMs === undefined ? [] : { job, afterPauseMs }))
    .slice(0, runLimits.listedLaunches)
    .map(({ job, afterPauseMs }) => ({ job, scheduled_at: timeOf(afterPauseMs) }));
  return {
    found: selections.length > 0,
    stopped,
    after_pause: afterPause.length === 0 ? undefined : afterPause,
    elsewhere,
    remaining: yield* readRemainingWork(services, jobs),
  };
}

const stopJob = route('POST /v1/jobs/:job/stop', {
  id: 'stopJob',
  tag: 'executions',
  summary:
    'Stop the runs of a job that are running or, if there are none, those that wait. Their remaining nodes and retries do not start.',
  access: 'runner of the job',
  query: { wait: { ...flag, description: 'Respond only when the attempts have ended.' } },
  body: wish,
  invalid: 'run_invalid',
  answers: { 200: ['What was stopped, and what the job still does.', stopResult] },
  errors: ['query_invalid', 'job_not_found', severalRuns, 'servers_too_old', ...writeCodes],
  handle({ path, query, body, call }, services: Stopping) {
    const { state, after } = services;
    if (body.waiting && !body.all) reject('waiting', '`waiting` requires `all`');
    if (body.run !== undefined && (body.all || stampOfRunId(body.run) === null))
      reject('run', '`run` must be the id of a run, and cannot be combined with `all`');
    // The attempts of a deleted job may still be running.
    const hasAttempts = isJobOrInstanceName(path.job) && state.openAttempts(jobName(path.job)).length > 0;
    const name = hasAttempts ? jobName(path.job) : findJobOrInstance(services, path.job).name;
    let isAborted = false;
    call.onAborted(() => {
      isAborted = true;
    });
    const report =
      (jobs: readonly JobName[], selections: readonly Selection[]): Reply<ValueOf<typeof stopResult>> =>
      ({ answer }) => {
        const stopped = mapInSlices(selections, JOBS_PER_SLICE, (selection) => stoppedAttempts(state, selection));
        runInSlices(stopped, after, (ofEach) => {
          const attempts = ofEach.flat();
          const awaited = query.wait === true ? attempts : [];
          const conditions = [
            ...awaited.map((attempt) => () => storedOf(state, attempt)?.state.result !== 'running'),
            ...selections.map(
              ({ item }) =>
                () =>
                  !isSweepPending(state, item.job),
            ),
          ];
          awaitEach(conditions, { after, isAborted: () => isAborted }, () =>
            runInSlices(describeStop(services, jobs, attempts, selections), after, answer),
          );
        });
      };
    const stop = (jobs: readonly JobName[], selections: readonly Selection[]): Reply<ValueOf<typeof stopResult>> => {
      if (selections.length === 0) return report(jobs, selections);
      if (!body.all && body.run === undefined) refuseSeveral(name, selections);
      return ({ whenDone }) =>
        proposeSteps(
          services,
          stepsOf(selections),
          (items, mark) => ({ type: 'stopJob', nowNs: wallNsOf(services.nowMs()), name, items, ...mark }),
          whenDone(() => report(jobs, selections)),
        );
    };
    return ({ reply }) =>
      runInSlices(readWithInstances(state, name), after, (jobs) =>
        runInSlices(selectEach(services, jobs, body), after, (selections) => reply(() => stop(jobs, selections))),
      );
  },
});

export const stopRoutes = [stopJob];
