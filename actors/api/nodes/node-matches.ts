import { firstInOrder } from '../../../src/common/first-in-order.ts';
import type { StringMap } from '../../../src/common/string-map.ts';
import { compareBytewise } from '../../../src/encoding/bytes.ts';
import {
  count,
  integer,
  listOf,
  named,
  objectOf,
  stringMap,
  text,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { selectorOf } from '../../../src/state/nodes/node-selector.ts';
import { TagIndex } from '../../../src/state/nodes/tag-index.ts';
import { describeError } from '../server/errors.ts';
import { refuse } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import type { ClusterMember } from './cluster-view.ts';
import { type TaggedMember, taggedMembersOf } from './member-views.ts';

const limits = {
  /** Maximum number of sets of tags in a request. Each may match all nodes. */
  matchedTagSets: 200,
  /** Maximum number of names in each group of a response. */
  matchedNames: 50,
} as const;

const matchInvalid = describeError(
  'node_match_invalid',
  400,
  'The request for matching nodes is invalid: see the message.',
);

const someNodes = objectOf({ count, names: { ...listOf(text), description: 'The first names, sorted.' } });

const matchesSchema = named(
  'NodeMatches',
  objectOf({
    ready: { ...someNodes, description: 'The nodes that are online and start new runs.' },
    cordoned: { ...someNodes, description: 'The nodes that are online, but cordoned.' },
    draining: someNodes,
    offline: someNodes,
  }),
);
type Matches = ValueOf<typeof matchesSchema>;

function groupOf({ status, cordon }: ClusterMember): keyof Matches {
  if (status === 'alive') return cordon === undefined ? 'ready' : 'cordoned';
  return status === 'leaving' ? 'draining' : 'offline';
}

function matchesJson(nodes: TagIndex<TaggedMember>, tags: StringMap, names: number): Matches {
  const selector = selectorOf(tags);
  const groups: Record<keyof Matches, ClusterMember[]> = { ready: [], cordoned: [], draining: [], offline: [] };
  for (const { member, own } of nodes.candidates(selector.indexKeys))
    if (selector.matches(own)) groups[groupOf(member)].push(member);
  const toJson = (members: readonly ClusterMember[]): ValueOf<typeof someNodes> => ({
    count: members.length,
    names: firstInOrder(members, names, (a, b) => compareBytewise(a.name, b.name)).map(({ name }) => name),
  });
  const { ready, cordoned, draining, offline } = groups;
  return { ready: toJson(ready), cordoned: toJson(cordoned), draining: toJson(draining), offline: toJson(offline) };
}

/** The tags of a page of jobs may not fit into a URL. */
const matchNodes = route('POST /v1/nodes/match', {
  id: 'matchNodes',
  tag: 'members',
  summary: 'Count the nodes of this region that each of several sets of tags selects. Nothing is saved.',
  access: 'viewer',
  needsCurrentState: false,
  body: objectOf({
    tags: {
      ...listOf(stringMap),
      description: `Up to ${limits.matchedTagSets} sets of tags, as in a job. A number of nodes, as in \`web:2\`, is ignored.`,
    },
    names: { ...integer(0, limits.matchedNames), description: 'Maximum number of names in each group.' },
  }),
  invalid: matchInvalid,
  answers: { 200: ['The nodes for each set of tags, in the same order.', listOf(matchesSchema)] },
  handle({ body: { tags, names } }, { cluster }: Pick<Services, 'cluster'>) {
    if (tags.length > limits.matchedTagSets)
      refuse(matchInvalid, `tags can have at most ${limits.matchedTagSets} sets of tags`);
    const nodes = new TagIndex(
      () => taggedMembersOf(cluster.regionMembers()),
      ({ own }) => [own],
    );
    return tags.map((one) => matchesJson(nodes, one, names));
  },
});

export const nodeMatchRoutes = [matchNodes];
