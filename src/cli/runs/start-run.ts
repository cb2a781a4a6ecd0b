import type { Command } from 'commander';
import { stamp } from '../../common/units.ts';
import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { describeNames } from '../../encoding/name-ranges.ts';
import { visible } from '../../encoding/visible-text.ts';
import { selectorOf } from '../../state/nodes/node-selector.ts';
import { endWords } from '../../state/runs/explanations/repetition.ts';
import type { RunResult } from '../../state/runs/records.ts';
import { runId } from '../../state/runs/runs.ts';
import type { Answer } from '../client/answer-types.ts';
import { type ApiAnswer, type ApiClient, objectIn, objectsOf, refusalOf, withApi } from '../client/api-client.ts';
import { isSelected, type NodeTagOptions, type NodeTags, nodesWithTags, nodeTagOption } from '../nodes/node-tags.ts';
import { followRun } from '../outputs/output-follower.ts';
import { type ApiOptions, addApiOptions } from '../program/shared.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { awaitRerun } from '../reruns/progress.ts';
import {
  attemptPath,
  attemptsOfRun,
  idOf,
  isGone,
  jobPath,
  reportHttpStatus,
  reportWarnings,
  statusAfter,
} from './attempt-requests.ts';
import { followChains, nameSteps } from './follow-chain.ts';
import { runsOfNodes, showNodeRuns } from './node-runs.ts';
import { addParam, paramTexts } from './params.ts';
import { planRun } from './planned-runs.ts';
import { awaitQueuedRun } from './queued-run.ts';
import { anywayHelp, checkPermission, type Permission, permissionOf, queueHelp } from './run-permission.ts';
import { confirmRun, type JobWithHealth, readHealth } from './run-warnings.ts';

interface RunOptions extends ApiOptions, NodeTagOptions, Permission {
  readonly wait?: true;
  readonly follow?: true;
  readonly chain?: true;
  readonly detach?: true;
  readonly param?: ReadonlyMap<string, string>;
  readonly again?: string;
  readonly command?: string;
  readonly env?: string;
  readonly node?: readonly string[];
  readonly failedNodes?: true;
  readonly at?: string;
  readonly yes?: true;
}

const addNode = (name: string, names: readonly string[] = []): readonly string[] => [...new Set([...names, name])];

/** `carillon run` shows the output of the run by default, and `carillon jobs run` only with `--follow`. */
export function addRunCommand(parent: Command, host: CliHost): void {
  const follows = parent.parent === null;
  const run = parent
    .command('run <name>')
    .description('Run a job now, or once at a later time')
    .usage('<name> [options]')
    .option(...paramTexts, addParam)
    .option(
      '--at <time>',
      "Run the job at this time: 22:00 or '2026-12-24 22:00' in its time zone, or 2026-12-24T22:00:00Z",
    )
    .option('--command <text>', "Command for this run instead of the job's command")
    .option('--env <text>', "Environment for this run instead of the job's env, written as KEY=value,KEY2=value2")
    .option('--node <name>', "Run the job on this node, regardless of the job's tags; can be repeated", addNode)
    .option(...nodeTagOption("Among the job's nodes, only run it on"))
    .option('--queue', queueHelp)
    .option('--anyway', anywayHelp)
    .option('--yes', "Don't ask, for example if the job is running, or has a night that is not done")
    .option('--wait', 'Wait until the job ends, including retries. The exit code is 5 if it fails')
    .option(
      '--chain',
      'Take turns with other cycles, and also wait for the later steps. The exit code is 5 if one does not succeed',
    );
  if (follows) run.option('-d, --detach', 'Only start the job').option('-f, --follow', 'Show the output (default)');
  else run.option('-f, --follow', 'Show the output until the job ends. The exit code is 5 if it fails');
  addApiOptions(run).action((name: string, options: RunOptions) => {
    const { detach, wait, at, json } = options;
    const isDefault = follows && !(detach || wait || json || at !== undefined);
    return runJob(name, isDefault ? { ...options, follow: true } : options, host);
  });
}

/** Returns the parameters and other values for this run. Null if the user has set none. */
export async function inputOf(
  client: ApiClient,
  name: string,
  options: RunOptions,
  host: CliHost,
): Promise<JsonObject | null> {
  const { param = new Map(), again, command, env } = options;
  const node = options.node?.[0];
  const given = Object.entries({ command, env, node }).filter(([, value]) => value !== undefined);
  if (param.size + given.length === 0 && again === undefined) return null;
  const before = again === undefined ? {} : await inputOfAttempt(client, name, await attemptOf(client, again), host);
  const params = isJsonObject(before.params) ? before.params : {};
  return { ...before, ...Object.fromEntries(given), params: { ...params, ...Object.fromEntries(param) } };
}

/**
 * The API only accepts a run's ID in place of an attempt's ID if the run has one node. For a run on several nodes, this
 * returns the ID of its first attempt, because all its attempts have the same input.
 */
async function attemptOf(client: ApiClient, id: string): Promise<string> {
  const run = await client.send({ method: 'GET', path: `v1/runs/${encodeURIComponent(id)}`, about: 'the run' });
  const attempts = run.status === 200 ? objectsOf(objectIn(run), 'attempts') : [];
  const started = attempts.filter((attempt) => idOf(attempt) !== '');
  const nodes = new Set(started.map((attempt) => textOf(attempt, 'node_name')));
  const [first] = started;
  return first !== undefined && nodes.size > 1 ? idOf(first) : id;
}

async function inputOfAttempt(client: ApiClient, name: string, id: string, host: CliHost): Promise<JsonObject> {
  const about = `attempt ${visible(id)}`;
  const answer = await client.ask({ method: 'GET', path: attemptPath(name, id, '?run=true'), about });
  const { input, run, started_by: starter } = objectIn(answer);
  const rerun = visible(`carillon rerun --job ${name} --only ${run}`);
  if (starter?.how === 'webhook')
    host.output.error(`Warning: this run doesn't get the webhook's body. To repeat a failed delivery: ${rerun}\n`);
  return isJsonObject(input) ? input : {};
}

async function runJob(name: string, options: RunOptions, host: CliHost): Promise<void> {
  checkRunOptions(options);
  await withApi(options.api, host, async (client) => {
    const input = await inputOf(client, name, options, host);
    await startRun(client, name, input, options, host);
  });
}

export function checkRunOptions(options: RunOptions): void {
  const { json, wait, follow, chain, detach, at } = options;
  if (options.nodeTag !== undefined && (options.node ?? at) !== undefined)
    throw new CliError("--node-tag can't be combined with --node or --at");
  const [waits] = [chain && '--chain', follow && '--follow', wait && '--wait'].filter(
    (flag) => typeof flag === 'string',
  );
  const [never] = [at !== undefined && '--at', detach && '--detach'].filter((flag) => typeof flag === 'string');
  if (waits !== undefined && never !== undefined) throw new CliError(`${waits} can't be combined with ${never}`);
  if (chain && (options.command ?? options.env) !== undefined)
    throw new CliError("--chain can't be combined with --command or --env, because a trial starts no later steps");
  checkPermission(options);
  if (follow && json) throw new CliError("--follow can't be combined with --json: use --wait --json");
}

export async function startRun(
  client: ApiClient,
  name: string,
  input: JsonObject | null,
  options: RunOptions,
  host: CliHost,
): Promise<void> {
  const { at } = options;
  const override = ['command', 'env', 'node'].find((key) => input?.[key] !== undefined);
  if (at !== undefined && override !== undefined)
    throw new CliError(
      `a run with --at can't have its own ${override}, only parameters: run it now, or change the job`,
      exitCodes.refused,
    );
  const job = await readHealth(client, name);
  const group = options.node?.length === 1 ? undefined : options.node;
  const nodes = options.nodeTag === undefined ? group : await chosenNodes(client, job, options.nodeTag);
  const permission =
    job === undefined
      ? permissionOf(options)
      : await confirmRun(client, job, { ...options, nodes: nodes ?? options.node }, host);
  if (at !== undefined) {
    await planRun(client, name, { ...input, at }, options, host);
    return;
  }
  const body = Object.keys(permission).length === 0 ? input : { ...input, ...permission };
  const chosen = { ...options, ...permission };
  const ofInstances = nodes ? { ...body, node: undefined, nodes } : body;
  if (options.chain) {
    const bodies = job?.per_node === true ? [ofInstances] : (nodes?.map((node) => ({ ...body, node })) ?? [body]);
    const started = await Promise.all(bodies.map((one) => startForChain(client, name, one, host)));
    await followChains(client, started.flat(), options, host);
    return;
  }
  if (job?.per_node === true) await runInstances(client, name, ofInstances, chosen, host);
  else if (nodes !== undefined) await runOnEach(client, name, nodes, body, chosen, host);
  else {
    const launch = await runOnce(client, name, body, chosen, host);
    if (job?.dependent_jobs?.length && launch !== '' && !options.json)
      await nameSteps(client, runId(stamp(BigInt(launch))), host);
  }
}

/** Returns the IDs of the runs: one, or with `per_node` one for each instance. */
async function startForChain(
  client: ApiClient,
  name: string,
  input: JsonObject | null,
  host: CliHost,
): Promise<readonly string[]> {
  const body = input === null ? {} : { body: JSON.stringify(input) };
  const answer = await client.ask({
    method: 'POST',
    path: jobPath(name, '/run'),
    about: `job ${visible(name)}`,
    ...body,
  });
  printWarnings(answer, host);
  return answer.rerun === '' ? [runId(stamp(BigInt(answer.launch)))] : await runsOfNodes(client, name, answer.rerun);
}

/** Returns the nodes that are online, and have both these tags and those of the job. */
async function chosenNodes(
  client: ApiClient,
  job: JobWithHealth | undefined,
  tags: NodeTags,
): Promise<readonly string[]> {
  const tagged = await nodesWithTags(client, tags);
  const ofJob = selectorOf(job?.placement === 'parent' ? null : (job?.tags ?? null));
  const nodes = tagged.filter((node) => node.statusText === 'alive' && isSelected(node, ofJob)).map(({ Name }) => Name);
  if (nodes.length > 0) return nodes;
  throw new CliError('none of the nodes with this tag is online and matches the tags of the job', exitCodes.notFound);
}

async function runInstances(
  client: ApiClient,
  name: string,
  input: JsonObject | null,
  options: RunOptions,
  host: CliHost,
): Promise<void> {
  const { json, wait, failedNodes } = options;
  const path = jobPath(name, failedNodes ? '/run-failed' : '/run');
  const body = input === null ? {} : { body: JSON.stringify(input) };
  const answer = await client.ask({ method: 'POST', path, about: `job ${visible(name)}`, ...body });
  printWarnings(answer, host);
  if (!json) await showNodeRuns(client, name, answer.rerun, options, host);
  else if (wait) await awaitRerun(client, answer.rerun, json, host);
  else host.output.out(`${answer.text}\n`);
}

function printWarnings({ warnings }: Started, host: CliHost): void {
  for (const warning of warnings) host.output.error(`Warning: ${visible(warning)}\n`);
}

/** Starts a run with `--node` on each of these nodes. One that can't start doesn't stop the others. */
async function runOnEach(
  client: ApiClient,
  name: string,
  nodes: readonly string[],
  input: JsonObject | null,
  { wait, follow, json, queue }: RunOptions,
  host: CliHost,
): Promise<void> {
  const waits = wait === true || follow === true;
  const runOn = async (node: string) => {
    const about = `job ${visible(name)} on ${visible(node)}`;
    const request = { method: 'POST', about, body: JSON.stringify({ ...input, node }), timeoutMs: 0 } as const;
    const answer = await client.send({ ...request, path: jobPath(name, waits && !queue ? '/run?wait' : '/run') });
    if (answer.status >= 300) return { node, state: 'not started', reason: refusalOf(answer, about).message };
    printWarnings(answer, host);
    if (!waits) return { node, state: queue ? 'queued' : 'started' };
    if (queue) await awaitQueuedRun(client, answer.launch, host);
    return { node, state: (await readRunResult(client, name, answer, host)) ?? 'not started' };
  };
  const results = await Promise.all(nodes.map(runOn));
  if (json) host.output.out(`${JSON.stringify(results)}\n`);
  for (const state of json ? [] : new Set(results.map((one) => one.state))) {
    const group = results.filter((one) => one.state === state);
    const reason = group[0]?.reason === undefined ? '' : ` (${group[0].reason})`;
    host.output.out(`${state}: ${visible(describeNames(group.map(({ node }) => node)))}${reason}\n`);
  }
  if (results.some(({ state }) => !['succeeded', 'started', 'queued'].includes(state)))
    throw new CliError(`${visible(name)} has not succeeded on all of these nodes`, exitCodes.jobFailed);
}

/** Returns the stamp of the run. Empty if the nodes have separate runs. */
async function runOnce(
  client: ApiClient,
  name: string,
  input: JsonObject | null,
  options: RunOptions,
  host: CliHost,
): Promise<string> {
  const { json, wait, follow, failedNodes, queue } = options;
  const shown = visible(name);
  const route = failedNodes ? '/run-failed' : '/run';
  if (wait && !follow && host.terminal.isErrorTty) {
    host.output.error(`Waiting for ${shown} to end; Ctrl-C exits without stopping the job\n`);
  }
  const waitsInRequest = wait && !follow && !queue;
  const answer = await client.ask({
    method: 'POST',
    path: jobPath(name, waitsInRequest ? `${route}?wait` : route),
    about: `job ${shown}`,
    ...(input === null ? {} : { body: JSON.stringify(input) }),
    ...(waitsInRequest ? { timeoutMs: 0 } : {}),
  });
  printWarnings(answer, host);
  const text = queue && wait && !follow ? await readJobAfterRun(client, name, answer, host) : answer.text;
  if (json) host.output.out(`${text}\n`);
  if (answer.rerun !== '') {
    await showNodeRuns(client, name, answer.rerun, options, host);
    return answer.launch;
  }
  if (follow && answer.launch !== '') {
    await showRun(client, name, answer, host);
    return answer.launch;
  }
  if (!wait) {
    if (!json)
      host.output.out(`${queue ? describeQueued(shown) : await describeStart(client, name, answer.launch, host)}\n`);
    return answer.launch;
  }
  const outcome = await readRunResult(client, name, answer, host);
  if (outcome === null) {
    throw new CliError(`${shown} did not run. To see why: carillon why ${shown}`, exitCodes.jobFailed);
  }
  if (outcome !== 'succeeded') {
    const advice = `to see its output: carillon logs ${shown}`;
    throw new CliError(`${shown} ${endWords[outcome]}; ${advice}`, exitCodes.jobFailed);
  }
  if (!json) host.output.out(`${shown} succeeded\n`);
  return answer.launch;
}

type Started = ApiAnswer<Answer<'POST /v1/jobs/{job}/run'>>;

const describeQueued = (name: string): string => `Queued ${name}. To see its progress: carillon status ${name}`;

/** Waits for a queued run, and returns the same text as a request with `?wait`. */
async function readJobAfterRun(client: ApiClient, name: string, answer: Started, host: CliHost): Promise<string> {
  await awaitQueuedRun(client, answer.launch, host);
  const job = await client.send({ method: 'GET', path: jobPath(name), about: `job ${visible(name)}` });
  return job.status === 200 ? job.text : answer.text;
}

/** Prints the output of the started run until it ends. Throws an error if the run doesn't succeed. */
async function showRun(client: ApiClient, name: string, answer: Started, host: CliHost): Promise<void> {
  const run = runId(stamp(BigInt(answer.launch)));
  const ended = await followRun(client, run, host);
  if (ended === null) {
    if (objectIn(answer).ephemeral === true && (await isGone(client, name))) return;
    const advice = `${visible(name)} may still be running. To see its result: carillon status ${visible(name)}`;
    throw new CliError(advice, exitCodes.interrupted);
  }
  const [state, text] = [textOf(ended, 'state'), textOf(ended, 'answer')];
  if (state !== 'succeeded') throw new CliError(`${visible(name)}: ${visible(text)}`, exitCodes.jobFailed);
  reportAbsence(ended, host);
}

/** A manual run doesn't wait for nodes that are away, so its success doesn't include them. */
function reportAbsence({ job, absence, failed_nodes: owing }: Answer<'GET /v1/runs/{run}'>, host: CliHost): void {
  if (absence === undefined) return;
  const advice = owing === undefined ? '' : `. To complete the run later: carillon rerun ${job} --failed-nodes`;
  host.output.error(`Warning: ${visible(absence + advice)}\n`);
}

/** Says that a job has started, or why it still has to wait. `launch` is empty if the server doesn't report launches. */
async function describeStart(client: ApiClient, name: string, launch: string, host: CliHost): Promise<string> {
  const shown = visible(name);
  const follow = `Started ${shown}. To follow its output: carillon logs -f ${shown}`;
  if (launch === '') return follow;
  const own = (await attemptsOfRun(client, name)).find((attempt) => textOf(attempt, 'group') === launch);
  const run = runId(stamp(BigInt(launch)));
  const found = await client.send({ method: 'GET', path: `v1/runs/${run}`, about: `run ${run}` });
  if (found.status === 200) reportAbsence(objectIn(found), host);
  if (own !== undefined) return `${follow} ${visible(idOf(own))}`;
  if (found.status !== 200 || textOf(objectIn(found), 'state') !== 'waiting') return follow;
  return `${shown}: ${visible(textOf(objectIn(found), 'answer'))}. To see its progress: carillon status ${shown}`;
}

/**
 * Returns how a run ended, or null if nothing was executed. Dkron's response doesn't identify the run, so the status of the
 * job is used instead.
 */
async function readRunResult(
  client: ApiClient,
  name: string,
  answer: Started,
  host: CliHost,
): Promise<RunResult | null> {
  const job = objectIn(answer);
  const { launch } = answer;
  if (job.ephemeral === true && (await isGone(client, name))) return 'succeeded';
  if (launch === '') return resultOfStatus(textOf(job, 'status'));
  const path = `v1/runs/${runId(stamp(BigInt(launch)))}` as const;
  const found = await client.send({ method: 'GET', path, about: 'the run' });
  if (found.status !== 200) {
    const status = statusAfter(job, await attemptsOfRun(client, name), launch);
    return status === null ? null : resultOfStatus(status);
  }
  const run = objectIn(found);
  const lastAttempt = objectsOf(run, 'attempts').at(-1);
  if (lastAttempt !== undefined) reportHttpStatus(lastAttempt, host);
  reportWarnings(run, host);
  reportAbsence(run, host);
  const { state } = run;
  return isResult(state) ? state : null;
}

const isResult = (state: string | undefined): state is RunResult => Object.hasOwn(endWords, state ?? '');

function resultOfStatus(status: string): RunResult {
  if (status === 'success') return 'succeeded';
  return status === 'partially_failed' ? status : 'failed';
}
