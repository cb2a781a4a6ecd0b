import type { NodeName, Stamp } from '../../../src/common/units.ts';
import { describeNames } from '../../../src/encoding/name-ranges.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { type NodeSelector, selectorOf } from '../../../src/state/nodes/node-selector.ts';
import { UNLIMITED } from '../../../src/state/nodes/tag-conditions.ts';
import { neededTags, tagsWithName } from '../../../src/state/nodes/targets.ts';
import { StoredOutcomes } from '../../../src/state/runs/history/stored-outcomes.ts';
import { isPart, purposeOf } from '../../../src/state/runs/launch/purposes.ts';
import { findNotDone } from '../../../src/state/runs/not-done/not-done-reads.ts';
import { leavesOutNodes } from '../../../src/state/runs/reasons/reasons.ts';
import type { AttemptRecord, Run, UnplacedWork } from '../../../src/state/runs/records.ts';
import { hasSucceeded } from '../../../src/state/runs/results/run-results.ts';
import type { ClusterMember } from '../nodes/cluster-view.ts';
import { type Services, untaggedRule } from '../server/services.ts';
import type { ManualRunRequest } from '../server/writes.ts';

export const stillRunning = 'is still running';

/** Tonight's run may already wait for its hours, while last night's is still to be completed. */
const isHeldForOtherWork = (state: Reads['state'], work: UnplacedWork): boolean =>
  work.awaits !== undefined && state.run(work)?.series === undefined;

type Reads = Pick<Services, 'cluster' | 'state' | 'rules'>;

/** The nodes on which a job runs again, and the run that this continues. */
export interface FailedNodes extends Pick<ManualRunRequest, 'series' | 'input'> {
  readonly nodes: readonly NodeName[];
  /** The latest run. */
  readonly runStamp: Stamp;
  /** Whether the job runs on several nodes. */
  readonly hasSeveral: boolean;
}

/**
 * Returns the nodes on which the latest run of a job has not succeeded. Returns an empty list for earlier runs, and for
 * jobs that run on a single node.
 */
export function failedNodesOf(services: Reads, run: Run): readonly NodeName[] {
  const { job: name, runStamp, result, reason, series } = run;
  // The search reads all stored attempts.
  const isComplete = result === 'succeeded' && reason === undefined && series === undefined;
  const job = result === null || isComplete ? undefined : services.state.job(name);
  if (job === undefined || selectorFor(job).maxNodes(untaggedRule(services)) === 1) return [];
  const found = findFailedNodes(services, job);
  return typeof found !== 'string' && found.runStamp === runStamp && found.hasSeveral ? found.nodes : [];
}

/**
 * Finds the nodes on which the latest run of a job and the reruns of that run have not succeeded. Returns the reason as a
 * string if the job can't run again on these nodes.
 */
export function findFailedNodes(services: Reads, job: JobRecord): FailedNodes | string {
  const { state } = services;
  const attempts = state.attemptsOfJob(job.name);
  if (attempts.length === 0) return 'has not run yet';
  const most = selectorFor(job).maxNodes(untaggedRule(services));
  // If a job normally runs on several nodes, a run on a node that the user has selected is only a trial run. It doesn't
  // replace the result of the latest normal run.
  const isTest = ({ input }: AttemptRecord): boolean => most !== 1 && input?.node !== undefined;
  const latest = attempts.findLast((one) => !isTest(one));
  if (latest === undefined) return 'has no stored runs, except on selected nodes';

  const run = state.run(latest);
  const stored = run?.series;
  const known = stored ?? { first: latest.runStamp, succeeded: [] };
  const { first } = known;
  const ofSeries = attempts.filter(({ runStamp }) => runStamp >= first);
  const isWaiting = state
    .waitingWork(job.name)
    .some((work) => work.runStamp >= first && !isHeldForOtherWork(state, work));
  if (isWaiting || ofSeries.some(({ state }) => state.result === 'running')) return stillRunning;

  // A rerun doesn't store where the run has succeeded before it. Only the list of work that is not done knows the rest.
  if (isPart(run?.purpose) && first === latest.runStamp) return 'is failing on no node';
  if (run !== undefined && wasDismissed(services, job, run))
    return 'has nothing to repeat: its latest run was dismissed';

  const ran = nodesOf(ofSeries.filter((one) => !isTest(one)));
  const matching = matchingNodes(services.cluster.regionMembers(), selectorFor(job));
  const hasAllResults =
    (known === stored && job.rollout !== null) ||
    new Set([...ran, ...known.succeeded]).size >= Math.min(most, matching.length) ||
    attempts.length > ofSeries.length ||
    attempts.length >= job.successCount + job.errorCount;
  if (!hasAllResults) return 'no longer has the results of its latest run on all nodes: increase its retention';

  // The success of a trial run only counts if it had the same command and parameters, and its node matches the job's
  // tags. `matching` doesn't contain nodes that are offline, but the job may have run on them before.
  const isTarget = (node: NodeName): boolean => ran.has(node) || matching.includes(node);
  const ended = ofSeries.filter((one) => hasSucceeded(one) && workOf(one) === workOf(latest) && isTarget(one.node));
  const absent = most === UNLIMITED ? absentNodesOf(state, job, latest) : [];
  // A run on one node repairs nothing while the failed run is still open on another node.
  const counting = ended.filter((one) => !isTest(one) || !absent.includes(one.node));
  const succeeded = new Set([...known.succeeded, ...nodesOf(counting)]);
  const wasStopped = state.runs(job.name).some(({ runStamp, reason }) => runStamp >= first && leavesOutNodes(reason));
  const hasRollout = job.rollout !== null || wasStopped;
  const nodes = nodesToRepeat(services, { most, hasRollout, ran: new Set([...ran, ...absent]), matching, succeeded });
  const leftOut = most === UNLIMITED ? matching.filter((node) => !succeeded.has(node)) : [];
  if (nodes.length === 0 && leftOut.length > 0)
    return `has failed on no node, but its latest run didn't include ${describeNames(leftOut)}: choose these nodes, or run it on all`;
  if (nodes.length === 0) return 'has succeeded on all nodes';
  const { input, runStamp } = latest;
  const hasSeveral = most !== 1 && new Set([...ran, ...absent, ...succeeded, ...matching]).size > 1;
  const series = { first, succeeded: [...succeeded] };
  return { nodes, series, runStamp, hasSeveral, ...(input === undefined ? {} : { input }) };
}

function wasDismissed({ state, rules }: Reads, job: JobRecord, run: Run): boolean {
  const work = purposeOf(run);
  if (work === null || findNotDone(state, job, work) !== undefined) return false;
  return new StoredOutcomes(state, job.name, rules).settlementOf(run.scheduledAtMs)?.code === 'dismissed';
}

/** Returns the nodes that still owe their part of a run, which includes those on which it never started. */
function absentNodesOf(state: Services['state'], job: JobRecord, latest: AttemptRecord): readonly NodeName[] {
  const run = state.run(latest);
  const purpose = run && purposeOf(run);
  const listed = purpose == null ? undefined : findNotDone(state, job, purpose);
  return listed?.blockedBy?.length ? [] : (listed?.nodes ?? []);
}

const workOf = ({ input }: AttemptRecord): string => JSON.stringify([input?.params ?? {}, input?.command, input?.env]);

interface SeriesNodes {
  /** Maximum number of nodes on which the job runs. */
  readonly most: number;
  /** Whether the job may not have started on all nodes. */
  readonly hasRollout: boolean;
  readonly ran: ReadonlySet<NodeName>;
  /** The live nodes that match the job's tags. */
  readonly matching: readonly NodeName[];
  readonly succeeded: ReadonlySet<NodeName>;
}

/**
 * Returns the nodes on which neither the run nor one of its reruns has succeeded. If the job only runs on some of the
 * nodes that match its tags, a node that is offline is replaced by another matching node.
 */
function nodesToRepeat(
  { cluster }: Pick<Services, 'cluster'>,
  { most, hasRollout, ran, matching, succeeded }: SeriesNodes,
): readonly NodeName[] {
  const hasNotSucceeded = (node: NodeName): boolean => !succeeded.has(node);
  const failed = [...ran].filter(hasNotSucceeded);
  if (most === UNLIMITED && !hasRollout) return failed;
  const others = matching.filter(hasNotSucceeded);
  if (most === UNLIMITED) return [...new Set([...failed, ...others])];
  const live = new Set(cluster.regionMembers().flatMap(({ name, status }) => (status === 'alive' ? name : [])));
  // If retries ran on different nodes than the first attempts, the job has failed on more nodes than it needs. So the
  // number of nodes is limited.
  const wanted = Math.max(0, Math.min(hasRollout ? most : failed.length, most - succeeded.size));
  return [...new Set([...failed.filter((node) => live.has(node)), ...others, ...failed])].slice(0, wanted);
}

const nodesOf = (attempts: readonly AttemptRecord[]): ReadonlySet<NodeName> =>
  new Set(attempts.map(({ node }) => node));

export const selectorFor = (job: JobRecord): NodeSelector => selectorOf(neededTags(job));

/** The names of the live nodes that match. */
export function matchingNodes(members: readonly ClusterMember[], wanted: NodeSelector): readonly NodeName[] {
  return members
    .filter(({ name, tags: own, status }) => status === 'alive' && wanted.matches(tagsWithName(name, own)))
    .map(({ name }) => name);
}
