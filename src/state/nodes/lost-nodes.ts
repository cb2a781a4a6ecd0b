import type { StringMap } from '../../common/string-map.ts';
import { describeNames } from '../../encoding/name-ranges.ts';
import type { JobDefinition } from '../jobs/records.ts';
import { placingJobOf } from '../runs/not-done/each-node.ts';
import type { UntaggedRule } from '../settings/records.ts';
import { accepts, allowCommand, demandOf, describeAllowed, usesServersDisk } from './allow-lists.ts';
import { selectorOf } from './node-selector.ts';
import { demandOfJob, neededTags, nodeTag } from './targets.ts';

/* Which nodes a job loses because an operator saves it. Such a save is refused, so that no job silently runs elsewhere. */

export interface NodeContext {
  /** Each expected node as the result of `tagsWithName`. */
  readonly nodes: readonly StringMap[];
  readonly untagged: UntaggedRule;
  job(name: string): JobDefinition | undefined;
}

/** `job` is the result of `withSaver`. A node that the stored job has already lost doesn't count. */
export function findLostNodes(
  job: JobDefinition,
  stored: JobDefinition | undefined,
  context: NodeContext,
): readonly StringMap[] {
  if (job.savedByOperator !== true) return [];
  return [...new Set([...refusingServers(job, context), ...refusingNodes(job, stored, context)])];
}

function refusingServers({ name, processors }: JobDefinition, { nodes }: NodeContext): readonly StringMap[] {
  if (!Object.keys(processors ?? {}).some(usesServersDisk)) return [];
  return nodes.filter((own) => own.server === 'true' && !accepts(own, demandOf('program', name)));
}

function refusingNodes(
  job: JobDefinition,
  stored: JobDefinition | undefined,
  context: NodeContext,
): readonly StringMap[] {
  const { selected, accepting, most } = nodesOf(job, context);
  if (accepting.size === selected.length) return [];
  const before = stored && nodesOf(stored, context);
  const wasSelected = new Set(before?.selected);
  const hasEnough = accepting.size >= Math.min(most, selected.length);
  const isLost = (own: StringMap): boolean => (wasSelected.has(own) ? before?.accepting.has(own) === true : !hasEnough);
  return selected.filter((own) => !accepting.has(own) && isLost(own));
}

function nodesOf(job: JobDefinition, context: NodeContext) {
  const placing = job.heartbeat === null ? placingJobOf(context, job) : undefined;
  const selector = selectorOf(placing === undefined ? null : neededTags(placing));
  // A step that follows its parent has no choice among the parent's nodes.
  const follows = placing !== job;
  const selects = (own: StringMap): boolean => (follows ? selector.matches(own) : selector.selects(own));
  const selected = placing === undefined ? [] : context.nodes.filter(selects);
  const demand = demandOfJob(job);
  const accepting = new Set(selected.filter((own) => demand === undefined || accepts(own, demand)));
  const most = follows || job.perNode === true ? selected.length : selector.maxNodes(context.untagged);
  return { selected, accepting, most };
}

/** Returns all nodes that a job selects, and that don't accept it. */
export function findRefusingNodes(job: JobDefinition, context: NodeContext): readonly StringMap[] {
  if (job.savedByOperator !== true) return [];
  const { selected, accepting } = nodesOf(job, context);
  return [...refusingServers(job, context), ...selected.filter((own) => !accepting.has(own))];
}

/** `prefix`: that of the jobs which the operator may save. `nodes`: all expected nodes. */
export function describeLostNodes(lost: readonly StringMap[], prefix: string, nodes: readonly StringMap[]): string {
  const byName = new Map(lost.map((own) => [own[nodeTag] ?? '', own]));
  const groups = new Map<string, string[]>();
  for (const [name, own] of byName)
    groups.set(describeAllowed(own), [...(groups.get(describeAllowed(own)) ?? []), name]);
  const lists = [...groups].map(
    ([allowed, names]) => `${describeNames(names)} ${names.length === 1 ? 'accepts' : 'accept'} ${allowed}`,
  );
  const open = nodes.find((own) => !byName.has(own[nodeTag] ?? '') && accepts(own, demandOf('program', prefix)));
  const move = open === undefined ? 'add a host and select it' : `only select nodes such as ${open[nodeTag]}`;
  return `from operators, ${lists.join(', and ')}. Either ${move} with tags, or let an admin run: ${allowCommand(byName, prefix)}`;
}
