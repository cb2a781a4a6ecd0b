import type { Member } from '../../../dist/api-types.d.ts';
import { bindingTag } from '../../state/nodes/targets.ts';
import { pairTexts } from './formats.ts';
import { isOutbound, ownTags } from './member.ts';

export type Tags = Readonly<Record<string, string>>;

/** Settings of the cluster that determine on which nodes jobs without tags run. */
export interface Placement {
  /** Whether jobs without tags run on one node or on all nodes (`untagged_jobs`). */
  readonly untagged: 'all' | 'one';
  /** The region of the servers. Jobs only run on nodes in this region. */
  readonly region: string;
}

/** The nodes on which a job runs, as displayed in the job form. */
export interface RunOn {
  /** Number of nodes. Null for all matching nodes. */
  readonly count: number | null;
  /** The tags that a node must have. */
  readonly tags: Tags;
}

/** Parses the tags of a job in the same way as the server (`parseTags` in src/state/nodes/targets.ts). */
export function readRunOn(given: Tags | null | undefined, { untagged, region }: Placement): RunOn {
  const entries = Object.entries(given ?? {});
  if (entries.length === 0) return { count: untagged === 'one' ? 1 : null, tags: {} };
  let count: number | null = null;
  const tags = entries.map(([key, text]) => {
    const [value = '', number, ...others] = text.split(':');
    if (number !== undefined && others.length === 0)
      count = Math.min(count ?? Number.MAX_SAFE_INTEGER, countIn(number));
    return [key, value] as const;
  });
  // The number of nodes can only be stored as part of a tag. If a job has no other tags, `writeRunOn` stores the number
  // in the `region` tag. This tag is therefore left out here.
  const isEveryNode = tags.length === 1 && tags[0]?.[0] === 'region' && tags[0][1] === region;
  return { count, tags: isEveryNode ? {} : Object.fromEntries(tags) };
}

const countIn = (text: string): number => {
  const count = /^[+-]?\d+$/.test(text) ? Number(text) : 0;
  return count < 2 ** 63 ? Math.max(0, count) : 0;
};

/** Converts the selected nodes to the tags with which the server runs the job on exactly these nodes. */
export function writeRunOn({ count, tags }: RunOn, { untagged, region }: Placement): Tags {
  const entries = Object.entries(tags);
  if (entries.length === 0 && count === null && untagged === 'all') return {};
  // If the job runs on one node, this is stored even if the cluster runs all jobs without tags on one node, because the
  // cluster's setting can be changed later.
  if (entries.length === 0) return { region: count === null ? region : `${region}:${count}` };
  return Object.fromEntries(
    entries.map(([key, value], at) => [key, at === 0 && count !== null ? `${value}:${count}` : value]),
  );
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

const [alive, leaving] = [1, 2];

/**
 * Whether a node has all these tags. Every node also has the tag `node` with its name, which `GET /v1/members` doesn't
 * return. An outbound agent must be selected by its name or by a tag that an admin gave it.
 */
function hasTags({ Name, Tags: own }: Node, tags: Tags): boolean {
  const all: Tags = { node: Name, ...own, [bindingTag]: Name };
  if (isOutbound({ Tags: own }) && Object.keys(tags).every((key) => ownTags.has(key))) return false;
  return Object.entries(tags).every(([key, value]) => all[key] === value);
}

/** Finds the nodes that are online and have all tags of a job. A number of nodes, as in `web:2`, is ignored. */
export function targetsOf<Found extends Node>(tags: Tags, members: readonly Found[]): readonly Found[] {
  const wanted = Object.fromEntries(Object.entries(tags).map(([key, value]) => [key, value.replace(/:\d+$/, '')]));
  return members.filter((member) => member.Status === alive && hasTags(member, wanted));
}

/** Finds the nodes that have the tags, and describes how many there are, as in "1 node matches, draining". */
export function matchesOf(tags: Tags, members: readonly Node[], { region }: Placement): Matches {
  const matching = members.filter((member) => {
    const isListed = member.Status === alive || member.Status === leaving;
    return isListed && member.Tags.region === region && hasTags(member, tags);
  });
  const unavailable = matching.flatMap((member) => obstacleOf(member) ?? []);
  const nodes = matching.map((member) => {
    const obstacle = obstacleOf(member);
    return obstacle === null ? member.Name : `${member.Name} (${obstacle})`;
  });
  const count = matching.length;
  const words = count === 0 ? 'No node matches' : count === 1 ? '1 node matches' : `${count} nodes match`;
  const reasons = [...new Set(unavailable)].map((obstacle) => {
    const affected = unavailable.filter((one) => one === obstacle).length;
    return affected === count ? obstacle : `${affected} ${obstacle}`;
  });
  return { words: [words, ...reasons].join(', '), nodes: nodes.sort(), isBad: unavailable.length === count };
}

/** Why a node that is online starts no new runs. Null if it does. */
function obstacleOf({ Status, cordon }: Node): string | null {
  if (Status === leaving) return 'draining';
  return cordon === undefined ? null : 'cordoned';
}
