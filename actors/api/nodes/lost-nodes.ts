import { oncePerObject } from '../../../src/common/caches.ts';
import { jobName } from '../../../src/common/units.ts';
import { describeNames } from '../../../src/encoding/name-ranges.ts';
import type { Requester } from '../../../src/state/access/records.ts';
import type { JobSet } from '../../../src/state/jobs/checks/job-set.ts';
import type { JobDefinition } from '../../../src/state/jobs/records.ts';
import { withSaver } from '../../../src/state/jobs/saved-by.ts';
import { isUpgradingFrom013 } from '../../../src/state/machine/command-levels.ts';
import { accepts, demandOf, kindOfJob } from '../../../src/state/nodes/allow-lists.ts';
import { describeLostNodes, findLostNodes, type NodeContext } from '../../../src/state/nodes/lost-nodes.ts';
import { selectorOf } from '../../../src/state/nodes/node-selector.ts';
import { neededTags, tagsWithName, withOverrides } from '../../../src/state/nodes/targets.ts';
import type { RunInput } from '../../../src/state/runs/records.ts';
import { isTrialRun } from '../../../src/state/runs/runs.ts';
import type { Caller } from '../access/authentication.ts';
import type { Failure } from '../server/outcomes.ts';
import { refuse } from '../server/refusals.ts';
import { type Services, untaggedRule } from '../server/services.ts';
import { type ClusterMember, isExpected } from './cluster-view.ts';

/* The selector keeps the work of operators off the nodes that don't accept it. The API refuses such work at once. */

export type NodeSources = Pick<Services, 'cluster' | 'state'>;

/** The part of a requester that says whether the nodes' lists apply to their work. */
export const rankOf = ({ state }: Pick<Services, 'state'>, caller: Caller | null): Pick<Requester, 'isOperator'> =>
  caller === null || caller.role === 'admin' || isUpgradingFrom013(state) ? {} : { isOperator: true };

export const expectedNodesOf = oncePerObject((members: readonly ClusterMember[]) =>
  members.filter(isExpected).map(({ name, tags }) => tagsWithName(name, tags)),
);

export const nodeContextOf = (services: NodeSources): NodeContext => ({
  nodes: expectedNodesOf(services.cluster.regionMembers()),
  untagged: untaggedRule(services),
  job: (name) => services.state.job(jobName(name)),
});

/** Refuses a definition with which a job would lose a node. `job` already says who has saved it. */
export function refuseLostNodes(
  services: NodeSources,
  caller: Caller | null,
  job: JobDefinition,
  stored: JobDefinition | undefined,
): Failure | null {
  if (job.savedByOperator !== true) return null;
  const context = nodeContextOf(services);
  const lost = findLostNodes(job, stored, context);
  if (lost.length === 0) return null;
  const prefix =
    caller === null || caller.role === 'admin' || !job.name.startsWith(caller.jobs) ? job.name : caller.jobs;
  return {
    code: 'not_allowed',
    message: `job ${job.name}: ${describeLostNodes(lost, prefix, context.nodes)}`,
    field: 'tags',
  };
}

/** Like `refuseLostNodes`, for a definition that the caller wants to save. */
export function refuseSaveThatLosesNodes(
  services: NodeSources,
  caller: Caller | null,
  job: JobDefinition,
): Failure | null {
  const rank = rankOf(services, caller);
  if (rank.isOperator !== true) return null;
  const stored = services.state.job(job.name);
  return refuseLostNodes(services, caller, withSaver(job, stored, rank), stored);
}

/** Marks the input with which an operator changes what a job runs, or where. Refuses it if a node doesn't accept that. */
export function checkOperatorInput(
  services: NodeSources,
  caller: Caller | null,
  job: JobDefinition,
  input: RunInput,
): RunInput {
  if (rankOf(services, caller).isOperator !== true) return input;
  const marked = { ...input, isByOperator: true } as const;
  const chosen = services.cluster.members().find(({ name }) => name === input.node);
  if (chosen === undefined) {
    if (!isTrialRun({ input })) return input;
    const failure = refuseLostNodes(services, caller, withOverrides(job, marked), job);
    return failure === null ? marked : refuse(failure.code, failure.message);
  }
  const own = tagsWithName(chosen.name, chosen.tags);
  if (!isTrialRun({ input }) && selectorOf(neededTags(job)).matches(own)) return input;
  if (accepts(own, demandOf(kindOfJob(job), job.name))) return marked;
  const { nodes } = nodeContextOf(services);
  return refuse('not_allowed', `job ${job.name}: ${describeLostNodes([own], caller?.jobs ?? '', nodes)}`);
}

/** Like `refuseSaveThatLosesNodes`, in one sentence for all saved jobs of a set, so that one command helps. */
export function describeNodesLostBy(services: NodeSources, caller: Caller | null, set: JobSet): string | null {
  const rank = rankOf(services, caller);
  if (caller?.role !== 'operator' || rank.isOperator !== true) return null;
  const entries = set.entries.filter(({ isSaved }) => isSaved);
  const saved = new Map(entries.map((entry) => [entry.job.name, withSaver(entry.job, set.before(entry), rank)]));
  const context = {
    nodes: expectedNodesOf(services.cluster.regionMembers()),
    untagged: untaggedRule(services),
    job: (name: string) => saved.get(jobName(name)) ?? set.stored(name),
  };
  const losses = entries
    .map((entry) => ({
      name: entry.job.name,
      nodes: findLostNodes(context.job(entry.job.name) ?? entry.job, set.before(entry), context),
    }))
    .filter(({ nodes }) => nodes.length > 0);
  if (losses.length === 0) return null;
  const lost = new Set(losses.flatMap(({ nodes }) => nodes));
  return `${describeNames(losses.map(({ name }) => name))}: ${describeLostNodes([...lost], caller.jobs, context.nodes)}`;
}
