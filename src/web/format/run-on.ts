import type { Member, NodeMatches } from '../../../dist/api-types.d.ts';
import type { Placement } from '../../state/jobs/spelling/implied-tags.ts';
import { type NodeSelector, selectorOf } from '../../state/nodes/node-selector.ts';
import { UNLIMITED, withCount } from '../../state/nodes/tag-conditions.ts';
import { neededTags, tagsWithName } from '../../state/nodes/targets.ts';
import { pairTexts } from './formats.ts';

export type Tags = Readonly<Record<string, string>>;

export type { Placement };

/** The nodes on which a job runs, as displayed in the job form. */
export interface RunOn {
  /** Number of nodes. Null for all matching nodes. */
  readonly count: number | null;
  /** The tags that a node must have. */
  readonly tags: Tags;
}

export function readRunOn(given: Tags | null | undefined, { untagged, region }: Placement): RunOn {
  const selector = selectorOf(given ?? null);
  const count = selector.maxNodes(untagged);
  // The number of nodes can only be stored as part of a tag. If no other tag selects nodes, `writeRunOn` stores the number
  // in the `region` tag. This tag is therefore left out here.
  const { region: ownRegion, ...others } = selector.tags;
  const isEveryNode = selector.selecting.length === 1 && ownRegion === region;
  return { count: count === UNLIMITED ? null : Math.max(0, count), tags: isEveryNode ? others : selector.tags };
}

/** Converts the selected nodes to the tags with which the server runs the job on exactly these nodes. */
export function writeRunOn({ count, tags }: RunOn, { region }: Placement): Tags {
  const [first] = selectorOf(tags).selecting;
  if (count === null && first !== undefined) return tags;
  // The choice is stored even if the cluster does the same with jobs without tags, because its setting can be changed later.
  const { key, text } = first ?? { key: 'region', text: tags.region ?? region };
  return { ...tags, [key]: count === null ? text : withCount(text, count) };
}

/** Describes the number of nodes, for example "One node". */
export function countWords(count: number | null): string {
  if (count === null) return 'Every matching node';
  if (count === 1) return 'One node';
  return count === 0 ? 'No node' : `${count} nodes`;
}

/** Describes the nodes of a job, for example "One node with role=web". */
export function runOnWords({ count, tags }: RunOn): string {
  const wanted = pairTexts(tags).join(', ');
  if (wanted === '') return count === null ? 'Every node' : countWords(count);
  return `${count === null ? 'Every node' : countWords(count)} with ${wanted}`;
}

type Node = Pick<Member, 'Name' | 'Tags' | 'Status' | 'cordon'>;

export interface Matches {
  readonly words: string;
  /** The names of the matching nodes, for example "agent-1 (draining)". */
  readonly nodes: readonly string[];
  /** Whether the job can't run now. */
  readonly isBad: boolean;
}

/** Maximum number of matching nodes whose names are listed. */
export const mostNames = 50;

const [alive, leaving] = [1, 2];

/** The keys of a job, other than its tags, that limit its nodes. */
export interface Executed {
  readonly executor: string;
  readonly executor_config: Tags | null;
}

/** Adds the tags that the executor of a job needs. */
export const tagsFor = ({ executor, executor_config: executorConfig }: Executed, tags: Tags | null): Tags =>
  neededTags({ tags, executor, executorConfig }) ?? {};

const isSelected = ({ Name, Tags: own }: Node, selector: NodeSelector): boolean =>
  selector.matches(tagsWithName(Name, own));

/** Finds the nodes that are online and have all tags of a job. A number of nodes, as in `web:2`, is ignored. */
export function targetsOf<Found extends Node>(tags: Tags, members: readonly Found[]): readonly Found[] {
  const selector = selectorOf(tags);
  return members.filter((member) => member.Status === alive && isSelected(member, selector));
}

/** Finds the nodes that have the tags, including those that are draining. */
export function matchingMembers(tags: Tags, members: readonly Node[], { region }: Placement): readonly Node[] {
  const selector = selectorOf(tags);
  return members.filter((member) => {
    const isListed = member.Status === alive || member.Status === leaving;
    return isListed && member.Tags.region === region && isSelected(member, selector);
  });
}

/** The name of a node, for example "agent-1 (draining)". */
export function labelOf(member: Node): string {
  const obstacle = obstacleOf(member);
  return obstacle === null ? member.Name : `${member.Name} (${obstacle})`;
}

/** Finds the nodes that have the tags, and describes how many there are, as in "1 node matches, draining". */
export function matchesOf(tags: Tags, members: readonly Node[], placement: Placement): Matches {
  const matching = matchingMembers(tags, members, placement);
  const withObstacle = (obstacle: string | null) => {
    const names = matching.filter((member) => obstacleOf(member) === obstacle).map(({ Name }) => Name);
    return { count: names.length, names };
  };
  return describeMatches({
    ready: withObstacle(null),
    cordoned: withObstacle('cordoned'),
    draining: withObstacle('draining'),
  });
}

/** Like `matchesOf`, for nodes that the server has counted. */
export function describeMatches(groups: Omit<NodeMatches, 'offline'>): Matches {
  const { ready, cordoned, draining } = groups;
  const count = ready.count + cordoned.count + draining.count;
  const words = count === 0 ? 'No node matches' : count === 1 ? '1 node matches' : `${count} nodes match`;
  const obstacles = (['cordoned', 'draining'] as const).filter((obstacle) => groups[obstacle].count > 0);
  const reasons = obstacles.map((one) => (groups[one].count === count ? one : `${groups[one].count} ${one}`));
  const labelled = obstacles.flatMap((one) => groups[one].names.map((name) => `${name} (${one})`));
  return {
    words: [words, ...reasons].join(', '),
    nodes: [...ready.names, ...labelled].sort(),
    isBad: ready.count === 0,
  };
}

export const countOnline = ({ ready, cordoned }: NodeMatches): number => ready.count + cordoned.count;

/** Why a node that is online starts no new runs. Null if it does. */
export function obstacleOf({ Status, cordon }: Node): string | null {
  if (Status === leaving) return 'draining';
  return cordon === undefined ? null : 'cordoned';
}
