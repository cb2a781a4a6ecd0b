import type { StringMap } from '../../common/string-map.ts';
import type { NodeName } from '../../common/units.ts';
import { clientKinds, isPluginProcessor } from '../jobs/executors.ts';
import type { JobDefinition } from '../jobs/records.ts';
import type { AllowList } from './records.ts';

/*
 * What operators may run on a node. Both sides take the form of a tag, so that each selector applies the rule:
 * a node with a list has the tag `allowTag`, and a job that an operator has saved needs the tag `demandTag`.
 */

/** The prefixes of a node's list, such as `data-* team-*`. The servers add it to the tags that the node announces. */
export const allowTag = 'carillon_allow';

/** The kind of an operator's job and its name, such as `program team-report`. */
export const demandTag = 'carillon_demand';

const noPrefixes = 'none';

export const allowTagOf = (prefixes: readonly string[]): string =>
  prefixes.length === 0 ? noPrefixes : prefixes.map((prefix) => `${prefix}*`).join(' ');

/** Returns the prefixes of the list among a node's tags. Null if it has no list. */
export function prefixesIn(tags: StringMap): readonly string[] | null {
  const list = tags[allowTag];
  if (list === undefined) return null;
  return list === noPrefixes ? [] : list.split(' ').map((pattern) => pattern.slice(0, -1));
}

export const withAllowList = (tags: StringMap, list: AllowList | undefined): StringMap =>
  list === undefined ? tags : { ...tags, [allowTag]: allowTagOf(list.prefixes) };

/** Members that have not changed must remain the same objects, because the actors only examine the others. */
const listedMembers = new WeakMap<object, { readonly tags: StringMap }>();

export function withAllowLists<Member extends { readonly name: NodeName; readonly tags: StringMap }>(
  members: readonly Member[],
  lists: readonly AllowList[],
): readonly Member[] {
  if (lists.length === 0) return members;
  const byNode = new Map(lists.map((list) => [list.node, list]));
  return members.map((member) => {
    const list = byNode.get(member.name);
    if (list === undefined) return member;
    const known = listedMembers.get(member);
    if (known?.tags[allowTag] === allowTagOf(list.prefixes)) return known as Member;
    const listed = { ...member, tags: withAllowList(member.tags, list) };
    listedMembers.set(member, listed);
    return listed;
  });
}

/** `request`: the job only sends a request or a message. `program`: it can use the disk of its node. */
type DemandKind = 'request' | 'program';

export const demandOf = (kind: DemandKind, job: string): string => `${kind} ${job}`;

const requestExecutors: readonly string[] = ['http', ...clientKinds];

export function kindOfJob({
  executor,
  executorConfig,
}: Pick<JobDefinition, 'executor' | 'executorConfig'>): DemandKind {
  const readsFile = Object.entries(executorConfig ?? {}).some(([key, value]) => /file$/i.test(key) && value !== '');
  return requestExecutors.includes(executor) && !readsFile ? 'request' : 'program';
}

/** Processors run on the leader, wherever their job runs. These write to its disk, or are programs there. */
export const usesServersDisk = (processor: string): boolean => processor === 'files' || isPluginProcessor(processor);

/** Whether a node with these tags accepts a job with this demand. A server holds the keys of the cluster. */
export function accepts(own: StringMap, demand: string): boolean {
  const [kind, job = ''] = demand.split(' ');
  const prefixes = prefixesIn(own);
  if (prefixes !== null) return prefixes.some((prefix) => job.startsWith(prefix));
  return own.server !== 'true' || kind === 'request';
}

/** Says what operators may run on a node, such as `only jobs that begin with data-`. */
export function describeAllowed(own: StringMap): string {
  const prefixes = prefixesIn(own);
  if (prefixes === null) return own.server === 'true' ? 'only HTTP and broker jobs without files' : 'all jobs';
  if (prefixes.includes('')) return 'all jobs';
  return prefixes.length === 0 ? 'no jobs' : `only jobs that begin with ${prefixes.join(' or ')}`;
}

export const describeRefusal = (node: string, own: StringMap): string =>
  `${node} accepts ${describeAllowed(own)} from operators`;

/** Returns the command with which these nodes also accept the jobs with a prefix. It keeps what their lists contain. */
export function allowCommand(nodes: ReadonlyMap<string, StringMap>, prefix: string): string {
  const prefixes = new Set([...[...nodes.values()].flatMap((own) => prefixesIn(own) ?? []), prefix]);
  const allowed = prefixes.has('') ? '--all' : [...prefixes].sort().join(' ');
  return `carillon nodes allow ${[...nodes.keys()].join(',')} ${allowed}`;
}
