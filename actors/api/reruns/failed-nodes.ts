import type { NodeName } from '../../../src/common/units.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { isUpgradingFrom013 } from '../../../src/state/machine/command-levels.ts';
import { type NodeSelector, selectorOf } from '../../../src/state/nodes/node-selector.ts';
import { neededTags, tagsWithName } from '../../../src/state/nodes/targets.ts';
import { findLatestFailures } from '../../../src/state/reruns/latest-work.ts';
import { openWorkIn, type PastRun } from '../../../src/state/reruns/past-runs.ts';
import { runsFor } from '../../../src/state/runs/chains/parent-nodes.ts';
import { isPart, isSameWork, partOf, purposeOf, wholeOf } from '../../../src/state/runs/launch/purposes.ts';
import { needsEachNode } from '../../../src/state/runs/not-done/each-node.ts';
import type { Run } from '../../../src/state/runs/records.ts';
import { hasSucceeded } from '../../../src/state/runs/results/run-results.ts';
import type { ClusterMember } from '../nodes/cluster-view.ts';
import { type Services, untaggedRule } from '../server/services.ts';

type Reads = Pick<Services, 'cluster' | 'state' | 'rules' | 'nowMs'>;

export const sourcesOf = ({ state, rules, nowMs }: Reads) => ({
  state,
  rules,
  nowMs: nowMs(),
  openWorkOf: openWorkIn(state),
  onUnknownTimes: () => undefined,
});

export const runsOnSeveralNodes = (services: Reads, job: JobRecord): boolean =>
  selectorFor(job).maxNodes(untaggedRule(services)) !== 1;

/** Returns what a rerun on failed nodes repeats of a job without `per_node`, latest first. */
export function findFailures(services: Reads, job: JobRecord): readonly PastRun[] {
  const failures = findLatestFailures(sourcesOf(services), job, runsOnSeveralNodes(services, job));
  const placements = { untagged: untaggedRule(services), job: services.state.job.bind(services.state) };
  if (needsEachNode(placements, job) || job.placement === 'parent') return failures;
  if (isUpgradingFrom013(services.state)) return failures;
  return failures.map((failure) => withSubstitutes(services, job, failure));
}

/** A job that only needs some of the matching nodes doesn't wait for one that is offline, if another can take its place. */
function withSubstitutes({ state, cluster }: Reads, job: JobRecord, failure: PastRun): PastRun {
  const { purpose, listed, input } = failure;
  if (!isPart(purpose) || input?.node !== undefined || purpose.nodes.length !== listed?.nodes?.length) return failure;
  const runs = runsFor(state, job, purpose);
  const succeeded = new Set(
    runs.flatMap((run) => state.attemptsByRun(run).filter(hasSucceeded)).map(({ node }) => node),
  );
  // If retention has deleted a success, any other node may be the one that has done its part.
  const isKnown = succeeded.size >= runs.reduce((sum, run) => sum + run.succeeded, 0) && !isPart(runs[0]?.purpose);
  if (runs.length === 0 || !isKnown) return failure;
  const matching = matchingNodes(cluster.regionMembers(), selectorFor(job));
  const free = matching.filter((node) => !succeeded.has(node) && !purpose.nodes.includes(node));
  const nodes = purpose.nodes.map((node) => (matching.includes(node) ? node : (free.shift() ?? node)));
  return { ...failure, purpose: partOf(wholeOf(purpose), nodes.sort()) };
}

/** Returns the nodes on which a rerun on failed nodes repeats the work of this run. Empty if the work isn't divided. */
export function failedNodesOf(services: Reads, run: Run): readonly NodeName[] {
  const work = purposeOf(run);
  // The search reads all stored runs.
  const isComplete = run.result === 'succeeded' && run.reason === undefined && !isPart(run.purpose);
  if (work === null || run.result === null || isComplete || run.input?.node !== undefined) return [];
  const job = services.state.job(run.job);
  if (job === undefined || !runsOnSeveralNodes(services, job)) return [];
  const failure = findFailures(services, job).find(({ purpose }) => isSameWork(purpose, work));
  return failure?.settled === null && isPart(failure.purpose) ? failure.purpose.nodes : [];
}

export const selectorFor = (job: JobRecord): NodeSelector => selectorOf(neededTags(job));

/** The names of the live nodes that match. */
export function matchingNodes(members: readonly ClusterMember[], wanted: NodeSelector): readonly NodeName[] {
  return members
    .filter(({ name, tags: own, status }) => status === 'alive' && wanted.matches(tagsWithName(name, own)))
    .map(({ name }) => name);
}
