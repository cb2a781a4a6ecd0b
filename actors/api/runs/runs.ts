import { assert } from '../../../src/common/assert.ts';
import { findNearest } from '../../../src/common/nearest-word.ts';
import { runInSlices } from '../../../src/common/time-slices.ts';
import { type NodeName, nodeName, type Stamp, wallNsOf } from '../../../src/common/units.ts';
import { isJsonObject, type JsonObject } from '../../../src/encoding/json-object.ts';
import { flag, listOf, readJson, text, type ValueOf } from '../../../src/encoding/json-schema.ts';
import { describeNames } from '../../../src/encoding/name-ranges.ts';
import { hasRoleFor } from '../../../src/state/access/sessions.ts';
import { configKeys } from '../../../src/state/jobs/executor-keys.ts';
import {
  instanceName,
  isInstanceName,
  jobOfInstance,
  nodeOfInstance,
} from '../../../src/state/jobs/instances/names.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { cordonText, liveTags, noNodeReason } from '../../../src/state/nodes/live-tags.ts';
import { neededTags, withOverrides } from '../../../src/state/nodes/targets.ts';
import { findParentNodes, followsParentNodes, unknownParentNode } from '../../../src/state/runs/chains/parent-nodes.ts';
import { reasonText } from '../../../src/state/runs/explanations/reason-texts.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import { rowKey } from '../../../src/state/runs/node-rows/records.ts';
import { readRowNodes } from '../../../src/state/runs/node-rows/row-reads.ts';
import { because } from '../../../src/state/runs/reasons/reasons.ts';
import type { RunInput } from '../../../src/state/runs/records.ts';
import { isQueued } from '../../../src/state/runs/timing/held-work.ts';
import type { Caller } from '../access/authentication.ts';
import { startRemaining } from '../jobs/instance-steps.ts';
import { jobSchema } from '../jobs/job-schemas.ts';
import { checkOperatorInput } from '../nodes/lost-nodes.ts';
import { refusedSecret } from '../secrets/secrets.ts';
import type { Call } from '../server/call.ts';
import { jsonOf, location, writeCodes } from '../server/documentation.ts';
import { headerText } from '../server/errors.ts';
import type { Header } from '../server/http.ts';
import { describeInvalidBody } from '../server/invalid-json.ts';
import type { Failure } from '../server/outcomes.ts';
import { Refusal, refuse, reject } from '../server/refusals.ts';
import { type Input, type QueryValues, type Reply, type Responder, route } from '../server/route.ts';
import { findJobToStart, type Services, shownJob } from '../server/services.ts';
import { keysIn, LATER_RUN_ADVICE, mayLimitRun } from '../server/unknown-input.ts';
import type { ManualRunRequest } from '../server/writes.ts';
import { chainParameter } from './caused-steps.ts';
import { warnOfCordons, warnOfOtherParams, warnOfPausedNodes } from './node-warnings.ts';
import { readPermission, refuseOutsideHours } from './permission.ts';
import {
  type RunReads,
  readWaitMs,
  respondAfterChain,
  respondAfterWait,
  runNotFound,
  runWithOutput,
  runWithOutputJson,
  waitParameter,
} from './run-details.ts';
import { checkInput, readRunKey, runInput } from './run-input.ts';

export type Running = Pick<Services, 'state' | 'writes' | 'cluster' | 'secrets' | 'nowMs' | 'rules' | 'after'>;

const startCodes = [
  'job_not_found',
  'job_disabled',
  'job_is_heartbeat',
  'no_targets',
  'limit_reached',
  'servers_too_old',
] as const;

/** As in Dkron, the response has the job as it was before the run. */
export const running = {
  access: 'runner of the job',
  query: { wait: { ...flag, description: 'Respond when the run has ended, including retries.' } },
  answers: {
    200: [
      'The job as it was before the run or, with `wait`, as it is afterwards.',
      jobSchema,
      {
        ...location,
        'Carillon-Rerun': {
          description: 'If the nodes have separate runs, as with `per_node`: the ID of the rerun with a step for each.',
          schema: text,
        },
        'Carillon-Launch': { description: 'Id of the run, which is the `group` of its attempts.', schema: text },
      },
    ],
  },
  emptyErrors: [...startCodes, ...writeCodes],
  errors: ['run_invalid'],
} as const;

/** The input for a run in the body, and the key that prevents a repeated request from starting a second run. */
const givenInput = {
  headers: [
    {
      name: 'Idempotency-Key',
      description: `Unique key for this request. If the request is repeated with the same key within ${runLimits.runKeyMs / 3_600_000} hours, no second run starts, and the response is about the first one.`,
      schema: text,
    },
  ],
  isBodyOptional: true,
  invalid: 'run_invalid',
} as const;

function readWish(call: Call, services: Running, job: JobRecord) {
  const { input, unknownKeys } = readInput(call, services, job);
  const key = readRunKey(call);
  const permission = readPermission(services.state, jsonBody(call.request.body));
  const nodes = chosenNodes(call.caller, job, jsonBody(call.request.body)?.nodes);
  const wish: Wish = { ...(input && { input }), ...(key !== '' && { key }), ...(nodes && { nodes }), ...permission };
  return { wish, unknownKeys };
}

const runJob = {
  ...running,
  ...givenInput,
  // Clients written for Dkron may send anything as the body.
  rawBody: jsonOf(runInput),
  summary: 'Run a job now.',
  emptyErrors: [...running.emptyErrors, 'outside_hours'],
  handle(input: RunningInput, services: Running) {
    const job = findJobToStart(services, input.caller, input.path.job);
    const { wish, unknownKeys } = readWish(input.call, services, job);
    if (job.perNode === true) return runEachNode(input, services, job, wish);
    const ofNodes =
      wish.input?.node === undefined
        ? warnOfCordons(services, job)
        : warnOfOtherParams(services, job, [wish.input.node], wish.input.params);
    return showJob(input, services, job, wish, [...unknownKeys.map(describeUnknownKey), ...ofNodes]);
  },
} as const;

/** Returns the nodes that a request has chosen for a job with `per_node`. Undefined for all. */
export function chosenNodes(caller: Caller | null, job: JobRecord, given: unknown): readonly NodeName[] | undefined {
  if (given === undefined || given === null) return undefined;
  if (job.perNode !== true) reject('nodes', 'nodes requires per_node: use node to run the job on one node');
  if (!hasRoleFor(caller, 'operator', job.name))
    refuse('not_allowed', 'choosing the nodes of a run requires the role operator');
  const nodes = readJson(listOf(text), given, 'nodes').map(nodeName);
  return nodes.length > 0 ? nodes : reject('nodes', 'nodes must contain at least one node');
}

export function refuseWaitForInstances({ query }: RunningInput, job: JobRecord): void {
  if (query.wait === true)
    refuse(
      'run_invalid',
      `job ${job.name} has a run on each node: wait for the rerun in the header Carillon-Rerun, or run ${job.name}@NODE`,
    );
}

/** The leader creates the instances of a new job within this time. */
const MATCHING_MS = 10_000;

/** A script that saves a job and runs it at once must not be told that no node matches. */
const awaitsInstances = ({ state, cluster, nowMs }: Running, job: JobRecord): boolean =>
  job.parentJob === '' &&
  state.get('nodeTotals', job.name) === undefined &&
  nowMs() < job.effectiveFromMs + MATCHING_MS &&
  noNodeReason(job, liveTags(cluster.regionMembers())) === null;

/** Starts the instances of a job with `per_node`, and responds with the job. */
function runEachNode(request: RunningInput, services: Running, job: JobRecord, wish: Wish) {
  refuseWaitForInstances(request, job);
  if (wish.permission === undefined) refuseOutsideHours(services, job);
  if (awaitsInstances(services, job))
    refuse('overloaded', `The nodes of job ${job.name} are still being set up: try again in a moment.`);
  return ({ reply }: Responder<never>): void =>
    runInSlices(readRowNodes(services.state, job.name), services.after, (matching) =>
      reply(() => runOnNodes(request, services, job, wish, matching)),
    );
}

function runOnNodes(
  { call }: RunningInput,
  services: Running,
  job: JobRecord,
  wish: Wish,
  matching: readonly NodeName[],
) {
  const { nodes, input, key, permission } = wish;
  const { node, ...shared } = input ?? { params: {} };
  if (node !== undefined && nodes !== undefined) reject('nodes', 'send either node or nodes');
  const chosen = node === undefined ? nodes : [node];
  const unknown = chosen?.find((name) => services.state.get('nodeRows', rowKey(job.name, name)) === undefined);
  if (unknown !== undefined)
    reject('nodes', `the node ${JSON.stringify(unknown)} doesn't match the tags of job ${job.name}`);
  const warnings = [
    ...checkAvailability(services, job, { chosen, matching }, permission),
    ...warnOfOtherParams(services, job, chosen ?? [], shared.params),
  ];
  const given = {
    ...(chosen && { nodes: chosen }),
    ...(input && { input: shared }),
    ...(key !== undefined && { key }),
    ...(permission && { permission }),
  };
  const command = { type: 'runInstances', name: job.name, nowNs: wallNsOf(services.nowMs()), ...given } as const;
  const respond = (rerun: number): void =>
    call.json(200, shownJob(services, job), [
      ['Location', call.request.target],
      ['Carillon-Rerun', String(rerun)],
      ...warnings.map((warning): Header => ['Carillon-Warning', headerText(warning)]),
    ]);
  return ({ whenDone }: Responder<never>): void =>
    services.writes.submit(
      command,
      whenDone((result) => () => {
        assert(result.type === 'launched', 'a run of instances must return the number of its rerun');
        const rerun = Number(result.runStamp);
        startRemaining(services, rerun, () => respond(rerun));
      }),
    );
}

/** Refuses a run of instances if none of them can start. Returns warnings about nodes that are away or paused. */
function checkAvailability(
  services: Running,
  job: JobRecord,
  { chosen, matching }: { readonly chosen: readonly NodeName[] | undefined; readonly matching: readonly NodeName[] },
  permission: Wish['permission'],
): readonly string[] {
  const { state, cluster } = services;
  const nodes = chosen ?? matching;
  const lacksParentRun = (node: NodeName): boolean => {
    const instance = state.job(instanceName(job.name, node));
    return instance !== undefined && findParentNodes(state, instance, {}).length === 0;
  };
  if (chosen === undefined && followsParentNodes(job) && !job.disabled && nodes.every(lacksParentRun))
    refuse('no_targets', `the job was not run: ${reasonText(unknownParentNode(job))}`);
  const members = cluster.regionMembers().filter(({ status, cordon }) => status === 'alive' && cordon === undefined);
  const available = new Set(members.map(({ name }) => name));
  const away = nodes.filter((node) => !available.has(node));
  const ofPauses = warnOfPausedNodes(
    services,
    job,
    nodes.filter((node) => available.has(node)),
  );
  if (away.length === 0 || job.disabled) return ofPauses;
  const absence = `${describeNames(away)} ${away.length === 1 ? 'is' : 'are'} offline or cordoned`;
  if (isQueued({ permission })) return [`${absence}, so the run waits there`, ...ofPauses];
  if (away.length === nodes.length) refuse('no_targets', `the job was not run: ${absence}`);
  return [`${absence}. To complete the run later: carillon rerun ${job.name} --failed-nodes`, ...ofPauses];
}

/** `nodes`: the chosen instances of a job with `per_node`. */
type Wish = Omit<ManualRunRequest, 'name' | 'tags'> & { readonly nodes?: readonly NodeName[] };

/** Starts a run and, with `awaitsEnd`, waits for its end. Then `make` returns the reply for the stamp of the run. */
const startRun =
  <Body>(
    call: Call,
    { writes, cluster }: Running,
    job: JobRecord,
    wish: Wish,
    awaitsEnd: boolean,
    make: (runStamp: Stamp) => Reply<Body>,
  ) =>
  ({ reply, refuse }: Responder<Body>): void => {
    const giveUp = writes.run(
      { name: job.name, tags: neededTags(withOverrides(job, wish.input)), ...wish },
      awaitsEnd,
      (outcome) => {
        if (outcome.ok) reply(() => make(outcome.value));
        else refuse(outcome.failure.code === 'no_targets' ? noNode(cluster, job, wish.input) : outcome.failure);
      },
    );
    call.onAborted(giveUp);
  };

export type RunningInput = Pick<Input<'job', QueryValues<typeof running.query>>, 'path' | 'query' | 'caller' | 'call'>;

/** Starts a run, and responds with the job. */
function showJob(
  { query, call }: RunningInput,
  services: Running,
  job: JobRecord,
  wish: Wish,
  warnings: readonly string[] = [],
) {
  const awaitsEnd = query.wait === true;
  return startRun<never>(call, services, job, wish, awaitsEnd, (runStamp) => {
    // An ephemeral job is deleted after it has succeeded. In that case, the response contains the job as it was before
    // the run.
    const shown = awaitsEnd ? (services.state.job(services.state.jobOfRun(runStamp) ?? job.name) ?? job) : job;
    return () =>
      call.json(200, shownJob(services, shown), [
        ['Location', call.request.target],
        ['Carillon-Launch', String(runStamp)],
        ...warnings.map((warning): Header => ['Carillon-Warning', headerText(warning)]),
      ]);
  });
}

const runToEnd = route('POST /v1/jobs/:job/runs', {
  ...givenInput,
  id: 'runToEnd',
  body: runInput,
  access: 'runner of the job',
  summary: 'Run a job, wait until the run has ended, including retries, and return its result and output.',
  query: { wait: waitParameter, chain: chainParameter },
  answers: { 200: ['The run.', runWithOutput] },
  errors: [...startCodes, 'outside_hours', runNotFound, ...writeCodes],
  handle({ path, query, call, caller }, services: Running & RunReads) {
    const job = findJobToStart(services, caller, path.job);
    if (job.perNode === true) refuse('run_invalid', reasonText(because('job_is_per_node', job.name)));
    const { wish } = readWish(call, services, job);
    const waitMs = readWaitMs(call.query);
    if (query.chain === true)
      return startRun<ValueOf<typeof runWithOutput>>(call, services, job, wish, false, (runStamp) =>
        respondAfterChain(call, services, { job: job.name, runStamp }, waitMs ?? Number.POSITIVE_INFINITY),
      );
    return startRun<ValueOf<typeof runWithOutput>>(call, services, job, wish, waitMs === null, (runStamp) =>
      waitMs === null
        ? runWithOutputJson(services, caller, job.name, runStamp)
        : respondAfterWait(call, services, job.name, runStamp, waitMs),
    );
  },
});

export const runRoutes = [
  route('POST /v1/jobs/:job', { id: 'runJob', ...runJob }),
  route('POST /v1/jobs/:job/run', { id: 'runJobByName', ...runJob }),
  runToEnd,
];

function noNode(cluster: Services['cluster'], job: JobRecord, input: RunInput | undefined): Failure {
  const members = cluster.regionMembers();
  const cordon = members.find(({ name }) => name === input?.node)?.cordon;
  const ofNode =
    cordon === undefined ? `the node ${input?.node} is not running, or accepts no new jobs` : cordonText(cordon);
  const reason = input?.node === undefined ? noNodeReason(job, liveTags(members)) : ofNode;
  return { code: 'no_targets', message: reason === null ? '' : `the job was not run: ${reason}` };
}

const permissionKeys = ['queue', 'anyway'] as const;
const overrideKeys = ['command', 'env', 'node'] as const;
const inputKeys: readonly string[] = ['params', ...overrideKeys, ...permissionKeys];
const MAX_WARNINGS = 10;

const startsNow = `"at" is not supported, because this request starts the job immediately: ${LATER_RUN_ADVICE}`;

function describeUnknownKey(key: string): string {
  if (inputKeys.includes(key)) return `the key ${key} is ignored, because it is neither true nor false`;
  const nearest = findNearest(key, inputKeys);
  const advice = nearest === undefined ? `expected one of ${inputKeys.join(', ')}` : `did you mean ${nearest}?`;
  return `unknown key ${JSON.stringify(key)} is ignored: ${advice}`;
}

interface GivenInput {
  readonly input: RunInput | undefined;
  /** Keys in the body that were ignored. */
  readonly unknownKeys: readonly string[];
}

/**
 * Reads the input for a run. Clients written for Dkron may send anything here, which is ignored if the job has no
 * `params`, and nothing in it looks like input.
 */
function readInput({ caller, request: { body } }: Call, { cluster, state }: Running, job: JobRecord): GivenInput {
  const json = jsonBody(body);
  const keys = Object.keys(json ?? {});
  if (keys.includes('at')) reject('at', startsNow);
  const isKnown = (key: string): boolean => {
    // The payload of a webhook may use these two names for other values.
    if (permissionKeys.some((name) => name === key)) return /^(?:true|false)$/i.test(String(json?.[key]));
    return inputKeys.includes(key) || key === 'nodes';
  };
  const unknownKeys = keys.filter((key) => !isKnown(key));
  const hasInput = unknownKeys.length < keys.length || keysIn(body).some(mayLimitRun);
  if (job.params === null && !hasInput) return { input: undefined, unknownKeys: unknownKeys.slice(0, MAX_WARNINGS) };
  if (body.length > 0 && json === null) reject('', describeWrongBody(new TextDecoder().decode(body)));
  const { params = {}, command, env, node } = readJson(runInput, json ?? {});
  const unsupported = overrideKeys.find(
    (key) => key !== 'node' && (json?.[key] ?? null) !== null && configKeys.get(job.executor)?.includes(key) !== true,
  );
  if (unsupported !== undefined)
    reject(unsupported, `job ${job.name} has the executor ${job.executor}, which does not support ${unsupported}`);
  if (command === '') reject('command', 'command must not be empty');
  if (node !== undefined && !cluster.members().some((member) => member.name === node))
    reject('node', `the node ${JSON.stringify(node)} does not exist: GET /v1/members lists all nodes`);
  if (node !== undefined && isInstanceName(job.name) && node !== nodeOfInstance(job.name))
    reject(
      'node',
      `${job.name} only runs on its own node: to run the job on ${node}, use ${instanceName(jobOfInstance(job.name), node)}`,
    );
  const input = {
    params,
    ...(command === undefined ? {} : { command }),
    ...(env === undefined ? {} : { env }),
    ...(node === undefined ? {} : { node: nodeName(node) }),
  };
  checkOverrides(state, caller, job, input);
  return { input: checkInput(checkOperatorInput({ cluster, state }, caller, job, input)), unknownKeys };
}

/** A body that begins like an object only has a syntax error. */
const describeWrongBody = (text: string): string =>
  text.trimStart().startsWith('{')
    ? describeInvalidBody(text)
    : 'the body must be a JSON object, such as {"params":{}}';

/** Parses a JSON object. Returns null if the body contains anything else. */
export function jsonBody(body: Uint8Array): JsonObject | null {
  try {
    const value: unknown = JSON.parse(new TextDecoder().decode(body));
    return isJsonObject(value) ? value : null;
  } catch {
    return null;
  }
}

function checkOverrides(state: Services['state'], caller: Caller | null, job: JobRecord, input: RunInput): void {
  const failure = refuseOverrides(state, caller, job, input);
  if (failure !== null) throw new Refusal(failure);
}

/**
 * Returns why the caller must not run the job with the command, environment or node in this input, or null. A different
 * command could read all secrets of the job, so the caller must be allowed to use these secrets. Input that is repeated
 * from an earlier run must be checked too, because somebody else may have started that run.
 */
export function refuseOverrides(
  state: Services['state'],
  caller: Caller | null,
  job: JobRecord,
  input: RunInput,
): Failure | null {
  if (overrideKeys.every((key) => input[key] === undefined)) return null;
  if (!hasRoleFor(caller, 'operator', job.name)) {
    const message = 'changing the command, environment or node of a run requires the role operator';
    return { code: 'not_allowed', message };
  }
  // Placeholders for secrets are not replaced in `command` and `env`, so the input can't add further secrets.
  return refusedSecret(state, caller, job);
}
