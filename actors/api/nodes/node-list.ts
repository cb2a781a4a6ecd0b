import { oncePerObject } from '../../../src/common/caches.ts';
import { firstInOrder } from '../../../src/common/first-in-order.ts';
import {
  count,
  listOf,
  named,
  nullable,
  objectOf,
  oneOf,
  optional,
  text,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { prefixesIn } from '../../../src/state/nodes/allow-lists.ts';
import { isRestarting } from '../../../src/state/nodes/handovers.ts';
import { selectableTags, titleOfStatus } from '../../../src/state/nodes/shown-nodes.ts';
import { actionsOfNode, nodeActions } from '../access/actions.ts';
import { page } from '../server/query.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { versionOf } from '../settings/entry-versions.ts';
import type { ClusterMember } from './cluster-view.ts';
import { type LoadSources, nodeLoadSchema, readLoads, recentParameter } from './load.ts';
import { listedMemberJson, memberSchema } from './members.ts';

const limits = {
  /** Number of agents in the response if the request has no `_end`. */
  agentsPerPage: 50,
} as const;

interface Node {
  readonly member: ClusterMember;
  /** The status of the member, or `restarting`. */
  readonly status: ClusterMember['status'] | 'restarting';
  /** The list is sorted by this number, which is lowest for nodes that need attention. */
  readonly urgency: number;
}

function urgencyOf({ tags, cordon }: ClusterMember, status: string): number {
  if (status === 'failed' || tags.carillon_copy !== undefined) return 0;
  if (status === 'left') return 3;
  return status === 'alive' && cordon === undefined ? 2 : 1;
}

const naturalOrder = new Intl.Collator('en', { numeric: true });

const compareNodes = (a: Node, b: Node): number =>
  a.urgency - b.urgency || naturalOrder.compare(a.member.name, b.member.name);

/** Returns the nodes whose name, tags or state contain all words of the search. */
function findNodes(nodes: readonly Node[], search: string): readonly Node[] {
  const words = search.toLowerCase().match(/\S+/g);
  if (words === null) return nodes;
  return nodes.filter(({ member: { name, tags, cordon }, status }) => {
    const shown = [name, ...selectableTags(tags), titleOfStatus(status), cordon === undefined ? '' : 'cordoned'];
    const searched = shown.join(' ').toLowerCase();
    return words.every((word) => searched.includes(word));
  });
}

const listedNodeSchema = named(
  'ListedNode',
  objectOf({
    member: memberSchema,
    load: nodeLoadSchema,
    allow_list: objectOf({ prefixes: nullable(listOf(text)), version: text }),
    actions: { ...listOf(oneOf(nodeActions)), description: 'What the caller can do with the node.' },
  }),
);

const someAgentsSchema = objectOf({ count, name: optional({ ...text, description: 'The name of one of them.' }) });

const totalsSchema = objectOf({
  agents: count,
  left: { ...count, description: 'Number of agents that have left the cluster.' },
  up: { ...count, description: 'Number of agents that are up.' },
  down: someAgentsSchema,
  cordoned: { ...someAgentsSchema, description: 'The agents that are up, but start no new runs.' },
  running: { ...count, description: 'Number of running attempts on all nodes.' },
  waiting: { ...count, description: 'Number of attempts that wait for capacity on a node.' },
  with_crontabs: { ...count, description: 'Number of nodes that report their crontabs.' },
});

const nodeListSchema = named(
  'NodeList',
  objectOf({
    servers: { ...listOf(listedNodeSchema), description: 'All servers.' },
    agents: { ...listOf(listedNodeSchema), description: 'One page of the agents that match `q`.' },
    total: { ...count, description: 'Number of agents that match `q`, on all pages.' },
    totals: { ...totalsSchema, description: 'These numbers ignore `q`.' },
    newest_version: { ...text, description: 'The newest version that a node has.' },
  }),
);

function someAgents(agents: readonly Node[]): ValueOf<typeof someAgentsSchema> {
  return { count: agents.length, name: agents[0]?.member.name };
}

function countAgents(agents: readonly Node[]) {
  const up = agents.filter(({ status }) => status === 'alive');
  return {
    agents: agents.length,
    left: agents.filter(({ member }) => member.status === 'left').length,
    up: up.length,
    down: someAgents(agents.filter(({ status }) => status === 'failed')),
    cordoned: someAgents(up.filter(({ member }) => member.cordon !== undefined)),
  };
}

function newestVersionOf(members: readonly ClusterMember[]): string {
  const versions = new Set(members.map(({ tags }) => tags.version ?? ''));
  return [...versions].sort(naturalOrder.compare).at(-1) ?? '';
}

function overviewOf(members: readonly ClusterMember[], restarting: ReadonlySet<ClusterMember>) {
  const servers: Node[] = [];
  const agents: Node[] = [];
  for (const member of members) {
    const status = restarting.has(member) ? 'restarting' : member.status;
    (member.tags.server === 'true' ? servers : agents).push({ member, status, urgency: urgencyOf(member, status) });
  }
  const withCrontabs = members.filter(({ tags }) => tags.carillon_crontabs === 'on');
  return {
    servers: servers.sort(compareNodes),
    agents,
    firstPage: firstInOrder(agents, limits.agentsPerPage, compareNodes),
    totals: countAgents(agents),
    withCrontabs: withCrontabs.length,
    newestVersion: newestVersionOf(members),
  };
}

/** While no node restarts, the overview only depends on the list of members, which each change replaces. */
const usualOverviewOf = oncePerObject((members: readonly ClusterMember[]) => overviewOf(members, new Set()));

function readOverview({ cluster, state, nowMs }: Pick<Services, 'cluster' | 'state' | 'nowMs'>) {
  const members = cluster.members();
  // Reading the few handovers at once is cheaper than asking for each of thousands of offline hosts.
  const announced = new Set(state.list('handovers').map(({ node }) => node));
  const restarting =
    announced.size === 0 ? [] : members.filter((one) => announced.has(one.name) && isRestarting(state, one, nowMs()));
  return restarting.length === 0 ? usualOverviewOf(members) : overviewOf(members, new Set(restarting));
}

const listNodes = route('GET /v1/nodes', {
  id: 'listNodes',
  tag: 'members',
  summary: 'List the servers and a page of the agents, with their load. Nodes that need attention come first.',
  access: 'viewer of their jobs',
  needsCurrentState: false,
  query: {
    q: { ...text, description: 'Only agents whose name, tags or state contain all of these words.' },
    with: { ...text, description: 'Add this agent at the top if it matches `q`, but is on another page.' },
    recent: recentParameter,
    ...page,
  },
  answers: { 200: ['The nodes.', nodeListSchema] },
  errors: ['query_invalid'],
  handle({ query, caller }, services: LoadSources & Pick<Services, 'uuid' | 'state' | 'nowMs'>) {
    const { q = '', _start: start = 0, _end: end = start + limits.agentsPerPage } = query;
    return ({ answer }) =>
      readLoads(services, caller, query.recent === true, (loads) => {
        const { servers, agents, firstPage, totals, withCrontabs, newestVersion } = readOverview(services);
        const found = findNodes(agents, q);
        const isFirstPage = found === agents && end <= limits.agentsPerPage;
        const onPage = (isFirstPage ? firstPage : firstInOrder(found, end, compareNodes)).slice(start, end);
        const added = found.filter((node) => node.member.name === query.with && !onPage.includes(node));
        const toJson = ({ member, status }: Node) => ({
          member: listedMemberJson(services, member),
          actions: actionsOfNode(caller, member, status),
          allow_list: { prefixes: prefixesIn(member.tags), version: versionOf(prefixesIn(member.tags)) },
          load: loads.ofNode(member.name, member),
        });
        answer({
          servers: servers.map(toJson),
          agents: [...added, ...onPage].map(toJson),
          total: found.length,
          totals: { ...totals, running: loads.running, waiting: loads.waiting, with_crontabs: withCrontabs },
          newest_version: newestVersion,
        });
      });
  },
});

export const nodeListRoutes = [listNodes];
