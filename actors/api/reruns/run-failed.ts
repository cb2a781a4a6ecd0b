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
import type { PastRun } from '../../../src/state/reruns/past-runs.ts';
import { type Planner, planLatestFailures, type RerunPlan } from '../../../src/state/reruns/plan.ts';
import type { Rerun } from '../../../src/state/reruns/records.ts';
import { commandsToStart } from '../../../src/state/reruns/start-commands.ts';
import { rerunKey } from '../../../src/state/reruns/step-keys.ts';
import { followsParentNodes } from '../../../src/state/runs/chains/parent-nodes.ts';
import { refusalOf } from '../../../src/state/runs/launch/check-run.ts';
import { rowsOf } from '../../../src/state/runs/node-rows/row-reads.ts';
import { allUndoneTotals } from '../../../src/state/runs/not-done/undone-plans.ts';
import { because } from '../../../src/state/runs/reasons/reasons.ts';
import type { Caller } from '../access/authentication.ts';
import { anywayFlag, readAnyway } from '../runs/permission.ts';
import {
  chosenNodes,
  type Running,
  type RunningInput,
  refuseOverrides,
  refuseWaitForInstances,
  running,
} from '../runs/runs.ts';
import { openingTimeOf } from '../schedules/opening-time.ts';
import { headerText } from '../server/errors.ts';
import type { Header } from '../server/http.ts';
import { refuse } from '../server/refusals.ts';
import { type Reply, route } from '../server/route.ts';
import { findJobToStart, type Services, shownJob, untaggedRule } from '../server/services.ts';
import { findFailures, matchingNodes, runsOnSeveralNodes, selectorFor, sourcesOf } from './failed-nodes.ts';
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
    if (job.disabled) refuse('job_disabled', disabledText(job));
    if (job.heartbeat !== null) refuse('job_is_heartbeat');
    if (job.perNode === true) refuseWaitForInstances(input, job);
    const nodes = chosenNodes(input.caller, job, input.body.nodes);
    const planning = planRepair(services, input.caller, job, nodes);
    return withPlan(services, job, planning, (plan) => startPlan(input, services, job, plan, readAnyway(input.body)));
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
    const planning = planRepair(services, caller, job, chosenNodes(caller, job, body.nodes));
    return withPlan(services, job, planning, (plan) => ({
      runs: groupByInput(
        plan.steps.filter((step) => jobOfInstance(step.job) === jobOfInstance(job.name)).map(workOfStep),
      ),
      left_out: describePlan(services, job.name, plan),
      opens_at: openingTimeOf(services.rules, job, services.nowMs()),
    }));
  },
});

export const failedNodeRoutes = [runOnFailedNodes, planOnFailedNodes];

const disabledText = ({ name }: JobRecord): string => refusalOf(name, because('job_disabled', name)).message;

/** `nodes`: the chosen instances, or undefined for all. */
function planRepair(
  services: Repeating,
  caller: Caller | null,
  job: JobRecord,
  nodes: readonly NodeName[] | undefined,
): TimeSliced<RerunPlan | string> {
  if (job.perNode === true) return planInstances(services, caller, job, nodes);
  const members = runsOnSeveralNodes(services, job) ? services.cluster.regionMembers() : [];
  const planner = plannerFor(services, caller, job, matchingNodes(members, selectorFor(job)));
  return planLatestFailures(sourcesOf(services), [[job, findFailures(services, job)]], planner);
}

/** Says why a job has nothing to repeat. */
function describeNoFailure(services: Repeating, job: JobRecord): string {
  const { state, cluster } = services;
  const hint = earlierWorkHint(services, job);
  if (job.perNode === true) return `is failing on no node${hint}`;
  if (job.openRuns > 0) return 'is still running';
  if (job.successCount + job.errorCount === 0) return `has not run yet${hint}`;
  const latest = state.run({ job: job.name, runStamp: job.latestRun });
  const needsAll = selectorFor(job).maxNodes(untaggedRule(services)) === UNLIMITED;
  if (latest?.result !== 'succeeded' || !needsAll) return `is failing on no node${hint}`;
  const included = new Set(state.attemptsByRun(latest).map(({ node }) => node));
  const leftOut = matchingNodes(cluster.regionMembers(), selectorFor(job)).filter((node) => !included.has(node));
  if (leftOut.length === 0) return `has succeeded on all nodes${hint}`;
  return `has failed on no node, but its latest run didn't include ${describeNames(leftOut)}: choose these nodes, or run it on all${hint}`;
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
  const check = (plan: RerunPlan | string): RerunPlan => {
    if (typeof plan === 'string') return refuse('run_invalid', plan);
    if (plan.steps.length > 0) return plan;
    const reasons = describeLeftOut(job.name, plan).join('; ');
    return refuse('run_invalid', reasons || `job ${job.name} ${describeNoFailure(services, job)}`);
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
