import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { type JobName, type NodeName, wallNsOf } from '../../../src/common/units.ts';
import { listOf, objectOf, optional, text } from '../../../src/encoding/json-schema.ts';
import { describeNames } from '../../../src/encoding/name-ranges.ts';
import {
  instanceName,
  isInstanceName,
  jobOfInstance,
  nodeOfInstance,
} from '../../../src/state/jobs/instances/names.ts';
import { everyJob } from '../../../src/state/jobs/job-selector.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { UNLIMITED } from '../../../src/state/nodes/tag-conditions.ts';
import type { StartRerun } from '../../../src/state/reruns/command-fields.ts';
import { findLatestFailures, readUnstartedRequests } from '../../../src/state/reruns/latest-work.ts';
import { openWorkIn, type PastRun } from '../../../src/state/reruns/past-runs.ts';
import { type Planner, planLatestFailures, type RerunPlan } from '../../../src/state/reruns/plan.ts';
import type { Rerun } from '../../../src/state/reruns/records.ts';
import { commandsToStart } from '../../../src/state/reruns/start-commands.ts';
import { rerunKey } from '../../../src/state/reruns/step-keys.ts';
import { followsParentNodes } from '../../../src/state/runs/chains/parent-nodes.ts';
import { findPartlyDoneSteps } from '../../../src/state/runs/chains/partly-done-steps.ts';
import { refusalOf } from '../../../src/state/runs/launch/check-run.ts';
import { isSameWork, purposeOf } from '../../../src/state/runs/launch/purposes.ts';
import { rowsOf } from '../../../src/state/runs/node-rows/row-reads.ts';
import { allUndoneTotals } from '../../../src/state/runs/not-done/undone-plans.ts';
import { because } from '../../../src/state/runs/reasons/reasons.ts';
import type { Caller } from '../access/authentication.ts';
import { anywayFlag, readAnyway } from '../runs/permission.ts';
import {
  checkOverrides,
  chosenNodes,
  type Running,
  type RunningInput,
  refuseOverrides,
  refuseWaitForInstances,
  running,
  showJob,
} from '../runs/runs.ts';
import { openingTimeOf } from '../schedules/opening-time.ts';
import { headerText } from '../server/errors.ts';
import type { Header } from '../server/http.ts';
import { refuse } from '../server/refusals.ts';
import { type Reply, route } from '../server/route.ts';
import { findJobToStart, type Services, shownJob, untaggedRule } from '../server/services.ts';
import { type FailedNodes, findFailedNodes, matchingNodes, selectorFor, stillRunning } from './failed-nodes.ts';
import { failedNodesPlan, groupByInput, workOfStep } from './failed-nodes-plan.ts';
import { pauseTestFor } from './passed-pauses.ts';
import { stepsOf } from './rerun-json.ts';
import { proposeInOrder } from './reruns.ts';

const limits = {
  /** Maximum number of reasons for which a response names the nodes that it leaves out. */
  leftOutReasons: 5,
  /** How long a request with `wait` waits for one step before it reads the rerun again. */
  stepWaitMs: 60_000,
} as const;

type Repeating = Running & Pick<Services, 'after'>;
type Permission = Pick<StartRerun, 'permission'>;
type Failures = readonly [JobRecord, readonly PastRun[]];
type Repair =
  | { readonly type: 'continuation'; readonly run: Pick<FailedNodes, 'nodes' | 'series' | 'input'> }
  | { readonly type: 'rerun'; readonly planning: TimeSliced<RerunPlan | string> };

const onlyNodes = optional({
  ...listOf(text),
  description: 'Only with `per_node`: only these nodes; requires the role operator.',
});

const runOnFailedNodes = route('POST /v1/jobs/:job/run-failed', {
  ...running,
  id: 'runOnFailedNodes',
  summary: 'Repeat the latest work of each node on which it has not succeeded.',
  body: objectOf({
    nodes: onlyNodes,
    anyway: anywayFlag,
  }),
  isBodyOptional: true,
  invalid: 'run_invalid',
  emptyErrors: [...running.emptyErrors, 'rerun_overlaps'],
  handle(input, services: Repeating) {
    const job = findJobToStart(services, input.caller, input.path.job);
    if (job.perNode === true) refuseWaitForInstances(input, job);
    const nodes = chosenNodes(input.caller, job, input.body.nodes);
    const repair = chooseRepair(services, input.caller, job, nodes);
    const permission = readAnyway(input.body);
    if (repair.type === 'continuation') return showJob(input, services, job, { ...repair.run, ...permission });
    return withPlan(services, job, repair.planning, (plan) => startPlan(input, services, job, plan, permission));
  },
});

const planOnFailedNodes = route('POST /v1/jobs/:job/run-failed/plan', {
  id: 'planRunOnFailedNodes',
  summary: 'List the work that would be repeated on the failed nodes, without starting it.',
  access: running.access,
  body: objectOf({ nodes: onlyNodes }),
  isBodyOptional: true,
  invalid: 'run_invalid',
  answers: { 200: ['The plan.', failedNodesPlan] },
  errors: ['job_not_found', 'run_invalid'],
  handle({ caller, path, body }, services: Repeating) {
    const job = findJobToStart(services, caller, path.job);
    if (job.disabled) refuse('run_invalid', disabledText(job));
    if (job.heartbeat !== null) refuse('run_invalid', `job ${job.name} is a heartbeat, which Carillon doesn't run`);
    const repair = chooseRepair(services, caller, job, chosenNodes(caller, job, body.nodes));
    const opensAt = openingTimeOf(services.rules, job, services.nowMs());
    if (repair.type === 'continuation') return { runs: groupByInput([repair.run]), left_out: [], opens_at: opensAt };
    return withPlan(services, job, repair.planning, (plan) => ({
      runs: groupByInput(
        plan.steps.filter((step) => jobOfInstance(step.job) === jobOfInstance(job.name)).map(workOfStep),
      ),
      left_out: describePlan(services, job.name, plan),
      opens_at: opensAt,
    }));
  },
});

export const failedNodeRoutes = [runOnFailedNodes, planOnFailedNodes];

const disabledText = ({ name }: JobRecord): string => refusalOf(name, because('job_disabled', name)).message;

/** Decides how the work is repeated, and changes nothing. `nodes`: the chosen instances, or undefined for all. */
function chooseRepair(
  services: Repeating,
  caller: Caller | null,
  job: JobRecord,
  nodes: readonly NodeName[] | undefined,
): Repair {
  if (job.perNode === true) return { type: 'rerun', planning: planInstances(services, caller, job, nodes) };
  const isDivided = selectorFor(job).maxNodes(untaggedRule(services)) !== 1;
  const failures = findLatestFailures(sourcesOf(services), job, isDivided);
  const found = findFailedNodes(services, job);
  // Only a rerun waits for the nodes that are still away.
  const needsAll = selectorFor(job).maxNodes(untaggedRule(services)) === UNLIMITED;
  const lacksNodes = needsAll && typeof found !== 'string' && absentAmong(services, found.nodes).length > 0;
  if (failures.some((run) => lacksNodes || needsRerun(services, job, found, run))) {
    const ownNodes = isDivided ? matchingNodes(services.cluster.regionMembers(), selectorFor(job)) : [];
    const planner = plannerFor(services, caller, job, ownNodes);
    return { type: 'rerun', planning: planLatestFailures(sourcesOf(services), [[job, failures]], planner) };
  }
  if (typeof found === 'string')
    return refuse(
      'run_invalid',
      `job ${job.name} ${found}${found === stillRunning ? '' : earlierWorkHint(services, job)}`,
    );
  const { runStamp: _, hasSeveral: __, ...run } = found;
  if (run.input !== undefined) checkOverrides(services.state, caller, job, run.input);
  return { type: 'continuation', run };
}

function earlierWorkHint({ state }: Repeating, { name }: JobRecord): string {
  const hasWork = [`${name}\0`, instanceName(name, '')].some(
    (prefix) => state.lastKeys('notDone', prefix, 1).length > 0,
  );
  const hasPlans = allUndoneTotals(state).some(({ job }) => jobOfInstance(job) === name);
  return hasWork || hasPlans
    ? `. Earlier runs are not done, though. To repeat them: carillon rerun --not-done --job ${name}`
    : '';
}

const sourcesOf = ({ state, rules, nowMs }: Repeating) => ({
  state,
  rules,
  nowMs: nowMs(),
  openWorkOf: openWorkIn(state),
  onUnknownTimes: () => undefined,
});

/**
 * If only the job's latest run has failed, it is continued directly, because that can also replace nodes that are offline,
 * and add new nodes to a rollout. Returns whether this would miss the given work, or some of its input.
 */
function needsRerun({ state }: Repeating, job: JobRecord, found: FailedNodes | string, run: PastRun): boolean {
  if (found === stillRunning)
    return state.openRuns(job.name).every((open) => (purposeOf(open)?.forMs ?? open.scheduledAtMs) < run.purpose.forMs);
  if (typeof found === 'string' || findPartlyDoneSteps(state, job, run.purpose).length > 0) return true;
  const latest = state.run({ job: job.name, runStamp: found.runStamp });
  if (latest === undefined) return true;
  const work = purposeOf(latest);
  // No rerun repeats a trial.
  if (work === null) return run.purpose.forMs > latest.scheduledAtMs;
  const hasOutsideInput = (run.input?.delivery ?? run.input?.isData) !== undefined;
  return hasOutsideInput || !isSameWork(work, run.purpose) || (run.blockedBy ?? []).length > 0;
}

/** Whoever may run a job on all of its nodes may also repeat the run of one of them. */
const plannerFor = (
  { state }: Repeating,
  caller: Caller | null,
  job: JobRecord,
  ownNodes: readonly NodeName[],
): Planner => ({
  // A child may have run without the parts that are repeated.
  prefixes: [
    job.name,
    ...(job.dependentJobs ?? []).filter((child) => !child.startsWith(job.name) && pauseTestFor(caller)(child)),
  ],
  passesPauseOf: pauseTestFor(caller),
  mayUseInput(step, input) {
    const { node, ...shared } = input;
    const isOwn = node !== undefined && ownNodes.includes(node);
    return refuseOverrides(state, caller, job.perNode === true ? job : step, isOwn ? shared : input) === null;
  },
});

function* planInstances(
  services: Repeating,
  caller: Caller | null,
  job: JobRecord,
  chosen: readonly NodeName[] | undefined,
): TimeSliced<RerunPlan | string> {
  const { state } = services;
  const sources = sourcesOf(services);
  const wanted = chosen && new Set(chosen);
  const nodes = rowsOf(state, job.name).flatMap(({ node }) => (wanted?.has(node) === false ? [] : node));
  const unstarted = yield* readUnstartedRequests(state, job.name);
  function* readFailures(): Generator<Failures> {
    for (const name of nodes.map((node) => instanceName(job.name, node))) {
      const instance = state.job(name);
      if (instance !== undefined) yield [instance, findLatestFailures(sources, instance, false, unstarted.get(name))];
    }
  }
  return yield* planLatestFailures(sources, readFailures(), plannerFor(services, caller, job, nodes));
}

/** Completes the plan, and passes it to `use`. Refuses the request if nothing can be repeated. */
function withPlan<Body>(
  services: Repeating,
  job: JobRecord,
  planning: TimeSliced<RerunPlan | string>,
  use: (plan: RerunPlan) => Reply<Body>,
): Reply<Body> {
  if (job.disabled) refuse('job_disabled', disabledText(job));
  if (job.heartbeat !== null) refuse('job_is_heartbeat');
  const check = (plan: RerunPlan | string): RerunPlan => {
    if (typeof plan === 'string') return refuse('run_invalid', plan);
    if (plan.steps.length > 0) return plan;
    const reasons = describeLeftOut(job.name, plan).join('; ');
    return refuse('run_invalid', reasons || `job ${job.name} is failing on no node${earlierWorkHint(services, job)}`);
  };
  return ({ reply }) => runInSlices(planning, services.after, (plan) => reply(() => use(check(plan))));
}

function startPlan(
  input: RunningInput,
  services: Repeating,
  job: JobRecord,
  plan: RerunPlan,
  permission: Permission,
): Reply<never> {
  return proposeInOrder(services.writes, commandsOf(services, input.caller, job, plan, permission), () => {
    const rerun = services.state.list('reruns').findLast((one) => one.plan === plan.id) ?? refuse('outcome_unknown');
    return respond(input, services, job, rerun, describePlan(services, job.name, plan));
  });
}

function commandsOf(
  { nowMs }: Repeating,
  caller: Caller | null,
  job: JobRecord,
  { id, steps }: RerunPlan,
  permission: Permission,
) {
  const fromMs = steps[0]?.scheduledAtMs ?? nowMs();
  const selector = { ...everyJob, names: [job.name] };
  const request = { fromMs, toMs: nowMs(), causes: [], selector, skipsRecovered: false };
  // Only an ordinary rerun leaves out the nodes on which the parent still owes its part.
  const awaitsParts = job.perNode !== true && (followsParentNodes(job) || steps.some((step) => step.job !== job.name));
  return commandsToStart({
    ...(!awaitsParts && { kind: 'failed_nodes' }),
    nowNs: wallNsOf(nowMs()),
    plan: id,
    who: caller?.name ?? '',
    request,
    atOnce: steps.length,
    steps,
    ...permission,
  });
}

/** Returns what a person wouldn't expect of the plan. */
function describePlan(services: Repeating, job: JobName, plan: RerunPlan): readonly string[] {
  const away = absentAmong(
    services,
    plan.steps.flatMap((step) => workOfStep(step).nodes),
  );
  const repeated = new Set(
    plan.steps.filter((step) => plan.listedOf(step)?.lacks !== undefined).map((step) => step.job),
  );
  return [
    ...describeLeftOut(job, plan),
    ...(away.length === 0 ? [] : [`${describeAbsent(away)}: the work only starts there if it returns in time`]),
    ...[...repeated].map((step) => `${step} runs a second time, after the parts that it lacked have succeeded`),
  ];
}

function absentAmong({ cluster }: Repeating, nodes: readonly NodeName[]): readonly NodeName[] {
  const wanted = new Set(nodes);
  return cluster
    .regionMembers()
    .filter(({ name, status }) => wanted.has(name) && status !== 'alive')
    .map(({ name }) => name);
}

const describeAbsent = (nodes: readonly NodeName[]): string =>
  `${describeNames(nodes)} ${nodes.length === 1 ? 'is' : 'are'} still away`;

/** Returns one sentence for each reason, with its nodes. */
function describeLeftOut(job: JobName, { leftOut }: RerunPlan): readonly string[] {
  const nodesByReason = new Map<string, NodeName[]>();
  for (const { job: name, reason, nodes = [] } of leftOut) {
    const own = isInstanceName(name) ? [nodeOfInstance(name)] : nodes;
    // Each instance is blocked by its own instance of the parent.
    const shared = reason.replaceAll(`@${own[0]}`, '');
    nodesByReason.set(shared, [...(nodesByReason.get(shared) ?? []), ...own]);
  }
  return [...nodesByReason].slice(0, limits.leftOutReasons).map(([reason, nodes]) => {
    const where = nodes.length === 0 ? '' : ` on ${describeNames(nodes)}`;
    return `the run of ${job}${where} ${reason}`;
  });
}

/** Responds with the job: immediately or, with `wait`, when the rerun has ended. */
function respond(
  input: RunningInput,
  services: Repeating,
  job: JobRecord,
  rerun: Rerun,
  warnings: readonly string[],
): Reply<never> {
  const { call, query } = input;
  const { state, writes } = services;
  const steps = job.perNode === true ? [] : stepsOf(state, rerun);
  const isOpen = state.get('reruns', rerunKey(rerun.id))?.endedAtMs === null;
  // If no step is running, the next one waits for another run of the job.
  const awaited =
    query.wait === true && isOpen
      ? (steps.find((step) => step.state === 'running') ?? state.openRuns(job.name)[0])?.runStamp
      : null;
  if (awaited != null)
    return ({ whenDone }) => {
      const done = whenDone(() => respond(input, services, job, rerun, warnings));
      call.onAborted(writes.awaitRun(job.name, awaited, limits.stepWaitMs, done));
    };
  const launches = steps.flatMap(({ runStamp }) => runStamp ?? []).slice(0, 1);
  const shown = query.wait === true ? (state.job(job.name) ?? job) : job;
  return () =>
    call.json(200, shownJob(services, shown), [
      ['Location', call.request.target],
      ['Carillon-Rerun', String(rerun.id)],
      ...launches.map((runStamp): Header => ['Carillon-Launch', String(runStamp)]),
      ...warnings.map((warning): Header => ['Carillon-Warning', headerText(warning)]),
    ]);
}
