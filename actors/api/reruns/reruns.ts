import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { jobName, type WallMs, wallMs, wallNsOf } from '../../../src/common/units.ts';
import {
  allOptional,
  flag,
  listOf,
  moment,
  objectOf,
  oneOf,
  optional,
  text,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { hasRoleFor, prefixesFor } from '../../../src/state/access/sessions.ts';
import { isJobName, isJobOrInstanceName } from '../../../src/state/jobs/definition/job-rules.ts';
import { everyJob, givenSelector } from '../../../src/state/jobs/job-selector.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { findCausedRuns } from '../../../src/state/reruns/caused-runs.ts';
import { findDatedStep } from '../../../src/state/reruns/dated-steps.ts';
import { FoldedPlans, limits as foldLimits } from '../../../src/state/reruns/fold-plans.ts';
import { rerunLimits } from '../../../src/state/reruns/limits.ts';
import {
  type Planner,
  planChosenRuns,
  planNotDone,
  planRerun,
  type RerunPlan,
} from '../../../src/state/reruns/plan.ts';
import { type Rerun, type RerunRequest, type RerunStep, rerunKinds } from '../../../src/state/reruns/records.ts';
import { planRedo } from '../../../src/state/reruns/redo.ts';
import { isRerunActive } from '../../../src/state/reruns/reruns.ts';
import { commandsToStart } from '../../../src/state/reruns/start-commands.ts';
import { rerunKey } from '../../../src/state/reruns/step-keys.ts';
import { childrenOf } from '../../../src/state/runs/chains/after.ts';
import { findOwedParts } from '../../../src/state/runs/chains/partly-done-steps.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import { findOutdatedReason } from '../../../src/state/runs/not-done/latest-only.ts';
import { notDoneRuns } from '../../../src/state/runs/not-done/not-done-reads.ts';
import type { NotDoneRun } from '../../../src/state/runs/not-done/records.ts';
import { lastUndonePlans } from '../../../src/state/runs/not-done/undone-plans.ts';
import { readLocalTime, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import { type Caller, local, mayAccessJob } from '../access/authentication.ts';
import { limits as bulkLimits } from '../jobs/bulk-changes.ts';
import { notesOnNewRun } from '../runs/new-run-notes.ts';
import { anywayFlag, readAnyway } from '../runs/permission.ts';
import { readWaitMs, waitParameterFor } from '../runs/run-details.ts';
import { refuseOverrides } from '../runs/runs.ts';
import { writeCodes } from '../server/documentation.ts';
import { refuse, reject } from '../server/refusals.ts';
import { propose, type Reply, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import type { Writes } from '../server/writes.ts';
import { stepDate } from './mark-done.ts';
import { notesOnMissingNodes } from './missing-nodes.ts';
import { earlierFlag, selectNotDone } from './not-done.ts';
import { pauseTestFor } from './passed-pauses.ts';
import { plannedJobs } from './planned-jobs.ts';
import type { DateSources } from './repeated-params.ts';
import {
  atOnce,
  causedRunsJson,
  chosenSteps,
  firstStepOf,
  limitRerun,
  planJson,
  planSchema,
  rerunJson,
  rerunSchema,
  rerunSummary,
  selection,
  startedRerun,
  stepChoice,
  stepsOf,
  summaryJson,
} from './rerun-json.ts';

/** Reading the jobs of this many steps takes a few milliseconds. */
const MAX_CHECKED_STEPS = 100;

const defaultStates = ['failed', 'lost', 'missed'] as const;

/** Which runs to repeat. */
const wishMembers = {
  ...allOptional(selection),
  from: optional({
    ...text,
    description:
      'A time in RFC 3339, or a time of day in the time zone of the cluster: `01:00` means the last time it was 01:00.',
  }),
  to: optional({ ...text, description: 'Default: now.' }),
  selector: optional(givenSelector),
  runs: optional({
    ...listOf(
      objectOf({
        job: text,
        scheduled_at: moment,
        id: optional({ ...text, description: 'From `GET /v1/not-repeated-runs`, if several runs have this time.' }),
      }),
    ),
    maxItems: rerunLimits.stepsPerCommand,
    description:
      'List of the runs to repeat, instead of a selection. Jobs that are running are left out, except for planned runs.',
    example: '[{"job":"backup","scheduled_at":"2026-12-24T01:00:00Z"}]',
  }),
  not_repeated: optional({
    ...flag,
    description: 'Selects all runs of the selected jobs whose work is not done, instead of a period.',
  }),
  problem: optional({ ...text, description: 'Like `not_repeated`, for the runs of the problem with this ID.' }),
  latest: optional({ ...flag, description: 'With `not_repeated` or `problem`: only the latest run of each job.' }),
  earlier: optional(earlierFlag),
  step: optional({
    ...objectOf({ job: text, for: stepDate }),
    description:
      'One step of a chain that has ended, even with a success. It gets the same inputs, and the later steps follow.',
    example: '{"job":"load","for":"2026-12-24"}',
  }),
  plan: optional({ ...text, description: 'The `id` of the plan.' }),
  at_once: optional(atOnce),
  anyway: anywayFlag,
};
const wish = {
  ...objectOf(wishMembers),
  example: '{"from":"01:00","to":"04:20","states":["failed","lost","missed"],"selector":{"owner":"billing"}}',
};
type Wish = ValueOf<typeof wish> & {
  readonly new_runs?: readonly string[] | undefined;
  readonly fold?: boolean | undefined;
};

const fold = {
  ...flag,
  description:
    'If very many planned runs of a job are not done, only the first ones get steps. The others are `further_runs`. Use the same value for the plan and its start.',
};

type Planning = Pick<Services, 'state' | 'rules' | 'nowMs' | 'after'>;

const showRerunPlan = route('POST /v1/reruns/plan', {
  id: 'planRerun',
  summary: 'List the runs that a rerun would repeat, in order, without starting them.',
  access: 'viewer of their jobs',
  query: { fold },
  body: {
    ...objectOf({
      ...wishMembers,
      new_runs: optional({
        ...listOf(text),
        maxItems: bulkLimits.bulkChangeNames,
        description:
          'Jobs that the client will run in addition. They only affect `jobs` and `notes`. `runs` can then be empty.',
      }),
    }),
    example: wish.example,
  },
  invalid: 'rerun_invalid',
  answers: { 200: ['The plan.', planSchema] },
  errors: ['problem_not_found', 'step_not_found', 'step_conflict'],
  handle({ body, query, caller }, services: Planning & Pick<Services, 'jobOwner' | 'cluster'>) {
    const request = requestIn(body, services);
    const isVisible = (job: string): boolean => mayAccessJob(caller, job);
    const fresh = (body.new_runs ?? []).filter((job) => isJobName(job) && isVisible(job)).map(jobName);
    function* show(plan: RerunPlan): TimeSliced<ValueOf<typeof planSchema>> {
      const { state, nowMs } = services;
      const caused = yield* findCausedRuns({ state, nowMs: nowMs() }, plan, pauseTestFor(caller));
      const jobs = yield* plannedJobs(services, plan, { fresh, caused, cyclesAtOnce: body.at_once ?? 1 }, isVisible);
      const shown = planJson(services, request, plan, isVisible);
      const withoutNodes = yield* notesOnMissingNodes(services, plan, isVisible);
      const notes = [
        ...shown.notes,
        ...withoutNodes,
        ...notesOnOutdatedSteps(state, plan),
        ...fresh.flatMap((job) => notesOnNewRun(services, caller, job).map((message) => ({ job, message }))),
      ];
      const whole = { ...shown, ...causedRunsJson(caused, isVisible), notes, jobs };
      return { ...whole, needs_review: needsReview(whole, fresh.length) };
    }
    return planned(
      services,
      caller,
      { ...body, fold: query.fold },
      request,
      (plan) =>
        ({ answer }) =>
          runInSlices(show(plan), services.after, answer),
    );
  },
});

/** Whether a person should see the plan before it starts. */
function needsReview(plan: Omit<ValueOf<typeof planSchema>, 'needs_review'>, newRuns: number): boolean {
  const { steps, notes, jobs } = plan;
  if (steps.length + newRuns !== 1 || notes.length > 0 || plan.hidden_runs > 0) return true;
  if (steps.some(({ key, params }) => key !== undefined || Object.keys(params).length > 0)) return true;
  return jobs.some(({ follows, opens_at: opensAt }) => follows || opensAt !== undefined);
}

const startRerun = route('POST /v1/reruns', {
  id: 'startRerun',
  summary: 'Start a rerun, which repeats past runs of several jobs.',
  access: 'runner of their jobs',
  query: { steps: stepChoice, fold },
  body: wish,
  invalid: 'rerun_invalid',
  answers: {
    200: ['The rerun was already started by an earlier request.', startedRerun],
    201: ['The rerun has started.', startedRerun],
  },
  errors: [
    'query_invalid',
    'plan_changed',
    'problem_not_found',
    'step_not_found',
    'step_conflict',
    'rerun_overlaps',
    'limit_reached',
    'servers_too_old',
    ...writeCodes,
  ],
  /** The body contains the ID of the plan that the user has seen, or exactly the runs to repeat. */
  handle({ body, query, caller }, services: Planning & Pick<Services, 'writes'>) {
    const { state, nowMs, writes } = services;
    const request = requestIn(body, services);
    if (body.plan === undefined && body.runs === undefined)
      reject('plan', 'plan must be the id of a plan from POST /v1/reruns/plan');
    const permission = readAnyway(body);
    return planned(
      services,
      caller,
      { ...body, fold: query.fold },
      request,
      ({ id: plan, steps, leftOut, further: lists }) => {
        const { plan: shown = plan, at_once: atOnce = rerunLimits.concurrentRerunSteps } = body;
        // A client that has received no response may repeat its request. It then gets the rerun that its first request
        // has started.
        const known = rerunsOf(state, 'rerun').find((rerun) => rerun.plan === shown && isRerunActive(rerun));
        if (known !== undefined && mayAccessAll(caller, services, known))
          return shownRerun(services, caller, { rerun: known }, query.steps);
        if (plan !== shown) refuse('plan_changed');
        if (steps.length === 0) {
          const [left] = leftOut;
          const why = left === undefined ? '' : `: the run of ${left.job} ${left.reason}`;
          reject('', `the plan contains no runs${why}`);
        }
        const who = caller?.name ?? '';
        const further = lists && { further: { lists, atOnce: body.at_once ?? foldLimits.concurrentFurtherRuns } };
        const commands = commandsToStart({
          nowNs: wallNsOf(nowMs()),
          plan,
          who,
          request,
          atOnce,
          ...(body.at_once !== undefined && { cyclesAtOnce: body.at_once }),
          steps,
          ...further,
          ...permission,
        });
        return proposeInOrder(writes, commands, () => {
          // Two active reruns never have the same plan, because they can't have work in common. So the rerun with this
          // plan is the new one.
          const started =
            rerunsOf(state, 'rerun').findLast((rerun) => rerun.plan === plan) ?? refuse('rerun_not_found');
          return shownRerun(services, caller, { rerun: started }, query.steps, { leftOut, status: 201 });
        });
      },
    );
  },
});

export function proposeInOrder<Body>(
  writes: Writes,
  commands: readonly Command[],
  then: () => Reply<Body>,
): Reply<Body> {
  const [first, ...rest] = commands;
  return first === undefined ? then() : propose(writes, first, () => proposeInOrder(writes, rest, then));
}

/** Plans the rerun, which can take several turns, and then replies with the result of `make`. */
const planned =
  <Body>(
    { state, rules, nowMs, after }: Planning,
    caller: Caller | null,
    { runs, not_repeated: isListed, problem, latest, earlier, step, fold }: Wish,
    request: RerunRequest,
    make: (plan: RerunPlan) => Reply<Body>,
  ): Reply<Body> =>
  ({ reply }) => {
    const planner: Planner = {
      prefixes: runnablePrefixes(caller ?? local),
      passesPauseOf: pauseTestFor(caller),
      mayUseInput: (job, input) => refuseOverrides(state, caller, job, input) === null,
      namesJob:
        (step ?? runs) === undefined ? (job) => request.selector.names?.includes(jobName(job)) === true : undefined,
    };
    const sources = { state, rules, nowMs: nowMs() };
    const folded = new FoldedPlans(state, fold === true);
    const listed = selectNotDone(state, {
      prefixes: planner.prefixes,
      selector: request.selector,
      problem,
      isLatestOnly: latest === true,
      earlier,
      sample: latest === true ? ({ job }) => lastUndonePlans(state, job, 1) : folded.sample,
    });
    if (step !== undefined) {
      const job =
        isJobOrInstanceName(step.job) && mayAccessJob(caller, step.job) ? state.job(jobName(step.job)) : undefined;
      const redo = function* (): TimeSliced<RerunPlan | { code: 'step_not_found' | 'step_conflict'; message: string }> {
        if (job === undefined || !planner.prefixes.some((prefix) => job.name.startsWith(prefix)))
          return { code: 'step_not_found', message: `there is no job ${step.job} that you may run` };
        const dated = findDatedStep(sources, job, step.for);
        if (typeof dated === 'string') return { code: 'step_not_found', message: dated };
        const plan = yield* planRedo(sources, job, dated, planner);
        return typeof plan === 'string' ? { code: 'step_conflict', message: plan } : plan;
      };
      runInSlices(redo(), after, (plan) => reply(() => make('code' in plan ? refuse(plan.code, plan.message) : plan)));
      return;
    }
    const work =
      runs !== undefined
        ? planChosenRuns(
            sources,
            runs.map(({ job, scheduled_at: atMs, id }) => ({ job: jobName(job), atMs, id })),
            planner,
          )
        : isListed === true || problem !== undefined
          ? planNotDone(sources, withPartlyDoneSteps(state, listed, request.selector.names ?? []), planner)
          : planRerun(sources, request, planner);
    runInSlices(work, after, (plan) =>
      reply(() => make(typeof plan === 'string' ? reject('', plan) : folded.complete(plan))),
    );
  };

/** If a node has caught up by itself, only the steps after the named job remain to be repeated. */
function* withPartlyDoneSteps(
  state: Services['state'],
  listed: Iterable<readonly NotDoneRun[]>,
  names: readonly string[],
): Generator<readonly NotDoneRun[]> {
  yield* listed;
  for (const parent of names.flatMap((name) => state.job(jobName(name)) ?? []))
    for (const child of childrenOf(state, parent))
      yield notDoneRuns(state, child.name, 'limited').filter(
        (run) => run.lacks !== undefined && findOwedParts(state, child, run).length === 0,
      );
}

/**
 * Returns the prefixes of job names for which the caller may run jobs. A viewer can't run any job, but may see which
 * runs a rerun would repeat, so the prefixes for viewers are returned instead. The result doesn't depend on the route,
 * because the plan must still be the same when the rerun starts.
 */
function runnablePrefixes(caller: Caller): readonly string[] {
  const runnable = prefixesFor(caller, 'runner');
  return runnable.length > 0 ? runnable : prefixesFor(caller, 'viewer');
}

const rerunsOf = (state: Pick<StateReads, 'list'>, wanted: Rerun['kind'] | 'all'): readonly Rerun[] =>
  state.list('reruns').filter(({ kind }) => wanted === 'all' || kind === wanted);

const listReruns = route('GET /v1/reruns', {
  id: 'getReruns',
  summary: 'List reruns with their progress.',
  access: 'viewer of their jobs',
  query: {
    kind: {
      ...oneOf([...rerunKinds, 'all']),
      default: 'rerun',
      description: 'Only reruns of this kind, or `all`.',
    },
  },
  answers: { 200: ['The reruns, newest first.', listOf(rerunSummary)] },
  handle:
    ({ caller, query: { kind } }, services: Pick<Services, 'state' | 'after' | 'nowMs'>) =>
    ({ answer }) => {
      const list = function* (): TimeSliced<readonly ValueOf<typeof rerunSummary>[]> {
        const shown: ValueOf<typeof rerunSummary>[] = [];
        for (const rerun of rerunsOf(services.state, kind).toReversed()) {
          const visible = visibleTo(caller, services, rerun);
          if (visible !== null)
            shown.push(summaryJson(services, visible.rerun, visible.steps?.[0] ?? firstStepOf(services.state, rerun)));
          yield;
        }
        return shown;
      };
      runInSlices(list(), services.after, answer);
    },
});

const getRerun = route('GET /v1/reruns/:rerun', {
  id: 'getRerun',
  summary: 'Get the progress of a rerun, and the result of each step.',
  access: 'viewer of their jobs',
  query: { steps: stepChoice, wait: waitParameterFor('rerun') },
  answers: { 200: ['The rerun.', rerunSchema] },
  errors: ['query_invalid', 'rerun_not_found'],
  handle(
    { path, query, caller, call },
    services: DateSources & Pick<Services, 'state' | 'nowMs' | 'after' | 'stateWaiters'>,
  ) {
    const found = findRerun(caller, services, path.rerun);
    const waitMs = readWaitMs(call.query);
    if (waitMs === null || found.rerun.endedAtMs !== null) return shownRerun(services, caller, found, query.steps);
    const hasEnded = (): boolean => services.state.get('reruns', rerunKey(found.rerun.id))?.endedAtMs !== null;
    const show = () => shownRerun(services, caller, findRerun(caller, services, path.rerun), query.steps);
    return ({ reply }) => call.onAborted(services.stateWaiters.begin(hasEnded, waitMs, () => reply(show)));
  },
});

function shownRerun(
  services: DateSources & Pick<Services, 'state' | 'nowMs' | 'after'>,
  caller: Caller | null,
  { rerun, steps }: VisibleRerun,
  choice: ValueOf<typeof stepChoice>,
  { leftOut, status }: { readonly leftOut?: RerunPlan['leftOut']; readonly status: number } = { status: 200 },
): Reply<ValueOf<typeof startedRerun>> {
  const first = steps?.[0] ?? firstStepOf(services.state, rerun);
  function* read(): TimeSliced<ValueOf<typeof startedRerun>> {
    const chosen = yield* chosenSteps(services.state, rerun, choice, steps);
    const shown = yield* rerunJson(services, rerun, chosen, leftOut, first);
    return { ...shown, actions: actionsOfRerun(caller, services, rerun) };
  }
  return ({ answer }) => runInSlices(read(), services.after, (shown) => answer(shown, { status }));
}

const stopRerun = route('DELETE /v1/reruns/:rerun', {
  id: 'stopRerun',
  summary: 'Stop a rerun. Runs that have started continue.',
  access: 'runner of their jobs',
  answers: { 200: ['The rerun.', rerunSummary] },
  errors: ['rerun_not_found', ...writeCodes],
  /** Running steps continue, but no further ones are started. */
  handle({ path, caller }, services: Pick<Services, 'state' | 'nowMs' | 'writes'>) {
    const { rerun } = findRerun(caller, services, path.rerun);
    if (!mayAccessAll(caller, services, rerun))
      refuse(
        'not_allowed',
        `the rerun also includes other jobs, and the token is limited to jobs whose names start with ${caller?.jobs}`,
      );
    const { id } = rerun;
    return propose(services.writes, { type: 'stopRerun', nowNs: wallNsOf(services.nowMs()), id }, () =>
      summaryJson(services, services.state.get('reruns', rerunKey(id)) ?? rerun, firstStepOf(services.state, rerun)),
    );
  },
});

export const rerunRoutes = [showRerunPlan, listReruns, startRerun, getRerun, stopRerun];

/** Returns the rerun with this ID as the caller may see it. */
function findRerun(caller: Caller | null, services: Pick<Services, 'state'>, id: string): VisibleRerun {
  const rerun = /^[1-9]\d{0,9}$/.test(id) ? services.state.get('reruns', rerunKey(Number(id))) : undefined;
  return (rerun === undefined ? null : visibleTo(caller, services, rerun)) ?? refuse('rerun_not_found');
}

/**
 * Whether the caller may access all jobs of the rerun. The prefix that their names have in common often decides this.
 * Otherwise, each job is checked.
 */
const mayAccessAll = (caller: Caller | null, { state }: Pick<Services, 'state'>, rerun: Rerun): boolean =>
  mayAccessJob(caller, rerun.jobsPrefix) ||
  stepsOf(state, rerun).every(({ planned }) => mayAccessJob(caller, planned.job));

/** Only a caller who may run all jobs of a rerun can stop it. */
export function actionsOfRerun(caller: Caller | null, { state }: Pick<Services, 'state'>, rerun: Rerun) {
  if (!isRerunActive(rerun)) return undefined;
  const mayRun = (job: string): boolean => hasRoleFor(caller, 'runner', job);
  if (mayRun(rerun.jobsPrefix)) return ['stop'] as const;
  // The steps are only read for callers who may run some of the jobs.
  const mayRunSome = prefixesFor(caller, 'runner').some((prefix) => prefix.startsWith(rerun.jobsPrefix));
  return mayRunSome && stepsOf(state, rerun).every(({ planned }) => mayRun(planned.job))
    ? (['stop'] as const)
    : undefined;
}

/** A rerun that is limited to the jobs that the caller may access. `steps` is only set if some steps are hidden. */
interface VisibleRerun {
  readonly rerun: Rerun;
  readonly steps?: readonly RerunStep[];
}

/** Returns null if the caller may access none of the jobs. */
export function visibleTo(
  caller: Caller | null,
  { state }: Pick<Services, 'state'>,
  rerun: Rerun,
): VisibleRerun | null {
  if (mayAccessJob(caller, rerun.jobsPrefix)) return { rerun };
  const { jobs, others = [] } = caller ?? local;
  if (![jobs, ...others].some((prefix) => prefix.startsWith(rerun.jobsPrefix))) return null;
  return limitRerun(rerun, stepsOf(state, rerun), (job) => mayAccessJob(caller, job));
}

function requestIn(body: Wish, { rules, nowMs }: Pick<Services, 'rules' | 'nowMs'>): RerunRequest {
  const { runs, from, to, states: causes = defaultStates, selector = everyJob } = body;
  const skipsRecovered = body.skip_recovered ?? false;
  if (body.step !== undefined) {
    if (Object.entries(body).some(([key, value]) => value !== undefined && !['step', 'plan', 'at_once'].includes(key)))
      reject('step', 'step can only be combined with plan and at_once');
    return { fromMs: nowMs(), toMs: nowMs(), causes, selector, skipsRecovered };
  }
  if (runs !== undefined) {
    if (
      [from, to, body.states, body.selector, body.skip_recovered, body.not_repeated, body.problem].some(
        (one) => one !== undefined,
      )
    )
      reject('runs', 'runs can only be combined with plan and at_once');
    if (runs.length + (body.new_runs?.length ?? 0) === 0) reject('runs', 'runs must contain at least one run');
    const times = runs.length === 0 ? [nowMs()] : runs.map((run) => run.scheduled_at);
    return { fromMs: wallMs(Math.min(...times)), toMs: wallMs(Math.max(...times)), causes, selector, skipsRecovered };
  }
  const now = nowMs();
  if (body.not_repeated === true || body.problem !== undefined) {
    if ([from, to, body.states, body.skip_recovered].some((one) => one !== undefined))
      reject(
        body.problem === undefined ? 'not_repeated' : 'problem',
        'not_repeated and problem can only be combined with selector, latest, earlier, plan and at_once',
      );
    return { fromMs: wallMs(now - runLimits.outcomeDays * 86_400_000), toMs: now, causes, selector, skipsRecovered };
  }
  if (body.latest !== undefined) reject('latest', 'latest can only be used with not_repeated or problem');
  if (body.earlier !== undefined) reject('earlier', 'earlier can only be used with not_repeated or problem');
  const timeIn = (field: string, given = ''): WallMs =>
    readLocalTime(given, zoneOfJob(rules), now, 'latest') ??
    reject(
      field,
      `${field} must be a time such as "2026-12-24T01:00:00Z", or a time of day such as "01:00", which means the last time it was 01:00`,
    );
  const [fromMs, toMs] = [timeIn('from', from), to === undefined ? now : timeIn('to', to)];
  if (fromMs > toMs)
    reject(
      'from',
      'from must not be later than to. For a time on an earlier day, add the date, such as "2026-12-24T01:00:00Z"',
    );
  if (causes.length === 0) reject('states', `states must contain at least one of ${defaultStates.join(', ')}`);
  return { fromMs, toMs, causes, selector, skipsRecovered };
}

/** Only single runs that a person has chosen can be outdated. Their values may be those of an older commit. */
function notesOnOutdatedSteps(state: Planning['state'], { steps }: RerunPlan) {
  const delivered = steps.slice(0, MAX_CHECKED_STEPS).filter(({ input }) => input?.delivery !== undefined);
  const outdated = delivered.filter(({ job: name, purpose, input }) => {
    const job = state.job(name);
    return job !== undefined && purpose !== undefined && findOutdatedReason(job, { purpose, input }) !== null;
  });
  const message = 'a later delivery has succeeded, and this run may undo its work';
  return [...new Set(outdated.map(({ job }) => job))].map((job) => ({ job, message }));
}
